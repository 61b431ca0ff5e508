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
		if s.hello.HopwireLevel == 0 || f == network.CopiedOnTheWay {
			continue
		}
		if next := s.passOnFed(f, m); next.Reach != network.Nowhere {
			left = append(left, next)
		}
	}
	if s.hello.HopwireLevel == 0 {
		network.ClearFedQueues(m) // ActiveMQ may show the time of network.SetSentAt to its clients
	}
	network.SetFedQueues(m, left)
}

// passOnFed returns a fed queue as the peer is to see it.
func (s *Session) passOnFed(f network.FedQueue, m *message.Message) network.FedQueue {
	next := f
	for _, link := range s.group.byPeer[s.peer.ID] {
		if next.Reach = link.reach(f, m); next.Reach != network.Nowhere {
			break
		}
	}
	// An entry is limited by the first link that it crosses, unless that has no TTL.
	if f.Reach == network.Anywhere && s.hidesCarriers() {
		next.Linked = s.group.carriersOf(f, m)
	}
	if next.Reach == network.Nowhere && next.Linked.Has(network.HashOf(s.peer.ID)) {
		next.Reach = 0 // the copy comes by another way
	}
	// A queue's message may wait for any time, and then go to a broker that has been linked since. Its
	// copy waits too, and can get there in the same way.
	if next.Reach == network.Nowhere && m.Destination.IsQueue() && f.Queue.IsQueue() &&
		s.reach(network.FedQueue{Queue: f.Queue, Reach: network.Anywhere}, m) != network.Nowhere {
		next.Reach = 0
	}
	return next
}

// hidesCarriers reports whether the peer may forward to consumers that seem out of a copy's reach
// on this link, although another link of this broker carries the copy to them.
func (s *Session) hidesCarriers() bool {
	g := s.group
	hasTTL := func(x *Session) bool { return !x.table.Routed }
	mayFormLoop := len(g.byPeer) > 1 && !g.hasManyLinks()
	return s.outrunsDemand() || (mayFormLoop && slices.ContainsFunc(g.sessions, hasTTL))
}

// outrunsDemand reports whether messages may travel further than advisories do. The peer can then
// know consumers, and forward to them, that seem out of this broker's reach.
func (s *Session) outrunsDemand() bool {
	o := s.opts
	if s.table.Routed || o.ConsumerTTL == -1 {
		return false
	}
	return o.MessageTTL == -1 || o.MessageTTL > o.ConsumerTTL
}

// carriersOf returns the peers to which a link carries a fed queue's copy of m. Those of links that
// are down count, because the copy waits for them. A hub names none, because its spokes do not
// reach each other.
func (g *Group) carriersOf(f network.FedQueue, m *message.Message) (set network.BrokerSet) {
	if g.hasManyLinks() {
		return ""
	}
	for _, link := range slices.Concat(g.sessions, g.ended) {
		hash := network.HashOf(link.peer.ID)
		if !set.Has(hash) && link.reach(f, m) != network.Nowhere {
			set += network.BrokerSet(hash[:])
		}
	}
	return set
}

// rememberEnded keeps the last session of a connector to a peer for carriersOf.
func (g *Group) rememberEnded(s *Session) {
	hasOtherPeers := len(g.byPeer) > 0 && !g.hasManyLinks()
	if !s.outrunsDemand() && (s.table.Routed || !hasOtherPeers) {
		return
	}
	g.ended = slices.DeleteFunc(g.ended, func(x *Session) bool {
		return x.peer.Name == s.peer.Name && x.opts.Name == s.opts.Name
	})
	g.ended = append(g.ended, s)
	if len(g.ended) > network.HubLinks {
		g.ended = slices.Delete(g.ended, 0, 1)
	}
}

// reach returns how far beyond the peer this link carries a fed queue's copy of m, now or when a
// consumer appears. If that is uncertain, it returns network.Nowhere.
func (s *Session) reach(f network.FedQueue, m *message.Message) network.Reach {
	t, o, q := s.table, s.opts, f.Queue
	carried, _ := t.Rules.Permit(q)
	served := slices.ContainsFunc(t.OfDestination(q),
		func(d *demandSub) bool { return d.State == demand.Active })
	spent := !s.ttlPasses(m, q, f.Detour)
	switch {
	case !slices.Contains(carried, q), t.Rules.Refuses(q) != "",
		!served && s.group.guarded && !s.group.local.Reader(s.principal)(q): // the copy stays here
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

// seesConsumersOf reports whether the peer would advertise a consumer of a permitted queue or topic
// to this session.
func (s *Session) seesConsumersOf(d message.Destination) bool {
	kind := "Queue."
	if d.IsTopic() {
		kind = "Topic."
	}
	return !s.opts.StaticBridge && s.degraded == "" &&
		(s.opts.DestinationFilter == "" || policy.Matches(s.opts.AdvisoryTopic(),
			message.Destination{Kind: message.Topic, Name: network.ConsumerAdvisory + kind + d.Name}))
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
