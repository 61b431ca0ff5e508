package queue

import (
	"time"

	"hopwire/internal/domain/message"
)

// This file speeds up a selector's search of a backlog for which there is no index.

const (
	// scanAfter is how many entries in a row a pass must have had refused before it scans.
	scanAfter = 8
	// scanEntries limits one scan, after which the pass asks the indexes again.
	scanEntries = 256
	// readAhead is how many entries a scan loads into the processor's cache at once.
	readAhead = 32
)

// scan moves the pass over the entries in memory that the selectors of all its cursors refuse. Like
// an index, it leaves out everything else that an offer considers. It stops at any other entry,
// which the pass then offers as usual. It reports whether the next entry may be refused too.
func (q *Queue) scan(now time.Duration, budget *Budget) (mayContinue bool) {
	if budget.Traced || !q.refusalsAreSilent() {
		return false
	}
	if q.servedNewcomer {
		// Many consumers want only one message. It should not wait for a search for the second.
		budget.yield()
		return false
	}
	b := q.pass.band
	end := noKey
	if g, pagedOut := q.pagedOutIn(b, q.pass.at); pagedOut && q.pass.list == main {
		end = g.from
	}
	list := &q.band(b).lists[q.pass.list]
	items := list.items[list.find(q.pass.at):]
	items = items[:min(len(items), scanEntries)]
	wall := q.env.Wall()
	for i, it := range items {
		if i%readAhead == 0 {
			q.touched += touch(items[i:min(len(items), i+readAhead)])
		}
		e := it.entry
		if e == nil {
			continue
		}
		if it.key >= end || budget.Exhausted() || e.Message.Expired(wall) || !q.noneSelects(e, now) {
			return false
		}
		if len(q.indexes) > 0 && q.pass.list == main {
			q.extendIndexes(e)
		}
		q.pass.at = it.key + 1
		budget.countEntry()
		budget.countEvaluations(len(q.ready))
	}
	return true
}

// refusalsAreSilent reports whether a selector's refusal changes nothing for any cursor of the
// pass. See releaseRefusedGroup and refusedInOrder for what it can change.
func (q *Queue) refusalsAreSilent() bool {
	for _, c := range q.ready {
		_, hasDeferred := c.deferred.first()
		losesGroupByRefusal := c.Network && c.groups > 0
		if c.inPass && (hasDeferred || losesGroupByRefusal) {
			return false
		}
	}
	return true
}

// noneSelects reports whether each cursor of the pass has seen an entry, or has a selector that
// refuses it.
func (q *Queue) noneSelects(e *Entry, now time.Duration) bool {
	for _, c := range q.ready {
		if !c.inPass || c.pos(q.pass.band)[q.pass.list] > e.key {
			continue
		}
		v := c.Sub.DecideEntry(e, now)
		if v.Reason != message.SelectorNoMatch || v.Wake != message.WakeNever {
			return false
		}
	}
	return true
}

// cacheLineBytes is how much memory most processors load at once.
const cacheLineBytes = 64

// touch reads what a selector will read of some entries. A scan would otherwise spend most of its
// time waiting for that memory, one message after the other. In these short loops, the processor
// waits for many at once. The caller must store the result, or the compiler would remove the reads.
func touch(items []listItem) (sum byte) {
	const maxPropertyBytes = 8 * cacheLineBytes
	for _, it := range items {
		if e := it.entry; e != nil {
			sum += byte(e.Redelivery) + byte(len(e.Message.Properties)) + byte(e.Message.Expiration)
		}
	}
	for _, it := range items {
		if it.entry == nil || len(it.entry.Message.Properties) == 0 {
			continue
		}
		properties := it.entry.Message.Properties
		for i := min(len(properties), maxPropertyBytes) - 1; i > 0; i -= cacheLineBytes {
			sum += properties[i]
		}
		sum += properties[0]
	}
	return sum
}
