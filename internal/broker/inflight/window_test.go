package inflight

import (
	"maps"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/test/kit/wait"
)

var queueA = message.Destination{Kind: message.Queue, Name: "a"}

func id(n int) message.MessageID { return message.MessageID{Sequence: int64(n)} }

func filled(prefetch, n int) *Window {
	w := New(prefetch, true)
	for i := 1; i <= n; i++ {
		w.Add(refOf(i), &message.Message{ID: id(i)}, queueA, 0)
	}
	return w
}

func refOf(n int) *queue.Entry { return &queue.Entry{Seq: uint64(n)} }

func refs(w *Window) []int {
	var out []int
	w.Each(func(e *Entry) { out = append(out, int(e.Ref.Seq)) })
	return out
}

func ack(t message.AckType, first, last, count int) *message.MessageAck {
	return &message.MessageAck{Destination: queueA, Type: t, First: id(first), Last: id(last),
		HasFirst: first > 0, HasLast: true, Count: int32(count)}
}

func inTx(a *message.MessageAck) *message.MessageAck {
	a.Transaction = message.TransactionID{Connection: "c", Value: 1}
	return a
}

func TestAnAcknowledgementNamesWhatWasDispatched(t *testing.T) {
	for _, c := range []struct {
		name string
		ack  *message.MessageAck
		take []int
		err  string
	}{
		{"one", ack(message.StandardAck, 1, 1, 1), []int{1}, ""},
		{"a range in the order of dispatch", ack(message.StandardAck, 2, 4, 3), []int{2, 3, 4}, ""},
		{"from the start", ack(message.StandardAck, 0, 3, 3), []int{1, 2, 3}, ""},
		{"only the last", ack(message.IndividualAck, 0, 3, 1), []int{3}, ""},
		{"a count that differs", ack(message.StandardAck, 1, 3, 2), nil,
			"Unmatched acknowledge: expected message count (2) differs from the 3 dispatched" +
				" between :0:0:1 and :0:0:3"},
		{"a count that differs in a transaction", inTx(ack(message.StandardAck, 1, 3, 5)), nil,
			"Unmatched acknowledge: expected message count (5) differs from the 3 dispatched" +
				" between :0:0:1 and :0:0:3"},
		{"a last one never dispatched", ack(message.StandardAck, 1, 9, 9), nil,
			"Unmatched acknowledge of :0:0:9 on queue://a: its last message was not dispatched" +
				" to this consumer"},
		{"a first one behind the last", ack(message.StandardAck, 4, 2, 1), nil,
			"Unmatched acknowledge of :0:0:2 on queue://a: its last message was not dispatched" +
				" to this consumer"},
		{"another queue", &message.MessageAck{Type: message.IndividualAck, HasLast: true,
			Destination: message.Destination{Kind: message.Queue, Name: "b"}, Last: id(1)}, nil,
			"Unmatched acknowledge of :0:0:1 on queue://b: the message was not dispatched to this" +
				" consumer"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := filled(10, 5)
			r, err := w.Find(c.ack)
			if c.err != "" {
				if err == nil || err.Error() != c.err {
					t.Errorf("error %v, want %q", err, c.err)
				}
				if w.Len() != 5 {
					t.Errorf("a refused acknowledgement removed something")
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			var took []int
			w.Take(r, func(e *Entry) { took = append(took, int(e.Ref.Seq)) })
			if len(took) != len(c.take) || took[0] != c.take[0] {
				t.Errorf("took %v, want %v", took, c.take)
			}
			if w.Len() != 5-len(c.take) {
				t.Errorf("%d entries stay", w.Len())
			}
		})
	}
}

func TestDeliveredMessagesExtendThePrefetch(t *testing.T) {
	w := filled(4, 4)
	if w.Capacity() != 0 {
		t.Fatalf("room %d in a full window", w.Capacity())
	}
	r, err := w.Find(ack(message.DeliveredAck, 0, 2, 2))
	if err != nil {
		t.Fatal(err)
	}
	w.MarkDelivered(r, 2)
	if w.Capacity() != 2 {
		t.Errorf("room %d after two were delivered, want 2", w.Capacity())
	}
	r, _ = w.Find(ack(message.StandardAck, 0, 2, 2))
	w.Take(r, func(*Entry) {})
	if w.Capacity() != 2 {
		t.Errorf("room %d after the two were consumed, want 2", w.Capacity())
	}
}

func TestAPullLetsOneMessageThrough(t *testing.T) {
	w := New(0, true)
	if w.Capacity() != 0 {
		t.Fatal("room without a pull")
	}
	w.Pull()
	if w.Capacity() != 1 || w.Add(refOf(1), &message.Message{}, queueA, 0) {
		t.Error("a pull is for one message")
	}
	if w.CancelPull() {
		t.Error("an answered pull was taken back")
	}
}

func TestARollbackLeavesTheMessagesWithTheClient(t *testing.T) {
	w := filled(3, 3)
	tx := message.TransactionID{Connection: "c", Value: 1}
	a := ack(message.StandardAck, 0, 2, 2)
	a.Transaction = tx
	r, err := w.Find(a)
	if err != nil {
		t.Fatal(err)
	}
	w.Hold(r, tx, func(*Entry) {})
	if w.Capacity() != 2 {
		t.Errorf("room %d while two are acknowledged in a transaction, want 2", w.Capacity())
	}
	w.Rollback(tx, func(*Entry) {})
	if w.Len() != 3 || w.Capacity() != 0 {
		t.Errorf("after the rollback: %d entries, room %d", w.Len(), w.Capacity())
	}
	w.Hold(r, tx, func(*Entry) {})
	n := 0
	w.Commit(tx, func(*Entry) { n++ })
	if n != 2 || w.Len() != 1 || w.Capacity() != 2 {
		t.Errorf("after the commit: %d taken, %d entries, room %d", n, w.Len(), w.Capacity())
	}
}

// model is a window with its expected content: the messages in order, and their transactions.
type model struct {
	w    *Window
	list []int
	held map[int]message.TransactionID
	next int
}

// open returns the indexes of the messages that belong to no transaction.
func (m *model) open() (of []int) {
	for i, n := range m.list {
		if m.held[n].IsZero() {
			of = append(of, i)
		}
	}
	return of
}

func (m *model) one(t *rapid.T) int {
	of := m.open()
	if len(of) == 0 {
		t.Skip()
	}
	return of[rapid.IntRange(0, len(of)-1).Draw(t, "i")]
}

func someTx(t *rapid.T) message.TransactionID {
	return message.TransactionID{Connection: "c", Value: rapid.Int64Range(1, 2).Draw(t, "tx")}
}

func (m *model) drop(gone func(i, n int) bool) {
	var kept []int
	for i, n := range m.list {
		if gone(i, n) {
			delete(m.held, n)
		} else {
			kept = append(kept, n)
		}
	}
	m.list = kept
}

func (m *model) dispatch(*rapid.T) {
	for range m.w.Capacity() {
		m.w.Add(refOf(m.next), &message.Message{ID: id(m.next)}, queueA, 0)
		m.list = append(m.list, m.next)
		m.next++
	}
}

func (m *model) individual(t *rapid.T) {
	at := m.one(t)
	take(t, m.w, ack(message.IndividualAck, 0, m.list[at], 1))
	m.drop(func(i, _ int) bool { return i == at })
}

func (m *model) upTo(t *rapid.T) {
	at := m.one(t)
	n := 0
	for _, i := range m.open() {
		if i <= at {
			n++
		}
	}
	take(t, m.w, ack(message.StandardAck, 0, m.list[at], n))
	m.drop(func(i, n int) bool { return i <= at && m.held[n].IsZero() })
}

func (m *model) hold(t *rapid.T) {
	n, tx := m.list[m.one(t)], someTx(t)
	a := ack(message.IndividualAck, 0, n, 1)
	a.Transaction = tx
	r, err := m.w.Find(a)
	if err != nil {
		t.Fatal(err)
	}
	m.w.Hold(r, tx, func(*Entry) {})
	m.held[n] = tx
}

func (m *model) commit(t *rapid.T) {
	tx := someTx(t)
	m.w.Commit(tx, func(*Entry) {})
	m.drop(func(_, n int) bool { return m.held[n] == tx })
}

func (m *model) rollback(t *rapid.T) {
	tx := someTx(t)
	m.w.Rollback(tx, func(*Entry) {})
	maps.DeleteFunc(m.held, func(_ int, of message.TransactionID) bool { return of == tx })
}

func (m *model) delivered(t *rapid.T) {
	if len(m.list) == 0 {
		t.Skip()
	}
	r, err := m.w.Find(ack(message.DeliveredAck, 0, m.list[len(m.list)-1], 1))
	if err != nil {
		t.Fatal(err)
	}
	m.w.MarkDelivered(r, 1)
}

func (m *model) agree(t *rapid.T) {
	w := m.w
	if got := refs(w); !slices.Equal(got, m.list) {
		t.Fatalf("window %v, list %v", got, m.list)
	}
	if w.extension < 0 || w.extension > w.Len() || w.Len() != len(m.list) {
		t.Fatalf("extension %d of %d entries", w.extension, w.Len())
	}
	w.Each(func(e *Entry) {
		if e.tx != m.held[int(e.Ref.Seq)] {
			t.Fatalf("entry %d is held by %v, want %v", int(e.Ref.Seq), e.tx, m.held[int(e.Ref.Seq)])
		}
	})
}

func TestTheWindowAgreesWithAList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &model{w: New(rapid.IntRange(1, 3*shortWindow).Draw(t, "prefetch"), true),
			held: map[int]message.TransactionID{}, next: 1}
		t.Repeat(map[string]func(*rapid.T){"dispatch": m.dispatch, "individual": m.individual,
			"range": m.upTo, "hold": m.hold, "commit": m.commit, "rollback": m.rollback,
			"delivered": m.delivered, "": m.agree})
	})
}

func take(t rapid.TB, w *Window, a *message.MessageAck) {
	r, err := w.Find(a)
	if err != nil {
		t.Fatal(err)
	}
	w.Take(r, func(*Entry) {})
}

func TestARangeMayCrossDestinations(t *testing.T) {
	b := message.Destination{Kind: message.Queue, Name: "b"}
	add := func(w *Window, entries ...any) {
		for i := 0; i < len(entries); i += 2 {
			w.Add(refOf(i/2), &message.Message{ID: id(entries[i].(int))},
				entries[i+1].(message.Destination), 0)
		}
	}
	for _, c := range []struct {
		name        string
		entries     []any
		first, last int
		of          message.Destination
		count       int32
		want        Range
	}{
		{"of several queues", []any{0, queueA, 1, b, 2, queueA, 3, b}, 0, 3, b, 4, Range{0, 4}},
		{"of two copies of one message", []any{5, queueA, 5, b}, 5, 5, b, 2, Range{0, 2}},
		{"of one of two copies", []any{5, queueA, 5, b}, 5, 5, b, 1, Range{1, 2}},
		{"of the other", []any{5, queueA, 5, b}, 5, 5, queueA, 1, Range{0, 1}},
	} {
		w := New(100, true)
		add(w, c.entries...)
		r, err := w.Find(&message.MessageAck{Type: message.StandardAck, Destination: c.of,
			First: id(c.first), Last: id(c.last), HasFirst: true, HasLast: true, Count: c.count})
		if err != nil || r != c.want {
			t.Errorf("%s: %v %v, want %v", c.name, r, err, c.want)
		}
	}
}

// A JMS client that continues while one of its XA branches is prepared includes that branch's
// messages in its ranges and counts.
func TestAnAckMayCoverEntriesOfAnotherTransaction(t *testing.T) {
	for count, want := range map[int]bool{4: true, 2: true, 3: false, 5: false} {
		w := filled(10, 5)
		first := inTx(ack(message.StandardAck, 1, 2, 2))
		r, err := w.Find(first)
		if err != nil {
			t.Fatal(err)
		}
		w.Hold(r, first.Transaction, func(*Entry) {})
		next := ack(message.StandardAck, 1, 4, count)
		next.Transaction = message.TransactionID{Connection: "c", Value: 2}
		if _, err := w.Find(next); (err == nil) != want {
			t.Errorf("a count of %d: %v", count, err)
		}
	}
}

// The cost per message must not depend on the window's size, whether messages are acknowledged one
// by one in a transaction, in any order, in a transaction each, or the window is always full.
func TestLargeWindowsCostNoMoreForEach(t *testing.T) {
	const many = 50_000
	for name, f := range map[string]func(w *Window, messages []*message.Message){
		"held": func(w *Window, messages []*message.Message) {
			for i, m := range messages {
				w.Add(refOf(i), m, queueA, 0)
				a := inTx(ack(message.IndividualAck, 0, i, 1))
				r, err := w.Find(a)
				if err != nil {
					t.Fatal(err)
				}
				w.Hold(r, a.Transaction, func(*Entry) {})
			}
		},
		"scattered": func(w *Window, messages []*message.Message) {
			for i, m := range messages {
				w.Add(refOf(i), m, queueA, 0)
			}
			for i := range many {
				a := inTx(ack(message.IndividualAck, 0, i*7919%many, 1))
				r, err := w.Find(a)
				if err != nil {
					t.Fatal(err)
				}
				if i%2 == 0 {
					w.Take(r, func(*Entry) {})
				} else {
					w.Hold(r, a.Transaction, func(*Entry) {})
					w.Commit(a.Transaction, func(*Entry) {})
				}
			}
			if w.Len() != 0 {
				t.Errorf("%d entries stay", w.Len())
			}
		},
		"full": func(w *Window, messages []*message.Message) {
			for i := 0; i < many/2 || len(w.entries) < cap(w.entries); i++ {
				w.Add(refOf(i), messages[i%many], queueA, 0)
			}
			for i := range many {
				w.Take(Range{w.start, w.start + 1}, func(*Entry) {})
				w.Add(refOf(i), messages[i], queueA, 0)
			}
		},
	} {
		messages := make([]*message.Message, many)
		for i := range messages {
			messages[i] = &message.Message{ID: id(i)}
		}
		at := wait.CPU()
		f(New(many, true), messages)
		if took := wait.CPU() - at; took > wait.CPULimit(2*time.Second) {
			t.Errorf("%s: %v", name, took)
		}
	}
}

func TestAnIndividualAckFindsTheCopyOfItsDestinationInALargeWindow(t *testing.T) {
	const n = 4 * shortWindow
	queues := []message.Destination{queueA, {Kind: message.Queue, Name: "b"},
		{Kind: message.Queue, Name: "c"}}
	w := New(3*n, true)
	for ref := range 3 * n {
		w.Add(refOf(ref), &message.Message{ID: id(ref % n)}, queues[ref/n], 0)
	}
	for i := range 3 * n {
		want, got := (i*37+5)%(3*n), -1
		a := ack(message.IndividualAck, 0, want%n, 1)
		a.Destination = queues[want/n]
		r, err := w.Find(a)
		w.Take(r, func(e *Entry) { got = int(e.Ref.Seq) })
		if _, again := w.Find(a); err != nil || got != want || again == nil {
			t.Fatalf("took %d, want %d: %v, then %v", got, want, err, again)
		}
	}
}
