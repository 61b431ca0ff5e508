package groups

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// This file stores the spans (ranges of sequences, with their oldest order time) from which
// blocks.go divides a deep backlog without reading it.
//
// With roamingClients, an exclusive consumer can make any queue ordered at any time, and must then
// get the oldest message first. So a deep queue stores spans even while it is not ordered.

// spanKeeper stores and deletes the spans of one queue.
type spanKeeper struct {
	pruneAt int // the number of spans at which the empty ones are deleted
	// open has, for each band of a queue that is not ordered, the span that is still being filled.
	open [message.Bands]journal.Span
}

// Deepened implements dest.MessageGroups.
func (t *Table) Deepened(d *dest.Destination, e *queue.Entry) {
	if !d.LeasesGroups() {
		return
	}
	k := t.spans.Get(d)
	s := &k.open[message.BandOf(e.Seq)]
	if s.To != e.Seq { // the order times of the entries in between are unknown
		*s = journal.Span{From: e.Seq, Oldest: never}
	}
	s.To = e.Seq + 1
	s.Oldest = min(s.Oldest, e.Message.Arrival)
	if s.To-s.From < uint64(d.GroupBlockSize()) {
		return
	}
	t.storeSpan(d, *s)
	*s = journal.Span{}
}

func (t *Table) storeSpan(d *dest.Destination, s journal.Span) {
	if k := t.spans.Get(d); len(d.Spans()) >= k.pruneAt {
		t.pruneSpans(d)
	}
	t.Journal.PutSpan(&d.State, s)
}

// pruneSpans forgets the spans and blocks whose messages have all left the queue.
func (t *Table) pruneSpans(d *dest.Destination) {
	q := d.Queue
	isEmpty := func(s journal.Span) bool { return q.Len() == 0 || !q.MayHaveIn(s.From, s.To) }
	t.Journal.DeleteSpans(&d.State, isEmpty)
	t.spans.Get(d).pruneAt = 2 * len(d.Spans())
	if o := orderOf(d); o != nil {
		o.forgetBlocks(isEmpty)
	}
}
