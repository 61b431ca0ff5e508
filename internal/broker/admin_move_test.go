package broker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
)

var (
	queueTo = queueNamed("TO")
	moveAll = admin.Request{Action: admin.Move, Queue: queueQ, To: queueTo}
)

// applied is the outcome of a request, or the zero value while it runs.
type applied struct {
	admin.Result
	err   error
	ended bool
}

func (h *testBroker) apply(r admin.Request) *applied {
	out := &applied{}
	h.b.Apply(r, func(r admin.Result, err error) { *out = applied{r, err, true} })
	h.run()
	return out
}

// listed returns the messages of a queue, which need not exist.
func (h *testBroker) listed(q message.Destination) (list []*message.Message) {
	h.apply(admin.Request{Action: admin.List, Queue: q, Visit: func(l admin.Listed) bool {
		list = append(list, l.Message)
		return true
	}})
	return list
}

func bodiesOf(list []*message.Message) (bodies []string) {
	for _, m := range list {
		bodies = append(bodies, string(m.Content))
	}
	return bodies
}

func numbers(from, to int) (list []string) {
	for n := from; n <= to; n++ {
		list = append(list, fmt.Sprint(n))
	}
	return list
}

func TestACrashDuringAMoveLeavesEachMessageInOneQueue(t *testing.T) {
	const count = 2500
	for name, h := range map[string]*testBroker{"in memory": startedWithBacklog(t, queueQ, count),
		"paged out": restartedWithBacklog(t, queueQ, count)} {
		var crashes []*mem.Store
		h.onCommit = func(*store.Batch) { crashes = append(crashes, h.disk.CrashClone(0)) }
		if got := h.apply(moveAll); got.Done != count || got.err != nil {
			t.Fatalf("%s: %+v", name, got)
		}
		partial := false
		for i, disk := range append(crashes, h.disk.CrashClone(0)) {
			after := startBroker(t, disk, nil)
			moved, left := bodiesOf(after.listed(queueTo)), bodiesOf(after.listed(queueQ))
			if !slices.Equal(slices.Concat(moved, left), numbers(1, count)) ||
				i == len(crashes) && len(left) > 0 {
				t.Fatalf("%s, crash %d: %d are moved and %d are left", name, i, len(moved), len(left))
			}
			partial = partial || len(moved) > 0 && len(left) > 0
		}
		if !partial {
			t.Errorf("%s: no crash came in the middle", name)
		}
	}
}

func TestASenderIsConfirmedOnlyWhenItsMovedMessageIsDurable(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 1)
	p := h.connect("s", "s", "", nil)
	sent := p.submit(p.newMessage("s", queueQ, 2))
	h.b.Apply(moveAll, func(admin.Result, error) {})
	if p.answered(sent) {
		t.Fatal("the send was confirmed while its message was nowhere on disk")
	}
	h.run()
	if !p.answered(sent) {
		t.Fatal("the send was not confirmed")
	}
	h.crashAndRestart().wantQueueSize(queueTo, 2)
}

func TestAMovedMessageKeepsItsIDForApplicationsButNotForAudits(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.receive(peerP, 1, true)
	before := h.listed(queueQ)[0]
	h.apply(admin.Request{Action: admin.Copy, Queue: queueQ, To: queueTo})
	h = h.crashAndRestart()
	h.apply(moveAll)
	got := h.listed(queueTo)
	if len(got) != 2 || got[0].ID == got[1].ID {
		t.Fatalf("got %+v", got)
	}
	for _, m := range got {
		if m.ID.String() != before.ID.String() || m.ID.Producer == before.ID.Producer ||
			m.BrokerPath != nil || m.OriginalDestination != queueQ {
			t.Errorf("got %+v from %+v", m, before)
		}
	}
}

func TestOnlySelectedMessagesThatNobodyHoldsAreChanged(t *testing.T) {
	h := restartedWithBacklog(t, queueQ, 3000)
	all := h.listed(queueQ)
	h.connect("c", "c", "", nil).consumeWith("c", queueQ, 1, "")
	ids := map[string]bool{}
	for _, i := range []int{0, 1, 2998} {
		ids[all[i].ID.String()] = true
	}
	got := h.apply(admin.Request{Action: admin.Delete, Queue: queueQ, IDs: ids})
	if got.Done != 2 || got.InFlight != 1 || got.Examined != 3000 {
		t.Errorf("deleting by id: %+v", got)
	}
	r := moveAll
	r.Selector, _ = selector.Parse(fmt.Sprintf("JMSMessageID <> '%s'", all[2].ID))
	r.Limit = 2500
	if got := h.apply(r); got.Done != 2500 {
		t.Errorf("moving by selector: %+v", got)
	}
	want := slices.Concat([]string{"1", "3"}, numbers(2504, 2998), []string{"3000"})
	for _, h := range []*testBroker{h, h.crashAndRestart()} {
		if !slices.Equal(bodiesOf(h.listed(queueTo)), numbers(4, 2503)) ||
			!slices.Equal(bodiesOf(h.listed(queueQ)), want) {
			t.Errorf("%q are left", bodiesOf(h.listed(queueQ)))
		}
	}
}

func TestRetryReturnsDeadLettersOfQueuesOnly(t *testing.T) {
	h, dlq := startBroker(t, nil, nil), queueNamed("ActiveMQ.DLQ")
	p := h.connect("p", "p", "", nil)
	for n, from := range []message.Destination{queueQ, topicNamed("T"), {}, queueTo, dlq} {
		m := p.newMessage("p", dlq, int64(n+1))
		m.OriginalDestination, m.RedeliveryCounter, m.Expiration = from, 6, h.Wall()+1000
		p.do(m)
	}
	if got := h.apply(admin.Request{Action: admin.Retry, Queue: dlq}); got.Done != 2 ||
		got.NotRetried != 3 {
		t.Errorf("got %+v", got)
	}
	h.wantQueueSize(dlq, 3)
	h.wantQueueSize(queueTo, 1)
	if m := h.listed(queueQ)[0]; m.RedeliveryCounter != 0 || m.Expiration != 0 {
		t.Errorf("got %+v", m)
	}
}

func TestAMoveStopsBeforeATargetWouldDropMessages(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 3)
	for _, to := range []message.Destination{topicNamed("T"), queueNamed("A.>"),
		topicNamed("ActiveMQ.Advisory.Queue"), {Kind: message.TempQueue, Name: "ID:x:1"}, {}} {
		got := h.apply(admin.Request{Action: admin.Move, Queue: queueQ, To: to})
		if got.err == nil || got.Done != 0 {
			t.Errorf("to %s: %+v", to, got)
		}
	}
	h.wantQueueSize(queueQ, 3)
}

func TestACopyGivesUpAtAFullTarget(t *testing.T) {
	h := startBroker(t, nil, withSmallMemory)
	p := h.connect("p", "p", "", nil)
	for n := range int64(7) {
		p.do(p.newLargeMessage("p", queueQ, n+1, 100<<10, false))
	}
	got := h.apply(admin.Request{Action: admin.Copy, Queue: queueQ, To: queueTo})
	if got.ended {
		t.Fatalf("it did not wait for space: %+v", got)
	}
	h.advance(time.Minute)
	if message.KindOf(got.err) != message.Limit || got.Done >= 7 {
		t.Errorf("got %+v", got)
	}
	// Broker memory is full now, and a move needs none.
	if got := h.apply(moveAll); got.Done != 7 || got.err != nil {
		t.Errorf("the move: %+v", got)
	}
}

func TestAMoveOnAFullDiskLosesAndDoublesNothing(t *testing.T) {
	const count = 3000
	h := restartedWithBacklog(t, queueQ, count)
	h.smallDisk(h.disk.Space().UsedBytes + 20_000)
	h.apply(moveAll)
	h.advance(time.Minute)
	crashed := h.disk.CrashClone(0)
	h.disk.SetFault(nil)
	h.disk.SetCapacity(1<<30, 1000)
	crashed.SetCapacity(1<<30, 1000)
	h.advance(time.Minute)
	for _, h := range []*testBroker{h, startBroker(t, crashed, nil)} {
		if got := bodiesOf(slices.Concat(h.listed(queueTo), h.listed(queueQ))); !slices.Equal(got,
			numbers(1, count)) {
			t.Errorf("there are %d messages", len(got))
		}
	}
}

func TestAPausedQueueDeliversNothingAndSaysSo(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 2)
	h.pause(queueQ, true)
	c, puller := h.connect("c", "c", "", nil), h.connect("p2", "p2", "", nil)
	c.consume("c", queueQ)
	puller.Handle(&message.MessagePull{Consumer: puller.consumeWith("p2", queueQ, 0, ""), Timeout: -1})
	h.run()
	if len(c.delivered)+len(puller.delivered) > 0 || puller.endOfBrowseCount() != 1 {
		t.Errorf("delivered %v and %v; the pull got %v", c.delivered, puller.delivered, puller.received)
	}
	if got := h.waitsOf(queueQ); !slices.Equal(got, []message.Reason{message.Paused}) {
		t.Errorf("the messages wait for %v", got)
	}
	h.pause(queueQ, false)
	h.run()
	if len(c.delivered) != 2 {
		t.Errorf("after resuming it delivered %v", c.delivered)
	}
}

func TestAMoveStopsBeforeAVirtualTargetWouldDropMessages(t *testing.T) {
	virtual, forwarder := topicNamed("VirtualTopic.T"), queueNamed("F")
	h := startBroker(t, nil, func(o *Options) {
		o.Virtual = policy.Virtual{Topics: []policy.VirtualTopic{policy.BuiltInVirtualTopic()},
			Composites: []policy.Composite{{Name: forwarder, ForwardOnly: true,
				ForwardTo: []policy.Forward{{To: topicNamed("T")}}}}}
	})
	p := h.connect("p", "p", "", nil)
	p.mustDo(p.newMessage("p", queueQ, 1))
	for _, to := range []message.Destination{virtual, forwarder} {
		got := h.apply(admin.Request{Action: admin.Move, Queue: queueQ, To: to})
		if got.err == nil || got.Done != 0 {
			t.Errorf("to %s: %+v", to, got)
		}
	}
	w := h.watch("w", queueNamed("Consumer.A.VirtualTopic.T"))
	h.apply(admin.Request{Action: admin.Move, Queue: queueQ, To: virtual})
	if len(w.got) != 1 {
		t.Errorf("the virtual topic's queue got %v", w.trace)
	}
}

func TestAMoveLeavesAMessageThatAVirtualTopicWouldSkip(t *testing.T) {
	rule := policy.BuiltInVirtualTopic()
	rule.SelectorAware = true
	target := queueNamed("Consumer.A.VirtualTopic.T")
	h := startBroker(t, nil, func(o *Options) {
		o.Virtual = policy.Virtual{Topics: []policy.VirtualTopic{rule}}
		o.Predeclared = []message.Destination{target}
	})
	p := h.connect("p", "p", "", nil)
	p.mustDo(p.newMessage("p", queueQ, 1))
	move := admin.Request{Action: admin.Move, Queue: queueQ, To: topicNamed("VirtualTopic.T")}
	if got := h.apply(move); got.Rejected != 1 || got.err != nil {
		t.Errorf("result = %+v, want 1 rejected", got)
	}
	h.wantQueueSize(queueQ, 1)
	w := h.watch("w", target)
	if got := h.apply(move); got.Done != 1 || len(w.got) != 1 {
		t.Errorf("result = %+v, and the consumer got %v; want 1 message", got, w.trace)
	}
}

// Before OpenWire version 10, a message id has no text.
func TestAnOldClientCanAcknowledgeAMovedMessage(t *testing.T) {
	for _, how := range []message.AckType{message.StandardAck, message.IndividualAck} {
		h := startedWithBacklog(t, queueQ, 2)
		h.apply(moveAll)
		w := h.watch("w", queueTo)
		for _, m := range w.got {
			id := m.ID
			id.Text = ""
			w.ack(w.id, queueTo, id, how, message.TransactionID{})
		}
		h.crashAndRestart().wantQueueSize(queueTo, 0)
	}
}

func TestAMoveToTheSameQueueReleasesOnlyForwardedMessages(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 2)
	h.receive(peerP, 3, true)
	h = h.crashAndRestart()
	before := h.listed(queueQ)
	release := admin.Request{Action: admin.Move, Queue: queueQ, To: queueQ}
	if got := h.apply(release); got.Done != 1 || got.err != nil {
		t.Fatalf("the first move: %+v", got)
	}
	if got := h.apply(release); got.Done != 0 || got.err != nil {
		t.Errorf("the second move: %+v", got)
	}
	after := h.crashAndRestart().listed(queueQ)
	if !slices.Equal(bodiesOf(after), bodiesOf(before)) {
		t.Fatalf("got %v, want %v", bodiesOf(after), bodiesOf(before))
	}
	for i, m := range after {
		if m.ID.String() != before[i].ID.String() || m.BrokerPath != nil ||
			!m.OriginalDestination.IsZero() {
			t.Errorf("got %+v from %+v", m, before[i])
		}
	}
}

func TestRetryReturnsADeadLetterToItsDurableSubscriberAlone(t *testing.T) {
	h := startBroker(t, nil, nil)
	failing, other := h.subscribe("shop", "s", "P.>", nil), h.subscribe("bank", "s", "P.EU", nil)
	gone := h.subscribe("gone", "s", "P.EU", nil)
	h.publish("P.EU", 1, 1)
	for _, r := range []*durableClient{failing, gone} {
		r.ack(r.id, topicNamed("P.EU"), r.delivered[0], message.PoisonAck, message.TransactionID{})
	}
	other.ackAll()
	gone.leave()
	h.b.dests.FindDurable("gone", "s").Delete()
	h.run()
	h = h.crashAndRestart()
	live := h.watch("live", topicNamed("P.EU"))
	if got := h.apply(admin.Request{Action: admin.Retry, Queue: sharedDLQ}); got.Done != 1 ||
		got.NotRetried != 1 {
		t.Errorf("got %+v", got)
	}
	h = h.crashAndRestart()
	h.wantQueueSize(sharedDLQ, 1)
	failing, other = h.subscribe("shop", "s", "P.>", nil), h.subscribe("bank", "s", "P.EU", nil)
	if len(failing.delivered) != 1 || len(other.delivered)+len(live.got) != 0 {
		t.Errorf("the subscriber got %v, and the others %v and %v", failing.delivered, other.delivered,
			live.got)
	}
}

func TestRetryLeavesADeadLetterThatAFullSubscriptionWouldDrop(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		o.Persistent = false
		o.MemoryLimitBytes = 1 << 20
	})
	r := h.subscribe("shop", "s", "P", nil)
	h.publish("P", 1, 1)
	r.ack(r.id, topicNamed("P"), r.delivered[0], message.PoisonAck, message.TransactionID{})
	r.leave()
	memory := h.b.dests.FindDurable("shop", "s").Dest.Usage
	const everything = 1 << 40
	memory.Add(everything)
	got := h.apply(admin.Request{Action: admin.Retry, Queue: sharedDLQ})
	memory.Add(-everything)
	if got.NotRetried != 1 || len(h.listed(sharedDLQ)) != 1 {
		t.Errorf("got %+v", got)
	}
}
