package sharing

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Feed implements dest.Sharing.
func (t *Table) Feed(topic *dest.Destination, m *message.Message) (takers []*dest.Binding) {
	var fed []string
	if len(m.BrokerPath) > 0 && t.advertises { // only a peer, not a client, may list fed groups
		fed = network.FedGroups(m)
	}
	for _, h := range topic.Shared {
		why := h.Sub.Refuses(m)
		if _, listed := slices.BinarySearch(fed, h.Sub.Key.Name); listed {
			why = message.FedElsewhere
		} else if g := t.groupOf(h.Sub); why == "" && g != nil {
			why = g.refuses(m)
		}
		if why != "" {
			h.Sub.Dest.Reasons[why]++
		} else {
			takers = append(takers, h)
		}
	}
	goesOn := len(topic.PeerBindings)+len(topic.Bridges)+len(network.Targets(m)) > 0
	if len(takers) > 0 && t.advertises && goesOn {
		for _, h := range takers {
			fed = append(fed, h.Sub.Key.Name)
		}
		network.SetFedGroups(m, fed)
	}
	return takers
}

// refuses returns why the group does not take a message that no earlier broker has added to it, or
// "".
func (g *group) refuses(m *message.Message) message.Reason {
	switch {
	case len(m.BrokerPath) > 0 && !g.isHere() && !g.standsInFor(m.BrokerPath):
		// An earlier broker did not know the group, and has sent separate copies of the message toward
		// the members' brokers.
		return message.NotTarget
	case len(g.advertised) == 0, g.isHere() && g.sub.MembersMayRead(m.Destination):
		return ""
	case !slices.ContainsFunc(g.routes, func(p path) bool { return p.takes(m, g.t.Runtime.ID) }):
		return message.NoDemand
	}
	return ""
}

// standsInFor reports whether this broker, although it has no members, adds a message with the path
// via to the group. It does so for a spoke, which may not know the group. It also does so for a
// neighbour that kept the message, during an outage, for members that have since left this broker.
func (g *group) standsInFor(via []message.BrokerID) bool {
	return len(via) == 1 && (g.t.spokes[via[0]] || (!g.sub.Remote && g.t.Channels.HasDynamic(via[0])))
}

// WantedElsewhere implements dest.Sharing.
func (t *Table) WantedElsewhere(s *dest.Durable, topic message.Destination) bool {
	g := t.groupOf(s)
	return g != nil && slices.ContainsFunc(g.routes, func(p path) bool { return p.carries(topic) })
}
