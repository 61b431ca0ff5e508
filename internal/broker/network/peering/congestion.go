package peering

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/groups"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A peer that has no space keeps its idle consumers, so its credit stays high. This file leaves the
// messages of a queue to other subscribers while the bridge reports that the peer is congested.
// Those subscribers are its rivals.
//
// A message that no rival wants crosses as usual. So does every message of an exclusive consumer,
// or of a group that has an owner: they must wait for that consumer wherever they are.

// rivalCheck is how soon a congested bridge reconsiders a message that it has left to another
// subscriber. That subscriber may have become busy before it took the message.
const rivalCheck = time.Second

// rivalry says whether a subscriber other than the congested bridge wants an entry, and has room.
type rivalry uint8

const (
	noRival rivalry = iota
	busyRival
	freeRival // another subscriber wants the entry and has room now
)

func (n *subscription) congestion(d *dest.Destination, m *message.Message) network.Congestion {
	if n.congestible == nil || d == nil {
		return network.Uncongested
	}
	return n.congestible.Congestion(d.Name, m.Persistent)
}

// AwaitsPeer implements ingress.Peering.
func (Hooks) AwaitsPeer(d *dest.Destination, peer message.BrokerID) bool {
	const persistent = true
	return slices.ContainsFunc(d.Queue.Cursors(), func(c *queue.Cursor) bool {
		n, isBridge := c.Sub.(*subscription)
		return isBridge && n.sub.Peer == peer && n.congestible != nil &&
			n.congestible.Congestion(d.Name, persistent) != network.Uncongested
	})
}

// yields reports whether the subscription's peer is congested, and another subscriber should take
// an entry instead.
func (n *subscription) yields(d *dest.Destination, e *queue.Entry, now time.Duration) bool {
	congestion := n.congestion(d, e.Message)
	switch {
	case congestion == network.Uncongested:
		return false
	case e.Message.GroupID != "":
		// A message with a JMSXGroupID never tests whether a full peer has space again, because it cannot
		// be taken back. A claimed entry has already given its group an owner.
		return !e.Held() && n.startsGroup(d, e) && n.bestRival(d, e, now) == freeRival
	case congestion == network.DueForProbe:
		return false
	}
	rival := n.bestRival(d, e, now)
	// The first messages that were taken back from a full peer make a rival busy, and the rest must
	// not return to the peer. If much more than a window is pending, the subscription forwards again.
	// It would otherwise read a whole backlog from the store, only to refuse each message.
	mayBeTakenBack := congestion == network.Blocked &&
		d.Queue.Pending() <= int64(n.window()+deepBacklog)
	return rival == freeRival || (rival == busyRival && mayBeTakenBack)
}

// startsGroup reports whether the group of an entry has no owner.
func (n *subscription) startsGroup(d *dest.Destination, e *queue.Entry) bool {
	direction := groups.DirectionOf(d, n.sub, e)
	if direction == groups.Unordered {
		return d.Queue.GroupOwner(e.Message.GroupID) == nil
	}
	return direction == groups.Unowned
}

func (n *subscription) bestRival(d *dest.Destination, e *queue.Entry, now time.Duration) rivalry {
	if d.Queue.ExclusiveOwner() != nil {
		return noRival
	}
	best := noRival
	for _, c := range d.Queue.Cursors() {
		hasAsked := false
		switch x := c.Sub.(type) {
		case dest.Consumer:
			hasAsked = e.Held() && x.Capacity(d).Asked // a pulling consumer has no room between its pulls
		case *subscription:
			if !n.mayYieldTo(x, d, e) {
				continue
			}
		default:
			continue
		}
		if !c.Wants(e, now) {
			continue
		}
		if hasAsked || c.HasRoom(now) {
			return freeRival
		}
		best = busyRival
	}
	return best
}

// mayYieldTo reports whether another bridge's subscription is a way around the congestion.
func (n *subscription) mayYieldTo(other *subscription, d *dest.Destination, e *queue.Entry) bool {
	sharesBroker := other.sub.Peer == n.sub.Peer ||
		other.sub.ConsumersBroker() == n.sub.ConsumersBroker()
	// The dispatch decision assumes that a held entry has had its idle report. Once requeued, a
	// message that came from a peer may need a new report before the other bridge takes it.
	mayNeedReport := e.Held() && len(e.Message.BrokerPath) > 0
	return !sharesBroker && !mayNeedReport && other.congestion(d, e.Message) == network.Uncongested
}

// HasFreeRival implements bridge.Local. It is false for a message with a JMSXGroupID, because the
// peer may have accepted earlier messages of that group.
func (p *Peering) HasFreeRival(id message.ConsumerID, ref message.EntryRef) bool {
	n := p.subs.byID[id]
	d := p.dests.Find(ref.Destination)
	if n == nil || d == nil || d.Queue == nil {
		return false
	}
	e := d.Queue.HeldEntry(ref.Seq)
	return e != nil && e.Message.GroupID == "" && n.bestRival(d, e, p.rt.Mono()) == freeRival
}
