package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// withTempStore gives the broker 1 MiB of memory and a temp store.
func withTempStore(o *Options) {
	withSmallMemory(o)
	o.TempStore = memoryTempStore{}
}

// sendBurst sends the messages from..to, of 10,000 bytes each, and waits for their confirmation.
// Every n-th is persistent, or none if n is 0.
func (h *testBroker) sendBurst(d message.Destination, from, to, n int64) {
	h.t.Helper()
	p := h.connect("burst", "burst", "", nil)
	for i := from; i <= to; i++ {
		if e := p.do(p.newLargeMessage("burst", d, i, 10_000, n > 0 && i%n == 0)); e != nil {
			h.t.Fatal(e)
		}
	}
	p.Gone()
	h.run()
}

// drainQueue consumes a queue with a new consumer, closes that, and lists the sequence numbers.
func (h *testBroker) drainQueue(d message.Destination) string {
	h.t.Helper()
	r := &durableClient{testClient: h.connect("drain", "drain", "", nil)}
	r.id = r.consume("drain", d)
	all := ""
	for len(r.delivered) > 0 {
		all += " " + r.sequences()
		got := r.delivered
		r.delivered = nil
		for _, id := range got {
			r.ack(r.id, d, id, message.IndividualAck, message.TransactionID{})
		}
	}
	r.leave()
	return strings.TrimSpace(all)
}

// wantDrained drains a queue, compares the sequence numbers, and checks that nothing is left.
func (h *testBroker) wantDrained(d message.Destination, want, what string) {
	h.t.Helper()
	if got := h.drainQueue(d); got != want {
		h.t.Errorf("%s: got %s", what, got)
	}
	h.wantNothingLeft()
}

// wantNothingLeft checks that memory and the temp store are empty, and their counters zero.
func (h *testBroker) wantNothingLeft() {
	h.t.Helper()
	if err := h.checkNothingLeft(); err != nil {
		h.t.Error(err)
	}
}

func (h *testBroker) checkNothingLeft() error {
	h.run()
	s, memory := h.b.dests.Temp.Status(), h.b.dests.Memory.Used()
	if used := h.tempStore.Space().UsedBytes; used != 0 || s.Count != 0 || s.Bytes != 0 ||
		memory != 0 {
		return fmt.Errorf("the temp store uses %d bytes and counts %d messages of %d bytes; %d bytes"+
			" are in memory", used, s.Count, s.Bytes, memory)
	}
	return h.checkAccounts()
}

// Without a temp store these sends would be blocked at the memory limit.
func TestBurstIsSpilledToTempStore(t *testing.T) {
	for _, every := range []int64{0, 1, 2, 7, 150} {
		h, q := startBroker(t, nil, withTempStore), queueNamed("q")
		h.sendBurst(q, 1, 400, every)
		if used := h.b.dests.Memory.Used(); used > 1<<20 || h.b.dests.Find(q).Queue.Len() != 400 {
			t.Errorf("every %d: %d bytes are in memory, %d messages in the queue", every, used,
				h.b.dests.Find(q).Queue.Len())
		}
		if x := h.b.Status().Spool; every != 1 && (x.Count < 100 || x.Bytes < 100*10_000 ||
			x.Total < x.Count || x.DiskBytes == 0 || x.Full) {
			t.Errorf("every %d: the temp store's status is %+v", every, x)
		}
		x := h.explain(q)
		if n := h.b.dests.Find(q).Queue.PagedOutSpilled(); x.Spilled != n || every != 1 && n < 100 {
			t.Errorf("every %d: explained as %+v, %d messages are only in the temp store", every, x, n)
		}
		h.wantDrained(q, sequencesExcept(1, 400, 0, 0), fmt.Sprintf("every %d", every))
	}
}

func TestTempQueueVMCursorAndPendingLimitPreventSpill(t *testing.T) {
	temp := message.Destination{Kind: message.TempQueue, Name: "ID:burst:1"}
	vm, vmTopic, limited := policy.NewEntry(), policy.NewEntry(), policy.NewEntry()
	vm.Destination, vm.Cursors.Queue = queueNamed("vm"), policy.CursorVM
	vmTopic.Destination, vmTopic.Cursors.Subscriber = topicNamed("vm"), policy.CursorVM
	limited.Destination = topicNamed("limited") // limited by the number of messages
	limited.PendingLimit = policy.PendingLimit{Kind: policy.PendingConstant, Limit: 1000}
	for _, d := range []message.Destination{temp, vm.Destination, vmTopic.Destination,
		limited.Destination} {
		h := startBroker(t, nil, func(o *Options) {
			withTempStore(o)
			o.Policies = &policy.Map{Entries: []*policy.Entry{vm, vmTopic, limited}}
		})
		owner := h.connect("ID:burst", "o", "", nil)
		if d == temp {
			owner.do(&message.DestinationInfo{Connection: "ID:burst", Destination: d})
		}
		owner.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "ID:burst", Session: 1},
			Destination: d, PrefetchSize: 1})
		p := h.connect("p", "p", "", nil)
		for i := range int64(300) {
			p.Handle(p.newLargeMessage("p", d, i+1, 10_000, false))
		}
		h.run()
		if n := h.blockedAt(d); n == 0 || h.b.dests.Temp.Status().Total != 0 {
			t.Errorf("%s: %d sends are blocked, %d messages were spilled", d, n,
				h.b.dests.Temp.Status().Total)
		}
		if r := h.sendsAt(h.b.dests.Find(d)).InMemoryReason; r != message.MemoryFull {
			t.Errorf("%s: sends are blocked by %s", d, r)
		}
	}
}

// A queue spills near its own limit however much memory the broker has, with or without flow
// control. Its durable messages are evicted first.
func TestQueueSpillsNearItsOwnLimit(t *testing.T) {
	for _, every := range []int64{0, 2} {
		for _, control := range []bool{false, true} {
			h, q := startBroker(t, nil, func(o *Options) {
				e := policy.NewEntry()
				e.Memory.LimitBytes, e.Memory.ProducerFlowControl = 500_000, control
				e.Memory.CursorHighWaterPercent = 40
				o.Policies, o.TempStore = &policy.Map{Default: e}, memoryTempStore{}
			}), queueNamed("q")
			h.sendBurst(q, 1, 400, every)
			if used := h.b.dests.Find(q).Usage.Used(); used > 220_000 || h.b.dests.Temp.Status().Total == 0 {
				t.Errorf("every %d, flow control %v: %d bytes are in memory, %d messages were spilled", every,
					control, used, h.b.dests.Temp.Status().Total)
			}
			h.wantDrained(q, sequencesExcept(1, 400, 0, 0),
				fmt.Sprintf("every %d, flow control %v", every, control))
		}
	}
}

// sendUntilBlocked sends the messages from..to, checks that some are blocked, and returns the
// client.
func (h *testBroker) sendUntilBlocked(d message.Destination, from, to int64) *testClient {
	h.t.Helper()
	p := h.connect("blocked", "blocked", "", nil)
	for i := from; i <= to; i++ {
		p.Handle(p.newLargeMessage("blocked", d, i, 10_000, false))
	}
	h.run()
	if h.blockedAt(d) == 0 {
		h.t.Fatal("no send is blocked")
	}
	return p
}

// With a full temp store, memory fills and sends are blocked with the reason TempFull. They resume
// in order when there is space.
func TestSendsAreBlockedWhileTempStoreIsFull(t *testing.T) {
	const tempLimit = 20_000_000
	releases := map[string]string{"the disk": "free disk space", "tempUsage": "raise tempUsage"}
	for name, full := range map[string]func(h *testBroker, on bool){
		"the disk": func(h *testBroker, on bool) {
			h.tempStore.SetCapacity(0, 0)
			if on {
				h.tempStore.SetCapacity(1_000_000, 300_000)
			}
		},
		"tempUsage": func(h *testBroker, on bool) { h.occupyTempStore(tempLimit-700_000, on) },
		"a refused batch": func(h *testBroker, on bool) {
			h.tempStore.SetFault(func([]*store.Batch) error {
				if !on {
					return nil
				}
				return message.Errorf(message.Limit, "no space")
			})
		},
	} {
		h, q := startBroker(t, nil, func(o *Options) {
			withTempStore(o)
			if name == "tempUsage" {
				o.TempLimitBytes = tempLimit
			}
		}), queueNamed("q")
		full(h, true)
		h.sendUntilBlocked(q, 1, 500)
		h.advance(3 * time.Second)
		d := h.b.dests.Find(q)
		if h.sendsAt(d).InMemoryReason != message.TempFull || h.b.ingress.BlockedCount(d) == 0 {
			t.Errorf("%s: %d sends are blocked by %s", name, h.b.ingress.BlockedCount(d),
				h.sendsAt(d).InMemoryReason)
		}
		x := h.explain(q)
		if !slices.ContainsFunc(x.Rows, func(r inspect.ExplainRow) bool {
			return r.Reason == message.TempFull && strings.Contains(r.Remedy, releases[name])
		}) || !h.b.Status().Spool.Full {
			t.Errorf("%s: explained as %+v", name, x.Rows)
		}
		if n := h.blockedEvents(q, message.TempFull); n != 1 {
			t.Errorf("%s: the full temp store is logged %d times, want 1", name, n)
		}
		full(h, false)
		h.advance(3 * time.Second)
		if n := h.b.ingress.BlockedCount(d); n != 0 {
			t.Errorf("%s: %d sends are blocked although there is space", name, n)
		}
		h.wantDrained(q, sequencesExcept(1, 500, 0, 0), name)
	}
}

// A full temp store still accepts deletions, so consumers can free space.
func TestFullTempStoreCanBeDrained(t *testing.T) {
	h, q := startBroker(t, nil, withTempStore), queueNamed("q")
	h.tempStore.SetCapacity(1_500_000, 300_000)
	h.sendUntilBlocked(q, 1, 400)
	if got := h.drainQueue(q); got != sequencesExcept(1, 400, 0, 0) {
		t.Errorf("got %s", got)
	}
	h.advance(2 * time.Second)
	h.wantNothingLeft()
}

func TestSendFailIfNoSpaceAppliesToFullTempStore(t *testing.T) {
	for _, after := range []time.Duration{0, time.Second} {
		h, q := startBroker(t, nil, func(o *Options) {
			withTempStore(o)
			o.SendFailIfNoSpace, o.SendFailIfNoSpaceAfter = after == 0, after
		}), queueNamed("q")
		h.tempStore.SetCapacity(1, 300_000)
		p := h.connect("p", "p", "", nil)
		var e *message.Throwable
		for i := int64(1); i <= 300 && e == nil; i++ {
			n := p.submit(p.newLargeMessage("p", q, i, 10_000, false))
			h.run()
			if r := p.response(n); r == nil {
				h.advance(2 * time.Second)
			}
			e = p.response(n).Exception
		}
		how := "Limit reached"
		if after > 0 {
			how = "Limit Wait Timeout"
		}
		if e == nil || !strings.HasPrefix(e.Message, "Usage Manager Temp Store "+how+
			". Stopping producer (") || h.b.rt.Counts.Reasons[message.TempFull] != 1 {
			t.Errorf("refused with %v, counted %v", e, h.b.rt.Counts.Reasons)
		}
	}
}

// sendUntilSpilling sends until a batch for the temp store is in flight, and leaves it unanswered.
func (h *testBroker) sendUntilSpilling(d message.Destination) *testClient {
	h.t.Helper()
	p := h.connect("spilling", "spilling", "", nil)
	for i := int64(1); !h.b.dests.Temp.Stats().Writing; i++ {
		if i > 200 {
			h.t.Fatal("nothing is spilled")
		}
		p.submit(p.newLargeMessage("spilling", d, i, 10_000, false))
		h.b.EndIteration()
		for !h.b.dests.Temp.Stats().Writing && h.runOne() {
		}
	}
	return p
}

// Its record is deleted once the write has finished.
func TestMessageConsumedDuringSpillLeavesNoRecord(t *testing.T) {
	for _, refused := range []bool{false, true} {
		h, q := startBroker(t, nil, withTempStore), queueNamed("q")
		h.sendUntilSpilling(q)
		d := h.b.dests.Find(q)
		var ended []*queue.Entry
		d.Queue.EachPending(func(c *queue.Entry) bool { ended = append(ended, c); return true })
		if refused {
			h.tempStore.SetCapacity(1, 1000)
		}
		for _, c := range ended {
			d.Consume(c)
		}
		h.b.EndIteration()
		h.run()
		h.tempStore.SetCapacity(0, 0)
		h.advance(2 * time.Second)
		h.wantNothingLeft()
	}
}

// blockedEvents counts the SendBlocked events of a destination that have a reason.
func (h *testBroker) blockedEvents(d message.Destination, r message.Reason) (n int) {
	for _, e := range h.events {
		if e.Kind == event.SendBlocked && e.Dest == d && e.Reason == r {
			n++
		}
	}
	return n
}

// occupyTempStore takes space in the temp store behind the broker's back, or frees it again.
func (h *testBroker) occupyTempStore(bytes int64, on bool) {
	h.t.Helper()
	const id = 1 << 20
	ops := []store.Op{{Kind: store.DropDestination, Dest: id}}
	if on {
		m := &message.Message{Content: make([]byte, bytes)}
		ops = []store.Op{{Kind: store.PutMessage, Dest: id, Seq: 1, Message: m},
			{Kind: store.PutHeader, Dest: id, Header: &store.Header{ID: id,
				Destination: queueNamed("ballast"), Reserved: 2, Count: 1, Bytes: m.Size()}}}
	}
	if err := h.tempStore.Apply([]*store.Batch{{Ops: ops}}); err != nil {
		h.t.Fatal(err)
	}
}

// The first pages that stay in memory for stalled consumers must not add up to the memory limit.
func TestSlowConsumersDoNotBlockSendersWithTempStore(t *testing.T) {
	for _, queues := range []int64{1, 30} {
		for _, limit := range []int64{0, 300_000} {
			h := startBroker(t, nil, func(o *Options) {
				withTempStore(o)
				e := policy.NewEntry()
				e.Memory.LimitBytes = limit
				o.Policies = &policy.Map{Default: e}
			})
			names := make([]message.Destination, queues)
			slow := h.connect("slow", "slow", "", nil)
			for i := range names {
				names[i] = queueNamed(string(rune('A' + i)))
				slow.consumeWith("slow", names[i], 1, "")
			}
			p := h.connect("p", "p", "", nil)
			for i := range int64(900) {
				if e := p.do(p.newLargeMessage("p", names[i%queues], i+1, 10_000, false)); e != nil {
					t.Fatal(e)
				}
			}
			slow.Gone()
			h.run()
			n := 0
			for _, q := range names {
				d := h.b.dests.Find(q)
				if h.b.ingress.BlockedCount(d) > 0 {
					t.Errorf("%d queues, limit %d: %d sends are blocked at %s", queues, limit,
						h.b.ingress.BlockedCount(d), q)
				}
				r := &durableClient{testClient: h.connect("r", "r", "", nil)}
				r.id = r.consume("r", q)
				for len(r.delivered) > 0 {
					n += len(r.delivered)
					r.ackAll()
				}
				r.leave()
			}
			if n != 900 {
				t.Errorf("%d queues, limit %d: %d of 900 messages were delivered", queues, limit, n)
			}
			h.wantNothingLeft()
		}
	}
}

// Messages cannot be spilled while a bridge holds them. When it closes they must be, although
// memory use has not grown, so that the blocked sends resume.
func TestMessagesReturnedByBridgeAreSpilled(t *testing.T) {
	for _, limit := range []int64{0, 300_000} {
		h, q := startBroker(t, nil, func(o *Options) {
			withTempStore(o)
			e := policy.NewEntry()
			e.Memory.LimitBytes = limit
			o.Policies = &policy.Map{Default: e}
		}), queueNamed("q")
		e := &testBridge{}
		id := h.subscribeBridge("ID:p", q, e)
		h.sendUntilBlocked(q, 1, 300)
		if h.b.dests.Temp.Status().Total != 0 {
			t.Fatalf("%d messages were spilled while the bridge held them", h.b.dests.Temp.Status().Total)
		}
		h.advance(3 * time.Second)
		h.b.Settle(id, e.forwarded[:1], network.Returned)
		h.b.Unsubscribe(id)
		h.advance(3 * time.Second)
		if n := h.blockedAt(q); n != 0 {
			t.Errorf("limit %d: %d sends are blocked", limit, n)
		}
		h.wantDrained(q, sequencesExcept(1, 300, 0, 0), fmt.Sprintf("limit %d", limit))
	}
}

// A batch with writes and deletions is refused. The deletions go with the next batch.
func TestDeletionsOfRefusedTempBatchAreRetried(t *testing.T) {
	h, q := startBroker(t, nil, withTempStore), queueNamed("q")
	h.sendBurst(q, 1, 300, 0)
	r := &durableClient{testClient: h.connect("r", "r", "", nil)}
	r.id = r.consumeWith("r", q, 60, "")
	for range 3 { // until the consumer holds messages that were spilled
		got := r.delivered
		r.delivered = nil
		for _, id := range got {
			r.ack(r.id, q, id, message.IndividualAck, message.TransactionID{})
		}
	}
	p := h.connect("p", "p", "", nil)
	var more []*message.Message
	for i := range int64(60) {
		more = append(more, p.newLargeMessage("p", q, 301+i, 5000, false))
	}
	h.tempStore.SetFault(refusePuts)
	for _, m := range more {
		p.Handle(m)
	}
	r.Handle(&message.MessageAck{Destination: q, Consumer: r.id, Type: message.IndividualAck,
		Last: r.delivered[59], HasLast: true, Count: 1})
	h.b.EndIteration()
	if x := h.b.dests.Temp.Stats(); !x.Writing || x.Puts == 0 || x.Deletes == 0 {
		t.Fatalf("the batch is %+v", x)
	}
	h.run()
	h.tempStore.SetFault(nil)
	h.advance(3 * time.Second)
	r.Gone()
	h.run()
	h.drainQueue(q)
	h.wantNothingLeft()
}

// With sendFailIfNoSpace, a send waits while spilling frees memory, and fails if it frees none.
func TestSendDoesNotFailWhileSpillFreesMemory(t *testing.T) {
	h, q := startBroker(t, nil, func(o *Options) {
		withTempStore(o)
		o.SendFailIfNoSpace = true
	}), queueNamed("q")
	p := h.connect("p", "p", "", nil)
	for round := range int64(3) {
		var all []*message.Message
		for i := range int64(300) {
			all = append(all, p.newLargeMessage("p", q, round*300+i+1, 10_000, false))
		}
		for _, m := range all {
			p.Handle(m)
		}
		h.run()
	}
	if n := h.b.rt.Counts.Reasons[message.MemoryFull]; n != 0 || h.b.dests.Find(q).Queue.Len() != 900 {
		t.Errorf("%d sends failed, %d of 900 messages are in the queue", n, h.b.dests.Find(q).Queue.Len())
	}
	h.subscribeBridge("ID:p", queueNamed("held"), &testBridge{})
	for i := range int64(200) { // the bridge holds these, so they cannot be spilled
		p.Handle(p.newLargeMessage("p", queueNamed("held"), 1000+i, 10_000, false))
	}
	h.advance(3 * time.Second)
	if d := h.b.dests.Find(queueNamed("held")); h.b.ingress.BlockedCount(d) != 0 ||
		h.b.rt.Counts.Reasons[message.MemoryFull] == 0 {
		t.Errorf("%d sends are blocked, %d failed", h.b.ingress.BlockedCount(d),
			h.b.rt.Counts.Reasons[message.MemoryFull])
	}
}

// An eviction pass finds nothing durable. It must be repeated after the write if sends are blocked.
func TestMessageIsEvictedForBlockedSendOnceDurable(t *testing.T) {
	h := startBroker(t, nil, withSmallMemory)
	g := h.connect("g", "g", "", nil)
	g.Handle(g.newLargeMessage("g", queueNamed("stored"), 1, 2<<20, true))
	h.b.EndIteration() // nothing can be evicted yet
	g.Handle(g.newLargeMessage("g", queueNamed("plain"), 2, 100, false))
	if h.b.ingress.Usage().Waiting == 0 {
		t.Fatal("the send is not blocked")
	}
	h.run()
	if d := h.b.dests.Find(queueNamed("plain")); d.Queue.Len() != 1 ||
		h.b.ingress.Usage().Waiting != 0 {
		t.Errorf("the queue has %d messages, and %d bytes are blocked", d.Queue.Len(),
			h.b.ingress.Usage().Waiting)
	}
}

// While a send is blocked, other messages must not each cause a scan of the entries that cannot be
// evicted.
func TestBlockedSendDoesNotSlowOtherQueues(t *testing.T) {
	h := startUnchecked(t, func(o *Options) {
		o.MemoryLimitBytes, o.ResidentBytes, o.Advisories = 200<<20, 64<<20, false
	})
	g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
	m := g.newMessage("g", queueNamed("big"), 1)
	for n := int64(1); !h.b.ingress.AnyBlocked(); n++ {
		x := *m
		x.ID.Sequence, x.Persistent = n, false
		g.Handle(&x)
		if n%1000 == 0 {
			h.run()
		}
	}
	h.run()
	q := queueNamed("other")
	c := p.consume("p", q)
	// 2.5 s with a scan for each
	withinCPUTime(t, "300 messages while a send is blocked", time.Second, func() {
		for n := range int64(300) {
			if e := p.produce("p", q, n+1); e != nil {
				t.Fatal(e)
			}
			p.ack(c, q, p.delivered[len(p.delivered)-1], message.StandardAck, message.TransactionID{})
		}
	})
}

func TestQueueWithoutConsumersIsEvictedBeforeMemoryIsShort(t *testing.T) {
	const resident = 64 << 20
	h := startUnchecked(t, func(o *Options) { o.ResidentBytes = resident })
	g := h.connect("g", "g", "", nil)
	for n := range int64(32) {
		g.Handle(g.newLargeMessage("g", queueNamed("q"), n+1, 1<<20, true))
		h.run()
	}
	if q := h.b.dests.Find(queueNamed("q")).Queue; q.Len() != 32 || q.ResidentBytes() > resident/8 {
		t.Errorf("the queue has %d messages, with %d bytes in memory", q.Len(), q.ResidentBytes())
	}
}

func TestPageOfOrdinaryMessagesIsLimitedByBytes(t *testing.T) {
	h, q := startUnchecked(t, nil), queueNamed("q")
	g := h.connect("g", "g", "", nil)
	for n := range int64(1000) {
		g.Handle(g.newLargeMessage("g", q, n+1, 1<<10, true))
	}
	h.run()
	size := int64(0)
	h.b.dests.Find(q).ReadStored(1, 1000, func(page []*queue.Entry, _ uint64) {
		for _, c := range page {
			size += c.Message.Size()
		}
	})
	h.run()
	if size != queue.PageBytes {
		t.Errorf("a page has %d bytes", size)
	}
}
