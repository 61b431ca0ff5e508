package broker

import (
	"slices"
	"strings"

	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// inOrder gives the consumers of a topic as its dispatchPolicy has them get the latest message.
func (d *destination) inOrder() []*consumer {
	switch all := d.consumers; d.policy.DispatchPolicy.Kind {
	case policy.DispatchRoundRobin:
		first := (d.counts.Enqueued - 1) % int64(max(1, len(all)))
		return slices.Concat(all[first:], all[:first])
	case policy.DispatchPriority:
		return slices.SortedStableFunc(slices.Values(all), func(a, b *consumer) int {
			return int(b.info.Priority) - int(a.info.Priority)
		})
	default:
		return all
	}
}

// withholds reports whether a clientIdFilterDispatchPolicy keeps a topic's message from a client.
// An advisory topic, which is nil, has none.
func (d *destination) withholds(m *message.Message, clientID string) bool {
	return d != nil && d.policy.DispatchPolicy.Kind == policy.DispatchClientIDFilter &&
		d.namesOther(m, clientID)
}

func (d *destination) namesOther(m *message.Message, clientID string) bool {
	p := &d.policy.DispatchPolicy
	to, _ := m.Property(p.ClientID)
	return to != nil && (to != any(clientID) || !strings.HasSuffix(d.name.Name, p.Suffix))
}

// denied tells why rights or a policy keep a message from a durable subscription; "" when none do.
func (s *subscription) denied(m *message.Message) message.Reason {
	if !s.reader.may(Read, m.Destination) { // one of those that a pattern takes
		return message.AccessDenied
	}
	if s.b.find(m.Destination).withholds(m, s.key.clientID) {
		return message.NotTarget
	}
	return ""
}

// BestRouteOnly implements bridge.Local.
func (b *Broker) BestRouteOnly(d message.Destination) bool {
	return d.IsTopic() && b.opt.Policies.Find(d).DispatchPolicy.Kind == policy.DispatchPriorityNetwork
}

// rank is what the priority of a consumer or a bridge counts for in a queue.
func (d *destination) rank(info *message.ConsumerInfo) int {
	if !d.policy.Dispatch.UseConsumerPriority {
		return 0
	}
	return int(info.Priority)
}

// windowOf gives that of a bridge's subscription. queuePrefetch does not widen it, as the peer
// keeps receipts for what the connector says.
func (b *Broker) windowOf(info *message.ConsumerInfo) int {
	asked, d := int(info.PrefetchSize), firstOf(info.Destination)
	if !d.IsQueue() {
		return asked
	}
	return min(asked, max(1, b.opt.Policies.Find(d).Window(d, asked, false, false)))
}

// movedHere reports whether all consumers behind the subscription have failed over to this broker,
// which the peer has not noticed yet (monitorConnectionSplits).
func (n *netSub) movedHere() bool {
	r, ok := n.sub.Sink.(network.ConsumerSet)
	return ok && r.All(func(id message.ConsumerID) bool {
		c := n.b.connections[id.Connection]
		return c != nil && c.consumers[id] != nil
	})
}
