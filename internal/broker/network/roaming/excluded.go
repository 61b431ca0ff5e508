package roaming

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// With followDevices="auto", a link that excludes destinations carries the MQTT sessions that need
// none of them. A command collects the exclusions on its way, as it collects the permissions.

// exclusions returns the destinations whose sessions must not cross the link.
func (n *neighbour) exclusions() policy.List { return n.excluded }

// updateExclusions is called when a link to a peer has opened or closed.
//
// Many files have one connector for queues and one for topics, each of which excludes the other's
// destinations. A command may take either link, while a session's messages take the link that
// carries them (carrierOf). So a link excludes only what no parallel link carries.
func (w *Network) updateExclusions(peer message.BrokerID) {
	for _, n := range w.byPeer[peer] {
		n.excluded = n.ownExclusions()
		for _, other := range w.byPeer[peer] {
			servesAllDirections := (other.Forwards || !n.Forwards) && (other.Receives || !n.Receives)
			if other != n && servesAllDirections {
				n.excluded = common(n.excluded, other.ownExclusions())
			}
		}
	}
}

func (n *neighbour) ownExclusions() policy.List {
	if n.scope != Devices || n.Terms.FollowDevices {
		return nil
	}
	return n.Terms.Excluded
}

// common returns a list that matches every destination which both lists match. It matches further
// destinations only where two patterns overlap and neither covers the other.
func common(a, b policy.List) (both policy.List) {
	for _, x := range a {
		for _, y := range b {
			narrower := x
			if policy.Covers(x, y) {
				narrower = y
			}
			if policy.Overlap(x, y) && !slices.Contains(both, narrower) {
				both = append(both, narrower)
			}
		}
	}
	return both
}

// noteExclusions records in a command the link over which it has arrived.
func (n *neighbour) noteExclusions(x *command) {
	x.Excluded = append(x.Excluded, n.exclusions()...)
	x.HasMetAuto = x.HasMetAuto || (n.scope == Devices && n.Terms.FollowsAuto)
}

// Excludes reports whether a link on the way excludes any of the destinations that d matches.
func (r Route) Excludes(d message.Destination) bool { return overlapsAny(r.excluded, d) }

func overlapsAny(list policy.List, d message.Destination) bool {
	return slices.ContainsFunc(list, func(x message.Destination) bool { return policy.Overlap(x, d) })
}

// mayHearOf reports whether the link's user may read some topics, and none of them is excluded.
func (n *neighbour) mayHearOf(topics []string) bool {
	isExcluded := func(topic string) bool { return overlapsAny(n.exclusions(), topicNamed(topic)) }
	return n.Permissions.HasAll(access.Read, topics) && !slices.ContainsFunc(topics, isExcluded)
}
