package roaming

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// With followDevices="auto", a link that excludes destinations carries the MQTT sessions that need
// none of them. A command collects the exclusions on its way, as it collects the permissions.

// exclusions returns the destinations whose sessions must not cross the link.
func (n *neighbour) exclusions() policy.List {
	if n.scope != Devices || n.Terms.FollowDevices {
		return nil
	}
	return n.Terms.Excluded
}

// noteExclusions records in a command the link over which it has arrived.
func (n *neighbour) noteExclusions(x *command) {
	x.Excluded = append(x.Excluded, n.exclusions()...)
	x.HasMetOlder = x.HasMetOlder || (n.scope == Devices && n.isOlder())
	x.HasMetAuto = x.HasMetAuto || (n.scope == Devices && n.Terms.FollowsAuto)
}

func (n *neighbour) isOlder() bool { return n.Level < network.AnyBrokerLevel }

// keepsExclusions reports whether a command may cross the link without losing an exclusion. A
// broker below network.AnyBrokerLevel would ignore them, so no path has both such a broker and an
// exclusion. That holds in both directions, because the answers take the same path back.
func (n *neighbour) keepsExclusions(x *command) bool {
	if n.isOlder() {
		return len(x.Excluded) == 0
	}
	return !x.HasMetOlder || len(n.exclusions()) == 0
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
