package bridge

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/bridge/session"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// advertiseRoute simulates a route of the peer, with nonsensical TTLs.
func (w *world) advertiseRoute(n int64, others int, path ...message.BrokerID) {
	c := consumer(n, "FAR")
	c.NetworkSubscription, c.BrokerPath = true, path
	c.Filter = &message.NetworkFilter{MessageTTL: -7, ConsumerTTL: math.MinInt32}
	m := advisoryMessage("Consumer.Queue.FAR", c)
	behind := network.RemoteDemand{Routed: true, Others: others}
	if err := m.SetProperties(behind.Properties()...); err != nil {
		w.t.Fatal(err)
	}
	w.dial.receive(&message.MessageDispatch{Consumer: w.link.advisories, Message: m})
	w.env.settle()
}

func TestInvalidDataFromAPeerIsCountedAndLeavesNoState(t *testing.T) {
	var long []message.BrokerID
	for i := range 30_000 {
		long = append(long, message.BrokerID(fmt.Sprint("ID:", i)))
	}
	route := func(path ...message.BrokerID) func(*world, int64) {
		return func(w *world, n int64) { w.advertiseRoute(n, 0, path...) }
	}
	for name, c := range map[string]struct {
		lie  func(*world, int64)
		line string // "" if correct peers send this too
	}{
		"our id in the path": {route("ID:x", "ID:netA"), ""},
		"its own id":         {route(netB), "is ignored"},
		"a circle":           {route("ID:x", "ID:y", "ID:x"), "is ignored"},
		"no id":              {route(""), "is ignored"},
		"no end":             {route(long...), "is ignored"},
		"advisories": {func(w *world, n int64) { w.consume(n, "topic://ActiveMQ.Advisory.>") },
			"not forwarded on demand"},
		"another name": {func(w *world, _ int64) {
			w.dial.receive(&message.BrokerInfo{ID: "ID:netA", Name: strings.Repeat("\n", 60_000)})
		}, "it is still treated as ID:netB"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, nil)
			w.connect(Hello{HopwireLevel: network.OldestLevel})
			w.consume(0, "Q")
			for n := range int64(100) {
				c.lie(w, n+1)
			}
			s, last := w.c.Status(), w.events[len(w.events)-1].Text
			each := func(c session.Count) bool { return c.N == 100 }
			if !slices.ContainsFunc(append(s.Counts, s.Ignored...), each) ||
				!strings.Contains(last, c.line) || len(last) > 400 {
				t.Errorf("counts %v %v, the last line %q", s.Counts, s.Ignored, last)
			}
			if n := w.c.session.Status().Consumers; n != 1 || w.manager.sessions.RouteCount() != 1 {
				t.Errorf("%d consumers and %d routes are kept", n, w.manager.sessions.RouteCount())
			}
			w.local.take()
			w.deliver("queue://Q", 1, text("Q", 1))
			w.answerAll(nil)
			same(t, "the link goes on", w.local.take(), []string{"acked queue://Q 1"})
		})
	}
}

func TestRoutesOfAPeerAreBoundedInWeightAndGoWithItsLink(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	for n := range int64(200) {
		w.advertiseRoute(n, math.MaxInt32-1, message.BrokerID(fmt.Sprint("ID:", n/2)))
	}
	w.env.advance(time.Second)
	s := w.local.sub(t, "queue://FAR")
	if len(w.local.subs) != 100 || s.Others != network.MaxConsumers-1 ||
		s.Info.Filter.MessageTTL != 1 {
		t.Errorf("%d subscriptions, one is %+v", len(w.local.subs), s)
	}
	w.dial.receive(&message.ShutdownInfo{})
	w.env.advance(250 * time.Millisecond)
	if w.manager.sessions.RouteCount() != 0 {
		t.Errorf("%d routes are left", w.manager.sessions.RouteCount())
	}
}

func TestADuplexPeerWithANegativeTTLIsRefusedWithAReason(t *testing.T) {
	for _, name := range []string{"consumerTTL", "messageTTL"} {
		w, info := newWorld(t, nil), peerInfo
		info.NetworkProperties = name + "=-2\n"
		_, err := w.manager.Accept(&fakeLink{}, Hello{}, &info)
		if err == nil || !strings.Contains(err.Error(), name+" must be") || len(w.manager.accepted) > 0 {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestALinkRoutesOnlyIfNobodyGaveATTLAndBothCan(t *testing.T) {
	for _, c := range []struct {
		level        int
		asked, wants bool
	}{{network.OldestLevel, true, true}, {0, true, false}, {network.OldestLevel, false, false}} {
		a, _ := accept(t, newWorld(t, nil), Hello{HopwireLevel: c.level},
			func(o *options.Options) { o.Routed = c.asked })
		if a.session.Status().Routed != c.wants {
			t.Errorf("%+v: routed is %v", c, !c.wants)
		}
	}
}

func TestNormalOperationCountsNoRefusals(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	for n, change := range []func(*message.ConsumerInfo){
		func(c *message.ConsumerInfo) { c.Browser = true },
		func(c *message.ConsumerInfo) { c.BrokerPath = []message.BrokerID{w.local.info.ID} },
		func(c *message.ConsumerInfo) { c.BrokerPath = []message.BrokerID{"ID:x", "ID:y"} },
	} {
		c := consumer(int64(n)+1, "Q")
		change(c)
		w.advise("Consumer.Queue.Q", c)
	}
	w.dial.receive(&message.MessageDispatch{Message: text("Q", 1),
		Consumer: message.ConsumerID{Connection: "gone"}})
	s := w.c.Status()
	want := []session.Count{{Reason: message.NotTarget, N: 2}, {Reason: message.TTLConsumer, N: 2}}
	if len(s.Counts) != 0 || !slices.Equal(s.Ignored, want) {
		t.Errorf("refused %v, passed over %v", s.Counts, s.Ignored)
	}
	w.dial.receive(text("Q", 1))
	if s := w.c.Status(); !slices.Equal(s.Counts, []session.Count{{Reason: message.NotTarget, N: 1}}) {
		t.Errorf("a message over a link that is not duplex: %v", s.Counts)
	}
}
