package peering

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// With followDurable, a durable subscription whose subscriber has connected to a neighbour is
// handed over: a bridge forwards its messages to the subscription there, its successor. For a while
// both get what is published, so the successor remembers what it has had (dest.Successor). A
// subscription that is being handed over is not a successor itself. Otherwise each of two
// subscriptions could leave a message to the other.

// LeftBehind implements bridge.Durables.
func (p *Peering) LeftBehind(c *message.ConsumerInfo) (exists, free bool) {
	s := p.dests.FindDurable(c.ClientID, c.SubscriptionName)
	exists = p.cfg.FollowDurable > 0 && s != nil && !s.Key.IsProxy() && s.Matches(c)
	return exists, exists && !s.InUse()
}

// EndHandover implements bridge.Durables.
func (p *Peering) EndHandover(id message.ConsumerID) {
	n := p.subs.byID[id]
	s := n.durable
	if p.rt.Mono()-s.Since < p.cfg.FollowDurable || s.Size() > 0 {
		return
	}
	why := "has moved with its subscriber to " + p.peers.Label(n.sub.Peer)
	n.Close(why)
	p.rt.Count(message.Followed)
	s.Remove(message.Followed, why)
}

func withTargetConsumer(m *message.Message, to message.ConsumerID) *message.Message {
	extra := m.Extras()
	m, extra.TargetConsumer = m.Clone(), to
	m.SetExtra(extra)
	return m
}

// receiveHandover adds a message that a peer hands over to the successor, unless that has had it.
func (p *Peering) receiveHandover(topic *dest.Destination, send *ingress.Send) {
	m := send.Message
	i := slices.IndexFunc(topic.Bindings, func(h *dest.Binding) bool {
		return h.Sub.Dest.ID == store.DestID(m.Extra.TargetConsumer.Value) && h.Sub.Successor != nil
	})
	if i < 0 || topic.Name != send.Name {
		send.Refuse(message.Errorf(message.NotFound, "the durable subscriber has left %s", p.rt.Name))
		return
	}
	h := topic.Bindings[i]
	why := h.Sub.Refuses(m)
	if h.Sub.Successor.Published.Has(m) {
		why = message.DuplicateMessage
	}
	if why != "" {
		h.Sub.Dest.Reasons[why]++
		p.journal.WhenAllDurable(func() { send.Answer(nil) })
		return
	}
	m = withTargetConsumer(m, message.ConsumerID{})
	p.ingress.Stamp(m, true)
	h.Sub.Successor.Handed.Add(m)
	h.Put(m, send)
	send.ConfirmWhenSafe()
}
