package broker

import (
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// withSlowStrategy checks every second and aborts consumers that have been slow for five.
func withSlowStrategy(kind policy.SlowConsumerKind,
	change func(*policy.SlowConsumer)) func(*Options) {
	return func(o *Options) {
		e := policy.NewEntry()
		e.SlowConsumer = policy.NewSlowConsumer(kind)
		s := &e.SlowConsumer
		s.MaxSlowDuration, s.CheckPeriod = 5*time.Second, time.Second
		s.MaxTimeSinceLastAck = 10 * time.Second
		if change != nil {
			change(s)
		}
		o.Policies = &policy.Map{Default: e}
	}
}

// closeRequests counts the broker's requests to close a consumer.
func (g *testClient) closeRequests(c message.ConsumerID) (n int) {
	for _, x := range g.received {
		if x, ok := x.(*message.ConsumerControl); ok && x.Close && x.Consumer == c {
			n++
		}
	}
	return n
}

func TestSlowConsumerIsAbortedOnTime(t *testing.T) {
	type slow = policy.SlowConsumer
	for _, c := range []struct {
		name       string
		kind       policy.SlowConsumerKind
		change     func(*slow)
		d          message.Destination
		action     string        // the consumer's action in each half second
		abortAfter time.Duration // when it is aborted; 0 for never
	}{
		{"full prefetch", policy.AbortSlow, nil, queueQ, "", 5 * time.Second},
		{"full prefetch, topic", policy.AbortSlow, nil, topicNamed("T"), "", 5 * time.Second},
		{"no maxSlowDuration", policy.AbortSlow, func(s *slow) { s.MaxSlowDuration = 0 }, queueQ, "", 0},
		{"maxSlowCount 1", policy.AbortSlow, func(s *slow) { s.MaxSlowDuration, s.MaxSlowCount = -1, 1 },
			queueQ,
			"", time.Second},
		{"frees its prefetch", policy.AbortSlow, nil, queueQ, "acknowledges", 0},
		{"acknowledges nothing", policy.AbortSlowAck, nil, queueQ, "", 15 * time.Second},
		{"acknowledges nothing, topic", policy.AbortSlowAck, nil, topicNamed("T"), "",
			15 * time.Second},
		{"found slow three times", policy.AbortSlowAck, func(s *slow) { s.MaxSlowCount = 3 }, queueQ, "",
			13 * time.Second},
		{"acknowledges", policy.AbortSlowAck, nil, queueQ, "acknowledges", 0},
		{"idle", policy.AbortSlowAck, nil, queueNamed("empty"), "", 0},
		{"idle, not ignored", policy.AbortSlowAck, func(s *slow) { s.IgnoreIdleConsumers = false },
			queueNamed("empty"), "", 15 * time.Second},
		{"no limit", policy.AbortSlowAck, func(s *slow) { s.MaxTimeSinceLastAck = -1 }, queueQ, "", 0},
		{"no strategy", policy.SlowConsumersStay, nil, queueQ, "", 0},
	} {
		h := startBroker(t, nil, withSlowStrategy(c.kind, c.change))
		g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
		id := g.consumeWith("g", c.d, 2, "")
		for n := range int64(60) {
			if c.d.Name != "empty" {
				p.produce("p", c.d, n+1)
			}
		}
		h.run()
		began := h.Now
		for range 40 {
			h.advance(500 * time.Millisecond)
			if g.findConsumer(id) == nil || g.closeRequests(id) > 0 {
				break
			}
			if c.action == "acknowledges" {
				g.do(&message.MessageAck{Consumer: id, Destination: c.d, Last: g.delivered[len(g.delivered)-1],
					HasLast: true, Count: 1, Type: message.IndividualAck})
			}
		}
		took := h.Now - began
		if c.abortAfter == 0 && g.closeRequests(id) > 0 ||
			c.abortAfter > 0 && (g.closeRequests(id) != 1 || took < c.abortAfter ||
				took > c.abortAfter+2*time.Second) {
			t.Errorf("%s: %d close requests after %v", c.name, g.closeRequests(id), took)
		}
	}
}

// The request is not repeated while the client has yet to close its consumer.
func TestAbortedConsumerGetsOneCloseRequest(t *testing.T) {
	h := startBroker(t, nil, withSlowStrategy(policy.AbortSlowAck, func(s *policy.SlowConsumer) {
		s.CheckPeriod = consumer.AbortGrace / 10
	}))
	g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
	id := g.consumeWith("g", queueQ, 2, "")
	p.produce("p", queueQ, 1)
	h.advance(20 * time.Second)
	if n := h.b.rt.Counts.Reasons[message.SlowConsumer]; g.closeRequests(id) != 1 || n != 1 {
		t.Errorf("%d close requests, %d aborts counted; want 1 and 1", g.closeRequests(id), n)
	}
}

// A network consumer is one on a peer's connection, or a client's with NetworkSubscription set.
func TestIgnoreNetworkConsumersSparesPeersConsumers(t *testing.T) {
	for _, ignored := range []bool{true, false} {
		for _, peer := range []*message.BrokerInfo{nil,
			{ID: "ID:p", Name: "p", NetworkConnection: true}} {
			h := startBroker(t, nil, withSlowStrategy(policy.AbortSlowAck, func(s *policy.SlowConsumer) {
				s.IgnoreNetworkConsumers = ignored
			}))
			g, p := h.connect("g", "g", "", peer), h.connect("p", "p", "", nil)
			id := message.ConsumerID{Connection: "g", Session: 1, Value: 7}
			g.do(&message.ConsumerInfo{ID: id, Destination: queueQ, PrefetchSize: 2,
				NetworkSubscription: peer == nil})
			p.produce("p", queueQ, 1)
			h.advance(20 * time.Second)
			if n := g.closeRequests(id); len(g.delivered) != 1 || (n == 0) != ignored {
				t.Errorf("ignored %t, peer %t: %d close requests", ignored, peer != nil, n)
			}
		}
	}
}

// maxSlowCount counts from the consumer's last acknowledgement.
func TestSlowCountResetsWhenConsumerCatchesUp(t *testing.T) {
	for _, kind := range []policy.SlowConsumerKind{policy.AbortSlow, policy.AbortSlowAck} {
		h := startBroker(t, nil, withSlowStrategy(kind, func(s *policy.SlowConsumer) {
			s.MaxSlowDuration, s.MaxSlowCount = -1, 3
		}))
		g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
		id := g.consumeWith("g", queueQ, 1, "")
		for n := range int64(5) {
			p.produce("p", queueQ, 2*n+1)
			p.produce("p", queueQ, 2*n+2)
			h.advance(time.Second)
			if kind == policy.AbortSlowAck {
				h.advance(11 * time.Second)
			}
			for range 2 {
				g.ack(id, queueQ, g.delivered[len(g.delivered)-1], message.StandardAck,
					message.TransactionID{})
			}
			h.advance(2 * time.Second)
		}
		if n := g.closeRequests(id); n != 0 || len(g.delivered) != 10 {
			t.Errorf("%v: %d delivered, %d close requests; want 10 and 0", kind, len(g.delivered), n)
		}
	}
}

// The messages are returned whether or not the client closes the consumer as requested.
func TestAbortedConsumersMessagesGoToOthers(t *testing.T) {
	for _, obeys := range []bool{false, true} {
		h := startBroker(t, nil, withSlowStrategy(policy.AbortSlowAck, nil))
		g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
		id := g.consumeWith("g", queueQ, 2, "")
		for n := range int64(3) {
			p.produce("p", queueQ, n+1)
		}
		h.advance(15500 * time.Millisecond)
		if obeys {
			g.do(&message.RemoveInfo{Object: id, LastDelivered: message.LastDeliveredUnset})
		}
		h.advance(3 * time.Second)
		other := h.connect("o", "o", "", nil)
		other.consume("o", queueQ)
		want := int32(1) // the application may have seen the messages
		if obeys {
			want = 0
		}
		if len(other.delivered) != 3 || other.redeliveries[0] != want || other.redeliveries[1] != want {
			t.Errorf("obeys %t: %d messages, redelivered %v", obeys, len(other.delivered),
				other.redeliveries)
		}
		aborted := 0
		for _, e := range h.events {
			if e.Kind == event.ConsumerAborted && e.Reason == message.SlowConsumer && e.Dest == queueQ &&
				strings.Contains(e.Text, "client g") && strings.Contains(e.Text, "2 messages") {
				aborted++
			}
		}
		if n := h.b.rt.Counts.Reasons[message.SlowConsumer]; n != 1 || aborted != 1 ||
			g.closeRequests(id) != 1 || g.gone {
			t.Errorf("%d aborts counted, %d logged; events: %v", n, aborted, h.events)
		}
	}
}

func TestAbortConnectionClosesSlowConsumersConnection(t *testing.T) {
	h := startBroker(t, nil, withSlowStrategy(policy.AbortSlowAck, func(s *policy.SlowConsumer) {
		s.AbortConnection = true
	}))
	g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
	g.consumeWith("g", queueQ, 2, "")
	g.consumeWith("g", queueQ, 2, "")
	p.produce("p", queueQ, 1)
	h.advance(20 * time.Second)
	if !strings.Contains(g.closeReason, "slowConsumerStrategy") || p.gone {
		t.Errorf("the close reason is %q", g.closeReason)
	}
	if n := h.b.dests.Find(queueQ).Queue.Pending(); n != 1 {
		t.Errorf("%d messages are pending, want 1", n)
	}
}

func TestIgnoreNetworkConsumersSparesSlowBridge(t *testing.T) {
	for _, kind := range []policy.SlowConsumerKind{policy.AbortSlow, policy.AbortSlowAck} {
		for _, ignored := range []bool{true, false} {
			h := startBroker(t, nil, withSlowStrategy(kind, func(s *policy.SlowConsumer) {
				s.IgnoreNetworkConsumers = ignored
			}))
			silent, quick := &windowedBridge{window: 2}, &windowedBridge{window: 2}
			silentID := h.subscribeWindowed(queueQ, silent)
			quickID := h.subscribeWindowed(queueNamed("other"), quick)
			g := h.connect("g", "g", "", nil)
			for n := range int64(3) {
				g.produce("g", queueQ, n+1)
			}
			for n := range int64(30) {
				g.produce("g", queueNamed("other"), 100+n)
				h.advance(time.Second)
				if got := len(quick.forwarded); got > 1 { // one message always stays in flight
					quick.inFlight = 1
					h.b.Settle(quickID, quick.forwarded[:got-1], network.Acked)
				}
				h.run()
			}
			if subscribed := h.b.Subscribed(silentID); subscribed != ignored ||
				(silent.closeReason == "") != ignored || quick.closeReason != "" {
				t.Errorf("%v, ignored %t: subscribed %t, close reason %q, that of the fast bridge %q", kind,
					ignored, subscribed,
					silent.closeReason, quick.closeReason)
			}
		}
	}
}

// subscribeWindowed opens a bridge's subscription with a prefetch of two.
func (h *testBroker) subscribeWindowed(d message.Destination,
	e *windowedBridge) message.ConsumerID {
	h.t.Helper()
	id := message.ConsumerID{Connection: "n", Value: int64(h.Rand())}
	if err := h.b.Subscribe(&network.Subscription{Peer: "ID:p", Filter: e, Sink: e,
		Info: &message.ConsumerInfo{ID: id, Destination: d, PrefetchSize: 2,
			NetworkSubscription: true}}); err != nil {
		h.t.Fatal(err)
	}
	h.run()
	return id
}

func TestAbortEventReportsUnacknowledgedCount(t *testing.T) {
	for _, d := range []message.Destination{queueQ, topicNamed("T")} {
		h := startBroker(t, nil, withSlowStrategy(policy.AbortSlowAck, nil))
		g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
		g.consumeWith("g", d, 2, "")
		for n := range int64(5) {
			p.produce("p", d, n+1)
		}
		h.advance(20 * time.Second)
		text := ""
		for _, e := range h.events {
			if e.Kind == event.ConsumerAborted {
				text = e.Text
			}
		}
		if !strings.HasSuffix(text, " holds 2 messages") {
			t.Errorf("%v: the abort is logged as %q", d, text)
		}
	}
}

// findConsumer returns one of the client's open consumers, or nil.
func (g *testClient) findConsumer(id message.ConsumerID) *consumer.Consumer {
	for _, c := range g.b.consumers.Of(g.conn) {
		if c.Info().ID == id {
			return c
		}
	}
	return nil
}

// withSlowAdvisories is withSlowStrategy plus advisories about slow consumers.
func withSlowAdvisories(o *Options) {
	withSlowStrategy(policy.AbortSlow, nil)(o)
	o.Policies.Default.Advisory.SlowConsumers = true
}

// slowAdvisories counts the SlowConsumer advisories about a consumer that the client has received.
func (g *testClient) slowAdvisories(c message.ConsumerID) (n int) {
	for i, m := range g.advisories {
		if id, _ := m.Property("consumerId"); g.advisoryKinds()[i] == "SlowConsumer" && id == c.String() {
			n++
		}
	}
	return n
}

// A full prefetch makes a consumer slow only if a pending message matches its selector.
func TestConsumerWithoutMatchingPendingMessageIsNotSlow(t *testing.T) {
	for _, c := range []struct {
		name, selector string
		sent           string // JMSTypes; the consumer gets the first
		slow           bool
	}{
		{"matching", "", "xx", true},
		{"not matching", "JMSType = 'x'", "xy", false},
		{"matching after not matching", "JMSType = 'x'", "xyx", true},
	} {
		h := startBroker(t, nil, withSlowAdvisories)
		l, g, p := h.listenToAdvisories(), h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
		id := g.consumeWith("g", queueQ, 1, c.selector)
		for i, kind := range c.sent {
			p.do(p.newTypedMessage("p", queueQ, int64(i+1), string(kind)))
		}
		h.advance(20 * time.Second)
		want := 0
		if c.slow {
			want = 1
		}
		if advisories, closes := l.slowAdvisories(id), g.closeRequests(id); advisories != want ||
			closes != want {
			t.Errorf("%s: %d slow advisories, %d close requests", c.name, advisories, closes)
		}
	}
}

func TestConsumerIsNotAbortedForMessagesOthersTook(t *testing.T) {
	h := startBroker(t, nil, withSlowAdvisories)
	l, g, p := h.listenToAdvisories(), h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
	id := g.consumeWith("g", queueQ, 1, "")
	p.produce("p", queueQ, 1)
	p.produce("p", queueQ, 2)
	h.advance(3 * time.Second)
	other := h.connect("o", "o", "", nil)
	other.consumeWith("o", queueQ, 10, "")
	h.advance(20 * time.Second)
	if len(other.delivered) != 1 || l.slowAdvisories(id) != 1 ||
		g.closeRequests(id) != 0 {
		t.Errorf("the other consumer got %d; %d slow advisories, %d close requests; want 1, 1, 0",
			len(other.delivered),
			l.slowAdvisories(id), g.closeRequests(id))
	}
	other.Gone() // its message is pending again
	h.advance(3 * time.Second)
	if l.slowAdvisories(id) != 2 || g.closeRequests(id) != 0 {
		t.Errorf("%d slow advisories, %d close requests; want 2 and 0", l.slowAdvisories(id),
			g.closeRequests(id))
	}
	h.advance(5 * time.Second)
	if g.closeRequests(id) != 1 {
		t.Errorf("%d close requests, want 1", g.closeRequests(id))
	}
}

// A consumer with free prefetch is not slow, even if its connection's output is full.
func TestConsumerWithFreePrefetchIsNotSlow(t *testing.T) {
	h := startBroker(t, nil, withSlowAdvisories)
	l, g, p := h.listenToAdvisories(), h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
	id := g.consumeWith("g", queueQ, 10, "")
	g.full = true
	for n := range int64(5) {
		p.produce("p", queueQ, n+1)
	}
	h.advance(20 * time.Second)
	if n := h.b.dests.Find(queueQ).Queue.Pending(); n == 0 ||
		l.slowAdvisories(id)+g.closeRequests(id) > 0 {
		t.Errorf("%d pending, %d slow advisories, %d close requests", n, l.slowAdvisories(id),
			g.closeRequests(id))
	}
}

// The consumer has a queue and a topic, and only the queue's policy aborts slow consumers.
func TestSlownessOnTopicDoesNotTriggerQueuePolicy(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		withSlowAdvisories(o)
		e := o.Policies.Default
		e.Destination = queueQ
		o.Policies = &policy.Map{Default: policy.NewEntry(), Entries: []*policy.Entry{e}}
	})
	g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
	both, _ := message.ParseDestination("queue://q,topic://t", message.Queue)
	id := g.consumeWith("g", both, 2, "")
	for n := range int64(6) {
		p.produce("p", topicNamed("t"), n+1)
	}
	g.full = true
	p.produce("p", queueQ, 10)
	h.advance(20 * time.Second)
	if s := g.findConsumer(id); s == nil || !s.Stats().Slow || g.closeRequests(id) != 0 ||
		h.b.dests.Find(queueQ).Queue.Pending() != 1 {
		t.Errorf("%d close requests, slow %t; want 0 and true", g.closeRequests(id), s != nil &&
			s.Stats().Slow)
	}
}

func TestConsumerIsNotSlowForAnotherConsumersGroup(t *testing.T) {
	h := startBroker(t, nil, withSlowAdvisories)
	l, g, p := h.listenToAdvisories(), h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
	a, b := g.consumeWith("g", queueQ, 1, ""), g.consumeWith("g", queueQ, 1, "")
	for i, group := range []string{"A", "B", "B"} {
		m := p.newMessage("p", queueQ, int64(i+1))
		m.GroupID = group
		p.do(m)
	}
	h.advance(5500 * time.Millisecond) // after the abort, group B would move to the other consumer
	if g.closeRequests(a) != 0 || g.closeRequests(b) != 1 || l.slowAdvisories(a) != 0 ||
		l.slowAdvisories(b) != 1 {
		t.Errorf("%d and %d close requests, %d and %d slow advisories; want 0 and 1 of each",
			g.closeRequests(a),
			g.closeRequests(b), l.slowAdvisories(a), l.slowAdvisories(b))
	}
}

func TestBridgeIsSlowOnlyForMessagesItAccepts(t *testing.T) {
	for _, accepts := range []int64{2, 3} { // of three messages
		h := startBroker(t, nil, withSlowStrategy(policy.AbortSlow, func(s *policy.SlowConsumer) {
			s.IgnoreNetworkConsumers = false
		}))
		e := &windowedBridge{window: 2}
		e.decide = func(c network.Candidate) message.Decision {
			if c.Message().ID.Sequence > accepts {
				return message.Refused(message.SelectorNoMatch)
			}
			return message.Decision{}
		}
		id, g := h.subscribeWindowed(queueQ, e), h.connect("g", "g", "", nil)
		for n := range int64(3) {
			g.produce("g", queueQ, n+1)
		}
		h.advance(20 * time.Second)
		if subscribed := h.b.Subscribed(id); len(e.forwarded) != 2 ||
			subscribed != (accepts == 2) {
			t.Errorf("the bridge accepts %d: %d forwarded, subscribed %t", accepts, len(e.forwarded),
				subscribed)
		}
	}
}

// The broker cannot apply a filter to a paged-out message. Such a message therefore counts as
// pending only for bridges and for consumers that take everything from their queue.
func TestPagedOutMessagesMakeOnlyUnfilteredConsumersSlow(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*message.ConsumerInfo)
		want   bool
	}{
		"all":        {func(*message.ConsumerInfo) {}, true},
		"a selector": {func(i *message.ConsumerInfo) { i.Selector = "x = 1 OR 1 = 1" }, false},
		"noLocal":    {func(i *message.ConsumerInfo) { i.NoLocal = true }, false},
		"durable": {func(i *message.ConsumerInfo) {
			i.Destination, i.SubscriptionName, i.NoLocal = topicNamed("t"), "s", true
		}, true},
	} {
		entry := policy.NewEntry()
		h := startBroker(t, nil, func(o *Options) { o.Policies = &policy.Map{Default: entry} })
		p, g := h.connect("q", "q", "", nil), h.connect("g", "g", "", nil)
		id := message.ConsumerID{Connection: g.conn.ID, Session: 1, Value: 1}
		info := &message.ConsumerInfo{ID: id, Destination: queueQ, PrefetchSize: 1}
		c.change(info)
		if g.do(info) != nil {
			t.Fatal(name)
		}
		for n := range int64(7) {
			p.produce("q", info.Destination, n+1)
		}
		s, d := g.findConsumer(id), h.b.dests.Find(info.Destination)
		if s.Durable() != nil {
			d = s.Durable().Dest
		}
		pageOutPending(d)
		entry.Advisory.SlowConsumers = true // only now, so that no check has seen them in memory
		h.b.dests.Events.DispatchEnded.Notify(d)
		if n, slow := d.Queue.PagedOut(), s.Stats().Slow; n != 5 || slow != c.want {
			t.Errorf("%s: %d paged out, slow %t; want 5, %t", name, n, slow, c.want)
		}
	}

	h := startBroker(t, nil, withSlowStrategy(policy.AbortSlow, nil))
	bridge, p := &windowedBridge{window: 2}, h.connect("p", "p", "", nil)
	h.subscribeWindowed(queueQ, bridge)
	for n := range int64(8) {
		p.produce("p", queueQ, n+1)
	}
	d := h.b.dests.Find(queueQ)
	pageOutPending(d)
	h.Now += time.Minute
	h.b.CloseSlow(d.Policy, func(*dest.Destination, string) {
		if n := d.Queue.PagedOut(); n != 5 {
			t.Errorf("bridge: %d paged out, want 5", n)
		}
	})
	if bridge.closeReason == "" {
		t.Error("a bridge with paged-out messages pending is not slow")
	}
}

// The consumer of a durable subscription is subject to the topic's policy.
func TestSlowDurableConsumerIsAborted(t *testing.T) {
	h := startBroker(t, nil, withSlowAdvisories)
	l := h.listenToAdvisories()
	r := h.subscribe("a", "s", "t", func(i *message.ConsumerInfo) { i.PrefetchSize = 2 })
	offline := h.subscribe("b", "s", "t", nil)
	offline.leave()
	h.publish("t", 1, 2)
	if n := l.slowAdvisories(r.id); n != 0 {
		t.Errorf("%d slow advisories with nothing pending", n)
	}
	h.publish("t", 3, 4)
	if n := l.slowAdvisories(r.id); n != 1 {
		t.Errorf("%d slow advisories, want 1", n)
	}
	h.advance(20 * time.Second)
	if r.closeRequests(r.id) != 1 {
		t.Errorf("%d close requests, want 1", r.closeRequests(r.id))
	}
}

// After a check that found no slow consumer, dispatch passes skip the check for a while. A timer
// then repeats it, even if no message arrives.
func TestSlowConsumerCheckIsRateLimited(t *testing.T) {
	h := startBroker(t, nil, withSlowAdvisories)
	l, g, p := h.listenToAdvisories(), h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
	id := g.consumeWith("g", queueQ, 1, "JMSType = 'x'")
	for i, kind := range "xyx" {
		p.do(p.newTypedMessage("p", queueQ, int64(i+1), string(kind)))
		h.run()
	}
	if n := l.slowAdvisories(id); n != 0 {
		t.Errorf("%d slow advisories during the pause", n)
	}
	h.advance(consumer.SlowCheckPause)
	if l.slowAdvisories(id) != 1 {
		t.Errorf("%d slow advisories after the pause, want 1", l.slowAdvisories(id))
	}
}

// pageOutPending leaves no pending entry of a queue in memory. Eviction spares the next entry of a
// cursor, so that one is expired.
func pageOutPending(d *dest.Destination) {
	d.Queue.Evict(0, 0)
	var next *queue.Entry
	d.Queue.EachPending(func(e *queue.Entry) bool { next = e; return false })
	d.Expire(next)
}

// This is the strategy of the container's default file.
func TestOnlyAStuckSubscriberThatWouldBlockSendersIsAborted(t *testing.T) {
	const tempBytes, perSecond = 20 << 20, 20 // messages of 10,000 bytes
	strategy := withSlowStrategy(policy.AbortSlowAck, func(s *policy.SlowConsumer) {
		s.OnlyIfSpaceIsShort = true
		s.AbortConnection = true
		s.MaxTimeSinceLastAck = 5 * time.Second
		s.MaxSlowCount = 1
	})
	h := startBroker(t, nil, func(o *Options) {
		withTempStore(o)
		strategy(o)
		o.TempLimitBytes = tempBytes
	})
	topic := topicNamed("T")
	stuck, slow := h.connect("stuck", "stuck", "", nil), h.connect("slow", "slow", "", nil)
	durable := h.connect("durable", "durable", "", nil)
	stuck.consumeWith("stuck", topic, 2, "")
	slowID := slow.consumeWith("slow", topic, 2, "")
	durable.do(&message.ConsumerInfo{Destination: topic, PrefetchSize: 2, SubscriptionName: "s",
		ID: message.ConsumerID{Connection: "durable", Session: 1, Value: 1}})
	acknowledge := func() {
		slow.do(&message.MessageAck{Consumer: slowID, Destination: topic, Count: 1,
			Type: message.IndividualAck})
	}
	sent := int64(0)
	for !stuck.conn.Closed {
		h.sendBurst(topic, sent+1, sent+perSecond, 0) // fails if a send is blocked
		sent += perSecond
		acknowledge()
		h.advance(time.Second)
	}
	if sent < 10*perSecond || slow.conn.Closed || durable.conn.Closed {
		t.Errorf("after %d messages; closed are the slow one: %t, the durable one: %t", sent,
			slow.conn.Closed, durable.conn.Closed)
	}
	for range sent {
		acknowledge()
		h.run()
	}
	if n := int64(len(slow.delivered)); n != sent {
		t.Errorf("the slow subscriber has got %d of %d messages", n, sent)
	}
}
