package queue

import (
	"fmt"
	"maps"
	"time"

	"hopwire/internal/domain/message"
)

// Check verifies the queue's counters, and that no pending entry is stuck. An entry is stuck if a
// subscription would take it but no dispatch will offer it, or if its refusal has no registered
// retry trigger.
//
// Call it only while the loop is idle. It evaluates every entry for every subscription.
func (q *Queue) Check() error {
	if q.pagedOutCount < 0 || q.resident < 0 {
		return fmt.Errorf("%s: %d entries are paged out, %d bytes are in memory",
			q.Destination, q.pagedOutCount, q.resident)
	}
	out := 0
	q.EachHeld(func(*Entry) { out++ })
	if out != q.heldCount {
		return fmt.Errorf("%s: the held count is %d, but %d entries are held", q.Destination,
			q.heldCount, out)
	}
	if err := q.checkGroups(); err != nil {
		return err
	}
	if err := q.checkEvictable(); err != nil {
		return err
	}
	if err := q.checkIndexes(); err != nil {
		return err
	}
	if q.woken || q.paused {
		return nil
	}
	now := q.env.Mono()
	for _, c := range q.cursors {
		if err := q.checkCursor(c, now); err != nil {
			return err
		}
	}
	return nil
}

// checkGroups verifies that exactly the groups without a held entry are idle.
func (q *Queue) checkGroups() error {
	held := map[string]int{}
	q.EachHeld(func(e *Entry) {
		if id := e.Message.GroupID; id != "" {
			held[q.groups.key(id)]++
		}
	})
	if !maps.Equal(held, q.groups.held) {
		return fmt.Errorf("%s: the groups' held counts are %v, but %v are held", q.Destination,
			q.groups.held, held)
	}
	for key, x := range q.groups.of {
		if isIdle := x.inIdle != nil; isIdle != (held[key] == 0) {
			return fmt.Errorf("%s: group %q has %d held entries, and idle is %t", q.Destination, key,
				held[key], isIdle)
		}
	}
	return nil
}

func (q *Queue) checkEvictable() error {
	leaving := int64(0)
	q.each(main, 0, func(e *Entry) bool {
		if e.canEvict() {
			leaving += e.Message.Size()
		}
		return true
	})
	if leaving != q.evictableBytes {
		return fmt.Errorf("%s: the evictable count is %d bytes, but %d are evictable", q.Destination,
			q.evictableBytes, leaving)
	}
	return nil
}

func (q *Queue) checkCursor(c *Cursor, now time.Duration) error {
	v := q.gate(c, now)
	switch {
	case !c.ready && c.claimsFull():
		return nil
	case !c.ready && v.Outcome == message.Deliver && q.Pending() > 0:
		return fmt.Errorf("%s: a subscription (priority %d, network %v) is blocked (%s)"+
			" though its gate is open, %d pending", q.Destination, c.Priority, c.Network,
			c.block.Reason, q.Pending())
	case !c.ready && c.block.Wake == message.WakeAt && c.gateTimer == nil:
		return fmt.Errorf("%s: a gate closed for %s has no timer", q.Destination, c.block.Reason)
	case !c.ready:
		return nil
	case c.ready && v.Outcome != message.Deliver:
		return nil // the next dispatch blocks it
	case c.defersTooMany():
		return nil
	}
	for b := range q.Bands() {
		at := c.position(b, main)
		if q.awaitsPageIn(c, b) {
			at = c.retries[0].key
		}
		g, waits := q.pagedOutIn(b, at)
		if waits && !q.reading && !q.failedPages[g.from] {
			return fmt.Errorf("%s: entries from %d on are paged out and no read is in progress",
				q.Destination, g.from)
		}
		for l := range listCount {
			if err := q.checkList(c, &q.band(b).lists[l], now); err != nil {
				return err
			}
		}
		if waits { // the later bands wait for that page
			break
		}
	}
	return nil
}

func (q *Queue) checkList(c *Cursor, l *entryList, now time.Duration) (err error) {
	l.each(0, func(e *Entry) bool {
		if e.Message.Expired(q.env.Wall()) {
			return true
		}
		err = q.checkPair(c, e, now)
		return err == nil
	})
	return err
}

// checkPair checks one entry against a ready cursor whose gate is open.
func (q *Queue) checkPair(c *Cursor, e *Entry, now time.Duration) error {
	p := location{e.list, e.key}
	if q.waitsBefore(c, p) {
		return nil
	}
	if !c.hasSeen(p) || c.hasRetry(p) {
		return fmt.Errorf("%s: entry %d was not offered (network %v) and no dispatch is due",
			q.Destination, e.Seq, c.Network)
	}
	v := q.decide(c, e, now)
	// Each dispatch offers the first deferred entry again, and the others wait behind it.
	if first, has := c.deferred.first(); has && c.Defers(q.order.PlaceOf(e)) &&
		(first.Seq != e.Seq || v.Outcome != message.Deliver) {
		return nil
	}
	if v.Reason == message.GroupOwned && *q.groups.refused(e) > e.key {
		v = q.decideUngrouped(c, e, now) // it was refused before the group had an owner
	}
	if v.Wake == message.WakeAt && !q.hasTimedRetry(c, p) && q.order != nil {
		// A rate limit that has begun since then hides that the entry is for another broker.
		if inOrder := q.decideOrder(c, e); inOrder.Wake == message.WakeConsumers {
			v = inOrder
		}
	}
	if v.Reason == message.RateLimit && !q.hasTimedRetry(c, p) {
		// Other entries may have used up the rate limit since this entry was refused. The limit then
		// hides the subscriber's own reason, whose trigger must cover the entry.
		if afterLimit := q.decide(c, e, v.At); afterLimit.Wake == message.WakeConsumers {
			v = afterLimit
		}
	}
	if v.Wake == message.WakeConsumers && *q.rewindKey(c, e, v) > e.key && q.order != nil {
		// The subscriber is asked before the Order, so a reason that it has found since then hides that
		// a local consumer owns the group. The group's own trigger must then cover the entry.
		if inOrder := q.decideOrder(c, e); inOrder.Reason == message.GroupOwned {
			v = inOrder
		}
	}
	switch {
	case v.Outcome == message.Deliver && !q.hasTimedRetry(c, p):
		return fmt.Errorf("%s: entry %d could be delivered (network %v) but was skipped",
			q.Destination, e.Seq, c.Network)
	case v.Outcome == message.Deliver, c.isRuledOut(e):
		return nil
	case v.Wake == message.WakeAt && !q.hasTimedRetry(c, p):
		return fmt.Errorf("%s: entry %d is refused for %s and has no timed retry",
			q.Destination, e.Seq, v.Reason)
	case v.Wake == message.WakeConsumers && *q.rewindKey(c, e, v) > e.key && !q.hasTimedRetry(c, p):
		return fmt.Errorf("%s: entry %d is refused for %s and no change of consumers retries it"+
			" (list %d key %d position %d)", q.Destination, e.Seq, v.Reason, e.list, e.key,
			c.position(p.band(), e.list))
	}
	return nil
}

// waitsBefore reports whether the cursor needs a page before it can reach the location, either at
// its position or for its first retry. It continues when the page arrives.
func (q *Queue) waitsBefore(c *Cursor, p location) bool {
	if waits := q.awaitsPageIn(c, p.band()); waits || c.hasRetry(p) {
		return waits
	}
	at := c.position(p.band(), main)
	return p.list == main && at < p.key && q.pagedOut.has(at)
}

func (q *Queue) awaitsPageIn(c *Cursor, b int) bool {
	return q.awaitsPage(c) && c.retries[0].band() == b
}

func (q *Queue) hasTimedRetry(c *Cursor, p location) bool {
	return c.timedRetries[p] != nil && q.timer != nil
}
