package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/recovery"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
)

// retainedBytes is the size of a message, of which withSmallMemory keeps about ten in memory.
const retainedBytes = 50_000

func stateTopic(n int64) message.Destination { return topicNamed(fmt.Sprintf("state.%04d", n)) }

// storeWithRetained returns a store in which stateTopic(n) retains the message n, from 1 to last.
func storeWithRetained(t *testing.T, last int64) *mem.Store {
	h := startUnchecked(t, withSmallMemory)
	g := h.connect("p", "p", "", nil)
	for n := int64(1); n <= last; n++ {
		m := g.newLargeMessage("p", stateTopic(n), n, retainedBytes, true)
		if err := m.SetProperties(message.Property{Name: recovery.Retain, Value: true}); err != nil {
			t.Fatal(err)
		}
		g.mustDo(m)
	}
	return h.disk
}

// beginRetroactive submits a new durable subscription to all states, and returns that command.
func (h *testBroker) beginRetroactive() (r *durableClient, command int32) {
	r = &durableClient{testClient: h.connect("d", "d", "", nil)}
	r.id = message.ConsumerID{Connection: r.conn.ID, Session: 1, Value: 1}
	return r, r.submit(&message.ConsumerInfo{ID: r.id, Destination: topicNamed("state.>"),
		PrefetchSize: 1000, SubscriptionName: "s", Retroactive: true})
}

// resumeAndDrain resumes that subscription without asking for retained messages again. It returns
// the sequences of all its messages, and their redelivery counts.
func (h *testBroker) resumeAndDrain() (sequences []int64, redeliveries []int32) {
	r := h.subscribe("d", "s", "state.>", nil)
	for h.run(); len(r.delivered) > 0; h.run() {
		batch := r.delivered
		r.delivered = nil
		for _, id := range batch {
			sequences = append(sequences, id.Sequence)
			r.ack(r.id, r.from[id], id, message.StandardAck, noTx)
		}
	}
	h.advance(time.Second)
	return sequences, r.redeliveries
}

func (h *testBroker) wantNothingOwed() {
	h.t.Helper()
	keys, err := store.RecordKeys(h.disk.CrashClone(0))
	isOwed := func(key string) bool { return strings.HasPrefix(key, "retained-owed") }
	if i := slices.IndexFunc(keys, isOwed); i >= 0 || err != nil {
		h.t.Errorf("the store has the records %v (%v)", keys[max(0, i):], err)
	}
}

func TestANewSubscriptionGetsAllRetainedMessagesWhereverTheBrokerCrashes(t *testing.T) {
	const count = 60
	base := storeWithRetained(t, count)
	for crashAt, isBusy := 0, true; isBusy; crashAt++ {
		h := startBroker(t, base.CrashClone(0), withSmallMemory)
		r, subscribe := h.beginRetroactive()
		had := map[int64]bool{}
		for range crashAt {
			isBusy = h.runOne() || len(r.delivered) > 0
			for _, id := range r.delivered {
				had[id.Sequence] = true
				r.submit(&message.MessageAck{Consumer: r.id, Destination: r.from[id], Last: id,
					HasLast: true, Count: 1, Type: message.StandardAck})
			}
			r.delivered = nil
		}
		h = startBroker(t, h.disk.CrashClone(0), withSmallMemory)
		if h.b.dests.FindDurable("d", "s") == nil {
			if r.answered(subscribe) {
				t.Fatalf("crash at step %d: the confirmed subscription is gone", crashAt)
			}
			continue
		}
		sequences, redeliveries := h.resumeAndDrain()
		for i, n := range sequences {
			if had[n] && redeliveries[i] == 0 {
				t.Errorf("crash at step %d: message %d comes again without the flag", crashAt, n)
			}
			had[n] = true
		}
		if len(had) != count {
			t.Fatalf("crash at step %d: the subscriber gets %d of %d messages", crashAt, len(had), count)
		}
		h.wantNothingOwed()
	}
}

func TestRetainedMessagesFillAnOfflineSubscriptionOnAQuietBroker(t *testing.T) {
	for _, count := range []int64{10, 500} { // without and with paged-out messages
		h := startBroker(t, storeWithRetained(t, count), withSmallMemory)
		h.skipStoreCheck = true
		r, _ := h.beginRetroactive()
		r.Gone()
		h.run() // no time passes
		used, limit := h.b.dests.Memory.Used(), h.b.dests.Memory.Limit()
		if size := h.b.dests.FindDurable("d", "s").Size(); size != count || used > limit/4*3 {
			t.Errorf("the subscription has %d of %d messages, and the broker uses %d of %d bytes", size,
				count, used, limit)
		}
	}
}

// crashedWhileOwing returns a broker that has just started, and owes most of 60 retained messages.
func crashedWhileOwing(t *testing.T, change func(*Options)) *testBroker {
	h := startBroker(t, storeWithRetained(t, 60), withSmallMemory)
	r, subscribe := h.beginRetroactive()
	h.runUntil(func() bool { return r.answered(subscribe) })
	return startBroker(t, h.disk.CrashClone(0), func(o *Options) {
		withSmallMemory(o)
		change(o)
	})
}

func TestNoSendOvertakesARetainedMessageThatIsOwed(t *testing.T) {
	const newer = 1000
	alias := topicNamed("alias")
	for name, to := range map[string]message.Destination{
		"directly": stateTopic(60), "through a composite": alias, "in a transaction": stateTopic(60),
	} {
		h := crashedWhileOwing(t, func(o *Options) {
			o.Virtual.Composites = []policy.Composite{{Name: alias, ForwardOnly: true,
				ForwardTo: []policy.Forward{{To: stateTopic(60)}}}}
		})
		// The broker gets all these commands before it has read anything.
		g := &testClient{h: h}
		g.Connection = h.b.Connect(g, Remote{Address: "test"}, nil)
		p := message.ProducerID{Connection: "c", Session: 1, Value: 1}
		g.submit(&message.ConnectionInfo{ID: "c", ClientID: "c"})
		g.submit(&message.SessionInfo{ID: message.SessionID{Connection: "c", Value: 1}})
		g.submit(&message.ProducerInfo{ID: p})
		m := &message.Message{Producer: p, Destination: to, Persistent: true,
			ID: message.MessageID{Producer: p, Sequence: newer}}
		if name == "in a transaction" {
			m.Transaction = message.TransactionID{Connection: "c", Value: 1}
			g.submit(&message.TransactionInfo{Connection: "c", ID: m.Transaction, Type: message.Begin})
			g.submit(m)
			g.submit(commitOf(m.Transaction))
		} else {
			g.submit(m)
		}
		got, _ := h.resumeAndDrain()
		if len(got) != 61 || slices.Index(got, 60) > slices.Index(got, newer) {
			t.Errorf("sent %s: the subscriber gets %v", name, got)
		}
	}
}

func TestADeletedSubscriptionIsOwedNothing(t *testing.T) {
	h := crashedWhileOwing(t, func(*Options) {})
	h.b.dests.FindDurable("d", "s").Delete()
	h.run()
	h.advance(time.Second)
	h.wantNothingOwed()
	if h.b.dests.OwesRetained() {
		t.Error("sends to the topics would still wait")
	}
}

// The keys and the values are a sample of what a release has stored. Do not change them.
func TestAnOwedRecordOfFormat1IsRead(t *testing.T) {
	const version = "\x01\x00\x01\x40\x80\x94\xeb\xdc\x03\xc0\x84\x3d\x04ID:b"
	const older = "\x01\x00\x01\x40\x80\x94\xeb\xdc\x02\xc0\x84\x3d\x04ID:b"
	h := startBroker(t, nil, nil)
	h.subscribe("d", "s", "state.>", nil).leave()
	id := h.b.dests.FindDurable("d", "s").Dest.ID
	g := h.connect("p", "p", "", nil)
	for n, owed := range []string{version, older, "damaged"} {
		topic := stateTopic(int64(n + 1))
		m := g.newLargeMessage("p", topic, int64(n+1), 10, true)
		h.b.journal.PutRecord("retained/"+topic.Name, []byte(version), m)
		h.b.journal.PutRecord(fmt.Sprintf("retained-owed1/%d/%s", id, topic.Name), []byte(owed), nil)
	}
	// An older release leaves such records behind when it clears a topic, or deletes a subscription.
	h.b.journal.PutRecord(fmt.Sprintf("retained-owed1/%d/state.cleared", id), []byte(version), nil)
	h.b.journal.PutRecord("retained-owed1/999/state.0001", []byte(version), nil)
	h.run()
	h.advance(time.Second)

	h = h.crashAndRestart()
	if got, _ := h.resumeAndDrain(); !slices.Equal(got, []int64{1}) {
		t.Errorf("the subscriber gets %v", got)
	}
	h.wantNothingOwed()
}
