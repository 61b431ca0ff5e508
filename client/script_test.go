package client

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"hopwire/openwire"
	"hopwire/test/kit/must"
	"hopwire/test/kit/openwireraw"
	"hopwire/test/kit/wait"
)

// script is a broker that the test controls, one connection after another.
type script struct {
	t testing.TB
	l net.Listener
}

func newScript(t testing.TB) *script {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must.OK(t, err)
	t.Cleanup(func() { l.Close() })
	return &script{t, l}
}

func (s *script) uri() string { return "tcp://" + s.l.Addr().String() }

func (s *script) failover(options string) string {
	return "failover:(" + s.uri() + ")?initialReconnectDelay=1&maxReconnectDelay=5" + options
}

// peer is the broker's end of a connection.
type peer struct {
	t testing.TB
	*openwireraw.Conn
}

// accept takes the next connection and exchanges hellos.
func (s *script) accept(change ...func(*openwire.HelloOptions)) *peer {
	s.t.Helper()
	must.OK(s.t, s.l.(*net.TCPListener).SetDeadline(time.Now().Add(wait.Timeout)))
	conn, err := s.l.Accept()
	must.OK(s.t, err)
	s.t.Cleanup(func() { conn.Close() })
	must.OK(s.t, conn.SetDeadline(time.Now().Add(wait.Timeout)))
	return &peer{s.t, openwireraw.Greet(s.t, conn, openwireraw.Hello(change...))}
}

// read returns the next command that is not a KeepAliveInfo.
func (p *peer) read() openwire.Command {
	p.t.Helper()
	return must.Get(p.Next())(p.t).(openwire.Command)
}

// expect reads a command that must be of a type.
func expect[T openwire.Command](p *peer) T {
	p.t.Helper()
	cmd := p.read()
	x, is := cmd.(T)
	if !is {
		p.t.Fatalf("the client sent %s %+v, want %T", openwire.TypeName(cmd.TypeID()), cmd, x)
	}
	return x
}

// answer confirms a command.
func (p *peer) answer(cmd openwire.Command) {
	p.t.Helper()
	p.Send(&openwire.Response{CorrelationID: cmd.Base().CommandID})
}

// welcome accepts a connection and confirms its ConnectionInfo. After a failover, a
// ConnectionControl comes first.
func (p *peer) welcome(again bool) *openwire.ConnectionInfo {
	p.t.Helper()
	if again {
		if x := expect[*openwire.ConnectionControl](p); !x.FaultTolerant {
			p.t.Errorf("the first command is %+v", x)
		}
	}
	info := expect[*openwire.ConnectionInfo](p)
	if info.FailoverReconnect != again {
		p.t.Errorf("failoverReconnect is %t, want %t", info.FailoverReconnect, again)
	}
	p.Send(&openwire.BrokerInfo{BrokerID: &openwire.BrokerId{Value: "b"}, BrokerName: "script"})
	p.answer(info)
	return info
}

// goodbye plays the broker while the client closes, accepting any removals.
func (p *peer) goodbye() (removed []openwire.DataStructure) {
	p.t.Helper()
	for {
		switch x := p.read().(type) {
		case *openwire.RemoveInfo:
			removed = append(removed, x.ObjectID)
			if x.ResponseRequired {
				p.answer(x)
			}
		case *openwire.ShutdownInfo:
			p.Socket.Close()
			return removed
		case *openwire.MessageAck:
		default:
			p.t.Fatalf("while closing came %T", x)
		}
	}
}

// deliver dispatches text messages with these sequence numbers.
func (p *peer) deliver(to *openwire.ConsumerInfo, sequences ...int64) {
	p.t.Helper()
	for _, n := range sequences {
		m := &openwire.Message{
			ProducerID: &openwire.ProducerId{ConnectionID: "elsewhere", SessionID: 1, Value: 1},
			Persistent: true, Destination: to.Destination,
		}
		m.SetText(fmt.Sprint(n))
		m.MessageID = &openwire.MessageId{
			ProducerID: m.ProducerID, ProducerSequenceID: n, BrokerSequenceID: n,
		}
		p.Send(&openwire.MessageDispatch{
			ConsumerID: to.ConsumerID, Destination: to.Destination, Message: m,
		})
	}
}

// ack reads an acknowledgement and formats it as type, first-last, count.
func (p *peer) ack() string {
	p.t.Helper()
	a := expect[*openwire.MessageAck](p)
	first := int64(0)
	if a.FirstMessageID != nil {
		first = a.FirstMessageID.ProducerSequenceID
	}
	text := fmt.Sprintf("%d %d-%d %d", a.AckType, first, a.LastMessageID.ProducerSequenceID,
		a.MessageCount)
	if a.TransactionID != nil {
		text += " tx"
	}
	return text
}

// dialed opens a connection to a script, while the test plays the broker's end.
func (s *script) dialed(uri string, opts ...Option) (*Conn, *peer) {
	s.t.Helper()
	type result struct {
		conn *Conn
		err  error
	}
	results := make(chan result, 1)
	ctx := bound(s.t)
	go func() {
		conn, err := Dial(ctx, uri, opts...)
		results <- result{conn, err}
	}()
	p := s.accept()
	info := p.welcome(false)
	r := <-results
	if over := strings.HasPrefix(uri, "failover:"); info.FaultTolerant != over {
		s.t.Errorf("faultTolerant is %t, over failover is %t", info.FaultTolerant, over)
	}
	must.OK(s.t, r.err)
	s.t.Cleanup(func() { cut(r.conn) })
	return r.conn, p
}

// cut ends a connection without the broker's help.
func cut(c *Conn) {
	c.mu.Lock()
	c.failLocked(ErrClosed)
	c.mu.Unlock()
	_ = c.tasks.Wait()
}

// during runs a blocking call while the test plays the broker's part, and returns the call's error.
func during(t testing.TB, blocks func() error, broker func()) error {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- blocks() }()
	broker()
	select {
	case err := <-done:
		return err
	case <-bound(t).Done():
		t.Fatal("the call did not return")
		return nil
	}
}

// produce makes a session with a producer.
func (p *peer) produce(c *Conn, mode AckMode) (*Session, *Producer) {
	p.t.Helper()
	s := session(p.t, c, mode)
	expect[*openwire.SessionInfo](p)
	var made *Producer
	must.OK(p.t, during(p.t, func() (err error) {
		made, err = s.Producer(bound(p.t), Queue("Q"))
		return err
	}, func() { p.answer(expect[*openwire.ProducerInfo](p)) }))
	return s, made
}

// consume makes a consumer.
func (p *peer) consume(s *Session, opts ...ConsumerOption) (*Consumer, *openwire.ConsumerInfo) {
	p.t.Helper()
	return p.making(func() (*Consumer, error) { return s.Consumer(bound(p.t), Queue("Q"), opts...) })
}

// busy creates a consumer whose handler blocks in its first message until goOn is closed.
func (p *peer) busy(s *Session) (k *Consumer, info *openwire.ConsumerInfo, goOn chan struct{}) {
	p.t.Helper()
	began, goOn := make(chan struct{}), make(chan struct{})
	k, info = p.making(func() (*Consumer, error) {
		return s.Consume(bound(p.t), Queue("Q"), func(context.Context, *Message) error {
			close(began)
			<-goOn
			return nil
		})
	})
	p.deliver(info, 1)
	<-began
	return k, info, goOn
}

// making starts the creation of a consumer.
func (p *peer) making(f func() (*Consumer, error)) (made *Consumer, info *openwire.ConsumerInfo) {
	p.t.Helper()
	must.OK(p.t, during(p.t, func() (err error) {
		made, err = f()
		return err
	}, func() {
		info = expect[*openwire.ConsumerInfo](p)
		p.answer(info)
	}))
	return made, info
}
