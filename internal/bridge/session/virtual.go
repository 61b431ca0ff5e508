package session

import (
	"slices"
	"strings"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// advisorySubject returns the command that an advisory carries. ActiveMQ advertises a consumer of a
// virtual destination's target twice under one id: for the target and for the virtual destination.
// The session treats them as two consumers. The second has no selector on a topic, because the
// target also keeps the messages that its consumer does not select.
func (s *Session) advisorySubject(m *message.Message) message.Command {
	if s.hello.HopwireLevel > 0 || !isVirtualAdvisory(m) {
		return m.Data
	}
	const apart = "<virtual"
	switch c := m.Data.(type) {
	case *message.ConsumerInfo:
		second := *c
		second.ID.Connection += apart
		if c.Destination.IsTopic() {
			second.Selector = ""
		}
		return &second
	case *message.RemoveInfo:
		if id, ok := c.Object.(message.ConsumerID); ok {
			id.Connection += apart
			return &message.RemoveInfo{Object: id}
		}
	}
	return m.Data
}

// filterFedQueues keeps, in an outgoing message, only the fed queues whose copies can follow it
// over some link to the peer. The peer feeds the other queues itself.
func (s *Session) filterFedQueues(m *message.Message) {
	var left []network.FedQueue
	for _, f := range network.FedQueues(m) {
		if f.IsGroup() {
			if (lender{s}).Follows(m.Destination) {
				left = append(left, f)
			}
			continue
		}
		for _, link := range s.group.byPeer[s.peer.ID] {
			if s.hello.HopwireLevel == 0 {
				continue
			}
			if r := link.reach(f, m); r != network.Nowhere {
				left = append(left, network.FedQueue{Queue: f.Queue, Reach: r, Detour: f.Detour})
				break
			}
		}
	}
	network.SetFedQueues(m, left)
}

// reach returns how far beyond the peer this link carries a fed queue's copy of m, now or when a
// consumer appears. If that is uncertain, it returns network.Nowhere.
func (s *Session) reach(f network.FedQueue, m *message.Message) network.Reach {
	t, o, q := s.table, s.opts, f.Queue
	carried, _ := t.Rules.Permit(q)
	served := slices.ContainsFunc(t.OfDestination(q),
		func(d *demandSub) bool { return d.State == demand.Active })
	spent := o.MessageTTL > -1 && message.Hops(m.BrokerPath, s.self.ID)+f.Detour >= int(o.MessageTTL)
	switch {
	case !slices.Contains(carried, q), t.Rules.Refuses(q) != "",
		s.group.guarded && s.principal != nil && !served: // local rights may keep the copy here
		return network.Nowhere
	case t.Rules.Static.Covers(q) && !spent && f.Reach != network.ByRoutes:
		return f.Reach.Over(network.Anywhere)
	case !served && !s.seesConsumersOf(q):
		return network.Nowhere
	case t.Routed:
		return f.Reach.Over(network.ByRoutes)
	case spent:
		return network.Nowhere
	case o.ConsumerTTL == -1:
		return f.Reach.Over(network.Anywhere)
	}
	return f.Reach.Over(network.Reach(max(0, o.ConsumerTTL-1)))
}

// seesConsumersOf reports whether the peer would advertise a consumer of a permitted queue to this
// session.
func (s *Session) seesConsumersOf(queue message.Destination) bool {
	return !s.opts.StaticBridge && s.degraded == "" &&
		(s.opts.DestinationFilter == "" || policy.Matches(s.opts.AdvisoryTopic(),
			message.Destination{Kind: message.Topic,
				Name: network.ConsumerAdvisory + "Queue." + queue.Name}))
}

// isVirtualAdvisory reports whether an advisory is about a consumer of a virtual destination.
func isVirtualAdvisory(advisory *message.Message) bool {
	return strings.HasPrefix(advisory.Destination.Name, network.VirtualAdvisory)
}

// onVirtualRoute handles a route of the peer that a virtual destination there feeds. Messages must
// reach that virtual destination, so the route counts as a consumer on the peer itself.
func (s *Session) onVirtualRoute(c *message.ConsumerInfo) {
	if why := s.table.CheckRoute(c.BrokerPath); why != "" {
		s.reportNoDemand(c, why)
		return
	}
	s.onConsumer(&message.ConsumerInfo{ID: c.ID, Destination: c.Destination},
		network.RemoteDemand{OwnVirtual: true})
}
