package broker

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

func TestBrowserSeesSpilledMessages(t *testing.T) {
	h, q := startBroker(t, nil, withTempStore), queueNamed("q")
	h.sendBurst(q, 1, 400, 3)
	b := &durableClient{testClient: h.connect("b", "b", "", nil)}
	b.browse("b", q, 1000)
	if got := b.sequences(); got != sequencesExcept(1, 400, 0, 0) || b.endOfBrowseCount() != 1 {
		t.Errorf("the browser got %s, and %d end markers", got, b.endOfBrowseCount())
	}
	h.wantDrained(q, sequencesExcept(1, 400, 0, 0), "")
}

// A selector pages in the whole queue, and the messages that do not match leave memory again.
func TestSelectorFindsSpilledMessages(t *testing.T) {
	h, q := startBroker(t, nil, withTempStore), queueNamed("q")
	p := h.connect("p", "p", "", nil)
	for i := range int64(600) {
		m := p.newLargeMessage("p", q, i+1, 10_000, i%5 == 0)
		m.Type = fmt.Sprint("t", i/100)
		p.do(m)
	}
	r := &durableClient{testClient: h.connect("r", "r", "", nil)}
	r.id = r.consumeWith("r", q, 1000, "JMSType = 't4'")
	if got := r.sequences(); got != sequencesExcept(401, 500, 0, 0) {
		t.Errorf("got %s", got)
	}
	r.ackAll()
	r.leave()
	h.wantDrained(q, sequencesExcept(1, 600, 401, 500), "")
}

// A message is marked as redelivered only if it had reached the closed client's socket.
func TestSpilledMessagesAreRedelivered(t *testing.T) {
	for _, seen := range []bool{false, true} {
		h, q := startBroker(t, nil, withTempStore), queueNamed("q")
		h.sendBurst(q, 1, 400, 0)
		r := &durableClient{testClient: h.connect("r", "r", "", nil)}
		r.consume("r", q)
		if len(r.delivered) < 150 {
			t.Fatalf("%d messages were delivered", len(r.delivered))
		}
		n := len(r.delivered)
		r.unsent = uint64(n)
		if seen {
			r.unsent = 0
		}
		r.Gone()
		h.run()
		c := &durableClient{testClient: h.connect("c", "c", "", nil)}
		c.id = c.consume("c", q)
		if reported := c.redeliveries[0] == 1; reported != seen {
			t.Errorf("seen %v: marked as redelivered: %v", seen, reported)
		}
		c.ackAll()
		if got := h.drainQueue(q); seen && got != sequencesExcept(int64(n)+1, 400, 0, 0) {
			t.Errorf("seen %v: the rest is %s", seen, got)
		}
		h.wantNothingLeft()
	}
}

func TestTransactionConsumesSpilledMessages(t *testing.T) {
	for _, how := range []message.TransactionType{message.Rollback, message.CommitOnePhase} {
		h, q := startBroker(t, nil, withTempStore), queueNamed("q")
		h.sendBurst(q, 1, 300, 4)
		g := h.connect("g", "g", "", nil)
		id := g.consume("g", q)
		tx := g.begin("g", 1)
		n := len(g.delivered)
		for _, m := range g.delivered[:n] {
			g.ack(id, q, m, message.IndividualAck, tx)
		}
		if e := g.finish(tx, how); e != nil {
			t.Fatal(e)
		}
		g.Gone()
		h.run()
		left := int64(300)
		if how == message.CommitOnePhase {
			left -= int64(n)
		}
		if got := h.b.dests.Find(q).Queue.Len(); got != left {
			t.Errorf("%d messages are left, want %d", got, left)
		}
		h.drainQueue(q)
		h.wantNothingLeft()
	}
}

func TestSpilledMessagesExpire(t *testing.T) {
	h, q := startBroker(t, nil, func(o *Options) {
		withTempStore(o)
		e := policy.NewEntry()
		e.DeadLetter.ProcessNonPersistent = true
		o.Policies = &policy.Map{Default: e}
	}), queueNamed("q")
	p := h.connect("p", "p", "", nil)
	for i := range int64(400) {
		m := p.newLargeMessage("p", q, i+1, 10_000, i%3 == 0)
		if i%2 == 0 {
			m.Expiration = h.Wall() + 10_000
		}
		p.do(m)
	}
	if h.b.dests.Find(q).Queue.PagedOutSpilled() < 100 {
		t.Fatal("too few messages are spilled")
	}
	h.advance(31 * time.Second)
	dead := message.Destination{Kind: message.Queue, Name: "ActiveMQ.DLQ"}
	if n, d := h.b.dests.Find(q).Queue.Len(), h.b.dests.Find(dead); n != 200 || d == nil ||
		d.Queue.Len() != 200 {
		t.Errorf("%d messages are left", n)
	}
	h.drainQueue(q)
	h.drainQueue(dead)
	h.wantNothingLeft()
}

func TestPurgeRemovesSpilledMessages(t *testing.T) {
	h, q := startBroker(t, nil, withTempStore), queueNamed("q")
	h.sendBurst(q, 1, 500, 3)
	if got := h.purge(q); got != (admin.Purged{Dropped: 500}) {
		t.Errorf("purged %+v", got)
	}
	h.wantQueueSize(q, 0)
	h.wantNothingLeft()
}

func TestRemovingQueueDeletesSpilledMessages(t *testing.T) {
	for name, at := range map[string]func(h *testBroker, q message.Destination){
		"spilled":   func(h *testBroker, q message.Destination) { h.sendBurst(q, 1, 300, 0) },
		"in flight": func(h *testBroker, q message.Destination) { h.sendUntilSpilling(q) },
		"in flight and refused": func(h *testBroker, q message.Destination) {
			h.sendUntilSpilling(q)
			h.tempStore.SetCapacity(1, 1000)
		},
	} {
		h, q := startBroker(t, nil, withTempStore), queueNamed("q")
		at(h, q)
		if err := h.b.dests.Find(q).Remove(true); err != nil {
			t.Fatal(name, err)
		}
		h.run()
		h.tempStore.SetCapacity(0, 0)
		h.advance(2 * time.Second)
		h.wantNothingLeft()
		h.sendBurst(q, 1, 300, 0)
		h.wantDrained(q, sequencesExcept(1, 300, 0, 0), name)
	}
}

func TestBridgeForwardsSpilledMessages(t *testing.T) {
	h, q := startBroker(t, nil, withTempStore), queueNamed("q")
	h.sendBurst(q, 1, 400, 2)
	e := &testBridge{}
	id := h.subscribeBridge("ID:p", q, e)
	all := []message.EntryRef{}
	for len(e.forwarded) > 0 {
		got := e.forwarded
		e.forwarded = nil
		all = append(all, got...)
		half := len(got) / 2
		h.b.Settle(id, got[half:], network.Returned) // these are forwarded again
		h.b.Settle(id, got[:half+1], network.Acked)
		h.run()
		all = all[:len(all)-len(got)+min(len(got), half+1)]
		if len(all) > 2000 {
			t.Fatal("the bridge gets the same messages forever")
		}
		if half == 0 {
			h.b.Settle(id, got, network.Acked)
			h.run()
		}
	}
	if h.b.dests.Find(q).Counts.Forwarded != 400 {
		t.Errorf("%d of 400 were forwarded", h.b.dests.Find(q).Counts.Forwarded)
	}
	h.wantNothingLeft()
}

// An unreadable range is skipped. It stays in the queue until it is readable or purged.
func TestDamagedRangeOfTempStoreIsSkippedUntilPurged(t *testing.T) {
	for _, every := range []int64{0, 2} {
		h, q := startBroker(t, nil, withTempStore), queueNamed("q")
		h.sendBurst(q, 1, 400, every)
		h.skipStoreCheck = true
		d := h.b.dests.Find(q)
		from, _ := d.Queue.NextPagedOut(300)
		h.tempStore.Damage(d.ID, store.Seq(from), store.Seq(from+20))
		got := h.drainQueue(q)
		want := sequencesExcept(1, 400, 300, 319)
		if every == 2 { // the persistent messages are in the main store
			want = sequencesExcept(1, 299, 0, 0)
			for i := int64(300); i <= 400; i++ {
				if i >= 320 || i%2 == 0 {
					want += fmt.Sprint(" ", i)
				}
			}
		}
		if got != want || h.unreadableEvents() == 0 {
			t.Errorf("every %d: got %s, want %s", every, got, want)
		}
		lost := int64(20)
		if every == 2 {
			lost = 10
		}
		if p := h.purge(q); p.Dropped != lost {
			t.Errorf("every %d: purged %+v, want %d", every, p, lost)
		}
		h.wantQueueSize(q, 0)
		h.skipStoreCheck = false
		h.wantNothingLeft()
	}
}

// A record stays readable until its deletion is written. A read in between must not bring an
// expired message back.
func TestExpiredSpilledMessagesAreNotPagedInAgain(t *testing.T) {
	h, q := startBroker(t, nil, withTempStore), queueNamed("q")
	p := h.connect("p", "p", "", nil)
	for i := range int64(300) {
		m := p.newLargeMessage("p", q, i+1, 10_000, false)
		m.Expiration = h.Wall() + 10_000
		p.do(m)
	}
	h.sendBurst(queueNamed("other"), 1, 100, 0)
	if err := h.b.dests.Find(queueNamed("other")).Remove(true); err != nil {
		t.Fatal(err)
	}
	h.b.EndIteration() // the temp store's batch is handed over last
	if !h.b.dests.Temp.Stats().Writing {
		t.Fatal("no batch is in flight")
	}
	last := len(h.storeJobs) - 1
	answer := h.storeJobs[last] // deletions wait until this runs
	h.storeJobs = h.storeJobs[:last]
	h.advance(31 * time.Second)
	d := h.b.dests.Find(q)
	if d.Queue.Len() != 0 || h.b.dests.Temp.Stats().WaitingDeletes < 100 {
		t.Fatalf("%d messages are left, %d deletions wait", d.Queue.Len(),
			h.b.dests.Temp.Stats().WaitingDeletes)
	}
	c := h.connect("c", "c", "", nil)
	c.consume("c", q)
	if len(c.delivered) != 0 || d.Counts.Expired != 300 {
		t.Errorf("%d messages were delivered, %d of 300 expired", len(c.delivered), d.Counts.Expired)
	}
	answer()
	h.run()
	h.wantNothingLeft()
}

// refusePuts is a store fault that refuses every batch that needs space.
func refusePuts(batches []*store.Batch) error {
	if slices.ContainsFunc(batches, (*store.Batch).Puts) {
		return message.Errorf(message.Limit, "no space")
	}
	return nil
}

// spillQueueModel is a state machine for one queue with a temp store. Every message must be
// consumed exactly once, unless it expires or is purged.
type spillQueueModel struct {
	*testBroker
	q        message.Destination
	p        *testClient
	sent     int64
	expires  map[int64]bool
	consumed map[int64]bool
	readers  []*durableClient
	ids      int
	purged   bool
}

func (x *spillQueueModel) send(t *rapid.T) {
	for range rapid.SampledFrom([]int{1, 10, 60, 300}).Draw(t, "n") {
		x.sent++
		m := x.p.newLargeMessage("p", x.q, x.sent, rapid.IntRange(0, 3000).Draw(t, "size"),
			rapid.IntRange(0, 3).Draw(t, "persistent") == 0)
		m.GroupID = rapid.SampledFrom([]string{"", "", "", "A", "B"}).Draw(t, "group")
		m.Type = rapid.SampledFrom([]string{"x", "y"}).Draw(t, "type")
		if rapid.IntRange(0, 5).Draw(t, "expires") == 0 {
			m.Expiration = x.Wall() + 20_000
			x.expires[x.sent] = true
		}
		x.p.Handle(m)
	}
}

func (x *spillQueueModel) reader(t *rapid.T) *durableClient {
	if len(x.readers) == 0 {
		return nil
	}
	return rapid.SampledFrom(x.readers).Draw(t, "reader")
}

func (x *spillQueueModel) open(prefetch int32, selector string) {
	x.ids++
	r := &durableClient{testClient: x.connect(fmt.Sprint("r", x.ids), fmt.Sprint("r", x.ids), "", nil)}
	r.id = r.consumeWith(fmt.Sprint("r", x.ids), x.q, prefetch, selector)
	x.readers = append(x.readers, r)
}

func (x *spillQueueModel) browse() {
	x.ids++
	name := fmt.Sprint("b", x.ids)
	x.connect(name, name, "", nil).browse(name, x.q, 2000)
}

func (x *spillQueueModel) acknowledge(t interface{ Fatalf(string, ...any) }, r *durableClient,
	n int) {
	for ; n > 0 && len(r.delivered) > 0; n-- {
		id := r.delivered[0]
		r.delivered = r.delivered[1:]
		if x.consumed[id.Sequence] {
			t.Fatalf("message %d is delivered again after it was consumed", id.Sequence)
		}
		x.consumed[id.Sequence] = true
		r.ack(r.id, x.q, id, message.IndividualAck, message.TransactionID{})
	}
}

func TestSpilledQueueDeliversEachMessageOnce(t1 *testing.T) {
	used := int64(0)
	rapid.Check(t1, func(t *rapid.T) {
		x := &spillQueueModel{q: queueNamed("q"), expires: map[int64]bool{}, consumed: map[int64]bool{},
			testBroker: startBroker(t1, nil, func(o *Options) {
				o.TempStore, o.MemoryLimitBytes = memoryTempStore{}, 100_000
				e := policy.NewEntry()
				e.Memory.LimitBytes = rapid.SampledFrom([]int64{0, 0, 20_000, 90_000}).Draw(t, "limit")
				o.Policies = &policy.Map{Default: e}
			})}
		x.p = x.connect("p", "p", "", nil)
		actions := map[string]func(*rapid.T){
			"send": x.send, "send again": x.send,
			"open": func(t *rapid.T) {
				x.open(rapid.SampledFrom([]int32{1, 10, 1000}).Draw(t, "prefetch"),
					rapid.SampledFrom([]string{"", "", "JMSType = 'x'"}).Draw(t, "selector"))
			},
			"close": func(t *rapid.T) {
				if r := x.reader(t); r != nil {
					lists.Remove(&x.readers, r)
					r.Gone()
				}
			},
			"ack": func(t *rapid.T) {
				if r := x.reader(t); r != nil {
					x.acknowledge(t, r, rapid.IntRange(1, 30).Draw(t, "acks"))
				}
			},
			"browse": func(*rapid.T) { x.browse() },
			"": func(t *rapid.T) {
				if d := x.b.dests.Find(x.q); d != nil && d.Queue.PagedOutSpilled() > d.Queue.PagedOut() {
					t.Fatalf("%d messages are only in the temp store, but %d are paged out",
						d.Queue.PagedOutSpilled(), d.Queue.PagedOut())
				}
			},
		}
		maps.Copy(actions, x.tempStoreActions())
		if rapid.IntRange(0, 3).Draw(t, "purges") == 0 {
			actions["purge"] = func(*rapid.T) {
				x.purged = true
				x.b.Purge(x.q, "", func(admin.Purged, error) {})
			}
		}
		t.Repeat(actions)
		x.finish(t)
		used += x.b.dests.Temp.Status().Total
	})
	t1.Logf("%d messages were spilled", used)
	if used == 0 && !testing.Short() {
		t1.Error("nothing was ever spilled")
	}
}

// tempStoreActions are the actions that clients do not cause: loop steps, faults, and time passing.
func (h *testBroker) tempStoreActions() map[string]func(*rapid.T) {
	return map[string]func(*rapid.T){
		"steps": func(t *rapid.T) {
			for range rapid.IntRange(1, 20).Draw(t, "n") {
				h.runOne()
			}
		},
		"run": func(*rapid.T) { h.run() },
		"full": func(t *rapid.T) {
			h.tempStore.SetCapacity(rapid.SampledFrom([]int64{1, 80_000, 300_000}).Draw(t, "space"), 20_000)
		},
		"refuse": func(*rapid.T) { h.tempStore.SetFault(refusePuts) },
		"free":   func(*rapid.T) { h.repairTempStore() },
		"time": func(t *rapid.T) {
			h.advance(time.Duration(rapid.IntRange(1, 12).Draw(t, "seconds")) * time.Second)
		},
		"fail reads": func(t *rapid.T) { h.failingReads = rapid.IntRange(1, 3).Draw(t, "reads") },
	}
}

// repairTempStore removes the temp store's size limit and fault.
func (h *testBroker) repairTempStore() {
	h.tempStore.SetCapacity(0, 0)
	h.tempStore.SetFault(nil)
}

// finish clears all faults, consumes the rest, and checks that every message is accounted for.
func (x *spillQueueModel) finish(t *rapid.T) {
	x.repairTempStore()
	x.failingReads = 0
	x.advance(5 * time.Second)
	for _, r := range x.readers {
		r.Gone()
	}
	x.run()
	x.open(1000, "")
	last := x.readers[len(x.readers)-1]
	for range 10_000 {
		x.run()
		if len(last.delivered) == 0 {
			break
		}
		x.acknowledge(t, last, len(last.delivered))
	}
	last.Gone()
	x.advance(40 * time.Second)
	gone := 0
	for i := int64(1); i <= x.sent; i++ {
		if !x.consumed[i] && !x.expires[i] {
			gone++
		}
	}
	if gone > 0 && !x.purged {
		t.Errorf("%d of %d messages are lost; consumed: %v", gone, x.sent,
			slices.Sorted(maps.Keys(x.consumed)))
	}
	if d := x.b.dests.Find(x.q); d != nil && d.Queue.Len() > 0 {
		t.Errorf("%d messages are left", d.Queue.Len())
	}
	for _, n := range []string{"ActiveMQ.DLQ"} {
		if d := x.b.dests.Find(queueNamed(n)); d != nil {
			x.drainQueue(d.Name)
		}
	}
	if err := x.checkNothingLeft(); err != nil {
		t.Error(err)
	}
}
