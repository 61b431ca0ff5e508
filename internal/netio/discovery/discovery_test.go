package discovery

import (
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"
	"golang.org/x/net/ipv4"

	"hopwire/internal/base/rungroup"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

const head = "g.ActiveMQ-4.alive.%localhost%"

var datagrams = map[string]string{
	head + "tcp://a:1":                        "[tcp://a:1] 0",
	head + "nio://[::1]:1":                    "[nio://[::1]:1] 0",
	head + "tcp://u:p@a:1/x?soTimeout=1%20":   "[tcp://a:1] 0",
	"h.ActiveMQ-4.alive.%localhost%tcp://a:1": "[] 0",
	"g.ActiveMQ-4.dead.%localhost%tcp://a:1":  "[] 0",
	"":                                        "[] 1",
	"\xff\x00":                                "[] 1",
	"g.ActiveMQ-4.":                           "[] 1",
	"g.ActiveMQ-4.alive.%tcp://a:1":           "[] 1",
	"g.ActiveMQ-4.ill.%x%tcp://a:1":           "[] 1",
	head + "tcp://a":                          "[] 1",
	head + "tcp://a:70000":                    "[] 1",
	head + "tcp://a\nb:1":                     "[] 1",
	head + "ssl://a:1":                        "[ssl://a:1] 0",
	head + "https://a:1":                      "[] 1",
	head + "vm://a?brokerConfig=xbean:x":      "[] 1",
	head + "failover:(tcp://a:1,tcp://b:1)":   "[] 1",
}

func newRoster() *roster { return &roster{group: "g", lastSeen: map[string]time.Time{}} }

func after(datagram string) View {
	r := newRoster()
	r.record(datagram, nil, time.Time{})
	return r.expire(time.Time{})
}

func TestOnlyTheAddressOfADatagramIsUsed(t *testing.T) {
	for text, want := range datagrams {
		if v := after(text); fmt.Sprint(v.Peers, v.Refused) != want {
			t.Errorf("%q: %+v, want peers and refusals %s", text, v, want)
		}
	}
}

func FuzzDatagram(f *testing.F) {
	for text := range datagrams {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		v := after(text)
		if strings.ContainsAny(strings.Join(v.Peers, ""), "?,@( \n") || strings.Contains(v.Why, "\n") {
			t.Errorf("%q: %+v", text, v)
		}
	})
}

func TestARosterIsBoundedAndForgetsTheSilentAndTheDead(t *testing.T) {
	r, first, later := newRoster(), time.Unix(1, 0), time.Unix(9, 0)
	for i := range 10_000 {
		r.record(fmt.Sprint(head, "tcp://a:", i+1), nil, first)
	}
	if v := r.expire(first); len(v.Peers) != MaxPeers || v.Refused != 10_000-MaxPeers {
		t.Errorf("%d peers, %d refused", len(v.Peers), v.Refused)
	}
	r.record(head+"tcp://a:1", nil, later)
	r.record(head+"tcp://a:2", nil, later)
	r.record(string(datagram("g", dead, "tcp://a:2")), nil, later)
	if v := r.expire(later); fmt.Sprint(v.Peers) != "[tcp://a:1]" {
		t.Errorf("%v are left", v.Peers)
	}
}

// beside runs f until stop is called or the test ends.
func beside(t *testing.T, f func(context.Context)) (stop func()) {
	g := rungroup.New(t.Context())
	g.Go("beside", func(ctx context.Context) error { f(ctx); return nil })
	t.Cleanup(func() { _ = g.Wait() })
	return g.Stop
}

// watched runs an agent. sees waits for the given peers and for a text in the agent's errors.
func watched(t *testing.T, a Agent) (sees func(peers, words string)) {
	var last atomic.Pointer[View]
	last.Store(&View{})
	beside(t, func(ctx context.Context) { a.Watch(ctx, func(v View) { last.Store(&v) }) })
	return func(peers, words string) {
		t.Helper()
		wait.For(t, wait.Timeout, peers+" "+words, func() (string, bool) {
			v := last.Load()
			return fmt.Sprint(v), strings.Join(v.Peers, " ") == peers &&
				strings.Contains(v.Failure+v.Why, words)
		})
	}
}

func TestABrokerIsSeenWhileItIsAnnounced(t *testing.T) {
	group, device := need.Multicast(t)
	m := Multicast{Address: group.String(), Group: "g", Interval: 10 * time.Millisecond,
		SendOn: "127.0.0.1", JoinOn: device}
	sees := watched(t, m)
	stop := beside(t, func(ctx context.Context) {
		m.Announce(ctx, "tcp://a:1", func(err error) { t.Error(err) })
	})
	sees("tcp://a:1", "")
	stop()
	sees("", "")
}

func TestADatagramThatIsTooLongOrNotSentToTheGroupIsRefused(t *testing.T) {
	socket, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	conn := ipv4.NewPacketConn(socket)
	if err := conn.SetControlMessage(ipv4.FlagDst, true); err != nil {
		need.Feature(t, false, "the destination of a datagram: "+err.Error())
	}
	for _, c := range []struct{ group, text, want string }{
		{"239.255.2.3", head + "tcp://a:1", "not sent to the multicast group"},
		{"127.0.0.1", strings.Repeat("x", datagramBytes+1), "not a broker announcement"},
	} {
		r := newRoster()
		if _, err = socket.WriteTo([]byte(c.text), socket.LocalAddr()); err == nil {
			err = receive(conn, net.ParseIP(c.group), make([]byte, datagramBytes), r)
		}
		if err != nil || len(r.lastSeen) > 0 || !strings.Contains(r.view.Why, c.want) {
			t.Errorf("want %s: %+v, %v", c.want, r, err)
		}
	}
}

func TestAMissingInterfaceIsReported(t *testing.T) {
	m := Multicast{Address: "239.255.2.3:6155", Interval: time.Second, SendOn: "203.0.113.9"}
	watched(t, m)("", "no network interface 203.0.113.9")
}

// records are a name server's answer to every query.
type records struct {
	code dnsmessage.RCode
	of   map[dnsmessage.Type][]dnsmessage.ResourceBody
	// codeOf, if set, decides instead of code; a failure comes without records.
	codeOf func(dnsmessage.Question) dnsmessage.RCode
}

func nameServer(t *testing.T, zone *atomic.Pointer[records]) *net.Resolver {
	conn, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	beside(t, func(ctx context.Context) {
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		for buf := make([]byte, 1500); ; {
			var m dnsmessage.Message
			n, from, err := conn.ReadFrom(buf)
			if err != nil || m.Unpack(buf[:n]) != nil {
				return
			}
			z, q := zone.Load(), m.Questions[0]
			m.Response, m.Authoritative, m.RCode = true, true, z.code
			bodies := z.of[q.Type]
			if z.codeOf != nil {
				if m.RCode = z.codeOf(q); m.RCode != dnsmessage.RCodeSuccess {
					bodies = nil
				}
			}
			for _, body := range bodies {
				m.Answers = append(m.Answers, dnsmessage.Resource{Body: body,
					Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class}})
			}
			if out, err := m.Pack(); err == nil {
				_, _ = conn.WriteTo(out, from)
			}
		}
	})
	dial := func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("udp4", conn.LocalAddr().String())
	}
	return &net.Resolver{PreferGo: true, Dial: dial}
}

func zone() *atomic.Pointer[records] {
	var z atomic.Pointer[records]
	name := dnsmessage.MustNewName("mq-0.mq.test.")
	z.Store(&records{of: map[dnsmessage.Type][]dnsmessage.ResourceBody{
		dnsmessage.TypeA:    {&dnsmessage.AResource{A: [4]byte{203, 0, 113, 1}}},
		dnsmessage.TypeAAAA: {&dnsmessage.AAAAResource{AAAA: [16]byte{0: 0xfd, 15: 1}}},
		dnsmessage.TypeSRV:  {&dnsmessage.SRVResource{Target: name, Port: 7}},
		dnsmessage.TypePTR:  {&dnsmessage.PTRResource{PTR: name}},
	}})
	return &z
}

func TestPeersFollowTheDNSAndOutliveItsFailure(t *testing.T) {
	z := zone()
	r := nameServer(t, z)
	watched(t, DNS{"mq.test.", "5", "", time.Second, r})("tcp://203.0.113.1:5 tcp://[fd00::1]:5", "")
	watched(t, DNS{"mq.test.", "5", "ssl", time.Second, r})(
		"ssl://203.0.113.1:5 ssl://[fd00::1]:5", "")
	sees := watched(t, DNS{"_openwire._tcp.mq.test.", "", "", 10 * time.Millisecond, r})
	sees("tcp://mq-0.mq.test:7", "")
	good := z.Swap(&records{code: dnsmessage.RCodeServerFailure})
	sees("tcp://mq-0.mq.test:7", "server misbehaving")
	z.Store(&records{code: dnsmessage.RCodeNameError})
	sees("", "no record")
	z.Store(good)
	sees("tcp://mq-0.mq.test:7", "")
}

func TestAFailureOfOneRecordTypeNeitherDropsPeersNorHidesNewOnes(t *testing.T) {
	z := zone()
	of := z.Load().of
	fails := func(kind dnsmessage.Type) {
		z.Store(&records{of: of, codeOf: func(q dnsmessage.Question) dnsmessage.RCode {
			if q.Type == kind {
				return dnsmessage.RCodeServerFailure
			}
			return dnsmessage.RCodeSuccess
		}})
	}
	fails(dnsmessage.TypeAAAA)
	sees := watched(t, DNS{"mq.test.", "5", "", 10 * time.Millisecond, nameServer(t, z)})
	sees("tcp://203.0.113.1:5", "server misbehaving")
	fails(dnsmessage.TypeA)
	sees("tcp://203.0.113.1:5 tcp://[fd00::1]:5", "server misbehaving")
}

func TestThePublishedAddressFollowsItsPolicy(t *testing.T) {
	r := nameServer(t, zone())
	machine, _ := os.Hostname()
	for _, c := range []struct {
		policy     Published
		host, want string
	}{
		{Published{}, "::1", "[::1]:1"},
		{Published{}, "0.0.0.0", machine + ":1"},
		{Published{Strategy: "IPADDRESS"}, "mq-0", "203.0.113.1:1"},
		{Published{Strategy: "HOSTNAME"}, "mq-0", "mq-0:1"},
		{Published{Strategy: "HOSTNAME"}, "203.0.113.1", "mq-0.mq.test:1"},
		{Published{Strategy: "FQDN", Query: "a=b"}, "mq-0", "mq-0.mq.test:1?a=b"},
		{Published{Hosts: map[string]string{"in": "out"}, Ports: map[string]string{"1": "2"}}, "in",
			"out:2"},
	} {
		got, err := c.policy.URI(t.Context(), r, "tcp", c.host, "1")
		if err != nil || got != "tcp://"+c.want {
			t.Errorf("%+v: %s, %v", c, got, err)
		}
	}
}
