package hostile

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"hopwire/openwire"
	"hopwire/test/kit/openwireraw"
	"hopwire/test/kit/wait"
)

// raw is an OpenWire client built directly on the codec, so that it can misbehave.
type raw struct {
	*openwireraw.Conn
	t     testing.TB
	early []openwire.DataStructure // received while waiting for a response
	id    string
}

// knock connects and sends nothing.
func knock(t testing.TB, addr string) net.Conn {
	t.Helper()
	c, err := net.DialTimeout("tcp", addr, wait.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(wait.Timeout))
	return c
}

// unmonitored turns the inactivity monitor off, so that a client need not send keep-alives.
func unmonitored(o *openwire.HelloOptions) { o.MaxInactivityDuration = 0 }

// greet connects and exchanges WireFormatInfo.
func greet(t testing.TB, addr string) *raw {
	t.Helper()
	return greetOver(t, knock(t, addr))
}

func greetOver(t testing.TB, c net.Conn) *raw {
	t.Helper()
	return &raw{Conn: openwireraw.Greet(t, c, openwireraw.Hello(unmonitored)), t: t}
}

// login connects and opens connection, session 1 and producer 1.
func login(t testing.TB, addr, id string) *raw {
	t.Helper()
	k := greet(t, addr)
	k.id = id
	k.Send(&openwire.ConnectionInfo{BaseCommand: command(1, true),
		ConnectionID: &openwire.ConnectionId{Value: id}, ClientID: id})
	k.answer(1)
	k.Send(&openwire.SessionInfo{SessionID: &openwire.SessionId{ConnectionID: id, Value: 1}},
		&openwire.ProducerInfo{ProducerID: k.producer()})
	return k
}

func command(id int32, answer bool) openwire.BaseCommand {
	return openwire.BaseCommand{CommandID: id, ResponseRequired: answer}
}

func (k *raw) producer() *openwire.ProducerId {
	return &openwire.ProducerId{ConnectionID: k.id, SessionID: 1, Value: 1}
}

func (k *raw) consumer(n int64) *openwire.ConsumerId {
	return &openwire.ConsumerId{ConnectionID: k.id, SessionID: 1, Value: n}
}

func queueName(name string) *openwire.Destination {
	return &openwire.Destination{Type: openwire.TypeQueue, PhysicalName: name}
}

func topicName(name string) *openwire.Destination {
	return &openwire.Destination{Type: openwire.TypeTopic, PhysicalName: name}
}

// message returns a message with a body of n bytes.
func (k *raw) message(d *openwire.Destination, seq int64, n int) *openwire.Message {
	return &openwire.Message{Type: openwire.TypeBytesMessage, ProducerID: k.producer(),
		Destination: d, MessageID: &openwire.MessageId{ProducerID: k.producer(),
			ProducerSequenceID: seq}, Priority: 4, Content: make([]byte, n)}
}

// subscribe creates consumer number n.
func (k *raw) subscribe(n int64, d *openwire.Destination, prefetch int32) {
	k.t.Helper()
	k.Send(&openwire.ConsumerInfo{BaseCommand: command(int32(100+n), true), ConsumerID: k.consumer(n),
		Destination: d, PrefetchSize: prefetch})
	k.answer(int32(100 + n))
}

// next returns the next structure other than a keep-alive, or nil when the connection closes.
func (k *raw) next() openwire.DataStructure {
	k.t.Helper()
	x, err := k.Next()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		k.t.Fatalf("%s: the broker says nothing more", k.id)
	}
	if err != nil {
		return nil
	}
	return x
}

// await reads until a structure of type T arrives.
func await[T openwire.DataStructure](k *raw) T {
	k.t.Helper()
	for i, x := range k.early {
		if x, ok := x.(T); ok {
			k.early = append(k.early[:i], k.early[i+1:]...)
			return x
		}
	}
	for {
		x := k.next()
		if x == nil {
			k.t.Fatalf("the connection ended before a %T", *new(T))
		}
		if x, ok := x.(T); ok {
			return x
		}
		if x, failed := x.(*openwire.ExceptionResponse); failed {
			k.t.Fatalf("instead of a %T came %s: %s", *new(T), x.Exception.Class, x.Exception.Message)
		}
	}
}

// answer waits for the response to a command, and fails the test if it is an exception.
func (k *raw) answer(id int32) {
	k.t.Helper()
	for {
		switch x := k.next().(type) {
		case nil:
			k.t.Fatalf("the connection ended before the answer to %d", id)
		case *openwire.ExceptionResponse:
			k.t.Fatalf("command %d: %s: %s", x.CorrelationID, x.Exception.Class, x.Exception.Message)
		case *openwire.Response:
			if x.CorrelationID == id {
				return
			}
		default:
			k.early = append(k.early, x)
		}
	}
}

// closes waits until the other side closes the connection, and returns how long that took.
func closes(t testing.TB, c net.Conn) time.Duration {
	t.Helper()
	began := time.Now()
	_, err := io.Copy(io.Discard, c)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the connection stays open")
	}
	return time.Since(began)
}
