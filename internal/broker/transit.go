package broker

import (
	"slices"

	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
)

// Memory may be full of what waits for a peer whose own is full of what waits for this broker. So
// what a peer forwards to a topic does not wait for memory as such, but for those who would get it
// and are behind: each may have a page, as a queue may that somebody waits at. None of them leads
// back to that peer. In a ring all links may be behind; for that, forwards may take a page more
// than the limit at which clients stop, which leaves them room to move.

// passes reports whether a peer's send to a topic goes on although memory is short.
func (b *Broker) passes(d *destination, a *arrival) bool {
	if a.peer == nil || d.queue != nil || d.name != a.wire {
		return false
	}
	k := b.class(d, a)
	if k&stored != 0 && (b.storeLacks(d) || len(b.turns) > 0 || b.journal.isBehind()) {
		return false
	}
	if d.fanOut != nil {
		if _, reason := b.tightestBut(d, k, d); reason != "" {
			return false
		}
	}
	return !d.clientsLag(k) && (!b.overdrawn(d) || !b.bridgesLag(d, a.m, k))
}

// clientsLag reports whether a subscriber of this broker keeps a class of sends waiting. What a
// durable one gets of stored ones leaves memory by itself.
func (d *destination) clientsLag(k class) bool {
	return slices.ContainsFunc(d.consumers, func(s *consumer) bool { return s.backlog.len() > 0 }) ||
		k&stored == 0 && slices.ContainsFunc(d.shares, func(h *share) bool {
			return h.sub.link == nil && h.sub.hasPage()
		})
}

// bridgesLag reports whether a page waits for a link that the message would cross.
func (b *Broker) bridgesLag(d *destination, m *message.Message, k class) bool {
	now := b.env.Mono()
	return slices.ContainsFunc(d.nets, func(n *netSub) bool {
		return n.backlog.bytes >= queue.PageBytes &&
			n.verdict(d, m, m.RedeliveryCounter, now, now).Outcome == message.Deliver
	}) || k&stored == 0 && slices.ContainsFunc(d.shares, func(h *share) bool {
		return h.sub.hasPage() && b.plan(d, publishing(m)).toward(h.sub.terms.Peer) != nil
	})
}

// hasPage reports whether the subscription has a page in memory, or more.
func (s *subscription) hasPage() bool { return s.dest.queue.ResidentBytes() >= queue.PageBytes }

// overdrawn reports whether the limit that memoryLacks looks at is passed by a page.
func (b *Broker) overdrawn(d *destination) bool {
	if !d.policy.Memory.ProducerFlowControl {
		return b.memory.Beyond(queue.PageBytes)
	}
	return d.usage.Beyond(queue.PageBytes)
}

// wasLetIn reports whether a subscription has room for a message by the page that passes counts on.
func (h *share) wasLetIn(m *message.Message) bool {
	return len(m.BrokerPath) > 0 && h.sub.b.memoryLacks(h.log) && !h.sub.hasPage()
}

// passAt lets the parked sends of peers go on that pass, those of each peer in their order.
func (b *Broker) passAt(d *destination, left *int) {
	var waiting []message.BrokerID
	for _, a := range d.forwards {
		switch {
		case !d.parks(a) || slices.Contains(waiting, a.peer.ID):
		case *left > 0 && b.passes(d, a):
			*left--
			d.unpark(a)
			a.step++
			b.run(a)
		default:
			waiting = append(waiting, a.peer.ID)
		}
	}
	d.forwards = slices.DeleteFunc(d.forwards, func(a *arrival) bool { return !d.parks(a) })
}
