package stomp

import (
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
	"hopwire/internal/front/converter"
)

// A MESSAGE follows the receipts of the frames that arrived before it was dispatched, as it does
// from ActiveMQ. Perl's Net::Stomp relies on that: it discards a frame that comes in place of the
// receipt. The broker dispatches a message before it is durable, so the connection keeps the
// delivery until those receipts are sent. Later receipts do not delay it, so a stream of sends
// delays each delivery by one write to the store at most.

const (
	// maxKeptBytes limits the deliveries that wait for receipts. Above it, the broker keeps them.
	maxKeptBytes = 4 << 20
	// receiptPatience is how long a receipt may delay the messages of other senders.
	receiptPatience = time.Second
)

// receiptOrder has the receipts that are due, and the deliveries that wait for them.
type receiptOrder struct {
	rounds []*round // the oldest first; a round's deliveries also wait for the earlier rounds
	bytes  int64    // of the deliveries
	timer  loop.Timer
}

// round is a run of frames with receipts, and the deliveries that came after them.
type round struct {
	due        int // receipts that are not sent yet
	deliveries []converter.Delivery
}

// receipt returns the callback that answers a frame, or nil if it asks for no receipt. Deliveries
// wait until the callback is called.
func (c *connection) receipt(f *frame) func(*message.Throwable) {
	id, wanted := f.lookup("receipt")
	if !wanted {
		return nil
	}
	id = strings.Clone(id)
	r := c.order.expectReceipt()
	return func(err *message.Throwable) {
		if err != nil {
			c.sendError(err, id)
		} else {
			c.reply("RECEIPT", "", header{"receipt-id", id})
		}
		r.due--
		for len(c.order.rounds) > 0 && c.order.rounds[0].due == 0 {
			c.endOldestRound()
		}
	}
}

// receiptOrError is like receipt but never returns nil, so that a DISCONNECT waits for the result.
func (c *connection) receiptOrError(f *frame) func(*message.Throwable) {
	if done := c.receipt(f); done != nil {
		return done
	}
	return c.reportError
}

func (o *receiptOrder) expectReceipt() *round {
	if n := len(o.rounds); n == 0 || len(o.rounds[n-1].deliveries) > 0 {
		o.rounds = append(o.rounds, &round{})
	}
	r := o.rounds[len(o.rounds)-1]
	r.due++
	return r
}

// keepBehindReceipts keeps a delivery if a receipt is due, and reports whether it did.
func (c *connection) keepBehindReceipts(d *converter.Delivery) bool {
	o := &c.order
	if len(o.rounds) == 0 {
		return false
	}
	if c.client.Core.WaitsForSpace() {
		// The receipt may come only after this client has consumed messages.
		c.stopWaitingForReceipts()
		return false
	}
	r := o.rounds[len(o.rounds)-1]
	r.deliveries = append(r.deliveries, *d)
	c.countKept(d.Message.Size())
	if o.timer == nil {
		o.timer = c.client.Loop().After(receiptPatience, c.reviewWait)
	}
	return true
}

func (c *connection) countKept(bytes int64) {
	wasFull := c.order.bytes > maxKeptBytes
	c.order.bytes += bytes
	switch isFull := c.order.bytes > maxKeptBytes; {
	case isFull && !wasFull:
		c.addHolds(1)
	case wasFull && !isFull:
		c.addHolds(-1)
	}
}

// reviewWait ends the wait for receipts that are late. Only the client's own message waits for as
// long as a slow store takes, because ActiveMQ never lets it overtake its receipt.
func (c *connection) reviewWait() {
	o := &c.order
	o.timer = nil
	isOwn := o.rounds[0].deliveries[0].Message.ID.Producer.Connection == c.client.ID
	if isOwn && !c.client.Core.WaitsForSpace() {
		o.timer = c.client.Loop().After(receiptPatience, c.reviewWait)
		return
	}
	c.stopWaitingForReceipts()
}

// stopWaitingForReceipts writes all deliveries that are kept. The receipts that are due now will
// not delay later deliveries either.
func (c *connection) stopWaitingForReceipts() {
	for len(c.order.rounds) > 0 {
		c.endOldestRound()
	}
}

func (c *connection) endOldestRound() {
	o := &c.order
	r := o.rounds[0]
	o.rounds = slices.Delete(o.rounds, 0, 1)
	var bytes int64
	for _, d := range r.deliveries {
		bytes += d.Message.Size()
		c.write(d)
	}
	r.deliveries = nil
	if o.timer != nil {
		o.timer.Stop()
		o.timer = nil
	}
	if o.bytes > bytes {
		o.timer = c.client.Loop().After(receiptPatience, c.reviewWait)
	}
	c.countKept(-bytes)
}
