package jmx

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/java/rmi"
	"hopwire/internal/java/serial"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/web/mbean"
)

// Package test/monitoring tests the port with Java's client. These tests send what it never does.

// slave is a subject that waits to start.
type slave struct{ operate.Subject }

func (slave) Operations() (operate.Operations, error) { return nil, errors.New("it waits") }
func (slave) Stop()                                   {}
func (slave) Status(context.Context) (*manage.Status, error) {
	return &manage.Status{Broker: "a"}, nil
}

func newServer(o Options) *Server {
	o.Log = slog.New(slog.DiscardHandler)
	o.Login = func(user, _ string, _ netip.AddrPort) (Operator, error) {
		return Operator{User: user}, nil
	}
	return New(slave{}, o)
}

// script is a socket whose input is fixed.
type script struct {
	net.Conn
	in  io.Reader
	out bytes.Buffer
}

func (s *script) Read(p []byte) (int, error)    { return s.in.Read(p) }
func (s *script) Write(p []byte) (int, error)   { return s.out.Write(p) }
func (*script) SetReadDeadline(time.Time) error { return nil }
func (*script) LocalAddr() net.Addr             { return &net.TCPAddr{IP: net.IPv6loopback} }
func (s *script) RemoteAddr() net.Addr          { return s.LocalAddr() }

const hello = "JRMI\x00\x02\x4b" + "\x00\x00" + "\x00\x00\x00\x00"

// play returns the server's answers to calls. Unlike Serve, it does not survive a panic.
func play(s *Server, calls []byte) string {
	socket := &script{in: io.MultiReader(strings.NewReader(hello), bytes.NewReader(calls))}
	_ = s.serve(context.Background(), socket) // the end of the input is an error too
	return socket.out.String()
}

func stream(values ...serial.Value) []byte {
	var data bytes.Buffer
	out := bufio.NewWriter(&data)
	w := serial.NewWriter(out)
	for _, v := range values {
		w.Write(v)
	}
	_ = out.Flush() // a buffer takes everything
	return data.Bytes()
}

func marshal(v serial.Value) serial.Value {
	return serial.New(&serial.Class{Name: "MarshalledObject", Fields: []string{"L objBytes"}},
		stream(v))
}

// callOf encodes a call of a method of the server or of a session.
func callOf(id rmi.ObjectID, name string, args ...serial.Value) []byte {
	for _, methods := range []map[int64]*method{serverMethods(), sessionMethods()} {
		for hash, m := range methods {
			if m.name == name {
				head := binary.BigEndian.AppendUint64(append(id[:], "\xff\xff\xff\xff"...), uint64(hash))
				return append([]byte{0x50}, stream(append([]serial.Value{serial.Block(head)}, args...)...)...)
			}
		}
	}
	panic("there is no method " + name)
}

func expect(t *testing.T, s *Server, calls []byte, want string) {
	t.Helper()
	if got := play(s, calls); !strings.Contains(got, want) {
		t.Errorf("got %.1000q, want %s", got, want)
	}
}

const ended = "NoSuchObjectException"

func TestOnlyTheIDOfASessionOpensTheMBeans(t *testing.T) {
	s := newServer(Options{})
	id := s.sessions.open(Operator{}, netip.Addr{}).id
	expect(t, s, callOf(id, "getDomains", nil), "org.apache.activemq")
	expect(t, s, callOf(rmi.NewObjectID(), "getDomains", nil), ended)
	for _, other := range []rmi.ObjectID{rmi.Registry, rmi.Collector, s.id} {
		expect(t, s, callOf(other, "getDomains", nil), "does not know the method")
	}
	expect(t, s, callOf(id, "getDomains", serial.New(eventObject)), "subject delegation")
	expect(t, s, slices.Concat(callOf(id, "close"), callOf(id, "getDomains", nil)), ended)
}

func TestABrokerRefusesTheStubOfAnother(t *testing.T) {
	login := callOf(newServer(Options{Identity: "mq2"}).id, "newClient", nil)
	expect(t, newServer(Options{Identity: "mq1"}), login, "not the broker that you have asked for")
	expect(t, newServer(Options{Identity: "mq2"}), login, "RMIConnectionImpl_Stub")
}

func TestWithTLSAPlainSocketReachesNeitherTheLoginNorASession(t *testing.T) {
	s := newServer(Options{TLS: &tls.Config{}})
	expect(t, s, callOf(s.id, "newClient", nil), "requires TLS")
	expect(t, s, callOf(s.sessions.open(Operator{}, netip.Addr{}).id, "close"), "requires TLS")
}

func TestACallIsSmallerBeforeTheLogin(t *testing.T) {
	s := newServer(Options{})
	id := s.sessions.open(Operator{}, netip.Addr{}).id
	expect(t, s, callOf(s.id, "newClient", make([]byte, MaxLoginBytes)), "longer than 65536")
	expect(t, s, callOf(id, "isRegistered", make([]byte, MaxLoginBytes), nil), "\x77\x10\x01")
	expect(t, s, callOf(id, "isRegistered", make([]byte, MaxCallBytes), nil), "longer than 4194304")
}

func TestASessionEndsWithItsLeaseOrItsLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all sessions
		isValid := true
		idle := all.open(Operator{}, netip.Addr{})
		used := all.open(Operator{Valid: func() bool { return isValid }}, netip.Addr{})
		for range 3 {
			time.Sleep(leaseTime / 2)
			all.renew(used.id)
		}
		if all.find(idle.id) != nil || all.find(used.id) != used {
			t.Error("only the session that was renewed must remain")
		}
		isValid = false
		if all.find(used.id) != nil {
			t.Error("the session outlasts its login")
		}
	})
}

func TestAUserWithTooManySessionsLosesOnlyTheOwnOldest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all sessions
		open := func(user string) *session {
			time.Sleep(time.Millisecond)
			return all.open(Operator{User: user}, netip.Addr{})
		}
		other, first, second := open("other"), open("ann"), open("ann")
		for range MaxSessionsPerUser - 1 {
			open("ann")
		}
		if all.find(other.id) == nil || all.find(first.id) != nil || all.find(second.id) == nil {
			t.Error("the wrong session has ended")
		}
	})
}

func TestASilentClientIsDisconnected(t *testing.T) {
	const call = "\x50\xac\xed"
	for sent, want := range map[string]time.Duration{"JR": 10 * time.Second, hello: 2 * time.Minute,
		hello + call: 30 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			client, socket := net.Pipe()
			go func() { _, _ = io.WriteString(client, sent) }()
			go func() { _, _ = io.Copy(io.Discard, client) }()
			began := time.Now()
			newServer(Options{}).Serve(t.Context(), socket)
			if got := time.Since(began); got != want {
				t.Errorf("after %q: %v, want %v", sent, got, want)
			}
		})
	}
}

// doubled returns a condition that is short in a stream, and has 2^n terms.
func doubled(n int) serial.Value {
	and := &serial.Class{Name: management + "AndQueryExp", Fields: []string{"L exp1", "L exp2"}}
	condition := nameObject("*:*")
	for range n {
		condition = serial.New(and, condition, condition)
	}
	return condition
}

func TestAQueryIsLimitedByItsTermsAndNotByItsBytes(t *testing.T) {
	s := newServer(Options{})
	id := s.sessions.open(Operator{}, netip.Addr{}).id
	expect(t, s, callOf(id, "queryNames", nil, marshal(doubled(3)), nil), mbean.Delegate)
	expect(t, s, callOf(id, "queryNames", nil, marshal(doubled(30)), nil), "1 to 200 terms")
}

func TestAClientThatHasMissedEventsGetsTheOldestThatAreKept(t *testing.T) {
	var r registrations
	names := map[string]bool{}
	for i := range maxEvents + 5 {
		names[string(rune(0x4e00+i))] = true
	}
	r.record(registered, names, nil)
	for from, want := range map[int64][2]int64{0: {5, 3}, maxEvents + 4: {maxEvents + 4, 1},
		-1: {maxEvents + 5, 0}, 1 << 62: {maxEvents + 5, 0}} {
		if oldest, start, events := r.since(from, 3); oldest != 5 ||
			[2]int64{start, int64(len(events))} != want {
			t.Errorf("from %d: %d events from %d, and the oldest is %d", from, len(events), start, oldest)
		}
	}
}

func FuzzCalls(f *testing.F) {
	id := rmi.ObjectID{1}
	broker, delegate := nameObject("org.apache.activemq:type=Broker,brokerName=a"),
		nameObject(mbean.Delegate)
	texts := func(all ...serial.Value) serial.Value { return serial.ArrayOf("String", all...) }
	filter := serial.New(&serial.Class{Name: management + "NotificationFilterSupport",
		Fields: []string{"L enabledTypes"}}, serial.List(serial.ArrayList, registered))
	for _, seed := range [][]byte{
		callOf(serverID(""), "newClient", texts("ann", "s3cret")),
		callOf(id, "queryMBeans", nameObject("java.*:*"), marshal(doubled(2)), nil),
		callOf(id, "getAttributes", nameObject("java.lang:type=Memory"), texts("HeapMemoryUsage"), nil),
		callOf(id, "getMBeanInfo", delegate, nil),
		callOf(id, "setAttributes", broker, marshal(texts(serial.New(attribute, "A", int64(1)))), nil),
		callOf(id, "invoke", broker, "terminateJVM", marshal(texts(int32(0))), texts("int"), nil),
		callOf(id, "invoke", broker, "op", marshal(texts(serial.Map("k", 1.5))), texts("Map"), nil),
		callOf(id, "addNotificationListeners", texts(delegate), texts(marshal(filter)), nil),
		callOf(id, "fetchNotifications", make(serial.Block, 20)),
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, calls []byte) {
		synctest.Test(t, func(t *testing.T) { // a call may wait for a minute
			s := newServer(Options{})
			open := s.sessions.open(Operator{}, netip.Addr{})
			open.id = id
			s.sessions.byID = map[rmi.ObjectID]*session{id: open}
			if answers := play(s, calls); !strings.HasPrefix(answers, "\x4e") {
				t.Fatalf("the handshake has failed: %q", answers)
			}
		})
	})
}
