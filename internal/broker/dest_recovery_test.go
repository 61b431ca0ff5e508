package broker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

func retroactive(c *message.ConsumerInfo) { c.Retroactive = true }

// subscribeLate connects a new client with one non-durable consumer.
func (h *testBroker) subscribeLate(topics string,
	change func(*message.ConsumerInfo)) *durableClient {
	h.t.Helper()
	id := fmt.Sprint("late", len(h.b.conns.All()), h.rnd)
	h.Rand()
	r := &durableClient{testClient: h.connect(id, id, "", nil)}
	if e := r.subscribe("", topics, change); e != nil {
		h.t.Fatal(e)
	}
	return r
}

// drain acknowledges messages one by one until no more arrive, and lists their sequence numbers.
func (r *durableClient) drain() string {
	var out []string
	for len(r.delivered) > 0 {
		id := r.delivered[0]
		r.delivered = r.delivered[1:]
		out = append(out, fmt.Sprint(id.Sequence))
		r.do(&message.MessageAck{Consumer: r.id, Destination: r.from[id], Last: id, HasLast: true,
			Count: 1, Type: message.StandardAck})
	}
	return strings.Join(out, " ")
}

// wantRecovered checks the messages that a new consumer gets.
func (h *testBroker) wantRecovered(topics string, change func(*message.ConsumerInfo), want string) {
	h.t.Helper()
	r := h.subscribeLate(topics, change)
	if got := r.sequences(); got != want {
		h.t.Errorf("a new consumer of %s gets %q, want %q", topics, got, want)
	}
	r.leave()
}

// wantRecoveryAccounts checks that the memory in use is exactly that of the recovery buffers.
func (h *testBroker) wantRecoveryAccounts(when string) {
	h.t.Helper()
	sum := int64(0)
	for _, d := range h.b.dests.All() {
		if d.Queue == nil {
			sum += d.RecoveryBytes()
			if d.Usage.Used() != d.RecoveryBytes() {
				h.t.Errorf("%s: %s is charged %d bytes, %d are kept", when, d.Name, d.Usage.Used(),
					d.RecoveryBytes())
			}
		}
	}
	if h.b.dests.RecoveryBytes() != sum || h.b.dests.Memory.Used() != sum {
		h.t.Errorf("%s: %d bytes are counted for recovery, %d are charged, %d are in the buffers", when,
			h.b.dests.RecoveryBytes(), h.b.dests.Memory.Used(), sum)
	}
}

func TestRetroactiveConsumerGetsKeptMessagesFirst(t *testing.T) {
	h := startBroker(t, nil, withRecovery(lastMessages(2), nil))
	h.publish("T.a", 1, 3)
	h.publish("T.b", 4, 6)
	h.wantRecovered("T.a", nil, "")
	h.wantRecovered("T.a", retroactive, "2 3")
	h.wantRecovered("T.*", retroactive, "2 3 5 6")
	h.wantRecovered("T.b,T.a", retroactive, "5 6 2 3")
	h.wantRecovered("T.a", func(c *message.ConsumerInfo) { retroactive(c); c.PrefetchSize = 1 }, "2")
	r := h.subscribeLate("T.a", func(c *message.ConsumerInfo) { retroactive(c); c.PrefetchSize = 1 })
	h.publish("T.a", 7, 7)
	if got := r.drain(); got != "2 3 7" {
		t.Errorf("with a prefetch of one the consumer gets %q", got)
	}
	r.leave()
	h.wantRecoveryAccounts("at the end")
}

func TestTopicWithoutRecoveryPolicyKeepsOnlyRetainedMessage(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.publish("T", 1, 3)
	if !h.b.dests.Find(topicNamed("T")).Unsubscribed() { // false with a recovery buffer
		t.Error("the topic has a recovery buffer")
	}
	h.wantRecovered("T", retroactive, "")
	g := h.connect("g", "g", "", nil)
	m := g.newMessage("g", topicNamed("T"), 4)
	m.Content = []byte("x")
	if err := m.SetProperties(message.Property{Name: "ActiveMQ.Retain", Value: true}); err != nil {
		t.Fatal(err)
	}
	existing := h.subscribeLate("T", nil)
	g.do(m)
	if existing.sequences() != "4" {
		t.Errorf("the existing consumer gets %q", existing.sequences())
	}
	existing.ackAll()
	h.publish("T", 5, 5)
	existing.ackAll()
	h.wantRecovered("T", retroactive, "4")
	h.wantRecovered("T", nil, "")
	h.wantRecoveryAccounts("retained")
	m = m.Clone()
	m.ID.Sequence, m.Content = 6, nil
	g.do(m)
	existing.ackAll()
	h.wantRecovered("T", retroactive, "")
	h.wantRecoveryAccounts("cleared")
}

func TestRecoveryUsesAtMostHalfOfMemory(t *testing.T) {
	const size = 1025 // of one message
	h := startBroker(t, nil, withRecovery(lastMessages(1000), func(o *Options, e *policy.Entry) {
		o.MemoryLimitBytes, e.Memory.LimitBytes = 100*size, 40*size
	}))
	h.publish("T", 1, 9)
	h.publish("U", 1, 9)
	h.publish("V", 1, 9)
	h.wantRecoveryAccounts("below the limits")
	d := h.b.dests.Find(topicNamed("T"))
	h.publish("T", 10, 30) // the topic's own limit
	if got := d.RecoveryBytes(); got > 20*size || got < 19*size || d.Reasons[message.MemoryFull] == 0 {
		t.Errorf("%d messages are kept, %d dropped", got/size, d.Reasons[message.MemoryFull])
	}
	h.publish("U", 10, 30) // the broker's limit
	h.publish("V", 10, 30)
	if h.b.dests.RecoveryBytes() > 50*size || h.b.dests.RecoveryBytes() < 45*size {
		t.Errorf("all topics keep %d messages", h.b.dests.RecoveryBytes()/size)
	}
	logged, counted := int64(0), int64(0)
	for _, e := range h.events {
		if e.Kind == event.MessageDropped && e.Reason == message.MemoryFull {
			logged += e.Count
		}
	}
	for _, name := range []string{"T", "U", "V"} {
		d := h.b.dests.Find(topicNamed(name))
		counted += d.Reasons[message.MemoryFull]
		n := 0
		d.EachRecoverable(false, func(*message.Message) { n++ })
		if n < 14 {
			t.Errorf("%s keeps %d", name, n)
		}
	}
	if kept := h.b.dests.RecoveryBytes() / size; logged != 90-kept || counted != logged ||
		h.b.rt.Counts.Reasons[message.MemoryFull] != logged {
		t.Errorf("%d kept; drops: %d logged, %d counted by the topics, %d by the broker", kept, logged,
			counted, h.b.rt.Counts.Reasons[message.MemoryFull])
	}
	h.wantRecoveryAccounts("at the limits")
	h.wantRecovered("V", retroactive, "12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30")
}

func TestMessageTooLargeForRecoveryIsStillPublished(t *testing.T) {
	h := startBroker(t, nil, withRecovery(lastMessages(10), func(_ *Options, e *policy.Entry) {
		e.Memory.LimitBytes = 10_000
	}))
	r := h.subscribeLate("T", nil)
	g := h.connect("g", "g", "", nil)
	for n := range int64(3) {
		m := g.newMessage("g", topicNamed("T"), n+1)
		m.Content = make([]byte, 6000)
		g.do(m)
		r.ackAll()
	}
	h.wantRecovered("T", retroactive, "")
	h.wantRecoveryAccounts("at the end")
	if d := h.b.dests.Find(topicNamed("T")); d.Reasons[message.MemoryFull] != 3 ||
		d.Counts.Enqueued != 3 || h.b.ingress.BlockedCount(d) != 0 {
		t.Errorf("counts %+v, reasons %v", d.Counts, d.Reasons)
	}
}

func TestTimedRecoveryIsTrimmedByTimer(t *testing.T) {
	h := startBroker(t, nil, withRecovery(policy.Recovery{Kind: policy.RecoverTimed,
		Duration: 10 * time.Second}, nil))
	h.publish("T", 1, 2)
	h.advance(5 * time.Second)
	h.publish("T", 3, 3)
	h.wantRecovered("T", retroactive, "1 2 3")
	h.advance(5 * time.Second)
	h.wantRecovered("T", retroactive, "3")
	h.wantRecoveryAccounts("after ten seconds")
	h.advance(6 * time.Second)
	h.wantRecoveryAccounts("after sixteen seconds")
	if h.b.dests.RecoveryBytes() != 0 {
		t.Errorf("%d bytes are kept", h.b.dests.RecoveryBytes())
	}
	h.publish("T", 4, 4)
	h.wantRecovered("T", retroactive, "4")
	h.advance(time.Minute)
	if h.b.dests.RecoveryBytes() != 0 {
		t.Errorf("%d bytes are kept again", h.b.dests.RecoveryBytes())
	}
}

func TestExpiredMessagesAreNotRecovered(t *testing.T) {
	h := startBroker(t, nil, withRecovery(lastMessages(5), nil))
	g := h.connect("g", "g", "", nil)
	for n := range int64(4) {
		m := g.newMessage("g", topicNamed("T"), n+1)
		if n%2 == 0 {
			m.Expiration = h.Wall() + 1000
		}
		g.do(m)
	}
	h.advance(2 * time.Second)
	for range 2 {
		h.wantRecovered("T", retroactive, "2 4")
	}
	if n := h.b.rt.Counts.Reasons[message.Expired]; n != 2 {
		t.Errorf("%d are counted as expired, want 2", n)
	}
	h.wantRecoveryAccounts("at the end")
}

func TestRemovingTopicFreesItsRecoveryBuffer(t *testing.T) {
	h := startBroker(t, nil, withRecovery(lastMessages(5), nil))
	h.publish("T", 1, 3)
	h.publish("U", 4, 5)
	if err := h.b.dests.Find(topicNamed("T")).Remove(false); err != nil {
		t.Fatal(err)
	}
	h.wantRecoveryAccounts("removed")
	h.wantRecovered("T", retroactive, "")
	h.publish("T", 6, 6)
	h.wantRecovered(">", retroactive, "4 5 6")
	h.wantRecoveryAccounts("at the end")
}

func TestRecoveryAppliesSelectorAndNoLocal(t *testing.T) {
	h := startBroker(t, nil, withRecovery(lastMessages(5), func(_ *Options, e *policy.Entry) {
		e.AlwaysRetroactive = true
	}))
	g := h.connect("g", "g", "", nil)
	for n := range int64(4) {
		m := g.newMessage("g", topicNamed("T"), n+1)
		m.Priority = uint8(n)
		g.do(m)
	}
	h.wantRecovered("T", nil, "1 2 3 4")
	h.wantRecovered("T", func(c *message.ConsumerInfo) { c.Selector = "JMSPriority > 1" }, "3 4")
	r := &durableClient{testClient: g}
	if e := r.subscribe("", "T", func(c *message.ConsumerInfo) { c.NoLocal = true }); e != nil {
		t.Fatal(e)
	}
	if r.sequences() != "" {
		t.Errorf("a noLocal consumer gets its own messages %q", r.sequences())
	}
}

func TestRetroactiveDurableRecoversOnlyWhenEmpty(t *testing.T) {
	h := startBroker(t, nil, withRecovery(lastMessages(2), func(_ *Options, e *policy.Entry) {
		e.AlwaysRetroactive = true // applies only to non-durable consumers
	}))
	h.publish("T", 1, 3)
	a := h.subscribe("a", "s", "T", nil)
	if a.sequences() != "" {
		t.Errorf("a subscription that is not retroactive gets %q", a.sequences())
	}
	a.leave()
	a = h.subscribe("r", "s", "T", retroactive)
	if a.sequences() != "2 3" || len(h.storedOf("r")) != 0 {
		t.Errorf("a new subscription gets %q, %d are stored", a.sequences(), len(h.storedOf("r")))
	}
	a.leave() // nothing was acknowledged
	a = h.subscribe("r", "s", "T", retroactive)
	if a.sequences() != "2 3" {
		t.Errorf("with the recovered messages still pending, the subscriber gets %q", a.sequences())
	}
	a.ackAll()
	a.leave()
	a = h.subscribe("r", "s", "T", retroactive)
	if a.sequences() != "2 3" {
		t.Errorf("with nothing pending, the subscriber gets %q", a.sequences())
	}
	a.ackAll()
	a.leave()
	h.publish("T", 4, 6)
	a = h.subscribe("r", "s", "T", retroactive)
	if a.sequences() != "4 5 6" {
		t.Errorf("with new messages pending, the subscriber gets %q", a.sequences())
	}
	a.ackAll()
	a.leave()
	if err := h.b.Check(); err != nil {
		t.Error(err)
	}
}

func TestNewRetroactiveDurableInheritsStoredMessages(t *testing.T) {
	h := startBroker(t, nil, withRecovery(lastMessages(2), nil))
	a := h.subscribe("a", "s", "T", nil)
	h.publish("T", 1, 5)
	a.ackAll()
	a.leave()
	h.publish("T", 6, 300)
	h.publish("U", 301, 301)
	h.publish("T", 302, 310)
	var want []string
	for n := 6; n <= 310; n++ {
		if n < 301 || n > 301 {
			want = append(want, fmt.Sprint(n))
		}
	}
	wantInherited := func(client string) {
		t.Helper()
		r := h.subscribe(client, "s", "T", retroactive)
		if got := r.drain(); got != strings.Join(want, " ") {
			t.Errorf("%s gets %v", client, got)
		}
		r.leave()
	}
	wantInherited("b")
	// Paged-out messages are inherited too, and inherited messages are stored.
	h.subscribe("c", "s", "T", retroactive).leave()
	h = startBroker(t, h.disk, nil)
	wantInherited("d")
	h = startBroker(t, h.disk, nil)
	wantInherited("c")
	if n := h.subscribe("e", "s", "T", nil).sequences(); n != "" {
		t.Errorf("a subscription that is not retroactive gets %q", n)
	}
	h.subscribe("a", "s", "T", nil).drain()
	for _, client := range []string{"b", "d"} {
		h.subscribe(client, "s", "T", nil).drain()
	}
	for _, s := range h.b.dests.Durables() {
		if s.Dest.Queue.Len() != 0 {
			t.Errorf("%s keeps %d", s, s.Dest.Queue.Len())
		}
	}
	h.publish("T", 311, 311)
	if n := h.topicLogLen("T"); n > 257 { // the log's head may lag that far
		t.Errorf("%d messages stay in the log", n)
	}
}

func TestInheritanceKeepsOrderAndReplacesRecovery(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("a", "s", "T", nil).leave()
	h.publish("T", 1, 3)
	h = startBroker(t, h.disk, withRecovery(lastMessages(5), nil)) // a's messages are now paged out
	h.publish("T", 4, 5)
	g := h.connect("g", "g", "", nil)
	m := g.newMessage("g", topicNamed("T"), 6)
	m.Persistent = false
	g.do(m)
	r := h.subscribe("b", "s", "T", retroactive)
	if got := r.drain(); got != "1 2 3 4 5" {
		t.Errorf("got %s", got)
	}
	r.leave()
	r = h.subscribe("b", "s", "T", retroactive)
	if got := r.drain(); got != "4 5 6" {
		t.Errorf("after reconnecting the subscriber gets %s", got)
	}
	if err := h.b.Check(); err != nil {
		t.Error(err)
	}
}

func TestRetroactiveBridgeGetsKeptMessages(t *testing.T) {
	h := startBroker(t, nil, withRecovery(lastMessages(2), nil))
	h.publish("T", 1, 3)
	for _, c := range []struct {
		retroactive, renewed bool
		want                 int
	}{{false, false, 0}, {true, false, 2}, {true, true, 0}} {
		e := &testBridge{}
		id := message.ConsumerID{Connection: "n", Value: int64(h.Rand())}
		if err := h.b.Subscribe(&network.Subscription{Peer: "ID:a", Filter: e, Sink: e,
			Renewed: c.renewed, Info: &message.ConsumerInfo{ID: id, Destination: topicNamed("T"),
				PrefetchSize: 10, Retroactive: c.retroactive}}); err != nil {
			t.Fatal(err)
		}
		if len(e.forwarded) != c.want {
			t.Errorf("retroactive %t, renewed %t: %d forwarded", c.retroactive, c.renewed, len(e.forwarded))
		}
		h.b.Settle(id, e.forwarded, network.Acked)
		h.b.Unsubscribe(id)
	}
	h.wantRecoveryAccounts("at the end")
}

func TestResentTopicMessageReachesOnlyNewSubscribers(t *testing.T) {
	for _, keeps := range []bool{false, true} {
		h := startBroker(t, nil, nil)
		if keeps {
			h = startBroker(t, nil, withRecovery(lastMessages(5), nil))
		}
		p := network.Peer{ID: "ID:p", Hopwire: true, Prefetch: 1000}
		resend := func() {
			m := &message.Message{Destination: topicNamed("T"), BrokerPath: []message.BrokerID{p.ID},
				ID: message.MessageID{Producer: message.ProducerID{Connection: "x"}, Sequence: 7}}
			answers := 0
			h.b.Receive(m, p, func(error) { answers++ })
			h.run()
			if answers != 1 {
				t.Errorf("%d answers", answers)
			}
		}
		existing := h.subscribeLate("T", nil)
		resend()
		resend()
		late := h.subscribeLate("T", retroactive)
		e := &testBridge{}
		h.subscribeBridge("ID:q", topicNamed("T"), e)
		resend()
		resend()
		later := h.subscribeLate("T", nil)
		resend()
		if existing.sequences() != "7" || late.sequences() != "7" || later.sequences() != "7" ||
			len(e.forwarded) != 1 {
			t.Errorf("recovery %t: the consumers got %q, %q and %q; %d forwarded", keeps,
				existing.sequences(), late.sequences(), later.sequences(), len(e.forwarded))
		}
		if n := h.b.rt.Counts.Duplicates; n != 2 {
			t.Errorf("recovery %t: %d duplicates, want 2", keeps, n)
		}
	}
}

func TestMasterBrokerAdvisoryIsSentOnSubscription(t *testing.T) {
	h := startBroker(t, nil, nil)
	for topics, want := range map[string]int{
		"ActiveMQ.Advisory.MasterBroker":   1,
		"T,ActiveMQ.Advisory.MasterBroker": 1,
		"ActiveMQ.Advisory.Master.>":       0,
		"T":                                0,
	} {
		r := h.subscribeLate(topics, nil)
		if len(r.delivered) != want {
			t.Errorf("%s: %d advisories, want %d", topics, len(r.delivered), want)
		}
		r.leave()
	}
}

// The subscription is created while a commit is being written to a store that is full at first.
func TestInheritanceWaitsForCommitInProgress(t *testing.T) {
	h := startBroker(t, nil, nil)
	a, b, p := h.subscribe("a", "s", "T", nil), h.connect("b", "b", "", nil),
		h.connect("p", "p", "", nil)
	p.produce("p", topicNamed("T"), 1)
	tx := p.begin("p", 1)
	p.sendTx(tx, topicNamed("T"), 2)
	n := p.submit(&message.TransactionInfo{Connection: "p", ID: tx, Type: commit1})
	b.submit(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "b", Session: 1, Value: 5},
		Destination: topicNamed("T"), PrefetchSize: 10, SubscriptionName: "s", Retroactive: true})
	h.b.EndIteration()
	h.disk.SetCapacity(1, 1000)
	h.run()
	if got := deliveredSequences(b); p.answered(n) || got != "" && got != "1" {
		t.Errorf("committed %v, and the subscription gets %s", p.answered(n), got)
	}
	h.disk.SetCapacity(0, 0)
	h.advance(journal.MaxRetryDelay * 3)
	if x, y := deliveredSequences(a.testClient), deliveredSequences(b); !p.answered(n) ||
		x != "1 2" || y != "1 2" {
		t.Errorf("committed %v, and subscriptions get %s and %s, want 1 2", p.answered(n), x, y)
	}
}

// inheritWhile creates a retroactive subscription while two others have paged-out messages, and
// calls during before the first page is read. It returns what the new subscription receives.
func inheritWhile(t *testing.T, during func(h *testBroker)) string {
	t.Helper()
	h := startBroker(t, nil, nil)
	h.subscribe("a", "s", "T", nil).leave()
	h.subscribe("b", "s", "T", nil).leave()
	h.publish("T", 1, 3)
	h = &testBroker{t: t, disk: h.disk}
	headers := durableHeaders(t, h)
	stored, err := ReadStored(h.disk, headers, 0)
	if err != nil {
		t.Fatal(err)
	}
	h.b = New(h, &unreadableDest{Storage: h}, headers, Options{Name: "b", ID: "ID:b", Persistent: true,
		Advisories: true, Stored: stored})
	r := &durableClient{testClient: h.connect("c", "c", "", nil)}
	r.id = message.ConsumerID{Connection: r.conn.ID, Session: 1, Value: 1}
	r.submit(&message.ConsumerInfo{ID: r.id, Destination: topicNamed("T"), PrefetchSize: 100,
		SubscriptionName: "s", Retroactive: true})
	during(h)
	h.run()
	return r.drain()
}

func TestInheritanceSurvivesRemovalOfSource(t *testing.T) {
	got := inheritWhile(t, func(h *testBroker) {
		h.connect("a", "a", "", nil).submit(&message.RemoveSubscriptionInfo{ClientID: "a",
			SubscriptionName: "s"})
	})
	if got != "1 2 3" {
		t.Errorf("inherited %q, want 1 2 3", got)
	}
}

func TestMessagePublishedDuringInheritanceArrivesOnce(t *testing.T) {
	got := inheritWhile(t, func(h *testBroker) {
		p := h.connect("q", "q", "", nil)
		p.submit(p.newMessage("q", topicNamed("T"), 4))
	})
	if got != "4 1 2 3" && got != "1 2 3 4" {
		t.Errorf("got %q, want each of 1 to 4 once", got)
	}
}

func TestEmptyInheritanceSourceIsNoStoreProblem(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("a", "s", "T", nil).leave()
	h.publish("T", 1, 3)
	h.subscribe("b", "s", "T", nil).leave() // stays empty
	h = startBroker(t, h.disk, nil)         // a's messages are now paged out
	r := h.subscribe("c", "s", "T", func(c *message.ConsumerInfo) { c.Retroactive = true })
	if got := r.drain(); got != "1 2 3" {
		t.Errorf("got %s", got)
	}
	for _, e := range h.events {
		if e.Kind == event.StoreProblem {
			t.Errorf("a store problem is logged: %s", e.Text)
		}
	}
}

// unreadableDest is a Storage that cannot read the messages of one destination.
type unreadableDest struct {
	Storage
	of store.DestID
}

func (s *unreadableDest) Page(r store.PageRequest, done func([]store.Stored, error)) {
	if r.Dest == s.of {
		done(nil, errors.New("torn"))
		return
	}
	s.Storage.Page(r, done)
}

// The failure is logged, and the messages come from the other subscription.
func TestInheritanceSkipsUnreadableSource(t *testing.T) {
	var logged []event.Event
	got := inheritWhile(t, func(h *testBroker) {
		h.b.journal.Storage().(*unreadableDest).of = h.b.dests.FindDurable("a", "s").Dest.ID
		h.b.rt.Observe = func(e event.Event) { logged = append(logged, e) }
	})
	if got != "1 2 3" {
		t.Errorf("inherited %q, want 1 2 3", got)
	}
	if !slices.ContainsFunc(logged, func(e event.Event) bool {
		return e.Kind == event.StoreProblem && strings.Contains(e.Text, "misses some retroactive")
	}) {
		t.Errorf("the failed read is not logged: %v", logged)
	}
}
