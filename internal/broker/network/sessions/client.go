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
	// setAside gives a subscription an empty Durable in place of d, and returns the name that d has
	// afterwards.
	setAside(sub *Subscription, d *dest.Durable) (name string)
	// willTopic returns the value of roaming.Claim.Will.
	willTopic() uint64
	// ended is called when the session has lost its subscriptions, and is about to be deleted.
	ended()

	// These are the steps of a move, in their order.

	// completeOffer adds the client's own state to an offer that describes the session.
	completeOffer(o *offer)
	// permits reports whether the session's user may take an offer.
	permits(o *offer) bool
	// acceptLate handles an offer that comes after the claim; see session.onLateOffer.
	acceptLate(o *offer)
	// completePull adds to a pull that the successor is about to send.
	completePull(p *pull, to roaming.Route)
	// pulled is called on the session that has left, before it hands its messages over.
	pulled(p *pull)
	// arrived is called when the session has no source left.
	arrived()

	// These let the session outlive its broker; see kept.go and retire.go.

	// completeListing adds what a neighbour needs to continue a subscription.
	completeListing(x *holds, sub *Subscription)
	// acceptKept handles an offer of kept messages that comes after the claim.
	acceptKept(o *offer)
	// prepareCopy is called before the kept messages of a listing are copied into listing.copy.
	prepareCopy(l *listing, k *dest.Kept)
	// standIn gives a session that has left the subscriptions of some backlogs.
	standIn(backlogs []backlog, isNew bool)
	// completeYield adds to an offer what a successor would otherwise learn from the client. It
	// reports whether the session may be yielded.
	completeYield(o *offer) bool
	// adoptOffline makes the session the successor of latest, an offer of the claim, although its
	// client is not connected.
	adoptOffline(cl *claim, latest *offer, resumed bool)
}
