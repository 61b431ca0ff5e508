package session

import (
	"slices"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A requester that fails over has its consumer on two brokers, until the old broker notices. A
// neighbour of both sends the replies to the broker on which the consumer has opened last. Under a
// TTL, the old broker may never hear of the new one, and could not pass the replies on.
// If the neighbour cannot tell which consumer is the later one, both share the replies.

// requester is the consumer of a temporary queue's owner, if that is connected to the peer itself.
type requester struct {
	id     message.ConsumerID
	opened period
	// isTrusted is required to win replies, because anyone can read the owner's id in a ReplyTo.
	isTrusted bool
	// movedTo lists the peers on which the consumer has opened later. It outlasts their links.
	movedTo []message.BrokerID
}

// noteRequester is called for a new consumer, with the peer's time of its advisory. The arrival of
// the advisory says little, because a busy link delays it.
func (s *Session) noteRequester(id message.ConsumerID, advertised int64) {
	for _, d := range s.table.OfConsumer(id) {
		if d.Dest.Kind != message.TempQueue || id.Connection != d.Dest.TempOwner() {
			continue
		}
		d.requester = &requester{id: id, opened: s.clock.when(s, advertised),
			isTrusted: s.group.local.Trusts(s.channel)}
		if len(s.durables.replayed) == 0 { // A new link lists consumers of any age.
			d.requester.opened.earliest = longAgo
		}
		for _, other := range s.group.byDemand[d.Dest] {
			for _, x := range other.table.OfConsumer(id) {
				if x.requester != nil && x.requester.id == id && other.peer.ID != s.peer.ID {
					x.noteMove(d)
					d.noteMove(x)
				}
			}
		}
	}
}

// noteMove records a move if the requester of x has certainly opened after that of d.
func (d *demandSub) noteMove(x *demandSub) {
	isLater := x.requester.opened.earliest > d.requester.opened.latest
	if isLater && x.requester.isTrusted && !d.yieldsTo(x) {
		d.requester.movedTo = append(d.requester.movedTo, x.session.peer.ID)
	}
}

// yieldsTo reports whether the requester of d has moved to the peer of x.
func (d *demandSub) yieldsTo(x *demandSub) bool {
	// Comparing the times keeps subscriptions from yielding in a circle, even if a clock has jumped.
	return x.requester != nil && x.requester.isTrusted &&
		x.requester.opened.latest > d.requester.opened.latest &&
		slices.Contains(d.requester.movedTo, x.session.peer.ID)
}

// requesterHasMoved reports whether another subscription takes a reply to the same consumer, which
// has connected to that subscription's peer later.
func (d *demandSub) requesterHasMoved(c network.Candidate) bool {
	old := d.requester
	if old == nil || len(d.session.table.OfConsumer(old.id)) == 0 {
		return false
	}
	if c.Underway() { // No other route takes a message that has its target.
		return false
	}
	for _, s := range d.session.group.byDemand[d.Dest] {
		for _, x := range s.table.OfConsumer(old.id) {
			if d.yieldsTo(x) && x.State == demand.Active && x.decideAlone(c).Outcome == message.Deliver {
				return true
			}
		}
	}
	return false
}
