package consumer

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// lastSeen is what a closing client says about the last message that its application saw.
type lastSeen struct {
	// sequence is the message's broker sequence, or a special value of RemoveInfo.LastDelivered.
	sequence int64
	// ofAny means that a whole session or connection closes. sequence is then the highest among the
	// last messages of all its consumers, and may be another consumer's.
	ofAny bool
}

// settled is a delivery that has left a consumer's window.
type settled struct {
	number   uint64 // the delivery's number on its connection
	sequence int64  // the broker sequence of its message
}

// seenUpTo returns two delivery numbers of the connection. The deliveries up to seen count as
// delivery attempts. The application may also have seen the deliveries up to possibly, which only
// get the redelivered flag.
func (c *Consumer) seenUpTo(last lastSeen) (seen, possibly uint64) {
	switch {
	case last.sequence == message.LastDeliveredUnknown:
		return c.conn.Out.Written(), 0
	case last.sequence == message.LastDeliveredAny:
		return 0, c.conn.Out.Written()
	case last.sequence < 0:
		return 0, 0
	}
	// Messages arrive in order, so the application has seen those before an acknowledged message,
	// unless its client sorts the prefetch by priority.
	possibly = c.furthest.number
	var lastOlder uint64
	c.window.Each(func(x *delivery) {
		switch sequence := x.Message.BrokerSequence; {
		case sequence < last.sequence:
			lastOlder = x.Number
		case sequence > last.sequence:
		case seen == 0:
			seen = x.Number
		default: // a copy of the last seen message, from another destination
			possibly = max(possibly, x.Number)
		}
	})
	isOwn := seen > 0 || c.furthest.sequence == last.sequence
	if last.ofAny && !isOwn { // another consumer saw that message, so this one's last is older
		possibly = max(possibly, lastOlder)
	}
	return seen, possibly
}

// returnAll returns the window's entries to their queues, except those that an open transaction has
// acknowledged. Those that the application may have seen return as redelivered.
func (c *Consumer) returnAll(last lastSeen) {
	seen, possibly := c.seenUpTo(last)
	var back dest.ByQueue
	var poison dest.Ref
	isCounted := false
	suspect := c.soleSuspect()
	c.window.Each(func(x *delivery) {
		d := c.queueHolding(x)
		if d == nil {
			return
		}
		if tx := c.set.transaction(x.Transaction()); tx != nil {
			x.Ref.HandTo(tx)
			return
		}
		// ActiveMQ sets no redelivered flag on a queue message unless the application has surely seen it.
		asActiveMQ := d.Policy.ForgetsDeliveries && d.Durable == nil
		switch {
		case x.Number <= seen:
			if !isCounted {
				isCounted = true
				c.countReturn(leftBehind, x)
			}
			if c.countFailure(d, x.Ref) && x.Ref == suspect {
				poison = dest.Ref{Dest: d, Entry: x.Ref}
				return
			}
			d.Redeliver(x.Ref)
		case x.Number <= possibly && !asActiveMQ:
			d.MarkRedelivered(x.Ref)
		}
		back.Add(d, x.Ref)
	})
	back.Return()
	if poison.Dest != nil {
		giveUp(poison)
	}
}
