package queue

import "hopwire/internal/domain/message"

// Pacer limits how many entries a bridge's subscription takes, beyond its own Gate. Its decision
// may depend on the other subscriptions: the queue asks again whenever Changes has grown. After any
// other change the pacer must call Cursor.Ready.
type Pacer interface {
	// Admit decides whether entries may be offered. It does not affect those already claimed.
	Admit() message.Decision
	// Charge is called once for each entry that is taken or claimed, and reports whether Admit would
	// still let entries pass.
	Charge(e *Entry) (more bool)
	// Refused is called for each entry that the subscription refuses until the consumers change. If
	// the pacer changes that answer sooner, it must call Cursor.RescanFrom.
	Refused(e *Entry, why message.Reason)
}

// Pacer returns the cursor's pacer, or nil.
func (c *Cursor) Pacer() Pacer { return c.pacer }

// SetPacer sets or removes the cursor's pacer. It counts as a change, also if p is the same.
func (c *Cursor) SetPacer(p Pacer) {
	c.pacer = p
	if c.queue != nil {
		c.Ready()
		c.queue.countChange()
	}
}

// RescanFrom offers the pending entries from a sequence on to the subscription again.
func (c *Cursor) RescanFrom(seq uint64) {
	if c.queue == nil {
		return
	}
	for l := range int8(listCount) {
		c.rewindFrom(l, seq)
	}
	c.queue.wake()
}

// Changes counts the changes of the queue's subscriptions and of the consumers behind them.
func (q *Queue) Changes() uint64 { return q.changes }

func (q *Queue) countChange() {
	q.changes++
	for _, c := range q.cursors {
		if c.pacer != nil {
			c.Ready()
		}
	}
}

// Dispatching reports whether a dispatch is due, or waits for the store.
func (q *Queue) Dispatching() bool { return q.woken || q.paused || q.reading }

// Claims returns the number of entries that the cursor has claimed.
func (c *Cursor) Claims() int { return c.claims }
