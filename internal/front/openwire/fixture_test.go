package openwire

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"go.uber.org/goleak"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/broker"
	"hopwire/internal/domain/message"
	"hopwire/internal/front"
	"hopwire/internal/netio/session"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
	"hopwire/openwire"
	"hopwire/test/kit/must"
	"hopwire/test/kit/openwireraw"
	"hopwire/test/kit/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testBroker is a broker with one connector.
type testBroker struct {
	t        testing.TB
	loop     *loop.Loop
	broker   *broker.Broker
	group    *rungroup.Group
	hub      *session.Hub
	listener *front.Listener
	log      wait.Output
}

// newTestBroker starts a broker. options are the query of its connector's URI.
func newTestBroker(t testing.TB, options string, change func(*broker.Options)) *testBroker {
	t.Helper()
	if options == "" {
		// No timeout may close a connection that a test expects to be closed for another reason.
		options = "?connectionTimeout=3600000&wireFormat.maxInactivityDuration=0"
	}
	h := &testBroker{t: t, loop: loop.New(), group: rungroup.New(context.Background())}
	committer := store.NewCommitter(mem.New(), h.loop.Post)
	o := broker.Options{Name: "home", Persistent: true, Advisories: true}
	o.Background = func(work, done func()) {
		h.group.Go("login", func(context.Context) error { work(); h.loop.Post(done); return nil })
	}
	if change != nil {
		change(&o)
	}
	h.broker = broker.New(h.loop, committer, nil, o)
	h.loop.OnIteration(h.broker.EndIteration)
	h.hub = session.NewHub(h.loop)
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { h.loop.Run(ctx); close(ended) }()
	var err error
	h.listener, err = front.Listen(front.Options{
		Protocol: Protocol,
		Name:     "openwire", URI: "tcp://127.0.0.1:0" + options,
		Broker: h.broker, Hub: h.hub, Group: h.group,
		Log: slog.New(slog.NewTextHandler(&h.log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	h.listener.Start()
	t.Cleanup(func() {
		h.group.Stop()
		if err := h.group.Wait(); err != nil {
			t.Error(err)
		}
		if err := committer.Close(context.Background()); err != nil {
			t.Error(err)
		}
		stop()
		<-ended
	})
	return h
}

// ask runs f on the loop.
func (h *testBroker) ask(f func()) {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	if !h.loop.Call(ctx, f) {
		h.t.Fatal("the loop did not answer")
	}
}

// until polls on the loop until the condition holds.
func (h *testBroker) until(what string, holds func() bool) {
	h.t.Helper()
	wait.For(h.t, wait.Timeout, "so that "+what, func() (string, bool) {
		ok := false
		h.ask(func() { ok = holds() })
		return h.log.String(), ok
	})
}

// client uses OpenWire through the bare codec.
type client struct {
	t testing.TB
	*openwireraw.Conn
}

// dial connects and exchanges hellos.
func (h *testBroker) dial(hello *openwire.WireFormatInfo) *client {
	h.t.Helper()
	conn, err := net.Dial("tcp", h.listener.Addr())
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { conn.Close() })
	return greet(h.t, conn, hello)
}

func greet(t testing.TB, conn net.Conn, hello *openwire.WireFormatInfo) *client {
	t.Helper()
	_ = conn.SetDeadline(time.Now().Add(wait.Timeout))
	return &client{t, openwireraw.Greet(t, conn, hello)}
}

// next returns the next structure other than a keep-alive, or nil at the end of the connection.
func (c *client) next() openwire.DataStructure {
	c.t.Helper()
	x, err := c.Next()
	if errors.Is(err, io.EOF) {
		return nil
	}
	must.OK(c.t, err)
	return x
}

func base(id int32, answer bool) openwire.BaseCommand {
	return openwire.BaseCommand{CommandID: id, ResponseRequired: answer}
}

// open logs in as connection id, and opens session 1 and producer 1.
func (c *client) open(id string) {
	c.t.Helper()
	openwireraw.Await[*openwire.BrokerInfo](c.Conn)
	c.Send(&openwire.ConnectionInfo{
		BaseCommand:  base(1, true),
		ConnectionID: &openwire.ConnectionId{Value: id}, ClientID: id,
	})
	if x, ok := c.next().(*openwire.Response); !ok || x.CorrelationID != 1 {
		c.t.Fatalf("the login was answered by %+v", x)
	}
	c.Send(&openwire.SessionInfo{SessionID: &openwire.SessionId{ConnectionID: id, Value: 1}},
		&openwire.ProducerInfo{ProducerID: producer(id)})
}

func producer(id string) *openwire.ProducerId {
	return &openwire.ProducerId{ConnectionID: id, SessionID: 1, Value: 1}
}

func bytesMessage(id, queue string, seq int64, body []byte) *openwire.Message {
	return &openwire.Message{
		Type: openwire.TypeBytesMessage, ProducerID: producer(id),
		Destination: &openwire.Destination{Type: openwire.TypeQueue, PhysicalName: queue},
		MessageID:   &openwire.MessageId{ProducerID: producer(id), ProducerSequenceID: seq},
		Persistent:  true, Priority: 4, Content: body,
	}
}

func size(b []byte) int64 { return int64(binary.BigEndian.Uint32(b)) }

func (h *testBroker) queueSize(name string) (n int64) {
	for _, d := range h.broker.Status().Destinations {
		if d.Name == (message.Destination{Kind: message.Queue, Name: name}) {
			n = d.Size
		}
	}
	return n
}
