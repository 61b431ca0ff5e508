package sessions

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
)

// client is the part of a session that depends on the protocol of its client. It is a [Device] for
// MQTT, and a subscriber for the other protocols. Both embed the session, and call it for each step
// that they begin themselves. The session calls them back through this interface.
type client interface {
	// label names the session in the log.
	label() string
	// createDurable creates a durable subscription for a filter, and returns its name.
	createDurable(sub *Subscription, isPart bool) (name string)
	// setAside replaces d by an empty durable subscription as sub.Durable, and returns the name that d
	// has afterwards.
	setAside(sub *Subscription, d *dest.Durable) (name string)
	// willTopic returns the hash of the will's topic, for roaming.Claim.Will.
	willTopic() uint64
	// ended is called when the session has lost its subscriptions, and is about to be deleted.
	ended()

	// The next six methods are the steps of a move, in their order.

	// completeState adds the protocol's own fields to a session state.
	completeState(st *sessionState)
	// permits reports whether the session's user may take over a session state.
	permits(st *sessionState) bool
	// acceptLate merges a session state that arrives after the session has been opened.
	acceptLate(st *sessionState)
	// completePull adds the protocol's own fields to a pull that the successor is about to send.
	completePull(p *pull, to roaming.Route)
	// pulled is called on the session that has left, before it hands its messages over.
	pulled(p *pull)

	// The remaining methods let the session outlive its broker (kept.go and retire.go).

	// completeListing adds what a neighbour needs to continue a subscription.
	completeListing(x *holds, sub *Subscription)
	// acceptKept handles a session state with kept messages that arrives after the claim.
	acceptKept(st *sessionState)
	// prepareCopy is called before the kept messages of a listing are copied into listing.copy.
	prepareCopy(l *listing, k *dest.Kept)
	// standIn gives a session that has left the subscriptions whose kept messages it will hand over.
	standIn(backlogs []backlog, isNew bool)
	// completeYield prepares a session state that asks a neighbour to adopt the session. It adds what
	// the neighbour would otherwise learn from the client, and reports whether adoption is allowed.
	completeYield(st *sessionState) bool
	// adoptOffline makes the session the successor of latest, although its client is not connected.
	adoptOffline(cl *claim, latest *sessionState, resumed bool)
}
