package consumer

import "hopwire/internal/broker/dest"

// This file wakes the queues of a consumer with a wildcard a few at a time. If an acknowledgement
// has made room for one message, the first queue that has one fills the window again. Waking
// thousands of queues would cost a dispatch pass in each of them, only to block them all once more.

// wakeBatch is how many queues are woken together.
const wakeBatch = 16

// wakeRound is one walk over a consumer's cursors. It goes on until the window is full again or
// every cursor is ready, so no queue stays blocked while the consumer has room.
type wakeRound struct {
	first   int               // the index at which the latest round began
	next    int               // the index of the next cursor, modulo their number
	left    int               // the cursors that the round has not reached
	awaited *dest.Destination // the round goes on after this queue's dispatch pass
}

// wakeQueues lets all queues deliver to the consumer again.
func (c *Consumer) wakeQueues() {
	for _, x := range c.cursors {
		x.Ready()
	}
}

// wakeQueuesInTurn is wakeQueues for a consumer whose window has gained room.
func (c *Consumer) wakeQueuesInTurn() {
	// A pull or a drain is answered with "no message" unless a ready cursor may deliver one.
	mayPull := c.window.Prefetch() == 0
	if len(c.cursors) <= wakeBatch || c.window.Capacity() >= wakeBatch || mayPull {
		c.wakeQueues()
		return
	}
	r := &c.waking
	r.first = (r.first + 1) % len(c.cursors) // so each queue has its turn to be the first
	r.next = r.first
	r.left = len(c.cursors)
	if r.awaited == nil {
		c.wakeNextBatch()
	}
}

func (c *Consumer) wakeNextBatch() {
	r := &c.waking
	r.awaited = nil
	if c.closed || c.window.Capacity() == 0 {
		r.left = 0 // the next acknowledgement begins a new round
		return
	}
	for woken := 0; r.left > 0; {
		x := c.cursors[r.next%len(c.cursors)]
		r.next++
		r.left--
		if x.IsReady() {
			continue
		}
		x.Ready()
		woken++
		if woken == wakeBatch {
			r.awaited = x.dest
			q := c.m.queues.Get(x.dest)
			q.wakers = append(q.wakers, c)
			return
		}
	}
}

// cursorsChanged restarts a running round, whose indexes no longer hold. d is the queue that has
// been attached or detached. A detached queue may never have another dispatch pass.
func (c *Consumer) cursorsChanged(d *dest.Destination) {
	if c.waking.awaited != nil {
		c.waking.left = len(c.cursors)
		c.continueWaking(d)
	}
}

// continueWaking wakes the next batch if the round has waited for d.
func (c *Consumer) continueWaking(d *dest.Destination) {
	if c.waking.awaited == d {
		c.wakeNextBatch()
	}
}
