package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

func keepingPolicies(period time.Duration, limitBytes int64) *policy.Map {
	e := policy.NewEntry()
	e.KeepConsumed = period
	e.KeepConsumedLimitBytes = limitBytes
	return &policy.Map{Default: e}
}

func keeping(period time.Duration, limitBytes int64) func(*Options) {
	return func(o *Options) {
		o.Policies = keepingPolicies(period, limitBytes)
		o.Reloads = true
	}
}

var keepingAnHour = keeping(time.Hour, 0)

func (h *testBroker) crashAndKeep() *testBroker {
	return startBrokerAt(h.t, h.Now, h.disk.CrashClone(0), keepingAnHour)
}

func (h *testBroker) consumed(q message.Destination) (list []admin.Listed) {
	h.t.Helper()
	result := h.apply(admin.Request{Action: admin.List, Queue: q, Consumed: true,
		Visit: func(l admin.Listed) bool {
			list = append(list, l)
			return true
		}})
	if result.err != nil {
		h.t.Fatal(result.err)
	}
	if n := h.keptStatus(q).Messages; n != int64(len(list)) {
		h.t.Errorf("%s counts %d consumed messages, and lists %d", q, n, len(list))
	}
	return list
}

func (h *testBroker) keptStatus(q message.Destination) dest.KeptStatus {
	return h.b.dests.Find(q).KeptStatus()
}

// wantConsumed compares the sequences in the ids and the clients, written as "1:c 2:c".
func (h *testBroker) wantConsumed(q message.Destination, want string) {
	h.t.Helper()
	var got []string
	for _, l := range h.consumed(q) {
		got = append(got, fmt.Sprint(l.Message.ID.Sequence, ":", l.Consumption.ClientID))
	}
	if text := strings.Join(got, " "); text != want {
		h.t.Errorf("%s keeps %q, want %q", q, text, want)
	}
}

// pass sends the messages from to to through a consumer, each with a body of that size.
func (g *testClient) pass(c message.ConsumerID, q message.Destination, from, to int64, size int) {
	g.h.t.Helper()
	for n := from; n <= to; n++ {
		m := g.newLargeMessage(string(g.conn.ID), q, n, size, true)
		if e := g.do(m); e != nil {
			g.h.t.Fatalf("message %d: %v", n, e)
		}
		g.ack(c, q, m.ID, message.StandardAck, noTx)
	}
}

func TestAConsumedMessageIsKeptInTheWriteOfItsAcknowledgement(t *testing.T) {
	h := startBroker(t, nil, keepingAnHour)
	g := h.connect("g", "shop", "", nil)
	m := g.newLargeMessage("g", queueQ, 1, 10, true)
	m.Expiration = h.Wall() + 5000
	g.do(m)
	c := g.consume("g", queueQ)
	h.advance(time.Second)
	consumedAt, batches := h.Wall(), 0
	h.onCommit = func(b *store.Batch) {
		deletes := slices.ContainsFunc(b.Ops,
			func(o store.Op) bool { return o.Kind == store.DeleteMessage })
		if deletes != b.Puts() {
			t.Errorf("a batch has the deletion (%v) or the copy (%v) alone", deletes, b.Puts())
		}
		batches++
	}
	g.ack(c, queueQ, m.ID, message.StandardAck, noTx)
	if batches != 1 {
		t.Errorf("the acknowledgement takes %d writes", batches)
	}
	h = h.crashAndKeep()
	h.advance(time.Minute) // beyond the message's expiration
	h.wantConsumed(queueQ, "1:shop")
	got := h.consumed(queueQ)[0]
	if x := got.Message; x.BrokerInTime != consumedAt || x.Destination != queueQ ||
		x.Expiration != m.Expiration || got.State != admin.Consumed || got.Consumption.Broker != "b" {
		t.Errorf("it is listed as %+v: %+v", got, x)
	}
	s := h.b.Status()
	if len(s.Destinations) != 1 || s.Destinations[0].Size != 0 || s.MemoryBytes != 0 {
		t.Errorf("it shows in the status: %+v", s)
	}
	all := h.connect("w", "w", "", nil)
	all.consume("w", queueNamed(">"))
	if len(all.delivered) > 0 {
		t.Errorf("a wildcard gets %v", all.delivered)
	}
}

func TestAMessageThatIsConsumedBeforeItIsWrittenIsKept(t *testing.T) {
	h := startBroker(t, nil, keepingAnHour)
	g := h.connect("g", "g", "", nil)
	c := g.consume("g", queueQ)
	first, second := g.newMessage("g", queueQ, 1), g.newMessage("g", queueQ, 2)
	puts := 0
	h.onCommit = func(b *store.Batch) {
		for _, o := range b.Ops {
			if o.Kind == store.PutMessage && o.Message.ID == second.ID {
				puts++
			}
		}
	}
	for _, m := range []*message.Message{first, second} { // the write of the first is in flight
		g.submit(m)
		h.b.EndIteration()
	}
	g.submit(&message.MessageAck{Consumer: c, Destination: queueQ, Type: message.StandardAck,
		Last: second.ID, HasLast: true, Count: 2})
	h.run()
	if puts != 1 {
		t.Errorf("the second message is written %d times", puts)
	}
	h.crashAndKeep().wantConsumed(queueQ, "1:g 2:g")
}

func TestOnlyWhatAClientHasConsumedIsKept(t *testing.T) {
	h := startBroker(t, nil, keepingAnHour)
	g := h.connect("g", "g", "", nil)
	for n, how := range []message.AckType{message.PoisonAck, message.ExpiredAck,
		message.DeliveredAck} {
		c := g.consume("g", queueQ)
		m := g.newMessage("g", queueQ, int64(n+1))
		g.do(m)
		g.ack(c, queueQ, m.ID, how, noTx)
		g.do(&message.RemoveInfo{Object: c})
	}
	g.browse("g", queueQ, 10)
	if n := h.purge(queueQ).Dropped; n != 1 {
		t.Fatalf("%d messages are purged", n)
	}
	peer := h.connect("p", "p", "", peerNamed("p", "10"))
	c := peer.consume("p", queueQ)
	g.produce("g", queueQ, 4)
	peer.ackFirst(c, queueQ)
	peer.do(&message.RemoveInfo{Object: c})
	c = g.consume("g", queueQ)
	m := g.newLargeMessage("g", queueQ, 5, 1, false)
	g.do(m)
	g.ack(c, queueQ, m.ID, message.StandardAck, noTx)
	h.wantQueueSize(queueQ, 0)
	h.wantConsumed(queueQ, "")
}

func TestATransactionKeepsItsMessagesOnlyIfItCommits(t *testing.T) {
	h := startBroker(t, nil, keepingAnHour)
	g := h.connect("g", "g", "", nil)
	g.produce("g", queueQ, 1)
	c := g.consume("g", queueQ)
	for n, step := range []struct {
		how  message.TransactionType
		want string
	}{{rollback, ""}, {commit1, "1:g"}} {
		tx := g.begin("g", int64(n+1))
		g.ack(c, queueQ, g.delivered[0], message.StandardAck, tx)
		h.wantConsumed(queueQ, "")
		if e := g.finish(tx, step.how); e != nil {
			t.Fatal(e)
		}
		h.crashAndKeep().wantConsumed(queueQ, step.want)
	}
}

func TestAPreparedBranchKeepsItsMessagesAfterARestart(t *testing.T) {
	h := startBroker(t, nil, keepingAnHour)
	clients := []*testClient{h.connect("a", "anna", "", nil), h.connect("b", "ben", "", nil)}
	for n, g := range clients {
		id := string(g.conn.ID)
		c := g.consumeWith(id, queueQ, 1, "")
		g.produce(id, queueQ, int64(n+1))
		g.xaSteps(xid(1), begin, "ok")
		g.ack(c, queueQ, g.delivered[0], message.DeliveredAck, noTx)
		g.ack(c, queueQ, g.delivered[0], message.StandardAck, xid(1))
		g.do(&message.RemoveInfo{Object: c})
	}
	clients[0].xaSteps(xid(1), end, "ok", prepare, "vote 0")
	for how, want := range map[message.TransactionType]string{commit2: "1:anna 2:ben", rollback: ""} {
		next := h.crashAndKeep()
		next.wantConsumed(queueQ, "")
		next.connect("tm", "tm", "", nil).xaSteps(xid(1), how, "ok")
		next = next.crashAndKeep()
		next.wantConsumed(queueQ, want)
		keys, _ := store.RecordKeys(next.disk)
		if slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, "xa") }) {
			t.Errorf("the branch has left the records %v", keys)
		}
	}
	clients[0].xaSteps(xid(1), commit2, "ok")
	h.wantConsumed(queueQ, "1:anna 2:ben")
}

func TestABranchStaysPreparedIfAStopEndsTheReadOfMessagesToKeep(t *testing.T) {
	h := startBroker(t, nil, keepingAnHour)
	g := h.connect("a", "anna", "", nil)
	c := g.consumeWith("a", queueQ, 1, "")
	g.produce("a", queueQ, 1)
	g.xaSteps(xid(1), begin, "ok")
	g.ack(c, queueQ, g.delivered[0], message.StandardAck, xid(1))
	g.xaSteps(xid(1), end, "ok", prepare, "vote 0")

	h = h.crashAndKeep()
	h.failingReads = 1000
	manager := h.connect("tm", "tm", "", nil)
	manager.xaSteps(xid(1), commit2, "nothing")
	h.advance(time.Second - settleTick) // the next attempt falls into the stop
	h.stop()

	h = h.crashAndKeep()
	h.connect("tm", "tm", "", nil).xaSteps(xid(1), commit2, "ok")
	h.wantConsumed(queueQ, "1:anna")
}

func TestConsumedMessagesEndWithTheirTimeTheirSettingOrTheirQueue(t *testing.T) {
	start := func() (*testBroker, *testClient) {
		h := startBroker(t, nil, keepingAnHour)
		g := h.connect("g", "g", "", nil)
		c := g.consume("g", queueQ)
		g.pass(c, queueQ, 1, 100, 10)
		h.advance(30 * time.Minute)
		g.pass(c, queueQ, 101, 101, 10)
		g.do(&message.RemoveInfo{Object: c})
		return h, g
	}
	wantNoArchive := func(h *testBroker) {
		t.Helper()
		h.advance(3 * time.Second)
		for _, header := range durableHeaders(t, h) {
			if _, isKept := header.KeptOf(); isKept {
				t.Errorf("the store still has %+v", header)
			}
		}
	}
	h, _ := start()
	h = h.crashAndKeep()
	h.advance(30*time.Minute - 2*time.Second)
	if n := len(h.consumed(queueQ)); n != 101 {
		t.Errorf("%d messages are left before their time", n)
	}
	h.advance(3 * time.Second)
	h.wantConsumed(queueQ, "101:g")
	if s := h.keptStatus(queueQ); s.Evicted != 0 || h.b.dests.Exists(sharedDLQ) {
		t.Errorf("their end has left traces: %+v", s)
	}

	h, _ = start()
	h.b.ChangePolicies(keepingPolicies(time.Minute, 0))
	h.advance(2 * time.Second)
	h.wantConsumed(queueQ, "101:g")
	h.b.ChangePolicies(keepingPolicies(0, 0))
	wantNoArchive(h)

	h, _ = start()
	wantNoArchive(h.crashAndRestart())

	h, g := start()
	g.remove(queueQ)
	wantNoArchive(h)
	g.produce("g", queueQ, 200)
	h.wantConsumed(queueQ, "")
}

func TestAQueueWithConsumedMessagesIsNotInactive(t *testing.T) {
	h := startBroker(t, nil, withInactiveGC(func(_ *Options, e *policy.Entry) {
		e.KeepConsumed = time.Minute
	}))
	g := h.connect("g", "g", "", nil)
	c := g.consume("g", queueQ)
	g.pass(c, queueQ, 1, 1, 10)
	g.do(&message.RemoveInfo{Object: c})
	h.advance(50 * time.Second)
	h.wantConsumed(queueQ, "1:g")
	h.advance(20 * time.Second)
	if h.b.dests.Exists(queueQ) {
		t.Error("the queue outlasts its consumed messages")
	}
}

func TestTheOldestConsumedMessagesGiveWayAtTheirLimit(t *testing.T) {
	const limit = 12_500 // ten messages
	h := startBroker(t, nil, keeping(time.Hour, limit))
	g := h.connect("g", "g", "", nil)
	c := g.consume("g", queueQ)
	g.pass(c, queueQ, 1, 500, 1000)
	g.pass(c, queueQ, 501, 501, limit)
	h.advance(time.Second)
	list, s := h.consumed(queueQ), h.keptStatus(queueQ)
	if len(list) != 10 || list[0].Message.ID.Sequence != 491 || s.Bytes > limit || s.Evicted != 490 ||
		s.Omitted != 1 {
		t.Errorf("%d are kept: %+v", len(list), s)
	}
}

func TestConsumedMessagesNeverBlockASender(t *testing.T) {
	const capacity, size = 1 << 20, 4000
	// fill returns how many messages a broker takes before it blocks or refuses one.
	fill := func(h *testBroker, g *testClient) (n int64) {
		for ; ; n++ {
			sent := g.submit(g.newLargeMessage("g", queueTo, 10_000+n, size, true))
			h.advance(100 * time.Millisecond)
			if r := g.response(sent); r == nil || r.Exception != nil {
				return n
			}
		}
	}
	for name, limit := range map[string]func(*testBroker){
		"storeUsage": func(h *testBroker) { h.b.ingress.SetStoreLimit(capacity) },
		"disk":       func(h *testBroker) { h.disk.SetCapacity(capacity, 50_000) },
	} {
		t.Run(name, func(t *testing.T) {
			h := startBroker(t, nil, nil)
			limit(h)
			want := fill(h, h.connect("g", "g", "", nil))

			h = startBroker(t, nil, keepingAnHour)
			limit(h)
			g, old := h.connect("g", "g", "", nil), queueNamed("OLD")
			g.pass(g.consume("g", old), old, 1, 20, size)
			h.advance(time.Minute)
			g.pass(g.consume("g", queueQ), queueQ, 21, 1000, size)
			h.wantConsumed(old, "")
			if s := h.keptStatus(queueQ); s.Bytes < capacity/3 || s.Bytes > capacity*6/10 || s.Omitted > 0 {
				t.Errorf("in a store of %d bytes: %+v", capacity, s)
			}
			if got := fill(h, g); got < want-1 { // the headers take a little space
				t.Errorf("the store takes %d waiting messages, and %d without keepConsumed", got, want)
			}
		})
	}
}

// laggingDisk is a disk of which logs take a part, and which frees deleted messages only when
// compact is called.
func (h *testBroker) laggingDisk(capacity int64) (compact func()) {
	var highest int64
	h.space = func() store.Space {
		highest = max(highest, h.disk.Space().UsedBytes)
		s := store.Space{UsedBytes: highest + capacity/10, ReserveBytes: capacity / 8}
		s.FreeBytes = max(0, capacity-s.UsedBytes)
		s.Full = s.FreeBytes < s.ReserveBytes
		return s
	}
	return func() { highest = 0 }
}

func TestConsumedMessagesFailNoSendOnADiskThatFreesSpaceLate(t *testing.T) {
	const capacity, size = 1 << 20, 4000
	// fill returns how many messages a broker takes before it refuses one. No time passes, and no
	// space is freed, until a send waits.
	fill := func(keep func(*Options)) (h *testBroker, n int64) {
		h = startUnchecked(t, func(o *Options) {
			keep(o)
			o.SendFailIfNoSpace = true
		})
		compact := h.laggingDisk(capacity)
		g := h.connect("g", "g", "", nil)
		g.pass(g.consume("g", queueQ), queueQ, 1, 150, size)
		compact()
		h.advance(time.Minute)
		for ; ; n++ {
			sent := g.submit(g.newLargeMessage("g", queueTo, 10_000+n, size, true))
			for h.run(); !g.answered(sent); h.advance(time.Second) {
				compact()
			}
			if g.response(sent).Exception != nil {
				return h, n
			}
		}
	}
	_, want := fill(func(*Options) {})
	h, got := fill(keepingAnHour)
	if s := h.keptStatus(queueQ); got < want-1 || s.Evicted == 0 || s.Messages > 0 {
		t.Errorf("the store takes %d waiting messages, and %d without keepConsumed: %+v", got, want, s)
	}
}

func TestWithoutRoomTheAcknowledgementIsWrittenAlone(t *testing.T) {
	h := startBroker(t, nil, keepingAnHour)
	g := h.connect("g", "g", "", nil)
	c := g.consume("g", queueQ)
	g.pass(c, queueQ, 1, 1, 10)
	g.produce("g", queueQ, 2)
	g.produce("g", queueQ, 3)
	g.produce("g", queueQ, 4)
	h.disk.SetFault(func(batches []*store.Batch) error { // a database gives no warning
		if slices.ContainsFunc(batches, (*store.Batch).Puts) {
			return message.Errorf(message.Limit, "no room")
		}
		return nil
	})
	g.ack(c, queueQ, g.delivered[1], message.StandardAck, noTx)
	tx := g.begin("g", 1)
	g.ack(c, queueQ, g.delivered[2], message.StandardAck, tx)
	if n := g.submit(commitOf(tx)); !h.runUntilAnswered(g, n) {
		t.Fatal("the commit waits for space")
	}
	h.crashAndKeep().wantQueueSize(queueQ, 1)
	if s := h.keptStatus(queueQ); s.Omitted != 2 {
		t.Errorf("%+v", s)
	}
	h.disk.SetFault(nil)
	g.ack(c, queueQ, g.delivered[3], message.StandardAck, noTx)
	h.crashAndKeep().wantConsumed(queueQ, "1:g 4:g")
}

func (h *testBroker) runUntilAnswered(g *testClient, command int32) bool {
	h.run()
	return g.answered(command) && g.response(command).Exception == nil
}

func TestAReplayCoversWhatWasKeptAtItsStart(t *testing.T) {
	const limit = 25_000 // twenty messages
	h := startBroker(t, nil, keeping(time.Minute, limit))
	g := h.connect("g", "g", "", nil)
	c := g.consume("g", queueQ)
	for n := range int64(20) {
		m := g.newLargeMessage("g", queueQ, n+1, 1000, true)
		m.Expiration = h.Wall() + 1000
		g.do(m)
		g.ack(c, queueQ, m.ID, message.StandardAck, noTx)
	}
	originals := slices.Clone(g.delivered)
	h.advance(50 * time.Second)
	var got []*message.Message
	g.onDeliver = func(m *message.Message) { got = append(got, m) }
	// The replay outlasts the messages' time, and its own copies exceed the limit.
	result := h.apply(admin.Request{Action: admin.Copy, Queue: queueQ, To: queueQ, Consumed: true,
		Interval: 2 * time.Second})
	for acked := 0; h.Now < 2*time.Minute; h.advance(time.Second) {
		for ; acked < len(got); acked++ {
			g.ack(c, queueQ, got[acked].ID, message.StandardAck, noTx)
		}
	}
	if result.err != nil || result.Done != 20 || len(got) != 20 {
		t.Fatalf("%d messages arrive: %+v", len(got), result)
	}
	for i, m := range got {
		if m.ID.Producer == originals[i].Producer || m.ID.String() != originals[i].String() ||
			m.Expiration != 0 || m.Destination != queueQ || !m.OriginalDestination.IsZero() ||
			m.Producer != originals[i].Producer {
			t.Errorf("message %d arrives as %+v", i, m)
		}
	}
	if s := h.keptStatus(queueQ); s.Bytes > limit {
		t.Errorf("afterwards: %+v", s)
	}
}

func TestAReplayFailsIfMessagesGiveWayBeforeTheirTurn(t *testing.T) {
	h := startBroker(t, nil, keepingAnHour)
	g := h.connect("g", "g", "", nil)
	g.pass(g.consume("g", queueQ), queueQ, 1, 100, 1000)
	result := h.apply(admin.Request{Action: admin.Copy, Queue: queueQ, To: queueTo, Consumed: true,
		Interval: time.Second})
	h.b.ingress.SetStoreLimit(100_000)
	h.advance(3 * time.Minute)
	if result.Done == 100 || result.err == nil || !strings.Contains(result.err.Error(), "run short") {
		t.Errorf("%+v", result)
	}
}

func TestConsumedMessagesCanOnlyBeListedAndCopied(t *testing.T) {
	for _, change := range []func(*Options){keepingAnHour, nil} {
		h := startBroker(t, nil, change)
		h.connect("g", "g", "", nil).produce("g", queueQ, 1)
		for _, action := range []admin.Action{admin.Delete, admin.Move, admin.Retry, admin.Copy} {
			result := h.apply(admin.Request{Action: action, Queue: queueQ, To: queueTo, Consumed: true})
			isAllowed := action == admin.Copy && change != nil
			if (result.err == nil) != isAllowed || result.Done != 0 {
				t.Errorf("action %d: %+v", action, result)
			}
		}
		h.wantQueueSize(queueQ, 1)
	}
}

func TestAConsumedDeadLetterKeepsItsOrigin(t *testing.T) {
	h := startBroker(t, nil, keepingAnHour)
	g := h.connect("g", "g", "", nil)
	g.produce("g", queueQ, 1)
	g.ack(g.consume("g", queueQ), queueQ, g.delivered[0], message.PoisonAck, noTx)
	support := h.connect("s", "s", "", nil)
	support.ackFirst(support.consume("s", sharedDLQ), sharedDLQ)
	h = h.crashAndKeep()
	if owner := h.consumed(sharedDLQ)[0].Message.BelongsTo(sharedDLQ); owner != queueQ {
		t.Errorf("the consumed dead letter belongs to %s", owner)
	}
	h.apply(admin.Request{Action: admin.Copy, Queue: sharedDLQ, To: sharedDLQ, Consumed: true})
	h.wantOrigin(sharedDLQ, &message.Origin{Destination: queueQ})
}

func TestDamageAndFailedReadsDoNotStopTheTrimming(t *testing.T) {
	h := startBroker(t, nil, keeping(time.Minute, 0))
	g := h.connect("g", "g", "", nil)
	g.pass(g.consume("g", queueQ), queueQ, 1, 30, 10)
	h.unreadableSeqs = map[store.Seq]bool{1: true, 17: true}
	h.failingReads = 3
	h.advance(70 * time.Second)
	h.wantConsumed(queueQ, "")
}
