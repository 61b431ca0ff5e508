package session

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// usesTargets reports whether the subscription is for a topic on a routed link, where each message
// names its target brokers.
func (d *demandSub) usesTargets() bool {
	return d.session.table.Routed && d.Dest.IsTopic() && !d.Dest.IsAdvisory()
}

// isTarget reports whether a topic message is meant for the broker that this subscription leads to.
// The broker where the message was published chooses all targets. Other brokers pass it on only to
// those targets, so that no broker receives it over two paths.
func (d *demandSub) isTarget(m *message.Message, topic message.Destination) bool {
	if d.transit() {
		return false
	}
	if len(m.BrokerPath) > 0 {
		to := network.Targets(m)
		return slices.Contains(to, d.target()) || network.HasBeyond(to) &&
			d.HasConsumers() && !d.OwnVirtual() && !message.Visited(m.BrokerPath, d.target())
	}
	return !d.Far() || !d.session.group.feedsDirectly(d.Origin, topic)
}

// feedsDirectly reports whether a neighbour receives a topic's messages over a direct link, through
// demand that is not ranked against routes: a static list, another pattern, or a link with a TTL.
func (g *Group) feedsDirectly(peer message.BrokerID, topic message.Destination) bool {
	for _, s := range g.byPeer[peer] {
		if s.table.Rules.Refuses(topic) != "" {
			continue
		}
		for x := range s.table.Overlapping(topic) {
			if x.State == demand.Active && !x.Far() && !x.transit() {
				return true
			}
		}
	}
	return false
}

// updateParallel gives each routed session with a peer the list of all such sessions.
func (g *Group) updateParallel(peer message.BrokerID) {
	links := slices.DeleteFunc(slices.Clone(g.byPeer[peer]), func(s *Session) bool {
		return !s.table.Routed
	})
	for _, s := range links {
		s.parallel = links
	}
}

// hasCompanions reports whether another subscription may carry the same message to the same peer.
func (d *demandSub) hasCompanions() bool { return d.Overlaps || len(d.session.parallel) > 1 }

// companions returns the subscriptions for a topic on all routed links to this peer. One message
// crosses for all of them.
func (s *Session) companions(topic message.Destination) iter.Seq[*demandSub] {
	return func(yield func(*demandSub) bool) {
		for _, link := range s.parallel {
			if link != s && link.table.Rules.Refuses(topic) != "" {
				continue
			}
			if !link.table.EachOverlapping(topic, yield) {
				return
			}
		}
	}
}

// leads reports whether this subscription carries a message for its companions, which the one that
// has been open longest does. A pattern on a link with another user does not count, because that
// user's permissions may narrow it.
func (d *demandSub) leads(topic message.Destination, arrived time.Duration) bool {
	for x := range d.session.companions(topic) {
		if x.State != demand.Active || x.Durable || x.since >= arrived ||
			!policy.Matches(x.Dest, topic) ||
			x.Dest.IsPattern() && x.session.localUser() != d.session.localUser() {
			continue
		}
		if cmp.Or(cmp.Compare(x.since, d.since), cmp.Compare(x.session.localConn, d.session.localConn),
			cmp.Compare(x.Number(), d.Number())) < 0 {
			return false
		}
	}
	return true
}

// localUser is the local user whose permissions the session has; "" means all permissions.
func (s *Session) localUser() string {
	if s.principal == nil {
		return ""
	}
	return s.principal.User
}

// noTargetReason returns why a topic message has no target behind this link, or "" if it has one.
func (d *demandSub) noTargetReason(m *message.Message, arrived time.Duration) message.Reason {
	topic, why := d.destinationOf(m), message.OtherRoute
	if !d.hasCompanions() {
		if !d.isTarget(m, topic) {
			return why
		}
		return d.Selectors.Refuse(m, true)
	}
	for x := range d.session.companions(topic) {
		if d.carriesFor(x, topic, arrived) && x.isTarget(m, topic) {
			if x.Selectors.Matches(m) {
				return ""
			}
			why = message.SelectorNoMatch
		}
	}
	return why
}

// carriesFor reports whether d, when it carries a message, carries it for x too.
func (d *demandSub) carriesFor(x *demandSub, topic message.Destination,
	arrived time.Duration) bool {
	return x == d || x.State == demand.Active && x.since <= arrived && policy.Matches(x.Dest, topic)
}

// Targets implements network.Addresser. The peer itself is not named, so a message that goes no
// further looks the same on the wire as without routing.
func (d *demandSub) Targets(m *message.Message, arrived time.Duration) (to []message.BrokerID) {
	topic := d.destinationOf(m)
	stops := !d.Far() && d.isTarget(m, topic)
	if d.Far() || d.hasCompanions() {
		for x := range d.session.companions(topic) {
			switch {
			case !d.carriesFor(x, topic, arrived) || !x.isTarget(m, topic):
			case !x.Far():
				stops = true
			case !slices.Contains(to, x.Origin):
				to = append(to, x.Origin)
			}
		}
	}
	if !stops {
		to = append(to, network.TransitOnly)
	}
	return to
}

// setTargets sets the target of an outgoing message, unless the local broker has already done so.
func (d *demandSub) setTargets(m *message.Message) {
	switch {
	case d.usesTargets(), d.Durable && d.session.hello.HopwireLevel > 0:
	case d.Far():
		network.SetTargets(m, d.path[:1:1])
	default:
		network.SetTargets(m, nil)
	}
}
