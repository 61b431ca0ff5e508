package broker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// Consumers and browsers skip damaged messages at once. Those still count towards the queue's size,
// are logged once, and are delivered when they become readable.
func TestConsumersAndBrowsersSkipDamagedRange(t *testing.T) {
	q := queueNamed("q")
	for _, c := range []struct{ from, to store.Seq }{{11, 21}, {1, 5}, {26, 31}, {26, 900}} {
		h := restartedWithBacklog(t, q, 30)
		id := h.b.dests.Find(q).ID
		h.disk.Damage(id, c.from, c.to)
		lost := int64(min(c.to, 31) - c.from)
		want := sequencesExcept(1, 30, int64(c.from), int64(c.to)-1)
		b := h.connect("b", "b", "", nil)
		b.browse("b", q, 1000)
		if got := (&durableClient{testClient: b}).sequences(); got != want {
			t.Errorf("%v: a browser sees %s, want %s", c, got, want)
		}
		a := &durableClient{testClient: h.connect("c", "c", "", nil)}
		a.id = a.consume("c", q)
		if got := a.sequences(); got != want {
			t.Errorf("%v: a consumer gets %s, want %s", c, got, want)
		}
		a.ackAll()
		h.wantQueueSize(q, lost)
		h.advance(10 * time.Minute)
		if n := h.unreadableEvents(); n != 1 {
			t.Errorf("%v: logged %d times, want once: %v", c, n, h.events)
		}
		a.produce("c", q, 31)
		h.disk.Repair()
		h.advance(time.Minute)
		if got, want := a.sequences(), "31 "+sequencesExcept(int64(c.from), min(30, int64(c.to)-1), 0,
			0); got != want {
			t.Errorf("%v: when it can be read, a consumer gets %s, want %s", c, got, want)
		}
		a.ackAll()
		h.wantQueueSize(q, 0)
	}
}

func TestDamageIsExplainedAndPurged(t *testing.T) {
	q := queueNamed("q")
	h := restartedWithBacklog(t, q, 1000)
	id := h.b.dests.Find(q).ID
	h.disk.Damage(id, 11, 21)
	h.disk.Damage(id, 501, 502)
	a := &durableClient{testClient: h.connect("c", "c", "", nil)}
	a.id = a.consume("c", q)
	for len(a.delivered) > 0 {
		a.ackAll()
	}
	h.wantQueueSize(q, 11)
	x := h.explain(q)
	if len(x.Rows) != 1 || x.Rows[0].Reason != message.Unreadable || x.Rows[0].Count != 11 ||
		x.Rows[0].Remark != "at sequences 11 to 501, in 2 places" || x.Stored != 0 ||
		!x.Rows[0].Oldest.Unknown ||
		!strings.Contains(x.Rows[0].Remedy, "hopwire purge") {
		t.Errorf("explained as %+v", x)
	}
	want := []message.Reason{message.Unreadable}
	if w := h.b.Status().Destinations[0].Waits; !slices.Equal(w, want) {
		t.Errorf("the wait reasons are %v", w)
	}
	if got := h.purge(q); got.Dropped != 11 {
		t.Errorf("the purge returned %+v", got)
	}
	h.wantQueueSize(q, 0)
	h.disk.Repair()
	if n := len(h.storedMessages(q)); n != 0 {
		t.Errorf("%d messages stay on the disk", n)
	}
	h.advance(time.Hour)
	if x := h.explain(q); len(x.Rows) != 0 {
		t.Errorf("after the purge it is explained as %+v", x)
	}
}

// The purge is the first to find the damage. It also deletes the entries of the expiry index.
func TestPurgeDeletesUndiscoveredDamage(t *testing.T) {
	q := queueNamed("q")
	h := startBroker(t, nil, nil)
	h.sendExpiring(q, 300)
	now := h.Now
	id := h.b.dests.Find(q).ID
	h = startBrokerAt(t, now, h.disk, nil)
	h.disk.Damage(id, 100, 300)
	if got := h.purge(q); got.Dropped != 300 {
		t.Errorf("the purge returned %+v", got)
	}
	h.wantQueueSize(q, 0)
	refs, err := h.disk.Expired(nil, 1<<60, 1000)
	if err != nil || len(refs) != 0 {
		t.Errorf("expirations %v stay, %v", refs, err)
	}
}

func TestDamageToConsumedMessagesIsIgnored(t *testing.T) {
	q := queueNamed("q")
	h := restartedWithBacklog(t, q, 30)
	a := &durableClient{testClient: h.connect("c", "c", "", nil)}
	a.id = a.consume("c", q)
	for _, n := range a.delivered[10:20] {
		a.ack(a.id, q, n, message.IndividualAck, message.TransactionID{})
	}
	id := h.b.dests.Find(q).ID
	h = startBroker(t, h.disk.CrashClone(0), nil)
	h.disk.Damage(id, 11, 21)
	b := h.connect("b", "b", "", nil)
	b.consume("b", q)
	if len(b.delivered) != 20 {
		t.Errorf("%d messages were delivered, want 20", len(b.delivered))
	}
	if x := h.b.dests.Find(q).Queue.Damage(); x.Ranges != 0 {
		t.Errorf("the queue reports the damage %+v", x)
	}
}

// The damage is in the subscription's references or in the topic log. The unreadable messages stay
// until a purge of the topic drops them.
func TestDurableSubscriptionSkipsDamagedRange(t *testing.T) {
	for _, of := range []string{"references", "log"} {
		h := startBroker(t, nil, nil)
		h.subscribe("a", "s", "T", nil).leave()
		h.publish("T", 1, 30)
		seqs := h.storedOf("a")
		h = startBroker(t, h.disk, nil)
		id := h.b.dests.Durables()[0].Dest.ID
		if of == "log" {
			id = h.b.dests.Find(topicNamed("T")).ID
		}
		h.disk.Damage(id, seqs[10].Seq, seqs[19].Seq+1)
		a := h.subscribe("a", "s", "T", nil)
		if got, want := a.sequences(), sequencesExcept(1, 30, 11, 20); got != want {
			t.Errorf("%s: got %s, want %s", of, got, want)
		}
		a.ackAll()
		h.publish("T", 31, 31)
		a.ackAll()
		d := h.b.dests.Durables()[0].Dest
		if d.Queue.Len() != 10 || d.StoredCount() != 10 {
			t.Errorf("%s: %d messages queued, %d stored; want 10 of each", of, d.Queue.Len(),
				d.StoredCount())
		}
		x := h.explain(topicNamed("T"))
		if len(x.Rows) != 1 || x.Rows[0].Reason != message.Unreadable || x.Rows[0].Count != 10 {
			t.Errorf("%s: explained as %+v", of, x)
		}
		if got := h.purge(topicNamed("T")); got.Dropped != 10 ||
			h.b.rt.Counts.Reasons[message.Purged] != 10 || d.Reasons[message.Purged] != 10 {
			t.Errorf("%s: the purge returned %+v, reasons %v", of, got, h.b.rt.Counts.Reasons)
		}
		h.disk.Repair()
		if d.Queue.Len() != 0 || d.StoredCount() != 0 || d.StoredBytes() != 0 ||
			len(h.storedOf("a")) != 0 ||
			h.topicLogLen("T") != 0 {
			t.Errorf("%s: %d messages queued, %d in the topic log", of, d.Queue.Len(), h.topicLogLen("T"))
		}
	}
}

// The purge could never be answered, because the broker writes nothing any more.
func TestStoppedBrokerRefusesToPurgeTopicDamage(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("a", "s", "T", nil).leave()
	h.publish("T", 1, 3)
	seq := h.storedOf("a")[0].Seq
	h = startBroker(t, h.disk, nil)
	h.disk.Damage(h.b.dests.Durables()[0].Dest.ID, seq, seq+1)
	h.subscribe("a", "s", "T", nil).leave()
	if x := h.b.dests.Durables()[0].Dest.Queue.Damage(); x.Count != 1 {
		t.Fatalf("the damage is %+v", x)
	}
	h.stop()
	var err error
	h.b.Purge(topicNamed("T"), "root", func(_ admin.Purged, e error) { err = e })
	h.run()
	if message.KindOf(err) != message.Unavailable {
		t.Errorf("a purge after the stop is answered %v", err)
	}
}

// Unreadable messages may disappear from the store. The queue stops counting them when it finds
// out.
func TestVanishedDamagedMessagesAreWrittenOff(t *testing.T) {
	q := queueNamed("q")
	h := restartedWithBacklog(t, q, 30)
	id := h.b.dests.Find(q).ID
	h.disk.Damage(id, 11, 21)
	a := &durableClient{testClient: h.connect("c", "c", "", nil)}
	a.id = a.consume("c", q)
	h.skipStoreCheck = true
	gone := store.Op{Kind: store.DeleteRange, Dest: id, Seq: 11, To: 21}
	if err := h.disk.Apply([]*store.Batch{{Ops: []store.Op{gone}}}); err != nil {
		t.Fatal(err)
	}
	h.disk.Repair()
	h.advance(time.Minute)
	h.skipStoreCheck = false
	h.wantQueueSize(q, 20)
	if n := h.b.rt.Counts.Reasons[message.Unreadable]; n != 11 {
		t.Errorf("counted %d, want 11: the damaged range and its 10 messages", n)
	}
	a.ackAll()
	h.wantQueueSize(q, 0)
}

// Despite the damage, forwards are accepted, readable records stay valid, and new records get
// unused numbers.
func TestDamagedDedupRecordsDoNotBlockForwards(t *testing.T) {
	from := network.Peer{ID: "ID:p", Name: "p"}
	h := startBroker(t, nil, nil)
	for n := range int64(3) {
		h.receive(from, n+1, true)
	}
	h = h.crashAndRestart()
	h.dedupDamaged = true
	for n := range int64(5) {
		if answers := h.receive(from, n+1, true); answers != 1 {
			t.Errorf("message %d is answered %d times", n+1, answers)
		}
	}
	if n := h.b.dests.Find(queueQ).Queue.Len(); n != 5 { // the records of 1 to 3 are readable
		t.Errorf("%d messages are queued, want 5", n)
	}
	if h.unreadableEvents() != 1 || h.b.rt.Counts.Reasons[message.Unreadable] != 1 {
		t.Errorf("the damage is logged %d times, want once", h.unreadableEvents())
	}
	h.dedupDamaged = false
	h = h.crashAndRestart()
	for n := range int64(5) {
		h.receive(from, n+1, true)
	}
	if n := h.b.dests.Find(queueQ).Queue.Len(); n != 5 {
		t.Errorf("%d messages are queued after a restart, want 5", n)
	}
}
