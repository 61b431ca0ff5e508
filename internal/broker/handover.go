package broker

import (
	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/store"
)

// With followDurable a subscription whose subscriber has connected to a neighbour is handed over:
// a bridge forwards it as it does a proxy, but to the subscription there alone, its successor. For
// a while both get what is published, so the successor remembers what it got. One that is being
// handed over remembers nothing and takes nothing: else each could leave a message to the other.

// successorConnection marks a message's TargetConsumer as the number of a successor.
const successorConnection message.ConnectionID = "hopwire:successor"

// successor is what a subscription has from when its subscriber connects, until it is handed over.
// Each message in it was kept for the subscriber here.
type successor struct{ published, handed audit.Recent }

// handsOver reports whether a bridge forwards the subscription to its successor.
func (s *subscription) handsOver() bool { return s.link != nil && s.link.sub.Successor != 0 }

// succeed makes the subscription the one that its subscriber's others are handed over to.
func (s *subscription) succeed() {
	if s.b.opt.FollowDurable == 0 || s.successor != nil || s.durableKey().IsProxy() {
		return
	}
	s.successor = &successor{}
	s.dest.queue.EachPending(func(c *queue.Entry) bool {
		s.successor.published.Add(c.Message)
		return true
	})
}

// successorProperties tell in the advisory of a consumer that its subscription is a successor.
func (s *consumer) successorProperties() []message.Property {
	if s.durable == nil || s.durable.successor == nil {
		return nil
	}
	return []message.Property{{Name: network.SuccessorProperty, Value: int64(s.durable.dest.id)}}
}

// LeftBehind implements bridge.Durables.
func (b *Broker) LeftBehind(c *message.ConsumerInfo) (there, free bool) {
	s := b.subscriptions[subscriptionKey{c.ClientID, c.SubscriptionName}]
	there = b.opt.FollowDurable > 0 && s != nil && !s.durableKey().IsProxy() && s.fits(c)
	return there, there && !s.inUse()
}

// handOver makes the network subscription the consumer of one that was left behind.
func (n *netSub) handOver() {
	b, info := n.b, n.sub.Info
	s := b.subscriptions[subscriptionKey{info.ClientID, info.SubscriptionName}]
	s.successor = nil
	n.forward(s)
}

// EndHandover implements bridge.Durables.
func (b *Broker) EndHandover(id message.ConsumerID) {
	n := b.networks.subs[id]
	s := n.proxy
	if q := s.dest.queue; b.env.Mono()-s.since < b.opt.FollowDurable || q.Len()+q.Withheld() > 0 {
		return
	}
	why := "has moved with its subscriber to " + b.peerText(n.sub.Peer)
	n.close(why)
	b.counts.Reasons[message.Followed]++
	s.remove(message.Followed, why)
	b.adviseUnsubscribed(s)
}

// forSuccessor gives a message as it is handed over.
func (n *netSub) forSuccessor(m *message.Message) *message.Message {
	m = withTarget(m, message.ConsumerID{Connection: successorConnection, Value: n.sub.Successor})
	network.SetTargets(m, nil)
	return m
}

// isHanded reports whether a message is marked for a successor. No client may do that: the peer
// would refuse it, and the destination's other messages would wait behind it.
func isHanded(m *message.Message) bool {
	return m.Extra != nil && m.Extra.TargetConsumer.Connection == successorConnection
}

func withTarget(m *message.Message, to message.ConsumerID) *message.Message {
	r := m.Extras()
	m, r.TargetConsumer = m.Clone(), to
	m.SetExtra(r)
	return m
}

// takeHanded puts what a peer hands over into the successor, unless that has had it.
func (b *Broker) takeHanded(topic *destination, a *arrival) outcome {
	var h *share
	for _, x := range topic.shares {
		if x.sub.dest.id == store.DestID(a.m.Extra.TargetConsumer.Value) && x.sub.successor != nil {
			h = x
		}
	}
	if h == nil || topic.name != a.wire {
		a.refuse(message.Errorf(message.NotFound, "the durable subscriber has left %s", b.opt.Name))
		return finished
	}
	s := h.sub
	why := s.refuses(a.m)
	if s.successor.published.Has(a.m) {
		why = message.DuplicateMessage
	}
	if why != "" {
		s.dest.reasons[why]++
		b.journal.whenAllDurable(func() { a.answer(nil) })
		return finished
	}
	a.m = withTarget(a.m, message.ConsumerID{})
	b.stamp(a)
	s.successor.handed.Add(a.m)
	h.put(a.m, a)
	a.settle()
	return finished
}
