package broker

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/plugin/inactive"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// queueAndTopicExist reports whether the queue and the topic with that name exist.
func (h *testBroker) queueAndTopicExist(name string) [2]bool {
	return [2]bool{h.b.dests.Find(queueNamed(name)) != nil, h.b.dests.Find(topicNamed(name)) != nil}
}

func TestInactiveDestinationIsRemoved(t *testing.T) {
	h := startBroker(t, nil, withInactiveGC(nil))
	l := h.connect("l", "l", "", nil)
	l.consume("l", topicNamed("ActiveMQ.Advisory.Queue"))
	g := h.connect("g", "g", "", nil)
	c := g.consume("g", queueQ)
	g.consume("g", topicNamed("other"))
	g.produce("g", queueQ, 1)
	g.do(&message.MessageAck{Consumer: c, Destination: queueQ, Last: g.delivered[0], HasLast: true,
		Count: 1, Type: message.StandardAck})
	g.do(&message.RemoveInfo{Object: c, LastDelivered: message.LastDeliveredUnset})
	next := h.b.dests.Find(queueQ).Queue.NextSeq(0)
	h.advance(3500 * time.Millisecond)
	if h.b.dests.Find(queueQ) == nil {
		t.Fatal("the queue was removed too early")
	}
	h.advance(time.Second)
	logged := 0
	for _, e := range h.events {
		if e.Kind == event.DestinationInactive && e.Reason == message.Inactive && e.Dest == queueQ {
			logged++
		}
	}
	if h.b.dests.Find(queueQ) != nil || logged != 1 || h.b.rt.Counts.Reasons[message.Inactive] != 1 ||
		h.queueAndTopicExist("other") != [2]bool{false, true} {
		t.Errorf("%d removals logged, %d counted; the queue exists: %t", logged,
			h.b.rt.Counts.Reasons[message.Inactive], h.b.dests.Find(queueQ) != nil)
	}
	last := l.advisoryData[len(l.advisoryData)-1].(*message.DestinationInfo)
	if last.Destination != queueQ || last.Op != message.RemoveDestination {
		t.Errorf("the last advisory is %+v, want the removal", last)
	}
	for _, x := range durableHeaders(t, h) {
		if x.Destination == queueQ {
			t.Error("the queue is still stored")
		}
	}
	g.produce("g", queueQ, 2)
	g.consume("g", queueQ)
	if d := h.b.dests.Find(queueQ); len(g.delivered) != 2 || d == nil || d.Queue.NextSeq(0) <= next {
		t.Errorf("%d messages delivered after the queue was recreated", len(g.delivered))
	}
	if h.crashAndRestart().b.dests.Find(queueQ) == nil {
		t.Error("the recreated queue does not survive a crash")
	}
}

// inactivityCase is one use of queue "q" and topic "q" under a policy.
type inactivityCase struct {
	name   string
	use    func(h *testBroker, g *testClient)
	policy func(*Options, *policy.Entry)
	want   [2]bool // whether the queue and the topic remain
}

func (c *inactivityCase) check(t *testing.T) {
	t.Helper()
	h := startBroker(t, nil, withInactiveGC(c.policy))
	h.b.dests.Get(queueQ)
	h.b.dests.Get(topicNamed("q"))
	c.use(h, h.connect("g", "g", "", nil))
	h.advance(time.Minute)
	if got := h.queueAndTopicExist("q"); got != c.want {
		t.Errorf("%s: queue and topic exist: %v, want %v", c.name, got, c.want)
	}
}

func TestDestinationInUseIsNotSwept(t *testing.T) {
	for _, c := range []inactivityCase{
		{"nobody", func(*testBroker, *testClient) {}, nil, [2]bool{false, false}},
		{"messages", func(_ *testBroker, g *testClient) { g.produce("g", queueQ, 1) }, nil, [2]bool{true,
			false}},
		{"a consumer", func(_ *testBroker, g *testClient) { g.consume("g", queueQ) }, nil,
			[2]bool{true, false}},
		{"a wildcard consumer", func(_ *testBroker, g *testClient) {
			g.consume("g", queueNamed(">"))
			g.consume("g", topicNamed(">"))
		}, nil, [2]bool{true, false}},
		{"a producer", func(_ *testBroker, g *testClient) {
			g.do(&message.ProducerInfo{ID: message.ProducerID{Connection: "g", Session: 1, Value: 9},
				Destination: topicNamed("q")})
		}, nil, [2]bool{false, true}},
		{"a browser", func(_ *testBroker, g *testClient) { g.browse("g", queueQ, 10) }, nil,
			[2]bool{true, false}},
		{"a durable subscription", func(h *testBroker, _ *testClient) {
			h.subscribe("a", "s", "q", nil).leave()
		}, nil, [2]bool{false, true}},
		{"a bridge", func(h *testBroker, _ *testClient) {
			h.subscribeBridge("ID:p", queueQ,
				&testBridge{})
		}, nil,
			[2]bool{true, false}},
		{"a bridge, with gcWithNetworkConsumers", func(h *testBroker, _ *testClient) {
			h.subscribeBridge("ID:p", queueQ, &testBridge{})
		}, func(_ *Options, e *policy.Entry) { e.GC.WithNetworkConsumers = true }, [2]bool{}},
		{"a recovery buffer", func(_ *testBroker, g *testClient) { g.produce("g", topicNamed("q"), 1) },
			func(_ *Options, e *policy.Entry) {
				e.Recovery = policy.NewRecovery(policy.RecoverLastImage)
			}, [2]bool{false, true}},
		{"a prepared branch", func(_ *testBroker, g *testClient) {
			c := g.consume("g", queueQ)
			g.produce("g", queueQ, 1)
			g.xaSteps(xid(1), message.Begin, "ok")
			g.do(&message.MessageAck{Consumer: c, Destination: queueQ, Last: g.delivered[0], HasLast: true,
				Count: 1, Type: message.StandardAck, Transaction: xid(1)})
			g.xaSteps(xid(1), message.End, "ok", message.Prepare, "vote 0")
			g.Gone()
		}, nil, [2]bool{true, false}},
		{"a blocked send", func(h *testBroker, g *testClient) {
			g.produce("g", queueNamed("other"), 1)
			g.submit(g.newMessage("g", topicNamed("q"), 2))
		}, func(o *Options, _ *policy.Entry) { o.MemoryLimitBytes = 1 }, [2]bool{false, true}},
	} {
		c.check(t)
	}
}

func TestPolicySelectsDestinationsToSweep(t *testing.T) {
	for _, c := range []inactivityCase{
		{"a consumer, with gcWithNetworkConsumers", func(_ *testBroker, g *testClient) {
			g.consume("g",
				queueQ)
		},
			func(_ *Options, e *policy.Entry) { e.GC.WithNetworkConsumers = true },
			[2]bool{true, false}},
		{"a network consumer, with gcWithNetworkConsumers", func(_ *testBroker, g *testClient) {
			g.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "g", Session: 1, Value: 7},
				Destination: queueQ, PrefetchSize: 2, NetworkSubscription: true})
		}, func(_ *Options, e *policy.Entry) { e.GC.WithNetworkConsumers = true }, [2]bool{}},
		{"a policy for queues only", func(*testBroker, *testClient) {}, func(o *Options,
			e *policy.Entry) {
			e.Destination = queueNamed(">")
			o.Policies = &policy.Map{Entries: []*policy.Entry{e}}
		}, [2]bool{false, true}},
		{"no policy", func(*testBroker, *testClient) {},
			func(o *Options, _ *policy.Entry) { o.Policies = &policy.Map{} }, [2]bool{true, true}},
		{"gcInactiveDestinations off", func(*testBroker, *testClient) {},
			func(_ *Options, e *policy.Entry) { e.GC.Inactive = false }, [2]bool{true, true}},
		{"no timeout", func(*testBroker, *testClient) {},
			func(_ *Options, e *policy.Entry) { e.GC.After = 0 }, [2]bool{true, true}},
		{"no sweeps", func(*testBroker, *testClient) {},
			func(o *Options, _ *policy.Entry) { o.PurgePeriod = 0 }, [2]bool{true, true}},
	} {
		c.check(t)
	}
}

// An expired peer will not ask about its forwards, so its duplicate-detection records can go.
func TestExpiredPeerDoesNotPreventSweep(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		away time.Duration
		want bool
	}{{peers.RetentionDays * day, true}, {(peers.RetentionDays + 2) * day, false}} {
		h := startBroker(t, nil, withInactiveGC(func(o *Options, _ *policy.Entry) {
			o.PurgePeriod = 30 * time.Second // advance makes up for every sweep of those days
		}))
		h.receive(network.Peer{ID: "ID:p", Hopwire: true, Prefetch: 1000}, 1, true)
		h.b.Purge(queueQ, "", func(admin.Purged, error) {})
		h.run()
		h.Now += c.away
		h.advance(time.Minute)
		if (h.b.dests.Find(queueQ) != nil) != c.want {
			t.Errorf("after %v the queue exists: %t", c.away, !c.want)
		}
	}
}

// A temporary queue is removed only with its owner's connection.
func TestIdleTempQueueIsNotSwept(t *testing.T) {
	h := startBroker(t, nil, withInactiveGC(nil))
	g := h.connect("g", "g", "", nil)
	q := message.Destination{Kind: message.TempQueue, Name: "g:1"}
	if err := g.do(&message.DestinationInfo{Connection: "g", Destination: q}); err != nil {
		t.Fatal(err)
	}
	h.advance(time.Hour)
	if h.b.dests.Find(q) == nil {
		t.Error("the temporary queue was removed")
	}
}

func TestNoSweepTimerWithoutGCPolicy(t *testing.T) {
	timers := func(inactive bool) int {
		h := startBroker(t, nil, withInactiveGC(func(_ *Options,
			e *policy.Entry) {
			e.GC.Inactive = inactive
		}))
		return h.unfiredTimers()
	}
	if with, without := timers(true), timers(false); with != without+1 {
		t.Errorf("%d timers with the policy, %d without", with, without)
	}
}

// The stop begins in the middle of a sweep.
func TestStopEndsSweep(t *testing.T) {
	h := startBroker(t, nil, withInactiveGC(nil))
	h.skipStoreCheck = true
	for n := range 3 * inactive.SweepRemovals {
		h.b.dests.Get(queueNamed(fmt.Sprint("q", n)))
	}
	h.connect("g", "g", "", nil).consume("g", queueNamed("used")) // delays the end of the stop
	h.advance(2 * time.Second)
	h.Now += 10 * time.Second
	h.RunDue()
	left := len(h.b.dests.All()) // the first slice is done
	h.b.Stop(func() {}, func() {})
	h.advance(10 * time.Second)
	if len(h.b.dests.All()) != left || left < 2*inactive.SweepRemovals {
		t.Errorf("%d of %d destinations are left", len(h.b.dests.All()), left)
	}
}

func TestActivityBetweenSweepsKeepsDestination(t *testing.T) {
	for name, use := range map[string]func(g *testClient, n int64){
		"a message": func(g *testClient, n int64) {
			g.produce("g", queueQ, n)
			g.h.b.Purge(queueQ, "", func(admin.Purged, error) {})
		},
		"an expired message": func(g *testClient, n int64) {
			m := g.newMessage("g", queueQ, n)
			m.Persistent, m.Expiration = false, 1
			g.do(m)
		},
		"a consumer": func(g *testClient, _ int64) {
			g.do(&message.RemoveInfo{Object: g.consume("g", queueQ)})
		},
		"a producer": func(g *testClient, n int64) {
			id := message.ProducerID{Connection: "g", Session: 1, Value: 100 + n}
			g.do(&message.ProducerInfo{ID: id, Destination: queueQ})
			g.do(&message.RemoveInfo{Object: id})
		},
	} {
		h := startBroker(t, nil, withInactiveGC(nil))
		g := h.connect("g", "g", "", nil)
		for n := range int64(20) {
			use(g, n+1)
			h.run()
			h.advance(2500 * time.Millisecond)
			if h.b.dests.Find(queueQ) == nil {
				t.Fatalf("%s: the queue was removed after %v", name, h.Now)
			}
		}
		h.advance(5 * time.Second)
		if h.b.dests.Find(queueQ) != nil {
			t.Errorf("%s: the idle queue was not removed", name)
		}
	}
}

// With gcWithNetworkConsumers, a bridge's subscription outlives its destination.
func TestBridgeReattachesToRecreatedDestination(t *testing.T) {
	h := startBroker(t, nil, withInactiveGC(func(_ *Options,
		e *policy.Entry) {
		e.GC.WithNetworkConsumers = true
	}))
	e := &testBridge{}
	h.subscribeBridge("ID:p", queueQ, e)
	h.advance(10 * time.Second)
	if h.b.dests.Find(queueQ) != nil {
		t.Fatal("the idle queue was not removed")
	}
	h.connect("g", "g", "", nil).produce("g", queueQ, 1)
	h.run()
	if len(e.forwarded) != 1 {
		t.Errorf("%d messages were forwarded, want 1", len(e.forwarded))
	}
}

func TestSweepRespectsMaxPurgedPerSweep(t *testing.T) {
	h := startBroker(t, nil, withInactiveGC(func(o *Options,
		_ *policy.Entry) {
		o.MaxPurgedPerSweep = 2
	}))
	for n := range 5 {
		h.b.dests.Get(queueNamed(fmt.Sprint("q", n)))
	}
	h.advance(3500 * time.Millisecond)
	for _, want := range []int{3, 1, 0} {
		h.advance(time.Second)
		if n := len(h.b.dests.All()); n != want {
			t.Errorf("%d destinations are left, want %d", n, want)
		}
	}
}

// A disconnected peer may come back and ask whether its forwards arrived.
func TestSweepKeepsDedupRecordsOfDisconnectedPeer(t *testing.T) {
	p := network.Peer{ID: "ID:p", Hopwire: true, Prefetch: 1000}
	forwarded := func(h *testBroker) {
		h.receive(p, 1, true)
		h.b.Purge(queueQ, "", func(admin.Purged, error) {})
		h.run()
	}
	h := startBroker(t, nil, withInactiveGC(nil))
	forwarded(h)
	h.b.dests.Get(queueNamed("other"))
	h.advance(time.Hour)
	if h.b.dests.Find(queueQ) == nil || h.b.dests.Find(queueNamed("other")) != nil {
		t.Errorf("with the peer disconnected: q exists %v, other exists %v", h.queueAndTopicExist("q"),
			h.queueAndTopicExist("other"))
	}
	h = startBroker(t, h.disk, withInactiveGC(nil))
	h.advance(time.Hour)
	if h.b.dests.Find(queueQ) == nil {
		t.Error("the queue was removed after a restart, before the peer reconnected")
	}
	if h.receive(p, 1, true) != 1 || h.b.dests.Find(queueQ).Queue.Len() != 0 {
		t.Error("a duplicate was not detected")
	}
	link := network.Event{Peer: message.BrokerInfo{ID: p.ID}, Link: "x", Started: true}
	h.b.Advise(link)
	h.advance(time.Hour)
	if h.b.dests.Find(queueQ) == nil {
		t.Error("the queue was removed, although the peer has no link to ask over")
	}
	link.Duplex = true
	h.b.Advise(link)
	h.advance(inactive.LinkSettleTime / 2)
	if h.b.dests.Find(queueQ) == nil {
		t.Error("the queue was removed before the link had settled")
	}
	h.advance(inactive.LinkSettleTime)
	if h.b.dests.Find(queueQ) != nil {
		t.Error("the queue was not removed, although the link has settled")
	}
}

// A peer can also ask over a connection that it has opened. A duplicate counts as activity.
func TestSweepResumesWhenInboundBridgeHasSettled(t *testing.T) {
	p := network.Peer{ID: "ID:p", Hopwire: true, Prefetch: 1000}
	h := startBroker(t, nil, withInactiveGC(nil))
	h.receive(p, 1, true)
	h.b.Purge(queueQ, "", func(admin.Purged, error) {})
	h.connect("x", "x", "", &message.BrokerInfo{ID: p.ID, Name: "p", NetworkConnection: true})
	h.advance(inactive.LinkSettleTime / 2)
	if h.b.dests.Find(queueQ) == nil {
		t.Error("the queue was removed before the link had settled")
	}
	for n := range 10 {
		h.receive(p, 1, true)
		h.advance(inactive.LinkSettleTime / 2)
		if h.b.dests.Find(queueQ) == nil {
			t.Fatalf("the queue was removed after the message had arrived %d times", n+2)
		}
	}
	h.advance(2 * inactive.LinkSettleTime)
	if h.b.dests.Find(queueQ) != nil {
		t.Error("the queue was not removed, although the link has settled")
	}
}

// A peer has asked about the destination, and reading its records takes arbitrarily long.
func TestSweepKeepsDestinationWhileDedupRecordsLoad(t *testing.T) {
	p := network.Peer{ID: "ID:p", Hopwire: true, Prefetch: 1000}
	h := startBroker(t, nil, withInactiveGC(nil))
	h.receive(p, 1, true)
	h.b.Purge(queueQ, "", func(admin.Purged, error) {})
	h.run()
	m := &message.Message{BrokerPath: []message.BrokerID{p.ID},
		ID: message.MessageID{Producer: message.ProducerID{Connection: "x"}, Sequence: 1}}
	key := network.InDoubtKey{Destination: queueQ,
		Key: message.NewDedupKey(m, queueQ, m.BrokerPath, h.b.rt.ID)}
	h = startBroker(t, h.disk, withInactiveGC(nil))
	h.b.Advise(network.Event{Peer: message.BrokerInfo{ID: p.ID}, Link: "x", Started: true,
		Duplex: true})
	g := h.connect("g", "g", "", nil)
	consumerID := g.consume("g", queueQ)
	h.advance(2 * inactive.LinkSettleTime)
	g.do(&message.RemoveInfo{Object: consumerID})
	h.b.dests.Get(queueNamed("other"))
	h.failingReads = 1 << 30
	var answers []bool
	h.b.Known(askerOnOurLink(p.ID), []message.ConnectionID{"x"}, []network.InDoubtKey{key},
		func(known []bool, _ bool) { answers = known })
	h.advance(time.Minute)
	if h.queueAndTopicExist("q") != [2]bool{true, false} ||
		h.b.dests.Find(queueNamed("other")) != nil {
		t.Errorf("during the read: q exists %v, other exists %v", h.queueAndTopicExist("q"),
			h.queueAndTopicExist("other"))
	}
	h.failingReads = 0
	h.advance(time.Minute)
	if len(answers) != 1 || !answers[0] {
		t.Errorf("the peer's answer is %v, want [true]", answers)
	}
}

// It takes a while to detect a dead link. Until then the peer may lack the last confirmations.
func TestSweepWaitsAfterLastForward(t *testing.T) {
	p := network.Peer{ID: "ID:p", Hopwire: true, Prefetch: 1000}
	h := startBroker(t, nil, withInactiveGC(nil))
	h.b.Advise(network.Event{Peer: message.BrokerInfo{ID: p.ID}, Link: "x", Started: true,
		Duplex: true})
	h.advance(time.Hour)
	h.receive(p, 1, true)
	h.b.Purge(queueQ, "", func(admin.Purged, error) {})
	h.run()
	h.advance(inactive.LinkSettleTime / 2)
	if h.b.dests.Find(queueQ) == nil {
		t.Error("the queue was removed too soon after the forward")
	}
	h.advance(inactive.LinkSettleTime)
	if h.b.dests.Find(queueQ) != nil {
		t.Error("the idle queue was not removed")
	}
}

func TestSweepContinuesAfterFailedRead(t *testing.T) {
	h := startBroker(t, nil, withInactiveGC(nil))
	h.receive(network.Peer{ID: "ID:p", Hopwire: true}, 1, true)
	h = startBroker(t, h.disk, withInactiveGC(nil))
	h.b.Purge(queueQ, "", func(admin.Purged, error) {})
	h.run()
	h.failingReads = 1 << 30
	h.advance(8 * time.Second)
	h.b.dests.Get(queueNamed("other"))
	h.advance(20 * time.Second)
	if h.b.dests.Find(queueNamed("other")) != nil || h.b.dests.Find(queueQ) == nil {
		t.Errorf("q exists %v, other exists %v", h.queueAndTopicExist("q"), h.queueAndTopicExist("other"))
	}
}

// A sweep reads once which peers have records for an idle destination, and keeps neither the
// records nor the producers' sequence windows. Damaged records are loaded and reported as usual.
func TestSweepKeepsNoDedupRecordsInMemory(t *testing.T) {
	for _, damaged := range []bool{false, true} {
		h := startBroker(t, nil, withInactiveGC(nil))
		for _, peer := range []message.BrokerID{"ID:p", "ID:r"} {
			h.receive(network.Peer{ID: peer, Hopwire: true}, 1, true)
			h.b.Purge(queueQ, "", func(admin.Purged, error) {})
			h.run()
		}
		linked := queueNamed("linked") // the peer that forwards to it gets a link
		h.b.Receive(&message.Message{ID: message.MessageID{Sequence: 9}, Destination: linked,
			Persistent: true, BrokerPath: []message.BrokerID{"ID:r"}},
			network.Peer{ID: "ID:r", Hopwire: true}, func(error) {})
		h.run()
		h.b.Purge(linked, "", func(admin.Purged, error) {})
		h.run()
		h = startBroker(t, h.disk, withInactiveGC(nil))
		h.dedupDamaged = damaged
		reads := 0
		h.onDedupRead = func() { reads++ }
		h.b.Advise(network.Event{Peer: message.BrokerInfo{ID: "ID:r"}, Link: "x", Started: true,
			Duplex: true})
		h.advance(time.Hour)
		d := h.b.dests.Find(queueQ)
		if d == nil || (d.Dedup != nil) != damaged || reads < 2 || !damaged && reads != 2 ||
			h.b.dests.Find(linked) != nil ||
			(h.b.rt.Counts.Reasons[message.Unreadable] > 0) != damaged {
			t.Errorf("damaged %t: the queue exists %t, %d reads", damaged, d != nil, reads)
		}
		h.b.Advise(network.Event{Peer: message.BrokerInfo{ID: "ID:p"}, Link: "y", Started: true,
			Duplex: true})
		h.advance(time.Hour)
		if h.b.dests.Find(queueQ) != nil {
			t.Errorf("damaged %t: the queue was not removed, although both peers have links", damaged)
		}
	}
}

func TestSweepRunsInSlices(t *testing.T) {
	const many = 20_000
	h := startBroker(t, nil, withInactiveGC(nil))
	h.skipStoreCheck = true
	for n := range many {
		h.b.dests.Get(queueNamed(fmt.Sprint("q", n)))
	}
	h.run()
	sweep := func(what string, left int) {
		most := 0
		withinCPUTime(t, what, 20*time.Second, func() {
			h.Now += time.Second
			seen := len(h.events)
			h.RunDue()
			for more := true; more; more = h.runOne() {
				most, seen = max(most, len(h.events)-seen), len(h.events)
			}
		})
		if most > 2*inactive.SweepRemovals { // each removal emits two events
			t.Errorf("%s: %d destinations were removed in one task", what, most/2)
		}
		if len(h.b.dests.All()) != left {
			t.Errorf("%s: %d destinations are left", what, len(h.b.dests.All()))
		}
	}
	sweep("a sweep that removes none", many)
	h.Now += 10 * time.Second
	sweep("a sweep that removes all", 0)
}
