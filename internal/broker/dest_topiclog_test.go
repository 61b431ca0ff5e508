package broker

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

func TestPromptlyAcknowledgedTopicMessagesAreNotStored(t *testing.T) {
	h := startBroker(t, nil, nil)
	a, b := h.subscribe("a", "s", "T", nil), h.subscribe("b", "s", "T", nil)
	g := h.connect("g", "g", "", nil)
	g.do(&message.ProducerInfo{ID: message.ProducerID{Connection: "g", Session: 1, Value: 1}})
	ack := func(r *durableClient, id message.MessageID) {
		r.Handle(&message.MessageAck{Consumer: r.id, Destination: topicNamed("T"), Last: id,
			HasLast: true, Count: 1, Type: message.IndividualAck})
	}
	release := h.occupyJournal()
	for n := range int64(4) {
		g.Handle(g.newMessage("g", topicNamed("T"), n+1))
		h.b.dests.Dispatch()
		ack(a, a.delivered[n])
		if n != 2 {
			ack(b, b.delivered[n])
		}
	}
	release()
	h.publish("U", 1, 1)
	if n := h.topicLogLen("T"); n != 1 || len(h.storedOf("b")) != 1 || len(h.storedOf("a")) != 0 {
		t.Errorf("%d messages are stored, %d for b, %d for a", n, len(h.storedOf("b")),
			len(h.storedOf("a")))
	}
}

// storedOf returns the stored messages of a client's durable subscription "s".
func (h *testBroker) storedOf(client string) []store.Stored {
	h.t.Helper()
	s := h.b.dests.FindDurable(client, "s")
	page, err := h.disk.Page(store.PageRequest{Dest: s.Dest.ID, To: 1 << 60})
	if err != nil {
		h.t.Fatal(err)
	}
	return page
}

func TestTopicLogSequencesContinueAfterRestart(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("a", "s", "T", nil).leave()
	h.publish("T", 1, 1)
	reserved, err := journal.ReadNextSequence(h.disk)
	if err != nil || reserved-3 <= h.b.rt.Sequence() {
		t.Fatalf("the store has reserved the sequences below %d, error %v", reserved, err)
	}
	h.b.rt.SkipSequences(reserved - 3)
	h.publish("T", 2, 3)
	for n := range int64(3) {
		h = startBroker(t, h.disk, nil)
		h.publish("T", n+4, n+4)
	}
	if got := h.subscribe("a", "s", "T", nil).sequences(); got != "1 2 3 4 5 6" {
		t.Errorf("got %s", got)
	}
}

func TestDurableAcksAreWrittenToFullStore(t *testing.T) {
	h := startBroker(t, nil, nil)
	a, b := h.subscribe("a", "s", "T", nil), h.subscribe("b", "s", "T", nil)
	h.publish("T", 1, 3)
	p := h.connect("p", "p", "", nil)
	sent := p.submitThenFillStore(p.newMessage("p", topicNamed("T"), 4))
	a.ackAll()
	b.ack(b.id, topicNamed("T"), b.delivered[0], message.StandardAck, message.TransactionID{})
	if p.answered(sent) || len(h.storedOf("a")) != 0 || len(h.storedOf("b")) != 2 {
		t.Errorf("answered %v, stored for a %d, for b %d", p.answered(sent), len(h.storedOf("a")),
			len(h.storedOf("b")))
	}
	again := startBroker(t, h.disk.CrashClone(0), nil)
	if got := again.subscribe("b", "s", "T", nil).sequences(); got != "2 3" {
		t.Errorf("after a crash b gets %q", got)
	}
	h.disk.SetCapacity(0, 0)
	h.advance(2 * time.Second)
	if n := h.topicLogLen("T"); !p.answered(sent) || n < 3 || n > 4 { // the log's head may lag
		t.Errorf("answered %v, %d messages in the log after space was freed", p.answered(sent), n)
	}
	h = startBroker(t, h.disk, nil)
	if got := h.subscribe("b", "s", "T", nil).sequences(); got != "2 3 4" {
		t.Errorf("b gets %q", got)
	}
	if got := h.subscribe("a", "s", "T", nil).sequences(); got != "" { // a has acknowledged 4 already
		t.Errorf("a gets %q", got)
	}
}

func TestMessagesOfOfflineDurableExpire(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("a", "s", "T", nil).leave()
	h.subscribe("b", "s", "T", nil).leave()
	h.sendExpiring(topicNamed("T"), 500)
	h.publish("T", 1, 1)
	now := h.Now
	h = startBroker(t, h.disk, nil)
	h.Now = now
	h.advance(61 * time.Second)
	if a, b := len(h.storedOf("a")), len(h.storedOf("b")); a != 1 || b != 1 {
		t.Errorf("a keeps %d, b %d", a, b)
	}
	if n := len(h.storedMessages(queueNamed("ActiveMQ.DLQ"))); n != 1000 {
		t.Errorf("%d dead letters for 500 messages of two subscriptions", n)
	}
	if n := h.topicLogLen("T"); n != 1 {
		t.Errorf("%d messages are in the topic log, want 1", n)
	}
}

// One damaged record must not stop a subscription.
func TestUnreadableLogRecordIsSkippedAndLogged(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("a", "s", "T", nil).leave()
	h.publish("T", 1, 4)
	h = startBroker(t, h.disk, nil)
	h.unreadableSeqs = map[store.Seq]bool{h.storedOf("a")[1].Seq: true}
	a := h.subscribe("a", "s", "T", nil)
	h.publish("T", 5, 5)
	if a.sequences() != "1 3 4 5" {
		t.Errorf("got %q, want all but 2", a.sequences())
	}
	logged := 0
	for _, e := range h.events {
		if e.Kind == event.StoreProblem && e.Reason == message.Unreadable && e.Dest == topicNamed("T") {
			logged++
		}
	}
	if logged != 1 || h.b.rt.Counts.Reasons[message.Unreadable] != 1 {
		t.Errorf("logged %d times, want once: %v", logged, h.events)
	}
}

// An unreadable message leaves the counts and is logged once, however often its page is read. Its
// reference and its expiry entry are deleted before the log's head passes it.
func TestUnreadableMessageIsDeleted(t *testing.T) {
	for _, d := range []message.Destination{topicNamed("T"), queueNamed("q")} {
		h := startBroker(t, nil, nil)
		h.subscribe("a", "s", "T", nil).leave()
		h.sendExpiring(d, 5)
		now := h.Now
		id, at := h.b.dests.Find(d).ID, func() []store.Stored { return h.storedMessages(d) }
		if d.IsTopic() {
			id, at = h.b.dests.Durables()[0].Dest.ID, func() []store.Stored { return h.storedOf("a") }
		}
		bad := map[store.Seq]bool{at()[0].Seq: true, at()[3].Seq: true}
		h = startBroker(t, h.disk, nil)
		h.Now, h.unreadableSeqs = now, bad
		c := h.connect("c", "c", "", nil)
		if !d.IsTopic() {
			c.browse("c", d, 100)
			c.browse("c", d, 100)
		}
		a := h.subscribe("a", "s", "T", nil)
		if !d.IsTopic() {
			c.delivered = nil // forget the browsed messages
			a = &durableClient{testClient: c}
			a.id = a.consume("c", d)
		}
		for len(a.delivered) > 0 {
			id := a.delivered[0]
			a.delivered = a.delivered[1:]
			a.ack(a.id, d, id, message.StandardAck, message.TransactionID{})
		}
		h.publish("U", 1, 1)
		h.wantStoreIntact(d.String())
		h.unreadableSeqs = nil
		if n := len(at()); n != 0 {
			t.Errorf("%s: %d records stay", d, n)
		}
		refs, err := h.disk.Expired(nil, 1<<60, 100)
		if err != nil || len(refs) != 0 {
			t.Errorf("%s: expirations %v stay, %v", d, refs, err)
		}
		for _, x := range durableHeaders(t, h) {
			if x.ID == id && (x.Count != 0 || x.Bytes != 0) {
				t.Errorf("%s: the header says %d messages, %d bytes", d, x.Count, x.Bytes)
			}
		}
		logged := 0
		for _, e := range h.events {
			if e.Reason == message.Unreadable {
				logged++
			}
		}
		if logged != 2 || h.b.rt.Counts.Reasons[message.Unreadable] != 2 {
			t.Errorf("%s: logged %d times, counted %d; want 2", d, logged,
				h.b.rt.Counts.Reasons[message.Unreadable])
		}
	}
}

func TestBrowseExplainAndExpirySkipUnreadableMessage(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	h.sendExpiring(q, 5)
	now := h.Now
	h = startBroker(t, h.disk, nil)
	h.Now, h.unreadableSeqs = now, map[store.Seq]bool{h.storedMessages(q)[2].Seq: true}
	c := h.connect("c", "c", "", nil)
	c.browse("c", q, 100)
	if len(c.delivered) != 4 {
		t.Errorf("a browser sees %v", c.delivered)
	}
	id := h.storedMessages(q)[3].Message.ID
	var found *inspect.Explanation
	h.b.Explain(q, &id, func(e *inspect.Explanation) { found = e })
	h.run()
	if found == nil || len(found.Rows) == 0 {
		t.Errorf("explain does not find a later message: %+v", found)
	}
	h.advance(45 * time.Second)
	if d := h.b.dests.Find(q); d.Counts.Expired != 4 || h.b.dests.Expiring() {
		t.Errorf("%d messages expired, scan running %v", d.Counts.Expired, h.b.dests.Expiring())
	}
}

// occupyJournal puts a batch in flight, so that later changes are collected for a single batch. The
// returned function lets the store answer.
func (h *testBroker) occupyJournal() (release func()) {
	h.t.Helper()
	h.b.journal.Add(journal.PutNextID(h.b.journal.NextID()))
	h.b.journal.Hurry()
	h.b.journal.Flush()
	if !h.b.journal.Busy() {
		h.t.Fatal("no batch is in flight")
	}
	jobs := h.storeJobs
	h.storeJobs = nil
	return func() {
		h.storeJobs = append(jobs, h.storeJobs...)
		h.run()
	}
}

// wantStoreIntact fails if the store has failed, or if references and topic logs do not match.
func (h *testBroker) wantStoreIntact(name string) {
	h.t.Helper()
	if err := h.b.journal.Err(); err != nil {
		h.t.Errorf("%s: the store failed: %v", name, err)
	}
	if err := h.disk.Check(); err != nil {
		h.t.Errorf("%s: %v", name, err)
	}
}

func TestLogHeadStaysBelowUnwrittenMessages(t *testing.T) {
	for name, end := range map[string]func(h *testBroker, a *durableClient){
		"unsubscribed": func(h *testBroker, a *durableClient) {
			a.Handle(&message.RemoveInfo{Object: a.id, LastDelivered: message.LastDeliveredUnset})
			a.Handle(&message.RemoveSubscriptionInfo{SubscriptionName: "s"})
		},
		"another selector": func(h *testBroker, a *durableClient) {
			a.Handle(&message.RemoveInfo{Object: a.id, LastDelivered: message.LastDeliveredUnset})
			c := a.id
			c.Value++
			a.Handle(&message.ConsumerInfo{ID: c, Destination: topicNamed("T"), PrefetchSize: 10,
				SubscriptionName: "s", Selector: "JMSPriority=9"})
		},
		"delivered twice": func(h *testBroker, a *durableClient) {
			h.b.dests.Dispatch()
			a.Gone()
			h.b.dests.Dispatch()
			b := &durableClient{testClient: &testClient{h: h}}
			b.Connection = h.b.Connect(b.testClient, Remote{Address: "test"}, nil)
			b.Handle(&message.ConnectionInfo{ID: "b", ClientID: "a"})
			b.Handle(&message.SessionInfo{ID: message.SessionID{Connection: "b", Value: 1}})
			b.id = message.ConsumerID{Connection: "b", Session: 1, Value: 1}
			b.Handle(&message.ConsumerInfo{ID: b.id, Destination: topicNamed("T"), PrefetchSize: 10,
				SubscriptionName: "s"})
			h.b.dests.Dispatch()
			for _, m := range b.delivered {
				b.Handle(&message.MessageAck{Consumer: b.id, Destination: topicNamed("T"), Last: m,
					HasLast: true, Count: 1, Type: message.StandardAck})
			}
		},
	} {
		h := startBroker(t, nil, nil)
		a := h.subscribe("a", "s", "T", nil)
		g := h.connect("g", "g", "", nil)
		m := g.newMessage("g", topicNamed("T"), 2)
		release := h.occupyJournal()
		g.Handle(m)
		end(h, a)
		release()
		g.produce("g", queueNamed("q"), 50) // the next batch
		h.wantStoreIntact(name)
		if n := h.topicLogLen("T"); n != 0 {
			t.Errorf("%s: %d messages stay in the topic log", name, n)
		}
	}
}

func TestReferenceWithHeldDeletionKeepsItsMessage(t *testing.T) {
	for _, topics := range []string{"T", "T,U"} {
		h := startBroker(t, nil, nil)
		a := h.subscribe("a", "s", topics, nil)
		h.publish("T", 1, 1)
		h.disk.SetCapacity(1, 1)
		a.do(&message.MessageAck{Consumer: a.id, Destination: topicNamed("T"), Last: a.delivered[0],
			HasLast: true, Count: 1, Type: message.PoisonAck})
		a.leave()
		g := h.connect("g", "g", "", nil)
		e := g.do(&message.DestinationInfo{Destination: topicNamed("T"),
			Op: message.RemoveDestination, Timeout: 1})
		if topics != "T" && e == nil {
			t.Errorf("%s: the topic was removed while a stored reference points into its log", topics)
		}
		h.wantStoreIntact(topics)
		again := startBroker(t, h.disk.CrashClone(0), nil)
		again.disk.SetCapacity(0, 0)
		if got := again.subscribe("a", "s", topics, nil).sequences(); topics != "T" && got != "1" {
			t.Errorf("%s: after a crash the subscriber gets %q", topics, got)
		}
		h.disk.SetCapacity(0, 0)
		h.advance(3 * time.Second)
		h.wantStoreIntact(topics + ", after space was freed")
	}
}

func TestOfflineDurablesDoNotFillMemory(t *testing.T) {
	small := policy.NewEntry()
	small.Memory.LimitBytes = 100 << 10
	h := startBroker(t, nil, func(o *Options) {
		o.MemoryLimitBytes, o.Policies = 8<<20, &policy.Map{Default: small}
	})
	const subscribers, many = 12, 400
	for n := range subscribers {
		h.subscribe(fmt.Sprint("c", n), "s", "T", nil).leave()
	}
	g := h.connect("g", "g", "", nil)
	for n := range int64(many) {
		for _, persistent := range []bool{true, false} {
			m := g.newLargeMessage("g", topicNamed("T"), 2*n, 9000, persistent)
			if !persistent {
				m.ID.Sequence++
			}
			g.Handle(m)
			h.run()
		}
		if h.b.ingress.AnyBlocked() {
			t.Fatalf("message %d is blocked, with %d bytes of memory used", n, h.b.dests.Memory.Used())
		}
	}
	dropped := h.b.rt.Counts.Reasons[message.MemoryFull]
	if dropped == 0 || dropped > subscribers*many || h.b.dests.Memory.Used() > 8<<20 {
		t.Errorf("%d dropped, %d bytes used", dropped, h.b.dests.Memory.Used())
	}
	r := h.subscribe("c3", "s", "T", func(c *message.ConsumerInfo) { c.PrefetchSize = 2000 })
	stored := 0
	for _, id := range r.delivered {
		if id.Sequence%2 == 0 {
			stored++
		}
	}
	if stored != many {
		t.Errorf("%d of %d persistent messages were delivered", stored, many)
	}
}

func TestPersistentTransactedSendsIgnoreQueueMemoryLimit(t *testing.T) {
	small := policy.NewEntry()
	small.Memory.LimitBytes = 100 << 10
	h := startBroker(t, nil, func(o *Options) {
		o.MemoryLimitBytes, o.Policies = 8<<20, &policy.Map{Default: small}
	})
	g := h.connect("g", "g", "", nil)
	for n := range int64(40) {
		tx := g.begin("g", n+1)
		for i := range int64(50) {
			m := g.newLargeMessage("g", queueNamed("q"), n*50+i+1, 500, true)
			m.Transaction = tx
			g.Handle(m)
		}
		if e := g.finish(tx, message.CommitOnePhase); e != nil {
			t.Fatal(e)
		}
	}
	if n := h.b.dests.Find(queueNamed("q")).Queue.Len(); n != 2000 ||
		h.b.ingress.Usage().Transacted != 0 {
		t.Errorf("%d of 2000 are queued, %d bytes are in open transactions", n,
			h.b.ingress.Usage().Transacted)
	}
}

// The store has space for 50 messages, and 500 are published behind one that stays.
func TestOneOldDurableMessageDoesNotFillStore(t *testing.T) {
	const count, size = 500, 20_000
	ack := func(r *durableClient, id message.MessageID, tx message.TransactionID) {
		r.ack(r.id, topicNamed("T"), id, message.IndividualAck, tx)
	}
	for how, keep := range map[string]func(h *testBroker) (afterEach func()){
		"unacknowledged": func(h *testBroker) func() {
			a := h.subscribe("a", "s", "T", nil)
			return func() {
				if n := len(a.delivered); n > 1 {
					ack(a, a.delivered[n-1], message.TransactionID{})
				}
			}
		},
		"offline with a rare selector": func(h *testBroker) func() {
			h.subscribe("a", "s", "T", withRareSelector).leave()
			return h.subscribe("b", "s", "T", nil).ackAll
		},
		"offline while the others expire": func(h *testBroker) func() {
			h.subscribe("a", "s", "T", nil).leave()
			return func() { h.advance(3 * time.Second) }
		},
	} {
		entry := policy.NewEntry()
		entry.DeadLetter.ProcessExpired = false
		limit := func(o *Options) {
			o.StoreLimitBytes, o.Policies = 50*size, &policy.Map{Default: entry}
		}
		h := startBroker(t, nil, limit)
		afterEach := keep(h)
		p := h.connect("p", "p", "", nil)
		for n := int64(1); n <= count; n++ {
			m := p.newLargeMessage("p", topicNamed("T"), n, size, true)
			if n == 1 {
				m.Priority = 9
			} else {
				m.Expiration = h.Wall() + 1000
			}
			p.Handle(m)
			h.run()
			if h.b.ingress.AnyBlocked() {
				t.Fatalf("%s: message %d is blocked; %d are stored", how, n, h.topicLogLen("T"))
			}
			afterEach()
		}
		h.advance(time.Minute)
		h.wantStoreIntact(how)
		if h.topicLogLen("T") != 1 {
			t.Errorf("%s: %d messages are stored, want 1", how, h.topicLogLen("T"))
		}
		again := startBroker(t, h.disk.CrashClone(0), limit)
		var selector func(*message.ConsumerInfo)
		if again.b.dests.FindDurable("a", "s").Dest.Record.Selector != "" {
			selector = withRareSelector
		}
		if got := again.subscribe("a", "s", "T", selector).sequences(); got != "1" {
			t.Errorf("%s: after a crash the subscriber gets %q, want 1", how, got)
		}
	}
}

func withRareSelector(c *message.ConsumerInfo) { c.Selector = "JMSPriority = 9" }

func TestTopicMessageAckedByPreparedBranchStaysStored(t *testing.T) {
	h, s := startWithPreparedBranch(t) // the branch has acknowledged 21
	s.ack(s.id, topicNamed("T"), s.delivered[1], message.IndividualAck, noTx)
	h.advance(time.Second)
	if h.topicLogLen("T") != 1 {
		t.Errorf("%d messages are stored, want 1", h.topicLogLen("T"))
	}
	h = startBroker(t, h.disk.CrashClone(0), nil)
	h.connect("tm", "tm", "", nil).xaSteps(xid(1), rollback, "ok")
	if got := h.subscribe("c", "s", "T", nil).sequences(); got != "21" {
		t.Errorf("after a crash and a rollback the subscriber gets %q, want 21", got)
	}
}

// Subscriptions that share topics acknowledge in random order, across restarts. The store's check
// detects a log head that advances too far.
func TestTopicLogsAreEmptyAfterAllAcks(t *testing.T) {
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 1))
		h := startBroker(t, nil, nil)
		of := []string{">", "T.0", "T.0,T.1", "T.*,T.1", "T.2"}
		var subscribers []*durableClient
		connectAll := func() {
			subscribers = nil
			for n, topics := range of {
				subscribers = append(subscribers, h.subscribe(fmt.Sprint("c", n), "s", topics,
					func(c *message.ConsumerInfo) { c.PrefetchSize = 10_000 }))
			}
		}
		connectAll()
		g := h.connect("g", "g", "", nil)
		sent := int64(0)
		ack := func(a *durableClient, n int) {
			id := a.delivered[n]
			a.delivered = append(a.delivered[:n:n], a.delivered[n+1:]...)
			a.ack(a.id, a.from[id], id, message.IndividualAck, message.TransactionID{})
		}
		for range 300 {
			switch a := subscribers[r.IntN(len(subscribers))]; {
			case r.IntN(3) == 0:
				sent++
				if e := g.produce("g", topicNamed(fmt.Sprint("T.", r.IntN(4))), sent); e != nil {
					t.Fatal(e)
				}
			case r.IntN(100) == 0:
				h = startBroker(t, h.disk, nil)
				g = h.connect("g", "g", "", nil)
				connectAll()
			case len(a.delivered) > 0:
				ack(a, r.IntN(min(3, len(a.delivered))))
			}
		}
		for _, a := range subscribers {
			for len(a.delivered) > 0 {
				ack(a, 0)
			}
		}
		h.publish("U", 1, 1) // only ">" matches
		h.wantStoreIntact(fmt.Sprint("seed ", seed))
		for n := range 4 {
			topic := fmt.Sprint("T.", n)
			if h.b.dests.Find(topicNamed(topic)) != nil && h.topicLogLen(topic) > 0 {
				t.Fatalf("seed %d: %d messages of %s stay", seed, h.topicLogLen(topic), topic)
			}
		}
	}
}
