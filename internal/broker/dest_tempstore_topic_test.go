package broker

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// modelSubscriber is a slow topic subscriber of a spillTopicModel.
type modelSubscriber struct {
	*durableClient
	name     string
	topics   string
	durable  bool
	from, to int // bounds of the index of its first message among those published
	consumed []int64
}

// spillTopicModel is a state machine for two topics with a temp store. Each subscriber must get,
// once and in order, everything that is published while it is online; a durable one also while it
// is offline. A witness with an unlimited prefetch records what has been published.
type spillTopicModel struct {
	*testBroker
	p       *testClient
	sent    int64
	witness *testClient
	expires map[int64]bool
	online  []*modelSubscriber
	offline []*modelSubscriber
	ids     int
}

// published returns the sequence numbers of the messages published to some topics.
func (x *spillTopicModel) published(topics string) (n []int64) {
	for _, id := range x.witness.delivered {
		if topics == ">" || strings.Contains(topics, x.witness.from[id].Name) {
			n = append(n, id.Sequence)
		}
	}
	return n
}

func (x *spillTopicModel) send(t *rapid.T) {
	d := topicNamed(rapid.SampledFrom([]string{"A", "B"}).Draw(t, "topic"))
	for range rapid.SampledFrom([]int{1, 10, 60, 200}).Draw(t, "n") {
		x.sent++
		m := x.p.newLargeMessage("p", d, x.sent, rapid.IntRange(0, 3000).Draw(t, "size"),
			rapid.IntRange(0, 3).Draw(t, "persistent") == 0)
		if rapid.IntRange(0, 5).Draw(t, "expires") == 0 {
			m.Expiration = x.Wall() + 20_000
			x.expires[x.sent] = true
		}
		x.p.Handle(m)
	}
}

func (x *spillTopicModel) attach(l *modelSubscriber, prefetch int32) {
	l.durableClient = &durableClient{testClient: x.connect(l.name, l.name, "", nil)}
	name := ""
	if l.durable {
		name = "durable"
	}
	if e := l.subscribe(name, l.topics, func(i *message.ConsumerInfo) {
		i.PrefetchSize = prefetch
	}); e != nil {
		x.t.Fatal(e)
	}
	x.online = append(x.online, l)
}

func (x *spillTopicModel) open(t *rapid.T) {
	x.ids++
	l := &modelSubscriber{name: fmt.Sprint("l", x.ids),
		durable: rapid.IntRange(0, 3).Draw(t, "durable") == 0,
		topics:  rapid.SampledFrom([]string{"A", "B", "A,topic://B", ">"}).Draw(t, "topics")}
	if l.durable && l.topics == ">" {
		l.topics = "A"
	}
	l.from = len(x.published(l.topics))
	x.attach(l, rapid.SampledFrom([]int32{1, 10, 100}).Draw(t, "prefetch"))
	l.to = len(x.published(l.topics))
}

func (x *spillTopicModel) acknowledge(t interface{ Errorf(string, ...any) }, l *modelSubscriber,
	n int) {
	for ; n > 0 && len(l.delivered) > 0; n-- {
		id := l.delivered[0]
		l.delivered = l.delivered[1:]
		l.consumed = append(l.consumed, id.Sequence)
		l.do(&message.MessageAck{Consumer: l.id, Destination: l.durableClient.from[id], Last: id,
			HasLast: true, Count: 1, Type: message.StandardAck})
	}
	if why := x.checkOrder(l); why != "" {
		t.Errorf("%s of %s: %s", l.name, l.topics, why)
	}
}

// checkOrder describes what is wrong with a subscriber's messages so far, or returns "".
func (x *spillTopicModel) checkOrder(l *modelSubscriber) string {
	all := x.published(l.topics)
	for first := l.from; first <= l.to; first++ {
		if x.consumedInOrder(l, all[first:]) {
			return ""
		}
	}
	return fmt.Sprintf("it consumed %s of %s", formatRanges(l.consumed), formatRanges(all[l.from:]))
}

// formatRanges abbreviates consecutive numbers as ranges.
func formatRanges(list []int64) string {
	var out []string
	for i := 0; i < len(list); {
		j := i + 1
		for j < len(list) && list[j] == list[j-1]+1 {
			j++
		}
		out = append(out, fmt.Sprintf("%d-%d", list[i], list[j-1]))
		i = j
	}
	return strings.Join(out, " ")
}

// consumedInOrder reports whether a subscriber has consumed a prefix of all. It may have missed
// messages that expire, and those that were dropped for lack of memory while it was offline.
func (x *spillTopicModel) consumedInOrder(l *modelSubscriber, all []int64) bool {
	for _, n := range l.consumed {
		for len(all) > 0 && all[0] != n && (x.expires[all[0]] || x.mayHaveDropped(l)) {
			all = all[1:]
		}
		if len(all) == 0 || all[0] != n {
			return false
		}
		all = all[1:]
	}
	return true
}

func (x *spillTopicModel) mayHaveDropped(l *modelSubscriber) bool {
	return l.durable && x.b.rt.Counts.Reasons[message.MemoryFull] > 0
}

func (x *spillTopicModel) pick(t *rapid.T, list []*modelSubscriber) *modelSubscriber {
	if len(list) == 0 {
		return nil
	}
	return rapid.SampledFrom(list).Draw(t, "subscriber")
}

func TestTopicSubscribersGetSpilledMessagesInOrder(t1 *testing.T) {
	used := int64(0)
	rapid.Check(t1, func(t *rapid.T) {
		x := &spillTopicModel{expires: map[int64]bool{}, testBroker: startBroker(t1, nil,
			func(o *Options) {
				o.TempStore, o.MemoryLimitBytes = memoryTempStore{}, 100_000
				e := policy.NewEntry()
				e.Memory.LimitBytes = rapid.SampledFrom([]int64{0, 0, 20_000, 90_000}).Draw(t, "limit")
				kept := policy.NewEntry()
				kept.Destination = topicNamed("B")
				kept.Cursors.Subscriber = rapid.SampledFrom([]policy.CursorKind{policy.CursorStore,
					policy.CursorStore, policy.CursorVM}).Draw(t, "B")
				o.Policies = &policy.Map{Default: e, Entries: []*policy.Entry{kept}}
			})}
		x.p = x.connect("p", "p", "", nil)
		w := &durableClient{testClient: x.connect("w", "w", "", nil)}
		if e := w.subscribe("", "A,topic://B", func(i *message.ConsumerInfo) {
			i.PrefetchSize = 1_000_000
		}); e != nil {
			t1.Fatal(e)
		}
		x.witness = w.testClient
		t.Repeat(x.actions())
		x.finish(t)
		used += x.b.dests.Temp.Status().Total
	})
	t1.Logf("%d messages were spilled", used)
	if used == 0 && !testing.Short() {
		t1.Error("nothing was ever spilled")
	}
}

func (x *spillTopicModel) actions() map[string]func(*rapid.T) {
	actions := map[string]func(*rapid.T){
		"send": x.send, "send again": x.send, "open": x.open,
		"close": func(t *rapid.T) {
			l := x.pick(t, x.online)
			if l == nil {
				return
			}
			lists.Remove(&x.online, l)
			l.leave()
			if l.durable {
				x.offline = append(x.offline, l)
			}
		},
		"reconnect": func(t *rapid.T) {
			if l := x.pick(t, x.offline); l != nil {
				lists.Remove(&x.offline, l)
				x.attach(l, 10)
			}
		},
		"ack": func(t *rapid.T) {
			if l := x.pick(t, x.online); l != nil {
				x.acknowledge(t, l, rapid.IntRange(1, 30).Draw(t, "acks"))
			}
		},
	}
	maps.Copy(actions, x.tempStoreActions())
	return actions
}

// finish clears all faults, has every subscriber consume the rest, and checks that every message is
// accounted for.
func (x *spillTopicModel) finish(t *rapid.T) {
	x.repairTempStore()
	x.failingReads = 0
	for _, l := range slices.Clone(x.offline) {
		x.attach(l, 100)
	}
	x.advance(5 * time.Second)
	x.run()
	for again := true; again; {
		again = false
		for _, l := range x.online {
			again = again || len(l.delivered) > 0
			x.acknowledge(t, l, len(l.delivered))
			x.run()
		}
	}
	for _, l := range x.online {
		if missing := slices.DeleteFunc(x.published(l.topics)[l.to:], func(n int64) bool {
			return x.expires[n] || slices.Contains(l.consumed, n)
		}); len(missing) > 0 && !x.mayHaveDropped(l) {
			t.Errorf("%s of %s did not get %s", l.name, l.topics, formatRanges(missing))
		}
		l.do(&message.RemoveInfo{Object: l.id, LastDelivered: message.LastDeliveredUnset})
		if l.durable {
			l.do(&message.RemoveSubscriptionInfo{Connection: l.conn.ID, ClientID: l.name,
				SubscriptionName: "durable"})
		}
		l.Gone()
	}
	x.advance(40 * time.Second)
	if d := x.b.dests.Find(queueNamed("ActiveMQ.DLQ")); d != nil {
		x.drainQueue(d.Name)
	}
	if err := x.checkNothingLeft(); err != nil {
		t.Error(err)
	}
}

// slowSubscriber opens a consumer of topic t, and publishes the messages 1..to, which it does not
// acknowledge.
func (h *testBroker) slowSubscriber(prefetch int32, to int64) *durableClient {
	h.t.Helper()
	r := &durableClient{testClient: h.connect("r", "r", "", nil)}
	if e := r.subscribe("", "t", func(i *message.ConsumerInfo) {
		i.PrefetchSize = prefetch
	}); e != nil {
		h.t.Fatal(e)
	}
	h.sendBurst(topicNamed("t"), 1, to, 0)
	return r
}

// Its backlog is spilled instead, and explain counts the spilled messages.
func TestSlowSubscriberDoesNotBlockProducers(t *testing.T) {
	h := startBroker(t, nil, withTempStore)
	r := h.slowSubscriber(1, 400)
	if used := h.b.dests.Memory.Used(); used > 1<<20 || h.blockedAt(topicNamed("t")) != 0 {
		t.Errorf("%d bytes are in memory", used)
	}
	x := h.explain(topicNamed("t"))
	if len(x.Rows) != 1 || x.Rows[0].Count != 399 || x.Spilled < 100 ||
		x.Rows[0].Oldest.ID.Sequence != 2 {
		t.Errorf("explained as %+v", x)
	}
	for n := 0; len(r.delivered) > n; h.run() {
		n++
		r.ackFirst(r.id, topicNamed("t"))
	}
	if len(r.delivered) != 400 {
		t.Errorf("%d messages were delivered", len(r.delivered))
	}
	h.wantNothingLeft()
	r.Gone()
	h.wantNothingLeft()
}

// As in ActiveMQ, nothing is spilled for a topic's own limit. The reason is MemoryFull whether or
// not the temp store has space.
func TestTopicBlocksProducersAtItsOwnLimit(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		withTempStore(o)
		e := policy.NewEntry()
		e.Memory.LimitBytes = 500_000
		o.Policies = &policy.Map{Default: e}
	})
	r := &durableClient{testClient: h.connect("r", "r", "", nil)}
	if e := r.subscribe("", "t", func(i *message.ConsumerInfo) { i.PrefetchSize = 1 }); e != nil {
		t.Fatal(e)
	}
	for _, full := range []bool{false, true} {
		if full {
			h.tempStore.SetCapacity(1, 1)
		}
		h.sendUntilBlocked(topicNamed("t"), 1, 100)
		if d := h.b.dests.Find(topicNamed("t")); h.sendsAt(d).InMemoryReason != message.MemoryFull ||
			h.b.dests.Temp.Status().Total != 0 {
			t.Errorf("sends are blocked by %s; %d messages were spilled", h.sendsAt(d).InMemoryReason,
				h.b.dests.Temp.Status().Total)
		}
	}
}

// A pull must not get an empty answer while the backlog has messages in the temp store.
func TestPullWaitsForSpilledPage(t *testing.T) {
	h := startBroker(t, nil, withTempStore)
	r := h.slowSubscriber(0, 400)
	waited := 0
	for n := 1; n <= 400; n++ {
		r.Handle(&message.MessagePull{Consumer: r.id, Destination: topicNamed("t"), Timeout: -1})
		if len(r.delivered) < n { // the next page has not been read yet
			waited++
			h.run()
		}
		if len(r.delivered) != n || r.delivered[n-1].Sequence != int64(n) || r.emptyPulls() != 0 {
			t.Fatalf("pull %d: %d messages and %d empty answers", n, len(r.delivered), r.emptyPulls())
		}
	}
	if waited == 0 {
		t.Error("no pull waited")
	}
	r.Handle(&message.MessagePull{Consumer: r.id, Destination: topicNamed("t"), Timeout: -1})
	h.run()
	if r.emptyPulls() != 1 {
		t.Errorf("%d empty answers, want 1", r.emptyPulls())
	}
	r.Gone()
	h.wantNothingLeft()
}

// Unreadable messages are counted as lost, and the later ones are delivered.
func TestDamagedPartOfBacklogIsSkipped(t *testing.T) {
	h := startBroker(t, nil, withTempStore)
	r := h.slowSubscriber(1, 400)
	q := h.backlogOf(topicNamed("t"))
	spilled, first, _ := q.SpillRange()
	h.tempStore.Damage(spilled.ID, first+300, first+320)
	h.skipStoreCheck = true
	for n := 0; len(r.delivered) > n; h.run() {
		n = len(r.delivered)
		r.ackFirst(r.id, topicNamed("t"))
	}
	if len(r.delivered) != 380 || h.b.rt.Counts.Reasons[message.Unreadable] != 20 {
		t.Errorf("%d messages were delivered, %d are counted as lost", len(r.delivered),
			h.b.rt.Counts.Reasons[message.Unreadable])
	}
	r.Gone()
	h.skipStoreCheck = false
	h.wantNothingLeft()
}

// When the subscription closes, the rest of its backlog is counted as dropped.
func TestTopicBacklogOfBridgeIsSpilled(t *testing.T) {
	h, topic := startBroker(t, nil, withTempStore), topicNamed("t")
	e := &testBridge{}
	id := message.ConsumerID{Connection: "n", Value: 1}
	if err := h.b.Subscribe(&network.Subscription{Peer: "ID:a", Filter: e, Sink: e,
		Info: &message.ConsumerInfo{ID: id, Destination: topic, PrefetchSize: 2}}); err != nil {
		t.Fatal(err)
	}
	h.sendBurst(topic, 1, 400, 0)
	if h.b.dests.Temp.Status().Total < 100 {
		t.Errorf("%d messages were spilled", h.b.dests.Temp.Status().Total)
	}
	for i := range 300 {
		h.b.Settle(id, e.forwarded[i:i+1], network.Acked)
		h.run()
	}
	h.b.Unsubscribe(id)
	if n := h.b.dests.Find(topic).Counts.Forwarded; n != 300 {
		t.Errorf("%d were forwarded", n)
	}
	h.wantTopicDrops(message.BridgeDown, 100)
	h.wantNothingLeft()
}

func TestPullGetsEmptyAnswerWhenSpilledBacklogIsLost(t *testing.T) {
	h := startBroker(t, nil, withTempStore)
	r := h.slowSubscriber(0, 400)
	q := h.backlogOf(topicNamed("t"))
	h.b.dests.Memory.Add(1 << 20) // so that everything after the first page is spilled
	h.b.dests.Temp.Retry()
	h.run()
	h.b.dests.Memory.Add(-1 << 20)
	if tail := q.Len() - q.Ready() - int(q.Spilled()); tail > 0 || q.Spilled() == 0 {
		t.Fatalf("%d messages are spilled, and %d are behind those", q.Spilled(), tail)
	}
	spilled, first, end := q.SpillRange()
	h.tempStore.Damage(spilled.ID, first, end)
	h.skipStoreCheck = true
	for n := 1; r.emptyPulls() == 0; n++ {
		r.Handle(&message.MessagePull{Consumer: r.id, Destination: topicNamed("t"), Timeout: -1})
		if len(r.delivered) == n {
			continue // a page is being read if that was the last message in memory
		}
		h.run()
		if len(r.delivered)+r.emptyPulls() != n {
			t.Fatalf("pull %d: %d messages and %d empty answers", n, len(r.delivered), r.emptyPulls())
		}
	}
	r.Gone()
	h.skipStoreCheck = false
	h.wantNothingLeft()
}

// emptyPulls counts the pulls that were answered without a message.
func (g *testClient) emptyPulls() (n int) {
	for _, x := range g.received {
		if d, ok := x.(*message.MessageDispatch); ok && d.Message == nil {
			n++
		}
	}
	return n
}

// This also checks that a durable subscription spills at its policy's memory limit.
func TestUnsubscribeDeletesSpilledMessages(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		o.TempStore = memoryTempStore{}
		e := policy.NewEntry()
		e.Memory.LimitBytes = 500_000
		o.Policies = &policy.Map{Default: e}
	})
	r := h.subscribe("c", "n", "t", nil)
	r.leave()
	h.sendBurst(topicNamed("t"), 1, 400, 0)
	if used := h.b.dests.Memory.Used(); used > 500_000 || h.b.dests.Temp.Status().Count < 300 {
		t.Errorf("%d bytes are in memory, %d messages in the temp store", used,
			h.b.dests.Temp.Status().Count)
	}
	g := h.connect("c", "c", "", nil)
	if e := g.do(&message.RemoveSubscriptionInfo{Connection: "c", ClientID: "c",
		SubscriptionName: "n"}); e != nil {
		t.Fatal(e)
	}
	h.wantNothingLeft()
}

// An offline subscription keeps non-persistent messages although memory is full.
func TestOfflineDurableSubscriptionSpills(t *testing.T) {
	h := startBroker(t, nil, withTempStore)
	h.subscribe("c", "n", "t", nil).leave()
	h.sendBurst(topicNamed("t"), 1, 400, 3)
	if n := h.b.rt.Counts.Reasons[message.MemoryFull]; n != 0 {
		t.Errorf("%d were dropped", n)
	}
	r := h.subscribe("c", "n", "t", nil)
	for n := 0; n < len(r.delivered); n++ {
		if r.delivered[n].Sequence != int64(n+1) {
			t.Fatalf("after %d messages comes %s", n, r.delivered[n])
		}
		r.do(&message.MessageAck{Consumer: r.id, Destination: topicNamed("t"), Last: r.delivered[n],
			HasLast: true, Count: 1, Type: message.StandardAck})
		h.run()
	}
	if len(r.delivered) != 400 {
		t.Errorf("%d messages were delivered", len(r.delivered))
	}
	r.leave()
	h.wantNothingLeft()
}

// withMixedCursors is withTempStore with subscriber cursor all for the topics A.>, and the opposite
// kind for topic other.
func withMixedCursors(all policy.CursorKind, other message.Destination) func(o *Options) {
	return func(o *Options) {
		withTempStore(o)
		kept := policy.NewEntry()
		kept.Destination, kept.Cursors.Subscriber = topicNamed("A.>"), all
		e := policy.NewEntry()
		e.Destination = other
		e.Cursors.Subscriber = policy.CursorVM
		if all == policy.CursorVM {
			e.Cursors.Subscriber = policy.CursorStore
		}
		o.Policies = &policy.Map{Default: policy.NewEntry(), Entries: []*policy.Entry{kept, e}}
	}
}

// A wildcard consumer's messages are spilled or kept in memory by the policy of their own topic,
// and still arrive in order.
func TestBacklogSpillsByPolicyOfEachTopic(t *testing.T) {
	kept, other := topicNamed("A.kept"), topicNamed("A.other")
	for _, c := range []struct {
		all policy.CursorKind
		of  message.Destination
	}{{policy.CursorStore, kept}, {policy.CursorVM, other}} {
		h := startBroker(t, nil, withMixedCursors(c.all, c.of))
		r := &durableClient{testClient: h.connect("r", "r", "", nil)}
		if e := r.subscribe("", "A.>", func(i *message.ConsumerInfo) {
			i.PrefetchSize = 1
		}); e != nil {
			t.Fatal(e)
		}
		p := h.connect("p", "p", "", nil)
		for i := range int64(300) {
			name := other
			if i%6 == 0 {
				name = kept
			}
			if e := p.do(p.newLargeMessage("p", name, i+1, 10_000, false)); e != nil {
				t.Fatal(e)
			}
		}
		h.run()
		q := h.backlogOf(kept)
		if q.SpilledOf(kept) != 0 || q.SpilledOf(other) < 100 || q.Len() != 299 {
			t.Errorf("cursor %d: %d messages of A.kept and %d of A.other are spilled, of %d", c.all,
				q.SpilledOf(kept), q.SpilledOf(other), q.Len())
		}
		for n := 0; len(r.delivered) > n; h.run() {
			n++
			r.ackFirst(r.id, topicNamed("A.>"))
		}
		if want := sequencesExcept(1, 300, 0, 0); r.sequences() != want {
			t.Errorf("cursor %d: got %s", c.all, r.sequences())
		}
		h.wantNothingLeft()
		r.Gone()
		h.wantNothingLeft()
	}
}

// A spilled message of a backlog expires when its turn comes. An expiry scan could not remove it.
func TestSpilledBacklogIsNotInExpiryIndex(t *testing.T) {
	h, topic := startBroker(t, nil, withTempStore), topicNamed("t")
	r := h.slowSubscriber(1, 1)
	p := h.connect("p", "p", "", nil)
	for i := range int64(300) {
		m := p.newLargeMessage("p", topic, i+2, 10_000, false)
		m.Expiration = h.Wall() + 5000
		if e := p.do(m); e != nil {
			t.Fatal(e)
		}
	}
	h.sendBurst(queueNamed("q"), 1, 100, 0)
	h.advance(10 * time.Second)
	if q := h.backlogOf(topic); q.Spilled() < 100 {
		t.Errorf("%d messages are spilled", q.Spilled())
	}
	if refs, err := h.tempStore.Expired(nil, h.Wall(), 1000); err != nil || len(refs) != 0 {
		t.Errorf("the expiry index has %d entries, %v", len(refs), err)
	}
	r.ackFirst(r.id, topic)
	for range 20 {
		h.run()
	}
	if n := h.b.dests.Find(topic).Counts.Expired; n != 300 || len(r.delivered) != 1 {
		t.Errorf("%d messages expired, and %d were delivered", n, len(r.delivered))
	}
	h.drainQueue(queueNamed("q"))
	h.wantNothingLeft()
}

// backlogOf returns the backlog of a topic's first consumer.
func (h *testBroker) backlogOf(topic message.Destination) *dest.Backlog {
	return h.b.dests.Find(topic).Consumers[0].Backlog()
}
