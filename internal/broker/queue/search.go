package queue

import (
	"slices"

	"hopwire/internal/domain/message"
)

// This file uses the indexes to skip the entries that selectors would refuse.

const (
	// testsPerSearch ends a search of the values, so that its caller can yield the loop.
	testsPerSearch = 1024
	// testsPerEvaluation is about how many values are tested in the time that one message takes.
	testsPerEvaluation = 8
)

// search is one attempt to skip entries in a band's main list.
type search struct {
	queue  *Queue
	band   int
	most   int // how many values one condition may test in a step
	tested int
}

// run repeats a step from seq on, until that skips no more or has reached end. One selector may
// match the very next entry while another matches none, so the steps begin short and get longer.
// isComplete is false if the search has been cut short.
func (s *search) run(seq, end uint64, step func(seq uint64) uint64) (next uint64, isComplete bool) {
	for s.most = 1; s.tested < testsPerSearch; s.most = min(4*s.most, testsPerSearch) {
		next = step(seq)
		if next == seq || next >= end || s.tested == 0 {
			return next, true
		}
		seq = next
	}
	return seq, false
}

// skip returns a sequence, from seq on, below which no entry meets a lookup.
func (s *search) skip(lookup message.Lookup, seq uint64) uint64 {
	if len(lookup) == 0 {
		return seq
	}
	next := noKey
	for _, alternative := range lookup {
		at := seq
		for i := range alternative {
			at = s.skipFailing(&alternative[i], at)
		}
		if at == seq {
			return seq
		}
		next = min(next, at)
	}
	return next
}

// skipFailing is skip for one condition. It stops at the first entry that is not indexed yet.
func (s *search) skipFailing(c *message.Condition, seq uint64) uint64 {
	var walks [message.MaxConditionFields]valueWalk
	next := noKey
	for i, field := range c.Fields {
		x := s.queue.indexOf(field)
		if x == nil || seq >= x.indexedBelow[s.band] || (c.Test != nil && x.values == nil) {
			return seq
		}
		next = min(next, x.indexedBelow[s.band])
		for _, k := range c.Keys {
			next = min(next, x.next(bandKey(k, s.band), seq))
		}
		if c.Test != nil {
			walks[i] = x.values.walkFrom(seq)
		}
	}
	if c.Test == nil {
		return next
	}
	return s.test(c, walks[:len(c.Fields)], seq, next)
}

// test returns the lowest sequence in [seq, end) whose values may pass a test, or end. After s.most
// tests, it returns the next sequence instead.
func (s *search) test(c *message.Condition, walks []valueWalk, seq, end uint64) uint64 {
	if s.queue.row == nil {
		s.queue.row = &message.Row{}
	}
	row := s.queue.row
	row.Fields = c.Fields
	for limit := s.tested + s.most; ; seq++ {
		for i := range walks {
			// An entry below end has a value in each list, so a sequence that one lacks is no entry.
			v := walks[i].advance(seq)
			if v == nil || v.seq >= end {
				return end
			}
			if v.isTooLong || s.tested == limit || (i > 0 && v.seq != seq) {
				return v.seq
			}
			seq = v.seq
			row.Values[i] = v.value
		}
		s.tested++
		if c.Test(row) {
			return seq
		}
	}
}

// lookup returns the description of the entries that the cursor may not skip, or nil for all.
func (c *Cursor) lookup() message.Lookup {
	losesGroupByRefusal := c.Network && c.groups > 0 // see releaseRefusedGroup
	if c.selective == nil || losesGroupByRefusal {
		return nil
	}
	return c.selective.Lookup()
}

// skipInPass is skip for all cursors of the pass. They skip only together, so that they compete for
// each entry exactly as they would without an index.
func (s *search) skipInPass(seq uint64) uint64 {
	next := noKey
	for _, c := range s.queue.ready {
		if !c.inPass {
			continue
		}
		next = min(next, s.skip(c.lookup(), max(seq, c.pos(s.band)[main])))
		if next == seq {
			break
		}
	}
	if next == noKey {
		return seq
	}
	return next
}

// skipRefused moves the pass over the entries that the indexes rule out. It reports whether it has
// finished with that.
func (q *Queue) skipRefused(budget *Budget) (isComplete bool) {
	// A trace names the consumers that refuse a message. Those that search a backlog are left out.
	isRecent := q.band(q.pass.band).next-q.pass.at <= PageEntries
	if budget.Traced && isRecent {
		return true
	}
	s := search{queue: q, band: q.pass.band}
	q.pass.at, isComplete = s.run(q.pass.at, noKey, s.skipInPass)
	budget.countTests(s.tested)
	return isComplete
}

// needsOnly reports whether the pass would skip the rest of the page that starts at seq.
func (q *Queue) needsOnly(seq uint64) bool {
	if len(q.indexes) == 0 {
		return false
	}
	s := search{queue: q, band: q.pass.band}
	end := min(seq+PageEntries+1, q.band(s.band).next)
	next, _ := s.run(seq+1, end, s.skipInPass)
	return next >= end
}

// isRuledOut reports whether the cursor's selectors let it skip an entry.
func (c *Cursor) isRuledOut(e *Entry) bool {
	if c.selective == nil {
		return false
	}
	fails := func(c message.Condition) bool { return !c.MayHold(message.View{Message: e.Message}) }
	lookup := c.selective.Lookup()
	for _, alternative := range lookup {
		if !slices.ContainsFunc(alternative, fails) {
			return false
		}
	}
	return len(lookup) > 0
}

// Select lets Skip pass over the entries that s would refuse. With nil, Skip does nothing again.
func (v *Browser) Select(s Selective) {
	v.lookup = nil
	if s != nil && s.Lookup() != nil {
		v.lookup = s.Lookup()
		v.queue.beginSearch(s, BrowsedIndex)
	}
}

// Skip passes over pending entries that the indexes rule out. work is the time that it has taken,
// counted in evaluations of a selector. Unless it is complete, call it again before Next.
func (v *Browser) Skip() (work int, isComplete bool) {
	q := v.queue
	b := q.bandOf(v.from)
	if v.lookup == nil || len(q.indexes) == 0 || b >= q.Bands() {
		return 0, true
	}
	end := noKey
	for _, l := range []*entryList{&q.band(b).heldStored, &q.band(b).heldUnstored} {
		if e := l.next(v.from); e != nil { // no index has a held entry
			end = min(end, e.Seq)
		}
	}
	s := search{queue: q, band: b}
	next, isComplete := s.run(v.from, end, func(seq uint64) uint64 { return s.skip(v.lookup, seq) })
	v.from = min(next, end)
	return s.tested / testsPerEvaluation, isComplete
}

// readGap is how many refused entries between two candidates cost less to read than another read.
const readGap = 16

// endOfRead returns how much of a paged-out range the browser should read at once.
func (v *Browser) endOfRead(from, to uint64) uint64 {
	if v.lookup == nil {
		return to
	}
	s := search{queue: v.queue, band: v.queue.bandOf(from), most: readGap}
	for end := from + 1; end < min(to, from+PageEntries) && s.tested < testsPerSearch; {
		next := s.skip(v.lookup, end)
		if next >= end+readGap {
			return end
		}
		end = next + 1
	}
	return to
}

// Index adds a page to the indexes. It has all readable entries from a sequence up to its last one.
func (v *Browser) Index(from uint64, page []*Entry) {
	q := v.queue
	for _, e := range page {
		if v.lookup == nil || !q.IsPagedOut(e.Seq) {
			continue
		}
		q.extendIndexesIf(e, func(below uint64) bool {
			// The page shows which of the paged-out sequences before e are unused.
			return q.nextUnheld(below) >= from && q.nextUnpaged(below) > e.Seq
		})
	}
}
