package queue

import (
	"cmp"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

func newPrioritizedWorld() *world {
	w, p := newWorld(), policy.NewEntry()
	p.Dispatch.Prioritized = true
	w.q.SetPolicy(p)
	return w
}

// addDurable adds a committed message. A position above 0 is used as a durable subscription does.
func (w *world) addDurable(priority uint8, position uint64) *Entry {
	w.seq++
	m := &message.Message{Persistent: true, Priority: priority,
		ID: message.MessageID{Sequence: int64(w.seq)}}
	var e *Entry
	if position == 0 {
		e = w.q.Add(m, w.Now)
	} else {
		e = w.q.AddAt(position, m, w.Now)
	}
	e.Stored, w.stored[e.Seq] = true, e
	w.q.Committed(e)
	return e
}

// orderModel is a prioritised queue with one consumer, and a list of what that should receive.
type orderModel struct {
	*world
	sub     *testSub
	sparse  bool
	pending []*message.Message
	staged  []*Entry
	back    map[*message.Message]bool // was delivered and returned
}

func (m *orderModel) send(t *rapid.T) {
	for range rapid.IntRange(1, 8).Draw(t, "n") {
		position := uint64(0)
		if m.sparse {
			position = 3 * uint64(m.seq+1)
		}
		e := m.addDurable(rapid.Uint8Range(0, 9).Draw(t, "priority"), position)
		if rapid.IntRange(0, 5).Draw(t, "transacted") == 0 {
			m.q.Hold(e, m)
			m.staged = append(m.staged, e)
		} else {
			m.pending = append(m.pending, e.Message)
		}
	}
}

func (m *orderModel) commit(*rapid.T) {
	for _, e := range m.staged {
		m.pending = append(m.pending, e.Message)
	}
	m.q.PlaceAll(m.staged)
	m.staged = nil
}

// receive gives the consumer some capacity, and compares what it gets with the model.
func (m *orderModel) receive(t *rapid.T) {
	n, had := rapid.IntRange(1, 6).Draw(t, "room"), len(m.sub.took)
	m.sub.room = n
	m.sub.slot.Ready()
	m.settle()
	m.sub.room = 0
	slices.SortFunc(m.pending, func(a, b *message.Message) int {
		if a.Priority == b.Priority && m.back[a] != m.back[b] {
			return map[bool]int{true: -1, false: 1}[m.back[a]]
		}
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.ID.Sequence, b.ID.Sequence))
	})
	n = min(n, len(m.pending))
	if !slices.EqualFunc(m.sub.took[had:], m.pending[:n],
		func(e *Entry, want *message.Message) bool { return e.Message == want }) {
		t.Fatalf("received %s, which are not the next %d by priority", seqsOf(m.sub.took[had:]), n)
	}
	m.pending = m.pending[n:]
}

func (m *orderModel) acknowledge(*rapid.T) {
	for _, e := range m.sub.took {
		delete(m.stored, e.Seq)
		m.q.Remove(e)
	}
	m.sub.took = nil
}

func (m *orderModel) reconnect(*rapid.T) {
	for _, e := range m.sub.took {
		m.pending, m.back[e.Message] = append(m.pending, e.Message), true
	}
	m.q.Detach(m.sub.slot)
	m.q.Return(m.sub.took)
	m.sub = m.attach(&testSub{}, Traits{})
}

func TestAConsumerGetsTheHighestPriorityFirstAndEachPriorityInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &orderModel{world: newPrioritizedWorld(), sparse: rapid.Bool().Draw(t, "sparse"),
			back: map[*message.Message]bool{}}
		m.sub = m.attach(&testSub{}, Traits{})
		t.Repeat(map[string]func(*rapid.T){
			"send": m.send, "receive": m.receive, "acknowledge": m.acknowledge, "commit": m.commit,
			"reconnect": func(t *rapid.T) { m.commit(t); m.reconnect(t) },
			"evict":     func(*rapid.T) { m.evictAll() },
			"": func(t *rapid.T) {
				m.settle()
				if err := m.q.Check(); err != nil {
					t.Fatal(err)
				}
			},
		})
	})
}

// A range for each message would make the memory grow with the backlog.
func TestAPagedOutBacklogNeedsOneRangePerPriority(t *testing.T) {
	for _, step := range []uint64{0, 1, 7} {
		w := newPrioritizedWorld()
		for i := range uint64(3000) {
			w.addDurable(uint8(i%10), step*(i+1))
			if i%70 == 0 {
				w.evictAll()
			}
		}
		w.evictAll()
		written := len(w.q.pagedOut)
		w.attach(&testSub{step: 1 << 62, room: 1}, Traits{}) // reads everything and selects nothing
		w.settle()
		w.evictAll()
		if read := len(w.q.pagedOut); written != 10 || read > 20 || w.q.PagedOut() != 3000 {
			t.Errorf("step %d: %d entries are in %d ranges, and in %d after a read", step,
				w.q.PagedOut(), written, read)
		}
	}
}

// countingSub counts the entries that it is asked about.
type countingSub struct {
	testSub
	asked int
}

func (s *countingSub) DecideEntry(*Entry, time.Duration) message.Decision {
	s.asked++
	return message.Refused(message.SelectorNoMatch)
}

func TestAnUrgentMessageDoesNotMakeASelectorSearchTheBacklogAgain(t *testing.T) {
	w, s := newPrioritizedWorld(), &countingSub{room: 1}
	w.q.Attach(s, Traits{})
	for i := range 200 {
		w.addDurable(uint8(i/20), 0)
		w.settle()
	}
	if s.asked != 200 {
		t.Errorf("200 entries were evaluated %d times", s.asked)
	}
}

func TestAfterPrioritiesAreSwitchedOffNewMessagesWaitBehindTheBacklog(t *testing.T) {
	w, old := newWorld(), message.BandStart(message.PriorityBand(4))+1
	w.stored[old] = &Entry{Seq: old, Message: &message.Message{}}
	w.q.Restore(1, Range{1, 1}, Range{old, old + 1})
	first, second := w.addDurable(0, 0), w.addDurable(9, 0)
	s := w.attach(&testSub{room: 9}, Traits{})
	w.settle()
	if len(s.took) != 3 || s.took[0].Seq != old || s.took[1] != first || s.took[2] != second {
		t.Fatalf("received %s", seqsOf(s.took))
	}
	for _, e := range s.took {
		w.q.Remove(e)
	}
	if e := w.addDurable(9, 0); e.Seq != 1 {
		t.Errorf("the emptied queue continues at %d, not in band 0", e.Seq)
	}
}
