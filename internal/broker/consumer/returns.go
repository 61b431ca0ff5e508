package consumer

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// lastSeen is what a closing client says about the last message that its application saw.
type lastSeen struct {
	// sequence is the message's broker sequence, or a special value of RemoveInfo.LastDelivered.
	sequence int64
	// ofAny says that a session or connection closes. It names one message for all its consumers: of
	// the last message of each, the one with the highest sequence.
	ofAny bool
}

// settled is a delivery that has left a consumer's window.
type settled struct {
	number   uint64 // on its connection
	sequence int64  // the broker sequence of its message
}

// seenUpTo returns two numbers of deliveries on the connection. Those up to seen count as delivery
// attempts. The application may also have seen those up to possibly, which only get the redelivered
// flag.
func (c *Consumer) seenUpTo(last lastSeen) (seen, possibly uint64) {
	switch {
	case last.sequence == message.LastDeliveredUnknown:
		return c.conn.Out.Written(), 0
	case last.sequence == message.LastDeliveredAny:
		return 0, c.conn.Out.Written()
	case last.sequence < 0:
		return 0, 0
	}
	// Messages arrive in order, so one that is acknowledged has been preceded by the earlier ones.
	// Only a client that sorts its prefetch by priority may not have seen them.
	possibly = c.furthest.number
	var lastOlder uint64
	c.window.Each(func(x *delivery) {
		switch sequence := x.Message.BrokerSequence; {
		case sequence < last.sequence:
			lastOlder = x.Number
		case sequence > last.sequence:
		case seen == 0:
			seen = x.Number
		default: // a copy of the named message from another destination
			possibly = max(possibly, x.Number)
		}
	})
	isOwn := seen > 0 || c.furthest.sequence == last.sequence
	if last.ofAny && !isOwn { // this consumer's last message is then an older one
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
		// ActiveMQ sets no redelivered flag on a queue's message that the application only may have seen.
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
