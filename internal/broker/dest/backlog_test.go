package dest

import (
	"testing"

	"hopwire/internal/broker/core"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// newSpillingBacklog returns an empty backlog, a topic whose messages may be spilled, and one whose
// policy keeps them in memory. The tests play the part of the temp store.
func newSpillingBacklog() (q *Backlog, spills, pins *Destination) {
	rt := &core.Runtime{Persistent: true, Observe: func(event.Event) {}}
	vm := policy.NewEntry()
	vm.Destination = message.Destination{Kind: message.Topic, Name: "pins"}
	vm.Cursors.Subscriber = policy.CursorVM
	r := New(rt, journal.New(rt, nil, nil, journal.Config{}), Config{MemoryLimitBytes: 1 << 20,
		TempStore: struct{ TempStorage }{},
		Policies:  &policy.Map{Default: policy.NewEntry(), Entries: []*policy.Entry{vm}}})
	q = new(r.NewBacklog(func() {}))
	q.AllowSpill(nil)
	return q, r.Get(message.Destination{Kind: message.Topic, Name: "spills"}), r.Get(vm.Destination)
}

// Otherwise the cost of a spill would grow with the length of the backlog.
func TestSpillDoesNotMoveRestOfBacklog(t *testing.T) {
	q, d, _ := newSpillingBacklog()
	for i := range int64(1000) {
		q.Push(BacklogItem{d, d.Name, &message.Message{Destination: d.Name,
			ID: message.MessageID{Sequence: i + 1}, Content: make([]byte, 10)}})
	}
	var last *BacklogItem
	for range 10 {
		q.spill(&tempBatch{}, 1000, 1)
		if now := q.tail.At(q.tail.Len() - 1); last != nil && now != last {
			t.Fatalf("the tail was moved, with %d messages spilled", q.records)
		} else {
			last = now
		}
		q.written()
	}
	if q.records < 10 || q.Len() != 1000 {
		t.Errorf("%d of %d messages are spilled", q.records, q.Len())
	}
	if next := q.head.At(0).Message.ID; next != (message.MessageID{Sequence: 1}) {
		t.Errorf("%s is next", next)
	}
	q.Clear()
}

// One spill passes over at most maxSkipped pinned items, and later spills get beyond them.
func TestSpillSkipsBoundedNumberOfPinnedItems(t *testing.T) {
	q, other, kept := newSpillingBacklog()
	push := func(d *Destination, n int) {
		for range n {
			q.Push(BacklogItem{d, d.Name, &message.Message{Destination: d.Name,
				Content: make([]byte, 100)}})
		}
	}
	push(other, 10)
	push(kept, 5*maxSkipped)
	push(other, 10)
	c := &tempBatch{}
	q.spill(c, 1<<40, 1)
	if len(c.puts) != 9 || len(q.writing) != 9+maxSkipped {
		t.Fatalf("the batch has %d puts, and %d items were examined", len(c.puts), len(q.writing))
	}
	q.written()
	for n := 0; len(c.puts) < 19; n++ { // until the last ten are reached
		if n == 10 {
			t.Fatalf("only %d messages are spilled", len(c.puts))
		}
		q.spill(c, 1<<40, 1)
		q.written()
	}
	if got := q.Len(); got != 20+5*maxSkipped {
		t.Errorf("%d sends are blocked", got)
	}
}
