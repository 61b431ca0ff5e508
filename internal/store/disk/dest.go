package disk

import (
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// minTombstoneRange is the number of consecutive deleted keys that get a range tombstone.
const minTombstoneRange = 256

// The messages below a topic log's head are deleted once the head has advanced by
// minTombstoneRange, or by minLargeRange if some have separate bodies. Fewer than maxPointDeletes
// messages are deleted one by one.
const (
	minLargeRange   = 16
	maxPointDeletes = 64
)

// destState is the in-memory state of a destination. Its size does not depend on the backlog.
// Readers use the first group of fields, under Store.mu. The second group belongs to Apply.
type destState struct {
	header       bool // a header was put; without one there are no messages
	head         store.Seq
	role         record.Role
	loaded       bool // the spans are exact; until then any sequence may have such records
	redeliveries span // sequences that may have a redelivery record

	definition   *record.Definition // nil unless it is a subscription
	reserved     store.Seq
	bands        []span    // from Head to Reserved of each priority band
	bytes        int64     // total size of the messages, from the last header
	meanBytes    int64     // average size of a message
	deletedBelow store.Seq // everything below it has been deleted
	deletions    int       // messages or references deleted since deletedBelow last rose
	runs         []run     // deleted ranges at or above deletedBelow; at most maxRuns, ascending
	bodies       span      // sequences that may have a separate body record
	pieces       span      // sequences that may have their body in pieces
	oldBodies    span      // bodies, for records of keys.KindOldBody
	oldPieces    bool      // some pieces may be of keys.KindOldPiece
	peers        map[message.BrokerID]*peerDedup
}

// updateSize takes the sizes from a header and returns the growth in bytes.
func (d *destState) updateSize(h *store.Header) (more int64) {
	more = h.Bytes - d.bytes
	d.bytes = h.Bytes
	if h.Count > 0 {
		d.meanBytes = h.Bytes / h.Count
	}
	return more
}

// bandSpans returns the sequences that each priority band of a header allows.
func bandSpans(h *store.Header) []span {
	if len(h.Bands) == 0 {
		return nil
	}
	spans := make([]span, len(h.Bands))
	for i, b := range h.Bands {
		spans[i] = span{b.Head, b.Reserved}
	}
	return spans
}

// span is the range of sequences [lo, hi).
type span struct{ lo, hi store.Seq }

func (p *span) add(seq store.Seq) {
	if p.lo >= p.hi {
		p.lo, p.hi = seq, seq+1
		return
	}
	p.lo, p.hi = min(p.lo, seq), max(p.hi, seq+1)
}

func (p *span) join(q span) {
	if q.lo < q.hi {
		p.add(q.lo)
		p.add(q.hi - 1)
	}
}

// from returns the part of the span that is at or above seq.
func (p span) from(seq store.Seq) span { return span{max(p.lo, seq), p.hi} }

// positions returns the positions of a span that lies within one band.
func (p span) positions() span { return span{p.lo.Position(), p.hi.Position()} }

func (p span) has(seq store.Seq) bool { return seq >= p.lo && seq < p.hi }

func (p span) overlaps(from, to store.Seq) bool { return p.lo < p.hi && from < p.hi && p.lo < to }

// run is a range [from, to) of deleted sequences. Its part [from, deletedBelow) is under a range
// tombstone.
type run struct{ from, deletedBelow, to store.Seq }

const maxRuns = 16

// removed records that [from, to) was deleted. If that makes its run long enough, it returns the
// part of the run that should now get a range tombstone. Otherwise lo equals hi.
func (d *destState) removed(from, to store.Seq) (lo, hi store.Seq) {
	i := slices.IndexFunc(d.runs, func(r run) bool { return r.to == from })
	if i < 0 {
		if to-from < minTombstoneRange && len(d.runs) == maxRuns {
			d.forgetShortest()
		}
		if len(d.runs) == maxRuns {
			d.runs = slices.Delete(d.runs, 0, 1)
		}
		d.runs = append(d.runs, run{from, from, from})
		i = len(d.runs) - 1
	}
	r := &d.runs[i]
	r.to = to
	if r.to-r.deletedBelow < minTombstoneRange {
		return 0, 0
	}
	lo, r.deletedBelow = r.deletedBelow, r.to
	return lo, r.to
}

func (d *destState) forgetShortest() {
	shortest := 0
	for i, r := range d.runs {
		if r.to-r.deletedBelow < d.runs[shortest].to-d.runs[shortest].deletedBelow {
			shortest = i
		}
	}
	d.runs = slices.Delete(d.runs, shortest, shortest+1)
}

// raise records that everything below head has been deleted.
func (d *destState) raise(head store.Seq) {
	d.deletedBelow, d.deletions = head, 0
	d.runs = slices.DeleteFunc(d.runs, func(r run) bool { return r.to <= head })
}
