package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/test/kit/need"
)

// topicLogLen counts the messages in a topic's stored log.
func (h *testBroker) topicLogLen(topic string) int {
	d := h.b.dests.Find(topicNamed(topic))
	page, err := h.disk.Page(store.PageRequest{Dest: d.ID, To: 1 << 40})
	if err != nil {
		h.t.Fatal(err)
	}
	return len(page)
}

func TestOfflineDurableSubscriptionKeepsMessages(t *testing.T) {
	h := startBroker(t, nil, nil)
	a := h.subscribe("a", "s", "T", nil)
	b := h.subscribe("b", "s", "T", nil)
	h.publish("T", 1, 2)
	if a.sequences() != "1 2" || b.sequences() != "1 2" {
		t.Fatalf("a got %q and b got %q, want 1 2", a.sequences(), b.sequences())
	}
	if n := h.topicLogLen("T"); n != 2 {
		t.Errorf("%d messages are stored for two subscriptions of two messages", n)
	}
	a.ackAll()
	a.leave()
	b.leave()
	h.publish("T", 3, 4)
	for range 2 { // the second round follows a restart
		a = h.subscribe("a", "s", "T", nil)
		if a.sequences() != "3 4" {
			t.Errorf("a got %q after reconnecting", a.sequences())
		}
		a.leave()
		h = startBroker(t, h.disk, nil)
	}
	b = h.subscribe("b", "s", "T", nil)
	if b.sequences() != "1 2 3 4" {
		t.Errorf("b got %q after reconnecting", b.sequences())
	}
	b.ackAll()
	a = h.subscribe("a", "s", "T", nil)
	a.ackAll()
	h.publish("T", 5, 5)
	a.ackAll()
	b.ackAll()
	h.publish("T", 6, 6)
	a.ackAll()
	b.ackAll()
	if n := h.topicLogLen("T"); n > 1 || h.b.dests.Memory.Used() != 0 {
		t.Errorf("%d messages stay stored, %d bytes charged", n, h.b.dests.Memory.Used())
	}
}

func TestTopicMessagesWithoutMatchingDurableAreNotStored(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.publish("T", 1, 3)
	a := h.subscribe("a", "s", "T", func(c *message.ConsumerInfo) { c.Selector = "JMSPriority=9" })
	h.publish("T", 4, 6)
	if n := h.topicLogLen("T"); n != 0 || a.sequences() != "" {
		t.Errorf("%d are stored, %q delivered", n, a.sequences())
	}
}

func TestDurableSubscriptionHasOneConsumer(t *testing.T) {
	h := startBroker(t, nil, nil)
	a := h.subscribe("a", "s", "T", nil)
	h.advance(time.Minute)
	e := a.subscribe("s", "T", nil)
	if e == nil || !strings.HasPrefix(e.Message,
		"Durable consumer is in use for client: a and subscriptionName: s") ||
		!strings.Contains(e.Message, "from test since 1m0s") || e.Class != "javax.jms.JMSException" {
		t.Errorf("a second consumer: %v", e)
	}
	if e := a.do(&message.RemoveSubscriptionInfo{SubscriptionName: "s"}); e == nil ||
		e.Message != "Durable consumer is in use" {
		t.Errorf("unsubscribing while in use: %v", e)
	}
	other := h.connect("b", "b", "", nil)
	if e := other.do(&message.RemoveSubscriptionInfo{SubscriptionName: "s"}); e == nil ||
		e.Class != "javax.jms.InvalidDestinationException" || !strings.HasPrefix(e.Message,
		"No durable subscription exists for clientID: b") {
		t.Errorf("unsubscribing as another client: %v", e)
	}
	a.leave()
	h.publish("T", 1, 2)
	a = &durableClient{testClient: h.connect("a", "a", "", nil)}
	if e := a.do(&message.RemoveSubscriptionInfo{SubscriptionName: "s"}); e != nil {
		t.Error(e)
	}
	if n := len(h.storedHeaders(true)); n != 0 {
		t.Errorf("%d subscriptions are stored", n)
	}
	h.publish("T", 3, 3)
	if n := h.topicLogLen("T"); n != 0 || h.b.dests.Memory.Used() != 0 {
		t.Errorf("%d messages are stored, %d bytes charged", n, h.b.dests.Memory.Used())
	}
}

func TestChangedDurableSubscriptionIsRecreated(t *testing.T) {
	for name, change := range map[string]func(*message.ConsumerInfo){
		"selector":    func(c *message.ConsumerInfo) { c.Selector = "JMSPriority >= 0" },
		"destination": func(c *message.ConsumerInfo) { c.Destination = topicNamed("U") },
		"noLocal":     func(c *message.ConsumerInfo) { c.NoLocal = true },
	} {
		h := startBroker(t, nil, nil)
		h.subscribe("a", "s", "T", nil).leave()
		h.publish("T", 1, 2)
		h.publish("U", 3, 4)
		a := h.subscribe("a", "s", "T", change)
		if a.sequences() != "" || len(h.storedHeaders(true)) != 1 {
			t.Errorf("%s: %s after the change, %d headers", name, a.sequences(), len(h.storedHeaders(true)))
		}
		h.publish("T", 5, 5)
		h.publish("U", 6, 6)
		if got := a.sequences(); got != "5" && name != "destination" || got != "6" && name ==
			"destination" {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestDurableSubscriptionKeepsOrderAcrossTopics(t *testing.T) {
	for _, topics := range []string{"T.>", "T.1,T.2"} {
		h := startBroker(t, nil, nil)
		a := h.subscribe("a", "s", topics, nil)
		a.leave()
		h.publish("T.1", 1, 1)
		h.publish("T.2", 2, 2)
		h.publish("T.1,T.2", 3, 3)
		h = startBroker(t, h.disk, nil)
		h.publish("T.1", 4, 4)
		a = h.subscribe("a", "s", topics, nil)
		if a.sequences() != "1 2 3 3 4" {
			t.Errorf("%s: got %q", topics, a.sequences())
		}
		if all := h.b.Status().Destinations; !slices.ContainsFunc(all,
			func(s inspect.DestinationStatus) bool {
				return s.Name == topicNamed("T.1") && s.Consumers == 1
			}) {
			t.Error("the consumer is not counted")
		}
	}
}

func TestTransactedTopicMessagesReachDurablesOnCommit(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("a", "s", "T", nil).leave()
	g := h.connect("g", "g", "", nil)
	for n, how := range []message.TransactionType{message.CommitOnePhase, message.Rollback} {
		tx := g.begin("g", int64(n+1))
		p := message.ProducerID{Connection: "g", Session: 1, Value: 1}
		g.do(&message.ProducerInfo{ID: p})
		g.do(&message.Message{Producer: p, Destination: topicNamed("T"), Persistent: true,
			ID: message.MessageID{Producer: p, Sequence: int64(n + 1)}, Transaction: tx})
		if n := len(h.b.dests.Durables()); n != 1 || h.topicLogLen("T") != n-1 {
			t.Errorf("%d subscriptions, %d messages in the topic log before the transaction ends", n,
				h.topicLogLen("T"))
		}
		if e := g.finish(tx, how); e != nil {
			t.Error(e)
		}
		h = startBroker(t, h.disk, nil)
		a := h.subscribe("a", "s", "T", nil)
		if got := a.sequences(); got != [...]string{"1", ""}[n] {
			t.Errorf("%v: got %q", how, got)
		}
		a.ackAll()
		a.leave()
		g = h.connect("g", "g", "", nil)
	}
}

func TestTransactedDurableAcksApplyOnlyOnCommit(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.publish("T", 1, 1)
	a := h.subscribe("a", "s", "T", nil)
	h.publish("T", 2, 3)
	tx := a.begin("a", 1)
	a.ack(a.id, topicNamed("T"), a.delivered[0], message.StandardAck, tx)
	if e := a.finish(tx, message.CommitOnePhase); e != nil {
		t.Fatal(e)
	}
	tx = a.begin("a", 2)
	a.ack(a.id, topicNamed("T"), a.delivered[1], message.StandardAck, tx)
	a.Gone()
	h.run()
	h = startBroker(t, h.disk, nil)
	b := h.subscribe("a", "s", "T", nil)
	if b.sequences() != "3" {
		t.Errorf("got %s", b.sequences())
	}
}

func TestPoisonAckOfDurableDeadLettersMessage(t *testing.T) {
	h := startBroker(t, nil, nil)
	a := h.subscribe("a", "s", "T", nil)
	h.publish("T", 1, 1)
	a.ack(a.id, topicNamed("T"), a.delivered[0], message.PoisonAck, message.TransactionID{})
	dead := h.storedMessages(queueNamed("ActiveMQ.DLQ"))
	if len(dead) != 1 || dead[0].Message.OriginalDestination != topicNamed("T") {
		t.Fatalf("dead letters: %v", dead)
	}
	h = startBroker(t, h.disk, nil)
	if got := h.subscribe("a", "s", "T", nil).sequences(); got != "" {
		t.Errorf("redelivered after a restart: %s", got)
	}
}

func TestOfflineDurableBacklogsAreEvicted(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.MemoryLimitBytes = 8 << 20 })
	for n := range 5 {
		h.subscribe(fmt.Sprint("c", n), "s", "T", nil).leave()
	}
	g := h.connect("g", "g", "", nil)
	p := message.ProducerID{Connection: "g", Session: 1, Value: 1}
	g.do(&message.ProducerInfo{ID: p})
	const many = 5000
	for n := range int64(many) {
		if e := g.do(&message.Message{Producer: p, Destination: topicNamed("T"), Persistent: true,
			ID:      message.MessageID{Producer: p, Sequence: n + 1},
			Content: make([]byte, 4096)}); e != nil {
			t.Fatal(e)
		}
	}
	if used := h.b.dests.Memory.Used(); used > 8<<20 {
		t.Errorf("%d bytes in memory", used)
	}
	for n := range 5 {
		r := h.subscribe(fmt.Sprint("c", n), "s", "T", nil)
		for want := int64(1); want <= many; want++ {
			if len(r.delivered) == 0 || r.delivered[0].Sequence != want {
				t.Fatalf("client %d: %d of %d, %s", n, want, many, r.sequences())
			}
			id := r.delivered[0]
			r.delivered = r.delivered[1:]
			r.ack(r.id, topicNamed("T"), id, message.StandardAck, message.TransactionID{})
		}
	}
	if n := h.topicLogLen("T"); n != 0 {
		t.Errorf("%d messages stay stored", n)
	}
}

func TestRemovingTopicRemovesItsDurables(t *testing.T) {
	h := startBroker(t, nil, nil)
	a := h.subscribe("a", "s", "T", nil)
	g := h.connect("g", "g", "", nil)
	remove := func() *message.Throwable {
		return g.do(&message.DestinationInfo{Destination: topicNamed("T"),
			Op: message.RemoveDestination, Timeout: 1})
	}
	if e := remove(); e == nil {
		t.Error("a topic was removed while its durable subscription was in use")
	}
	a.leave()
	if e := g.do(&message.DestinationInfo{Destination: topicNamed("T"),
		Op: message.RemoveDestination}); e == nil {
		t.Error("a topic with a durable subscription was removed without force")
	}
	h.publish("T", 1, 3)
	wild := h.subscribe("w", "s", ">", nil)
	h.publish("T", 4, 4)
	wild.leave()
	if e := remove(); e == nil {
		t.Error("a topic was removed while a wildcard subscription had one of its messages")
	}
	wild = h.subscribe("w", "s", ">", nil)
	wild.ackAll()
	wild.leave()
	if e := remove(); e != nil {
		t.Error(e)
	}
	h = startBroker(t, h.disk, nil)
	if n := len(h.b.dests.Durables()); n != 1 || h.b.dests.Stats().Named > 1 {
		t.Errorf("%d subscriptions and %d destinations are left", n, h.b.dests.Stats().Named)
	}
}

func TestOfflineTimeoutRemovesDurableSubscription(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		o.OfflineDurableTimeout, o.OfflineDurableCheck = time.Hour, 5*time.Minute
	})
	a, b := h.subscribe("a", "s", "T", nil), h.subscribe("b", "s", "T", nil)
	a.leave()
	h.publish("T", 1, 3)
	h.advance(59 * time.Minute)
	if len(h.b.dests.Durables()) != 2 {
		t.Error("the subscription was removed too early")
	}
	h.advance(7 * time.Minute)
	if len(h.b.dests.Durables()) != 1 || h.b.rt.Counts.Reasons[message.OfflineTimeout] != 3 {
		t.Errorf("%d subscriptions, reasons %v", len(h.b.dests.Durables()), h.b.rt.Counts.Reasons)
	}
	if b.sequences() != "1 2 3" || len(h.storedHeaders(true)) != 1 {
		t.Errorf("the connected subscriber got %q", b.sequences())
	}
}

func TestInvalidDurableSubscriptionsAreRefused(t *testing.T) {
	h := startBroker(t, nil, nil)
	r := &durableClient{testClient: h.connect("a", "a", "", nil)}
	for d, class := range map[string]string{
		"topic://ActiveMQ.Advisory.Queue": "javax.jms.JMSException",
		"queue://Q":                       "javax.jms.InvalidDestinationException",
		"topic://T,queue://Q":             "javax.jms.InvalidDestinationException",
	} {
		if e := r.subscribe("s", d, nil); e == nil || e.Class != class {
			t.Errorf("%s: %v", d, e)
		}
	}
	if len(h.b.dests.Durables()) != 0 {
		t.Error("a subscription was created")
	}
	h = startBroker(t, nil, func(o *Options) { o.RejectDurableConsumers = true })
	r = &durableClient{testClient: h.connect("a", "a", "", nil)}
	if e := r.subscribe("s", "T", nil); e == nil {
		t.Error("rejectDurableConsumers has no effect")
	}
}

// The limits below are at least ten times what two slow cores need. They detect costs that grow
// with the wrong quantity.

func TestWildcardDurableAckCostIsIndependentOfTopicCount(t *testing.T) {
	need.Long(t)
	need.Slow(t)
	few, many := ackTime(t, 200), ackTime(t, 20_000)
	t.Logf("100 acknowledgements: %v with 200 topics, %v with 20,000", few, many)
	if many > 20*few {
		t.Errorf("the acknowledgements take %v with 20,000 topics and %v with 200", many, few)
	}
}

// ackTime measures 100 acknowledgements, each in its own loop iteration, by a wildcard durable
// subscription with that many topics. It returns the best of ten runs, since the machine may be
// busy.
func ackTime(t *testing.T, topics int64) time.Duration {
	t.Helper()
	h := startUnchecked(t, nil)
	a := h.subscribe("a", "s", ">", func(c *message.ConsumerInfo) { c.PrefetchSize = 30_000 })
	g := h.connect("g", "g", "", nil)
	for n := range topics {
		g.Handle(g.newMessage("g", topicNamed(fmt.Sprint("T.", n)), n+1))
	}
	h.run()
	a.do(&message.MessageAck{Consumer: a.id, Destination: topicNamed(fmt.Sprint("T.", topics-1)),
		Last: a.delivered[topics-1], HasLast: true, Count: int32(topics), Type: message.StandardAck})
	const acknowledged = 1000
	for n := range int64(acknowledged) {
		g.Handle(g.newMessage("g", topicNamed("T.0"), topics+n+1))
	}
	h.run()
	best := time.Hour
	for acks := range slices.Chunk(a.delivered[topics:], acknowledged/10) {
		began := time.Now()
		for _, id := range acks {
			a.Handle(&message.MessageAck{Consumer: a.id, Destination: topicNamed("T.0"), Last: id,
				HasLast: true, Count: 1, Type: message.IndividualAck})
			h.run()
		}
		best = min(best, time.Since(began))
	}
	return best
}

// durableStoreHeaders returns the headers of a store with topic logs and durable subscriptions.
// Subscription n is for the topic of(n) and has count messages.
func durableStoreHeaders(subs, topics int, of func(n int) string,
	count int64) (list []store.Header) {
	for n := range topics {
		list = append(list, store.Header{ID: store.DestID(len(list) + 1), Reserved: 1000, Head: 1,
			Destination: topicNamed(fmt.Sprint("T.", n)), Count: 1})
	}
	for n := range subs {
		list = append(list, store.Header{ID: store.DestID(len(list) + 1), Reserved: 1000, Head: 1,
			Destination: topicNamed(of(n)), Count: count, Bytes: 100 * count,
			Subscription: &store.Subscription{ClientID: fmt.Sprint("c", n), Name: "s"}})
	}
	return list
}

func TestStartupIsLinearInDurableSubscriptions(t *testing.T) {
	need.Slow(t)
	one := func(int) string { return "T.0" }
	own := func(n int) string { return fmt.Sprint("T.", n) }
	all := func(int) string { return ">" }
	// With a quadratic cost, the second case takes 20 s or more.
	const many, limit = 20_000, 15 * time.Second
	for _, c := range []struct {
		name   string
		topics int
		of     func(n int) string
		count  int64
	}{
		{"idle durables of one topic", 1, one, 0},
		{"idle durables of a topic each", many, own, 0},
		{"durables of a topic each, not idle", many, own, 5},
		{"idle durables of all of 100 topics", 100, all, 0},
		{"durables of all of 100 topics, not idle", 100, all, 5},
	} {
		list, h := durableStoreHeaders(many, c.topics, c.of, c.count), startUnchecked(t, nil)
		withinCPUTime(t, c.name, limit, func() {
			h.b = New(h, h, list, Options{Name: "b", ID: "ID:b", Persistent: true})
			h.b.EndIteration()
		})
	}
}

// runTimed is like run, and returns the longest time for which one task held the loop.
func (h *testBroker) runTimed() (most time.Duration) {
	timed := func(f func()) {
		began := time.Now()
		f()
		most = max(most, time.Since(began))
	}
	h.aroundAnswer = timed
	defer func() { h.aroundAnswer = nil }()
	for {
		timed(h.b.EndIteration)
		switch {
		case len(h.soon) > 0:
			f := h.soon[0]
			h.soon = h.soon[1:]
			timed(f)
		case len(h.storeJobs) > 0:
			f := h.storeJobs[0]
			h.storeJobs = h.storeJobs[1:]
			f()
		default:
			return most
		}
	}
}

func TestPublishToManyDurablesHoldsLoopBriefly(t *testing.T) {
	need.Slow(t)
	for _, active := range []bool{false, true} {
		h := startUnchecked(t, nil)
		began := time.Now()
		h.mono = func() time.Duration { return time.Since(began) }
		const many = 10_000
		var subscribers []*durableClient
		for n := range many {
			r := h.subscribe(fmt.Sprint("c", n), "s", "T", nil)
			subscribers = append(subscribers, r)
			if !active {
				r.leave()
			}
		}
		g := h.connect("g", "g", "", nil)
		g.do(&message.ProducerInfo{ID: message.ProducerID{Connection: "g", Session: 1, Value: 1}})
		var sends, tasks []time.Duration
		for n := range int64(21) {
			m := g.newMessage("g", topicNamed("T"), n+1)
			began := time.Now()
			g.Handle(m)
			sends = append(sends, time.Since(began))
			tasks = append(tasks, h.runTimed())
		}
		// Take the best run, since the machine may be busy.
		send, task := slices.Min(sends), slices.Min(tasks)
		t.Logf("the send takes %v, the longest task after it %v; consumers connected: %v", send, task,
			active)
		if send > 500*time.Millisecond || task > 500*time.Millisecond {
			t.Errorf("the loop is held for %v and %v", send, task)
		}
		if !active {
			continue
		}
		withinCPUTime(t, "10,000 acknowledgements in 100 iterations", 10*time.Second, func() {
			for n, r := range subscribers {
				r.Handle(&message.MessageAck{Consumer: r.id, Destination: topicNamed("T"),
					Last: r.delivered[0], HasLast: true, Count: 1, Type: message.StandardAck})
				if n%100 == 99 {
					h.run()
				}
			}
		})
	}
}

func TestDispatchToManyDurablesSpansIterations(t *testing.T) {
	h := startBroker(t, nil, nil)
	const many = 300
	var subscribers []*durableClient
	for n := range many {
		subscribers = append(subscribers, h.subscribe(fmt.Sprint("c", n), "s", "T", nil))
	}
	now := h.Now
	h.mono = func() time.Duration { now += time.Millisecond / 4; return now }
	g := h.connect("g", "g", "", nil)
	first, second := g.newMessage("g", topicNamed("T"), 1), g.newMessage("g", topicNamed("T"), 2)
	got := func() (n int) {
		for _, r := range subscribers {
			n += len(r.delivered)
		}
		return n
	}
	g.Handle(first)
	h.b.EndIteration()
	if n := got(); n == 0 || n == many {
		t.Errorf("%d of %d subscribers have the message after one iteration", n, many)
	}
	g.Handle(second) // must not schedule any queue twice
	h.run()
	for n, r := range subscribers {
		if r.sequences() != "1 2" {
			t.Fatalf("client %d has %q", n, r.sequences())
		}
	}
}
