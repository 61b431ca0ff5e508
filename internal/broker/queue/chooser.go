package queue

import (
	"time"

	"hopwire/internal/domain/message"
)

// Chooser replaces the round robin of a queue. It is not asked about an entry of a message group or
// of a retry list, nor while the queue has an exclusive consumer.
type Chooser interface {
	// Choose returns the cursor that gets an entry, which must be one that Wants it and IsAt it. With
	// nil, the entry is offered to the ready cursors in turn. To keep the entry pending, Choose calls
	// Postpone for each of them that wants it. ready is in the order of the turns, and Postpone
	// modifies it.
	Choose(ready []*Cursor, e *Entry, now time.Duration) *Cursor
}

// SetChooser sets the queue's Chooser.
func (q *Queue) SetChooser(c Chooser) { q.chooser = c }

// Wants reports whether the subscription would take an entry if it had capacity.
func (c *Cursor) Wants(e *Entry, now time.Duration) bool {
	return c.queue.decide(c, e, now).Outcome == message.Deliver
}

// IsAt reports whether the current entry of a dispatch pass can be offered to the cursor.
func (c *Cursor) IsAt(e *Entry) bool {
	return c.inPass && c.pos(c.queue.pass.band)[e.list] <= e.key
}

// Postpone stops the cursor at the current entry until the next dispatch. The caller must make sure
// that one follows, by ChooseAgain.
func (c *Cursor) Postpone(why message.Reason) {
	c.queue.blockCursor(c, message.RefusedUntilReady(why))
	c.postponed = true
	c.queue.anyPostponed = true
}

// ChooseAgain starts a dispatch if a cursor is postponed.
func (q *Queue) ChooseAgain() {
	if q.anyPostponed {
		q.wake()
	}
}

// resumePostponed makes the postponed cursors ready, at the start of a dispatch.
func (q *Queue) resumePostponed() {
	q.anyPostponed = false
	for _, c := range q.cursors {
		if c.postponed {
			c.postponed = false
			c.block = message.Decision{}
			q.insertReady(c)
		}
	}
}

// offerToChosen offers an entry to the Chooser's cursor. It reports whether the other cursors need
// not see the entry.
func (q *Queue) offerToChosen(e *Entry, now time.Duration) bool {
	if e.Message.GroupID != "" || q.owner != nil {
		return false
	}
	c := q.chooser.Choose(q.ready, e, now)
	return c != nil && (q.offer(c, e, message.Decision{}) || q.paused)
}
