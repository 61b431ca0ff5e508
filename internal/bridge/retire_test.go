package bridge

import (
	"testing"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

func TestAPeerThatIsNotAnnouncedKeepsItsLinkAndIsNotDialledAgain(t *testing.T) {
	for _, back := range []bool{false, true} {
		w := newWorld(t, func(o *Options) { o.StaticBridge = true })
		w.connect(Hello{})
		removed := false
		w.c.Retire(func() { removed = true })
		w.state(Running)
		if back {
			w.c.Keep()
		}
		w.dial.down(nil)
		w.env.advance(2 * time.Second)
		if removed == back || (len(w.dialer.dials) > 1) != back || (len(w.h.connectors) > 0) != back {
			t.Errorf("announced again: %t; removed: %t, after %d dials", back, removed, len(w.dialer.dials))
		}
	}
}

func TestASecondAddressOfAPeerStandsByForTheFirst(t *testing.T) {
	w := newWorld(t, func(o *Options) { o.StaticBridge, o.Discovered = true, true })
	w.connect(Hello{})
	first := w.dial
	w.c, _ = w.h.Connector(w.c.opts)
	w.connect(Hello{})
	if r := w.c.Explain(text("q", 1).Destination); r != message.SamePeer || !w.c.Needless() ||
		len(w.link.sent) > 0 {
		t.Fatalf("the second is %q and has sent %v", r, shorts(w.link.sent))
	}
	first.down(nil)
	w.state(Connecting)
	w.connect(Hello{})
	if w.state(Running); w.c.Needless() {
		t.Error("the only link is called needless")
	}
}

func TestWaitsGrowByTheMultiplier(t *testing.T) {
	w := newWorld(t, func(o *Options) { o.BackOffMultiplier = 4 })
	w.c.Start()
	for _, most := range []time.Duration{time.Second, 4 * time.Second, 16 * time.Second,
		30 * time.Second} {
		w.dialer.last().down(nil)
		wait := w.c.Status().NextTry - w.env.Mono()
		if wait > most || wait < most*3/4 {
			t.Errorf("it waits %v, want up to a quarter below %v", wait, most)
		}
		w.env.advance(wait)
	}
}

func TestTheBrokerKeepsTheInDoubtTimeoutOfADiscoveredPeer(t *testing.T) {
	w := newWorld(t, func(o *Options) { o.Discovered, o.InDoubtTimeout = true, NeverTimeout })
	w.connect(Hello{HopwireLevel: 1})
	w.consume(1, "Q")
	if got := w.home.sub(t, "queue://Q").Patience; got != NeverTimeout {
		t.Errorf("it is told %v", got)
	}
}

// oneProxy is a home broker with a proxy that no link forwards.
type oneProxy struct{ Local }

func (oneProxy) Proxies() []network.Proxy {
	return []network.Proxy{{DurableKey: network.DurableKey{Name: "NC-DS_netA_T"},
		Topic: message.Destination{Kind: message.Topic, Name: "T"},
		Terms: network.Terms{Connector: "nc1", Peer: "netB"}}}
}

func TestTheProxiesOfARemovedConnectorAreToldOf(t *testing.T) {
	w := newWorld(t, nil)
	w.h.local = oneProxy{w.home}
	w.c.Remove(func() {})
	w.env.advance(orphanWait)
	if e := w.events[len(w.events)-1]; e.Kind != ProxyOrphaned {
		t.Errorf("the last event is %+v", e)
	}
}
