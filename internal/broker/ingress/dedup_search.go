package ingress

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// A producer's window has its last maxQueueAuditDepth numbers. A client that repeats a larger
// transaction, or more asynchronous sends, begins below the window. Its sends then wait while the
// queued messages are searched, once, for all older numbers of that producer.

// searchPageEntries limits a page of a search, beside its bytes.
const searchPageEntries = 2048

// needsSearch reports whether only the queued messages can show if a send is a resend.
func (in *Ingress) needsSearch(d *dest.Destination, s *Send) bool {
	if s.Peer != nil || d.Producers == nil {
		return false
	}
	return d.Producers.Forgot(s.Message.ID) && in.isClientDuplicate(d, s, true)
}

// search is a search in progress, on behalf of the first waiter of a destination's dedupLoad.
type search struct {
	in       *Ingress
	d        *dest.Destination
	waiter   loadWaiter
	producer message.ProducerID
	todo     []store.PageRequest
	found    []int64
}

func (in *Ingress) startSearch(d *dest.Destination, w loadWaiter) {
	in.stateOf(d).load.searching = true
	x := &search{in: in, d: d, waiter: w, producer: w.checks.Message.ID.Producer}
	for _, name := range in.dests.Expand(w.checks.Name) {
		if target := in.dests.Find(name); target != nil {
			x.include(target)
		}
	}
	x.readPage()
}

// include searches the messages that a destination has in memory, and plans the reads of the rest.
func (x *search) include(d *dest.Destination) {
	q := d.Queue
	if q == nil { // the log has the messages of all durable subscriptions
		x.plan(d, 0, d.Reserved())
		return
	}
	q.EachHeld(func(e *queue.Entry) { x.note(e.Message) })
	q.EachPending(func(e *queue.Entry) bool {
		x.note(e.Message)
		return true
	})
	if q.PagedOut()+q.Withheld() == 0 {
		return
	}
	for band := range q.Bands() {
		x.plan(d, q.OldestStored(band), q.NextSeq(band))
	}
}

func (x *search) plan(d *dest.Destination, from, to uint64) {
	if from < to {
		x.todo = append(x.todo, store.PageRequest{Dest: d.ID, From: store.Seq(from),
			To: store.Seq(to), Count: searchPageEntries, Bytes: queue.PageBytes})
	}
}

func (x *search) note(m *message.Message) {
	if m != nil && m.ID.Producer == x.producer && x.d.Producers.Forgot(m.ID) {
		x.found = append(x.found, m.ID.Sequence)
	}
}

// readPage reads the next page, or ends the search.
func (x *search) readPage() {
	in := x.in
	x.todo = slices.DeleteFunc(x.todo, func(r store.PageRequest) bool {
		return r.From >= r.To || in.dests.ByID(r.Dest) == nil
	})
	if len(x.todo) == 0 {
		x.d.Producers.Recall(x.producer, x.found)
	}
	if len(x.todo) == 0 || x.d.Gone || !x.waiter.waits() {
		in.loaded(x.d)
		return
	}
	in.journal.ReadPage(x.todo[0], func(page []store.Stored, err error) {
		switch {
		case err != nil:
			in.readFailed(x.d, err, x.readPage)
			return
		case len(page) == 0: // only an empty page means that nothing follows
			x.todo = x.todo[1:]
		default:
			x.todo[0].From = page[len(page)-1].Next()
		}
		for i := range page {
			x.note(page[i].Message)
		}
		x.readPage()
	})
}
