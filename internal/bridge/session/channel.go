package session

import (
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// openChannel offers the link to surveys and to the local broker, if the peer is a Hopwire broker.
func (s *Session) openChannel() {
	if s.hello.HopwireLevel == 0 {
		return
	}
	s.channel = &network.Channel{Peer: s.peer.ID, PeerName: s.peer.Name,
		Dialled: !s.accepted, As: s.principal, Out: s.link, Forwards: true, Receives: s.duplex,
		Lender: lender{s}, AfterDemand: s.afterDemand, HasDemand: s.hasDemand,
		AfterRoundTrip: s.afterRoundTrip, Address: s.Address(),
		SeesConsumersOf: s.seesConsumersOf, SeesAllConsumers: s.seesAllConsumers()}
	o, rules, terms := s.opts, s.table.Rules, &s.channel.Terms
	*terms = network.LinkTerms{Connector: o.Name, Dynamic: rules.Dynamic, Static: rules.Static,
		Excluded: rules.Excluded, StaticBridge: o.StaticBridge, Routed: o.Routes(),
		ConsumerTTL: o.ConsumerTTL, MessageTTL: o.MessageTTL, FollowDevices: o.FollowsDevices(),
		FollowsAuto: o.FollowsDevicesAuto(), InDoubtTimeout: o.InDoubtTimeout}
	s.channel.Carrier = carrier{s}
	s.channel.Offload = s.offload
	s.watchInput()
	if !s.accepted && terms.HasLists() {
		s.channel.Carries = func(d message.Destination) bool {
			return !d.IsPattern() && !d.IsTemp() && !d.IsAdvisory() && terms.Permits(d)
		}
	}
	if !s.duplex {
		s.sendText(terms.Encode())
	}
	s.group.local.OpenChannel(s.channel)
}

// hasDemand implements network.Channel.HasDemand.
func (s *Session) hasDemand() bool {
	// The peer marks the end of its consumers only for an advisory topic that covers topics.
	anyTopic := message.Destination{Kind: message.Topic, Name: ">"}
	awaitsMark := len(s.durables.replayed) == 0 && !s.opts.StaticBridge && s.Degraded() == "" &&
		slices.ContainsFunc(s.opts.AdvisoryTopic().Split(), func(advisory message.Destination) bool {
			return coversTopic(advisory, anyTopic)
		})
	g := s.group
	routesAreOpen := len(g.heldBack) == 0 && g.routeUpdates.soon == nil
	return s.phase == Running && !awaitsMark && routesAreOpen
}

// isUnrestricted reports whether the connector serves exactly the peer's consumers, all of them.
func (s *Session) isUnrestricted() bool {
	o := s.opts
	return s.table.Routed && !s.channel.Terms.HasLists() && len(s.table.Rules.Static) == 0 &&
		s.seesAllConsumers() && o.BridgeTempDestinations &&
		len(o.DurableDestinations) == 0 && !o.DynamicOnly
}

func (s *Session) seesAllConsumers() bool {
	// The peer that declares a duplex connector sends the filter that it has derived.
	filter := strings.TrimPrefix(s.opts.DestinationFilter, network.ConsumerAdvisory)
	return filter == "" || filter == ">"
}

// reviewDirect updates network.Channel.ServesAll.
func (s *Session) reviewDirect() {
	if s.channel == nil || s.phase != Running || !s.isUnrestricted() {
		return
	}
	s.channel.ServesAll = s.hasOpenedAll && len(s.durables.replayed) > 0 && s.degraded == "" &&
		s.quietTicks < unlistTicks
	isListed := s.group.local.ReviewDirect(s.peer.ID)
	// If the peer has frozen, the other brokers take it off their lists at about the same time.
	s.hasHiddenDetour = isListed || (s.hasHiddenDetour && s.quietTicks > 0)
}

func (s *Session) closeChannel() {
	if s.channel != nil {
		s.channel.Closed = true
		s.group.local.CloseChannel(s.channel)
	}
}

// Channels returns the links to Hopwire peers, oldest first.
func (g *Group) Channels() (out []*network.Channel) {
	for _, s := range g.sessions {
		if s.channel != nil {
			out = append(out, s.channel)
		}
	}
	return out
}

// UnsurveyedConsumers returns at most limit consumers of a destination that are on or behind
// ActiveMQ, which answers no surveys. A consumer that several links know is returned once.
func (g *Group) UnsurveyedConsumers(d message.Destination, limit int,
) (out []network.RemoteConsumer) {
	seen := map[message.ConsumerID]bool{}
	for _, s := range g.sessions {
		if s.hello.HopwireLevel > 0 {
			continue
		}
		for _, x := range s.table.All() {
			if !policy.Covers(x.Dest, d) {
				continue
			}
			for i := 0; i < len(x.Members) && len(out) < limit; i++ {
				if c, ok := x.Members[i].Consumer(s.peer.ID); ok && !seen[c.ID] {
					seen[c.ID], c.Destination = true, x.Dest
					out = append(out, c)
				}
			}
		}
	}
	return out
}

// WelcomesQuickDials reports whether the peer is a Hopwire broker that would have said if it had
// too many peers to be dialled by all of them at once.
func (s *Session) WelcomesQuickDials() bool {
	return s.channel != nil && !s.channel.PeerIsHub
}

// Address returns where the link leads.
func (s *Session) Address() network.PeerAddress {
	return network.PeerAddress{Connector: s.opts.Name, URI: s.uri, PeerName: s.peer.Name}
}
