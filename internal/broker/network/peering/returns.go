package peering

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file keeps a queue's message from going to and fro. Each return to the same broker doubles a
// delay, up to a minute (package session), and that alone limits the returns. A message skips the
// delay only for a new reason, which isAwaited names: a route, a change of consumers, or an idle
// report. The other rules here find the cases in which such a reason would come again with each
// return.

// refusedPause is how long a message that the local consumers refuse waits before an idle report
// can send it back once more. The remote consumer may refuse the message too, although its
// advertised selector matches.
const refusedPause = time.Second

// maxGroupMoves is how often a message may follow its group's owner to the same broker before the
// growing replay delay applies. A backlog must follow each new owner, but must not circle fast
// between brokers that disagree on the owner.
const maxGroupMoves = 32

// isAwaited reports whether a message may go back without the delay that grows with each return.
// That needs a new reason: a route to its target, a change of consumers, or an idle report.
func (n *subscription) isAwaited(d *dest.Destination, e *queue.Entry, now time.Duration) bool {
	st, m := n.p.state.Get(d), e.Message
	st.update(n.p, d)
	routedOn := n.sub.Routed && len(network.Targets(m)) > 0 && !n.repeatsLoop(m)
	consumersChanged := e.Arrived < st.changedAt && !n.repeatsDetour(d, m)
	if routedOn || consumersChanged || e.Held() { // a claimed entry has already passed this check
		return true
	}
	s := n.pool(d)
	if s == nil || !s.hasIdleReportFor(e) {
		return false
	}
	if n.sub.Peer != s.via.Peer { // the idle report applies only to the shortest path
		return false
	}
	// A busy consumer has room for a spare message again as soon as its broker has passed this message
	// on. That must not keep drawing the message back from its way to an idle consumer.
	if !s.idleReport.idle && message.Visits(m.BrokerPath, s.broker) > 1 {
		return false
	}
	isWanted := hasLocalConsumer(d, e.Message, e.RedeliveryCount(), true)
	// A hub may be unable to serve the idle consumer in its report, and then gives the message to a
	// busy one. Only the growing delay keeps the spokes from passing it on again at once.
	if isWanted && network.IsBeyond(s.broker) && message.Visits(m.BrokerPath, n.p.rt.ID) > 1 {
		return false
	}
	// A consumer that waits for a group's earlier message counts as idle, but may defer this message.
	// Its idle report would bring the message back here each time that it leaves.
	if isWanted && message.Visits(m.BrokerPath, n.p.rt.ID) > 1 && consumerAwaitsGroup(d) {
		return false
	}
	refused := len(d.Consumers) > 0 && !isWanted
	return !refused || now >= e.Arrived+refusedPause
}

// repeatsLoop reports whether a message has left this broker for the same peer before, and has come
// back without reaching its target. Stale routes form such a loop while a stalled link holds up a
// withdrawal, and only the growing delay of replay keeps the message from circling at full speed.
func (n *subscription) repeatsLoop(m *message.Message) bool {
	path := m.BrokerPath
	for i := len(path) - 2; i >= 0; i-- {
		if path[i] == n.p.rt.ID {
			return path[i+1] == n.sub.Peer && !slices.Contains(path[i:], network.Targets(m)[0])
		}
	}
	return false
}

// repeatsDetour reports whether a message would return to the peer once more, although another
// bridge has a shorter path to the same consumers. In a loop of links with a TTL, one consumer
// changes the subscriptions of many paths, and each change would send the message to and fro.
func (n *subscription) repeatsDetour(d *dest.Destination, m *message.Message) bool {
	if n.sub.Routed || message.Visits(m.BrokerPath, n.sub.Peer) <= 1 {
		return false
	}
	return slices.ContainsFunc(d.Bridges, func(b dest.Bridge) bool {
		other := b.Subscription()
		isShorter := len(other.Info.BrokerPath) < len(n.sub.Info.BrokerPath)
		return isShorter && other.ConsumersBroker() == n.sub.ConsumersBroker()
	})
}

// consumerAwaitsGroup reports whether a local consumer has deferred a message to keep the order of
// a group.
func consumerAwaitsGroup(d *dest.Destination) bool {
	for _, c := range d.Queue.Cursors() {
		if c.Network {
			continue
		}
		for range c.Deferred() {
			return true
		}
	}
	return false
}

// untilAwaited makes a refusal for the growing replay delay end early when isAwaited may become
// true: at a change of consumers, or after refusedPause.
func (n *subscription) untilAwaited(d *dest.Destination, e *queue.Entry, now time.Duration,
	v message.Decision) message.Decision {
	ownDelay := v.At <= e.Arrived+ReplayPolicy(d.Policy).Delay
	if v.Reason != message.ReplayDelay || ownDelay {
		return v
	}
	v.Wake = message.WakeConsumers
	if at := e.Arrived + refusedPause; now < at {
		v.At = min(v.At, at)
	}
	return v
}

// bounces reports whether a message would go straight back to its sender, although it may be on its
// way to a third broker. On links with a TTL, a message does not name its target.
func (n *subscription) bounces(st *destState, m *message.Message) bool {
	return len(st.pools) > 1 && m.GroupID == "" && !st.exclusive && n.leadsToSender(m)
}

// hasReturned reports whether a message has gone back to the peer before, and the peer can ask for
// the message with an idle report.
func (n *subscription) hasReturned(d *dest.Destination, m *message.Message) bool {
	s := n.pool(d)
	if s == nil || !n.shares() || d.Policy.Bridge.ForbidsReplay() {
		return false
	}
	canAsk := s.rule == network.ReturnAllowed || s.rule == network.ReturnUnknown
	return canAsk && message.Visits(m.BrokerPath, n.sub.Peer) > 1
}

// overridesStandbys reports whether a message goes to the remote exclusive consumer although there
// are local consumers. It returns to that consumer's broker only once, so that it cannot circulate
// between brokers that disagree on the owner.
func (n *subscription) overridesStandbys(d *dest.Destination, m *message.Message) bool {
	return d != nil && d.IsExclusive(n.sub.Info) &&
		message.Visits(m.BrokerPath, cmp.Or(n.origin(), n.sub.Peer)) <= 1
}
