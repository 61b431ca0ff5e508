package clientrelay

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/transport"
	"hopwire/internal/store/replicated/member"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// echo is a Front whose sessions return what they get.
type echo struct{ *transport.Listener }

func (echo) Serve(c *transport.Conn) {
	go func() {
		defer c.Close()
		_, _ = io.Copy(c, c)
	}()
}

func (echo) HandshakeFailed(string, *tlsconfig.Failure) {}

// viewOf returns the view of member b. Without a master, there is an election.
func viewOf(master string, silenceOfA time.Duration) *member.Status {
	return &member.Status{Address: "b", Master: master, Electing: master == "",
		MasterTakesRelayed: true, MasterHears: true,
		Members: []member.Info{{Address: "a", Silent: silenceOfA}, {Address: "b"}, {Address: "c"}}}
}

// electionTimeout is long, so that no view of a test gets out of date on a busy machine.
const electionTimeout = time.Minute

// pair is the master a and its slave b.
type pair struct {
	t      *testing.T
	master *Master
	slave  *Slave
	fronts map[string]Front
	log    wait.Output
}

func newPair(t *testing.T, uri string) *pair {
	p := &pair{t: t}
	log := slog.New(slog.NewTextHandler(&p.log, nil))
	connector := transport.ListenInProcess(transport.NewInProcess("a"), log)
	p.fronts = map[string]Front{"tcp": echo{connector}}
	p.slave = NewSlave(Options{Connectors: []Connector{{Key: "tcp", URI: uri}}, Log: log,
		ElectionTimeout: electionTimeout,
		Dial: func(context.Context, string, bool) (*transport.Conn, error) {
			return p.link("b"), nil
		}})
	t.Cleanup(p.slave.Close)
	p.master = NewMaster(p.slave) // so the master's questions reach this slave
	p.master.Follow(viewOf("a", 0))
	p.master.Open(p.fronts)
	p.slave.apply(viewOf("a", 0), time.Now())
	return p
}

// link returns a member's connection to the master.
func (p *pair) link(from string) *transport.Conn {
	near, far := net.Pipe()
	go p.master.Serve(p.t.Context(), from, transport.Wrap(far, transport.DefaultOptions()))
	return transport.Wrap(near, transport.DefaultOptions())
}

func (p *pair) dial() net.Conn {
	c := must.Get(net.Dial("tcp", p.slave.ports[0].listener.Addr().String()))(p.t)
	p.t.Cleanup(func() { c.Close() })
	must.OK(p.t, c.SetDeadline(time.Now().Add(wait.Timeout)))
	return c
}

func (p *pair) expectEcho(c net.Conn) {
	p.t.Helper()
	must.Get(c.Write([]byte{1}))(p.t)
	must.Get(c.Read([]byte{0}))(p.t)
}

func (p *pair) expectEnd(c net.Conn) {
	p.t.Helper()
	if _, err := c.Read([]byte{0}); !errors.Is(err, io.EOF) {
		p.t.Errorf("read: %v, want the end of the connection", err)
	}
}

func (p *pair) expectRefusal(want string) {
	p.t.Helper()
	got, isClosed := p.slave.Refusal(), p.slave.ports[0].listener == nil
	if got != want || isClosed != (want != "") {
		p.t.Errorf("refusal = %q, closed port = %t; want %q", got, isClosed, want)
	}
}

const anyPort = "tcp://127.0.0.1:0"

func TestAClientStaysWithAMasterThatIsLateWithItsLeaseUntilThatIsSilent(t *testing.T) {
	p := newPair(t, anyPort)
	c := p.dial()
	p.expectEcho(c)
	route := p.slave.route.Load()
	p.slave.apply(viewOf("", 0), time.Now())
	must.OK(t, route.ctx.Err())
	p.expectEcho(c)
	p.slave.apply(viewOf("", electionTimeout), time.Now())
	p.expectEnd(c)
	p.expectRefusal("")
}

func TestASlaveThatIsCutOffFromItsMasterClosesItsPorts(t *testing.T) {
	p := newPair(t, anyPort)
	p.slave.apply(viewOf("", electionTimeout), time.Now().Add(p.slave.electionLimit()))
	p.expectRefusal(noMaster)
	p.slave.apply(viewOf("a", 0), time.Now())
	p.expectEcho(p.dial())
	oneWay := viewOf("a", 0)
	oneWay.MasterHears = false
	p.slave.apply(oneWay, time.Now())
	p.expectRefusal(notHeard)
}

func TestASlaveWhoseLinkStallsHoldsClientsForAnElectionAndThenRefusesThem(t *testing.T) {
	p := newPair(t, anyPort)
	blackHole, now := viewOf("a", 0), time.Now()
	blackHole.MasterLinkStalls = true
	p.slave.apply(viewOf("a", 0), now)
	relayed := p.dial()
	p.expectEcho(relayed)
	p.slave.apply(blackHole, now.Add(stallLimit-1))
	p.expectEnd(relayed)
	waiting := p.dial()
	p.slave.apply(viewOf("a", 0), now)
	p.expectEcho(waiting)
	p.slave.apply(blackHole, now.Add(stallLimit))
	p.expectRefusal(linkStalls)
}

func TestAClientWaitsForAMasterOnlyForTheConnectionTimeout(t *testing.T) {
	p := newPair(t, anyPort+"?connectionTimeout=50")
	p.master.Close()
	p.expectEnd(p.dial())
	if want := "it has waited for 50ms (connectionTimeout)"; !strings.Contains(p.log.String(), want) {
		t.Errorf("log = %s, want %q", &p.log, want)
	}
}

func TestAnElectedSlaveKeepsItsPortAndTheClientsThatWait(t *testing.T) {
	p := newPair(t, anyPort)
	p.slave.apply(viewOf("b", electionTimeout), time.Now())
	waiting := p.dial()
	if open := p.slave.TakeOver(); open["tcp"] == nil {
		t.Fatalf("open ports = %v, want tcp", open)
	}
	p.slave.apply(viewOf("", electionTimeout), time.Now().Add(p.slave.electionLimit()))
	p.slave.ServeLocally(p.fronts)
	p.expectEcho(waiting)
	p.expectEcho(p.dial())
}

func TestAPortThatIsTakenIsOpenedWhenItIsFree(t *testing.T) {
	holder := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	p := newPair(t, "tcp://"+holder.Addr().String())
	p.expectRefusal(portClosed)
	if !p.slave.HasClosedPort() {
		t.Error("HasClosedPort() = false while the port is taken")
	}
	must.OK(t, holder.Close())
	p.slave.apply(viewOf("a", 0), time.Now().Add(reopenPause))
	p.expectRefusal("")
	if p.slave.HasClosedPort() {
		t.Error("HasClosedPort() = true after the port has been opened")
	}
}

func TestTheMasterAdmitsOnlyAValidIntroductionByAMember(t *testing.T) {
	p := newPair(t, anyPort)
	address := netip.MustParseAddrPort("192.0.2.1:4000")
	for _, tt := range []struct {
		from string
		in   introduction
		want verdict
	}{
		{"b", introduction{Connector: "tcp", Address: address}, admitted},
		{"removed", introduction{Connector: "tcp", Address: address}, tryAgain},
		{"b", introduction{Connector: "other", Address: address}, noConnector},
		{"b", introduction{Connector: "tcp"}, refused},
		{"b", introduction{Connector: "tcp", Address: address, TLS: true}, refused},
		{"b", introduction{Connector: "tcp", Address: address, Certificates: [][]byte{{1}}}, refused},
	} {
		c := p.link(tt.from)
		if got, err := tt.in.exchange(c); got != tt.want || err != nil {
			t.Errorf("%+v from %s: verdict = %d, %v; want %d", tt.in, tt.from, got, err, tt.want)
		}
		c.Close()
	}
	tooLong := binary.BigEndian.AppendUint32(nil, maxIntroductionBytes+1)
	for _, text := range []string{string(tooLong), "\x00\x00\x00\x01{"} {
		if _, err := readIntroduction(strings.NewReader(text)); !errors.Is(err, errInvalid) {
			t.Errorf("%q: %v, want %v", text, err, errInvalid)
		}
	}
}

func TestThePortsStayOpenThroughAnElectionWithALongTimeout(t *testing.T) {
	p := newPair(t, anyPort)
	p.slave.apply(viewOf("", electionTimeout), time.Now().Add(2*electionTimeout))
	p.expectRefusal("")
}

func TestASlaveRefusesClientsWhileItsMemberReportsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSlave(Options{ElectionTimeout: time.Second, Log: slog.New(slog.DiscardHandler)})
		defer s.Close()
		for range 2 {
			s.Follow(viewOf("a", 0))
			time.Sleep(minElectionLimit - time.Second)
			if got := s.route.Load().master; got != "a" {
				t.Errorf("master = %q, want a", got)
			}
			time.Sleep(2 * time.Second)
			if got := s.Refusal(); got != noMaster {
				t.Errorf("refusal = %q, want %q", got, noMaster)
			}
		}
	})
}
