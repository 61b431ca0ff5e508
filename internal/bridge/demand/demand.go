package demand

import (
	"math"
	"slices"

	"hopwire/internal/bridge/selectorset"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// State is the stage of a demand's life. The session makes the transitions:
//
//	Waiting, Suppressed, Refused  on each attempt to subscribe: Active, Suppressed or Refused;
//	                              without members: Gone
//	Active    without members: Draining; when another bridge serves all members: Yielding
//	Draining  when a consumer joins: Active; after the last response or a timeout: Gone
//	Yielding  after the last response or a timeout: Suppressed, or Gone if it has no members
type State uint8

// The states of a demand.
const (
	Waiting    State = iota // not subscribed yet, for example while messages are in doubt
	Suppressed              // another bridge serves its consumers
	Refused                 // the local broker refused the subscription
	Active                  // subscribed
	Draining                // it has no members, but responses are outstanding
	Yielding                // another bridge serves its consumers, but responses are outstanding
	Gone
)

var stateNames = [...]string{Waiting: "waiting", Suppressed: "suppressed", Refused: "refused",
	Active: "active", Draining: "draining", Yielding: "suppressed", Gone: "gone"}

// String returns the word that the status output uses.
func (s State) String() string { return stateNames[s] }

// Subscribed reports whether the local broker has a subscription for the demand.
func (s State) Subscribed() bool { return s == Active || s.Closing() }

// Closing reports whether the subscription closes after the last outstanding response.
func (s State) Closing() bool { return s == Draining || s == Yielding }

// Demand is a set of remote consumers of one destination that share one network subscription.
type Demand struct {
	memberSet
	Selectors selectorset.Set // of the members

	Dest    message.Destination
	Origin  message.BrokerID // the consumers' broker, if the members are routes of the peer
	Alone   bool             // it is not a conduit: no other consumer may join
	Durable bool
	Renewed bool // it replaces a demand that was subscribed
	// Offloads means that the local broker has asked for it; see network.Channel.Offload.
	Offloads bool
	// Creator is the user who has created a temporary Dest, if a member's advisory has named one.
	Creator network.User

	// Overlaps marks a topic demand that has topic names in common with another.
	Overlaps bool
	// State is set by the session.
	State State
	// Widened means that the members accept more messages than before, so that the local broker
	// must rescan. The session resets it.
	Widened bool
	// Retroactive means that a retroactive consumer joined before the first subscription. The
	// session resets it.
	Retroactive bool
	// RetainedOnly means that all those consumers want only retained messages.
	RetainedOnly bool

	number uint64 // see Number
	index  int    // in Table.all
}

func (d *Demand) base() *Demand { return d }

// Number counts the demands of a table in order of creation.
func (d *Demand) Number() uint64 { return d.number }

// Far reports whether the demand is a route to a broker beyond the peer.
func (d *Demand) Far() bool { return d.Origin != "" }

// IsStatic reports whether the demand comes from the static list.
func (d *Demand) IsStatic() bool { return len(d.Members) > 0 && d.Members[0].Static }

// HasConsumers reports whether the demand has a member besides the static one. Replay requires
// that: two brokers that list the same queue statically would otherwise pass unconsumed messages
// back and forth.
func (d *Demand) HasConsumers() bool {
	return slices.ContainsFunc(d.Members, func(m Member) bool { return !m.Static })
}

// Named implements network.Namer.
func (d *Demand) Named() bool { return d.named > 0 }

// All implements network.ConsumerSet.
func (d *Demand) All(match func(message.ConsumerID) bool) bool {
	all := !slices.ContainsFunc(d.Members, func(m Member) bool { return m.Static || !match(m.ID) })
	d.Widened = d.Widened || all
	return all
}

// OwnVirtual reports whether any member has network.RemoteDemand.OwnVirtual.
func (d *Demand) OwnVirtual() bool { return d.ownVirtual > 0 }

// SoleSelector returns the selector of a demand that stands for exactly one client consumer, and
// otherwise "". There must be a member.
func (d *Demand) SoleSelector() string {
	if m := &d.Members[0]; d.Alone && !m.network {
		return m.selectors[0]
	}
	return ""
}

// join adds a member. parsed holds those of its selectors that the demand does not have yet.
func (d *Demand) join(m Member, parsed map[string]selectorset.Selector) {
	if !m.Static && !d.HasConsumers() {
		d.Widened = true // replay becomes possible
	}
	for _, text := range m.selectors {
		if d.Selectors.Add(text, parsed[text], m.Path) {
			d.Widened = true
		}
	}
	d.add(m)
}

// Describe summarizes the members for the local broker's Hopwire peers. routed means that the
// demand is a route. The caller sets Since, which belongs to the subscription.
func (d *Demand) Describe(routed bool) network.RemoteDemand {
	remote := network.RemoteDemand{Selectors: d.advertisedSelectors(), Routed: routed,
		OwnVirtual: routed && d.OwnVirtual(), Creator: d.Creator}
	if d.Dest.IsTopic() {
		return remote
	}
	if d.grouped > 0 && (routed || !d.mergesBridges()) {
		for i := range d.Members {
			remote.Groups.Join(d.Members[i].groups)
		}
	}
	remote.Others = max(0, d.consumers()-1)
	if !d.mergesBridges() { // in a ring, such a conduit would count itself
		remote.Others += d.others
	}
	remote.Others = min(remote.Others, network.MaxConsumers-1)
	return remote
}

// Prefetch returns network.RemoteDemand.Prefetch for a link that balances.
func (d *Demand) Prefetch() int {
	if d.unbalanced > 0 || d.mergesBridges() {
		return 0
	}
	return min(d.prefetch, network.MaxRoom)
}

// prefetchOf returns the prefetch of a remote consumer, or 0 if it cannot be balanced.
func prefetchOf(c *message.ConsumerInfo, remote network.RemoteDemand) int32 {
	if c.NetworkSubscription || remote.Prefetch > 0 {
		return int32(remote.Prefetch)
	}
	return min(max(1, c.PrefetchSize), network.MaxRoom)
}

// advertisedSelectors returns the members' selectors, or "" to accept every message. A topic needs
// no selectors, because its unwanted messages are not stranded anywhere. A conduit that merges
// bridges advertises none, because in a ring such conduits would pass a selector around for ever.
func (d *Demand) advertisedSelectors() network.Selectors {
	if d.Dest.IsTopic() || d.mergesBridges() || d.Selectors.Len() > network.MaxSelectors {
		return ""
	}
	return network.JoinSelectors(d.Selectors.Texts())
}

// mergesBridges reports whether a bridge's subscription is merged with members that lead elsewhere.
func (d *Demand) mergesBridges() bool { return len(d.Members) > 1 && d.networks > 0 && !d.Far() }

// ConsumerOptions are the options of a remote consumer that its network subscription takes over,
// as in ActiveMQ. They are fixed for the life of a subscription: when they change, the demand gets
// a new subscription, which is the only change that every kind of peer understands.
type ConsumerOptions struct {
	Exclusive bool
	Priority  int8
	Since     int64 // network.RemoteDemand.Since; 0 unless it competes for a queue
}

// outranks reports whether a queue prefers a consumer with o to one with other.
func (o ConsumerOptions) outranks(other ConsumerOptions) bool {
	switch {
	case (o.Since != 0) != (other.Since != 0):
		return o.Since != 0
	case o.Priority != other.Priority:
		return o.Priority > other.Priority
	case o.Priority == math.MaxInt8: // the newest takes the queue over
		return o.Since > other.Since
	}
	return o.Since < other.Since
}
