package interop

import (
	"fmt"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// TestALoopWithBranchesDeliversWithinItsTTL uses the triangle g, h and k, with a on g and b on h.
// The TTL just suffices from b to a, so the detour over k is too long.
func TestALoopWithBranchesDeliversWithinItsTTL(t *testing.T) {
	t.Parallel()
	for _, compat := range []int{5, 6} {
		t.Run(fmt.Sprint("compat ", compat), func(t *testing.T) {
			if compat == 6 {
				need.Soak(t)
			}
			playLoopWithBranches(t, compat)
		})
	}
}

func playLoopWithBranches(t *testing.T, compat int) {
	start := func(name string, peerURLs ...string) *broker.Broker {
		o := broker.Options{Name: name, Persistent: true, Compat: compat, Flags: []string{"--one-hop"}}
		for i, url := range peerURLs {
			o.Connectors = append(o.Connectors, broker.Connector{Name: fmt.Sprint(name, i),
				URI: "static:(" + url + ")" + quick, Attributes: `duplex="true" networkTTL="3"`})
		}
		return broker.Start(t, broker.Hopwire, o)
	}
	g := start("g")
	direct := proxy.Start(t, g.Addr())
	direct.Cut()
	k := start("k", g.URL())
	h := start("h", direct.URL(), k.URL())
	a, b := start("a", g.URL()), start("b", h.URL())
	d := jms.Start(t, jms.V5)
	atA := must.Get(d.Dial(jms.ConnectOptions{URL: a.URL(), ClientID: "a"}))(t)
	must.OK(t, atA.Start())
	atB := d.Connect(b.URL())

	// h first hears of these consumers by the detour, which b's consumerTTL rules out.
	durable := atA.Session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: "topic://D", Durable: "s"})
	subscribers := []*jms.Consumer{atA.Consumer("topic://T"), d.Connect(g.URL()).Consumer("topic://T"),
		d.Connect(k.URL()).Consumer("topic://T")}
	worker := atA.Consumer("queue://Q")
	h.WaitConsumers("Q", 1, wait.Timeout)
	direct.Delay(20 * time.Millisecond)
	direct.Heal()
	b.WaitConsumers("Q", 1, wait.Timeout)
	atA.Consumer("queue://TOLD") // a marker: b learns of it after the others
	b.WaitConsumers("TOLD", 1, wait.Timeout)

	atB.Send("topic://T", 20, "t{}")
	atB.Send("queue://Q", 200, "q{}")
	atB.Send("topic://D", 25, "d{}")
	want := map[*jms.Consumer]int{worker: 200, durable: 25}
	for _, s := range subscribers {
		want[s] = 20
	}
	for c, n := range want {
		c.Wait(n, wait.Timeout)
	}
	for c, n := range want {
		if c.Count() != n {
			t.Errorf("got %v, want %d messages", jms.Bodies(c.Received()), n)
		}
	}
}
