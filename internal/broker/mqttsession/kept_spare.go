package mqttsession

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A network durable subscription goes on collecting for an absent neighbour whose subscribers have
// moved away. If all of them have, its messages are spare copies, which never become dead letters.
// Once each has also taken its kept messages, they are dropped.
//
// The bridge's sum of the neighbour's subscribers shows that the directory lacks none of them. A
// subscription that is made later is missing from both. So nothing is dropped once a claim shows
// that the neighbour still runs, or has a subscription that is not listed here.

// dropDelay is how long after a change of links nothing is dropped, so that such claims can come.
const dropDelay = 3 * time.Second

// need is what the subscribers on an absent neighbour need of a network durable subscription.
type need int

const (
	needsNothing  need = iota
	needsMessages      // they have other copies of most messages
	needsAll
)

// spareReview is the state of the directory's reviews.
type spareReview struct {
	isDue   bool
	delay   loop.Timer      // set during dropDelay
	recheck loop.Timer      // set while the subscriptions of a retired neighbour are being emptied
	changed []*dest.Durable // those that the last review has found not to need all
}

// holdDrops stops the dropping for dropDelay.
func (d *directory) holdDrops() {
	if d.t.network.Scope() != roaming.Clients {
		return
	}
	r := &d.review
	loop.Stop(&r.delay)
	r.delay = d.t.rt.After(dropDelay, func() {
		r.delay = nil
		d.reviewSoon()
	})
	d.reviewSoon()
}

func (d *directory) reviewSoon() {
	if d.review.isDue || d.t.network.Scope() != roaming.Clients {
		return
	}
	d.review.isDue = true
	d.t.rt.Soon(func() {
		d.review.isDue = false
		if !d.t.rt.Stopping() {
			d.reviewSpares()
		}
	})
}

func (d *directory) reviewSpares() {
	before := d.review.changed
	d.review.changed = nil
	found := map[*dest.Durable]bool{}
	for _, peer := range slices.Sorted(maps.Keys(d.peers)) {
		if !d.isAbsent(peer) || len(d.peers[peer].listings) == 0 {
			continue
		}
		mayDrop := d.isGone(peer) || (d.review.delay == nil && !d.peers[peer].Outdated)
		all, needs := d.needsOf(peer)
		for _, kept := range all {
			if n := d.needOfOverlapping(kept, needs); n != needsAll {
				found[kept] = true
				d.review.changed = append(d.review.changed, kept)
				kept.SetSpareAfter(1)
				kept.SetUnneeded(n == needsNothing && mayDrop)
			}
		}
		d.forgetIfRetired(peer, all)
	}
	for _, kept := range before {
		if !found[kept] {
			kept.SetSpareAfter(0)
			kept.SetUnneeded(false)
		}
	}
}

// isGone reports whether a neighbour is retired for another reason than a long absence, after which
// it may still be running.
func (d *directory) isGone(peer message.BrokerID) bool {
	p := d.t.network.Directory().Peer(peer)
	return p.State == network.PeerRetired && p.Cause != network.LongAway
}

// needsOf returns the network durable subscriptions of a neighbour's listings, and what the
// subscribers of exactly their topics need.
func (d *directory) needsOf(peer message.BrokerID) ([]*dest.Durable, map[*dest.Durable]need) {
	subscribers := map[message.Destination][]network.DurableKey{}
	byTopic := map[message.Destination]need{}
	for l := range d.peers[peer].listings {
		for _, topic := range (message.Destination{Kind: message.Topic, Name: l.Topic}).Split() {
			subscribers[topic] = append(subscribers[topic], parseSessionID(l.ClientID))
			byTopic[topic] = max(byTopic[topic], l.need())
		}
	}
	var all []*dest.Durable
	needs := map[*dest.Durable]need{}
	for _, topic := range slices.SortedFunc(maps.Keys(byTopic), message.Destination.Compare) {
		for _, kept := range d.t.dests.NetworkDurablesOn(topic) {
			m := &kept.Metadata
			if m.Peer == peer && kept.Dest.Name == topic && m.Members == network.SumOf(subscribers[topic]) {
				all = append(all, kept)
				needs[kept] = byTopic[topic]
			}
		}
	}
	return all, needs
}

func (l *listing) need() need {
	switch {
	case l.Taken:
		return needsNothing
	case l.Left || l.copy != nil:
		return needsMessages
	}
	return needsAll
}

// needOfOverlapping considers all subscriptions toward one peer that share topics with kept,
// because only one of them stores each message.
func (d *directory) needOfOverlapping(kept *dest.Durable, needs map[*dest.Durable]need) need {
	highest := needsNothing
	for _, other := range d.t.dests.NetworkDurablesOn(kept.Dest.Name) {
		n, isKnown := needs[other]
		if other.Metadata.Peer != kept.Metadata.Peer {
			continue
		}
		if !isKnown {
			return needsAll
		}
		highest = max(highest, n)
	}
	return highest
}

// noteClaim learns from a claim whether the listings of a neighbour are still complete.
func (d *directory) noteClaim(c *roaming.Claim, from roaming.Route) {
	if d.t.network.Scope() != roaming.Clients {
		return
	}
	if c.For == d.t.rt.ID && from.Flooded { // the sender takes this broker for absent
		d.t.network.Answer(from, roaming.Claim{ClientID: c.ClientID, State: roaming.Left})
	}
	sender := from.Broker()
	var isListedFor bool
	for _, l := range d.byClientID[c.ClientID] {
		isListedFor = isListedFor || l.peer == c.For
		if l.peer == sender && c.State != roaming.Left && c.User == "" && c.Stamp > l.Stamp {
			l.Stamp = c.Stamp // the neighbour lists a subscription only when it arrives
			d.putListing(l)
		}
	}
	d.setOutdated(sender)
	if !isListedFor {
		d.setOutdated(c.For)
	}
}

// setOutdated records that an absent neighbour may have more subscriptions than it has listed.
func (d *directory) setOutdated(peer message.BrokerID) {
	if p := d.peers[peer]; p != nil && !p.Outdated && d.isAbsent(peer) {
		p.Outdated = true
		d.putPeer(peer)
		d.reviewSoon()
	}
}

// setTaken records that no kept message is needed for a listing any more.
func (d *directory) setTaken(l *listing) {
	l.copy = nil
	switch {
	case d.byClientID[l.ClientID][l.key()] != l:
	case l.Forgotten:
		d.remove(l)
	case d.isAbsent(l.peer):
		l.Taken = true
		d.putListing(l)
		d.reviewSoon()
	}
}

// resetTaken is for a neighbour that begins its list, and so gets its messages again.
func (d *directory) resetTaken(peer message.BrokerID) {
	for _, l := range d.listingsOf(peer) {
		if !l.Forgotten {
			l.copy = nil
		}
		if l.Taken {
			l.Taken = false
			l.After = d.t.rt.Sequence() // the subscriber's later broker has got the earlier ones
			d.putListing(l)
		}
	}
}
