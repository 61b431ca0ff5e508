package sessions

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A network durable subscription goes on collecting for an absent neighbour whose subscribers have
// moved away. If all of them have moved, its messages are spare copies, which never become dead
// letters. Once each subscriber has also taken its kept messages, the spare copies are dropped.
//
// The bridge records the neighbour's subscribers in network.DurableMetadata.Members, which shows
// that the directory lacks none of them. A subscription that is made later is missing from both
// records. So nothing is dropped once a claim shows that the neighbour still runs, or has a
// subscription that is not listed here.

const (
	// dropDelay is how long after a change of links no kept message is dropped, so that claims can
	// show that an absent neighbour still runs.
	dropDelay = 3 * time.Second
	// reviewDelay batches changes of listings, because reviewSpares reads all of a neighbour's.
	reviewDelay = 200 * time.Millisecond
	// allSpare is a time before any message arrived, so SetSpareAfter treats all as spare copies.
	allSpare = 1
)

// need is what the subscribers on an absent neighbour need of a network durable subscription.
type need int

const (
	needsNothing need = iota
	needsSpares       // the subscribers have moved, but their new brokers may lack a message
	needsAll
)

// spareReview schedules reviewSpares, which decides whether kept messages are still needed.
type spareReview struct {
	due   map[message.BrokerID]bool // the neighbours of the next review
	timer loop.Timer                // set while a review waits for reviewDelay
	delay loop.Timer                // set during dropDelay
	// withSpares has the neighbours for which messages are kept although their subscribers have moved.
	withSpares map[message.BrokerID]bool
}

// holdDrops keeps messages whose subscribers have moved from being dropped for the next dropDelay.
func (d *directory) holdDrops() {
	if !d.t.outlivesBrokers() {
		return
	}
	r := &d.review
	if r.delay == nil {
		for _, peer := range slices.Sorted(maps.Keys(r.withSpares)) {
			d.stopDrops(peer)
		}
	}
	loop.Stop(&r.delay)
	r.delay = d.t.rt.After(dropDelay, func() {
		r.delay = nil
		for peer := range r.withSpares {
			d.reviewLater(peer)
		}
	})
}

func (d *directory) stopDrops(peer message.BrokerID) {
	for _, kept := range d.peers[peer].spare {
		kept.SetUnneeded(kept.IsUnneeded() && d.isGone(peer))
	}
}

// reviewSoon schedules reviewSpares at once, after a change of a neighbour's link or state.
func (d *directory) reviewSoon(peer message.BrokerID) {
	if d.markDue(peer) {
		d.t.rt.Soon(d.reviewDue)
	}
}

// reviewLater schedules reviewSpares after reviewDelay, when a neighbour's listings have changed.
func (d *directory) reviewLater(peer message.BrokerID) {
	if r := &d.review; d.markDue(peer) && r.timer == nil {
		r.timer = d.t.rt.After(reviewDelay, func() {
			r.timer = nil
			d.reviewDue()
		})
	}
}

func (d *directory) markDue(peer message.BrokerID) bool {
	if d.peers[peer] == nil || !d.mayContinue(peer) {
		return false
	}
	d.review.due[peer] = true
	return true
}

func (d *directory) reviewDue() {
	due := slices.Sorted(maps.Keys(d.review.due))
	clear(d.review.due)
	for _, peer := range due {
		if !d.t.rt.Stopping() {
			d.reviewSpares(peer)
		}
	}
}

// reviewSpares tells each network durable subscription toward a neighbour whether its messages are
// needed, are only spare copies, or may be dropped.
func (d *directory) reviewSpares(peer message.BrokerID) {
	p := d.peers[peer]
	var needs map[*dest.Durable]need
	own := d.listingsByTopic(peer)
	if len(own) > 0 {
		needs = d.needsOf(peer)
	}
	before := p.spare
	p.spare = nil
	mayDrop := d.isGone(peer) || (d.review.delay == nil && !p.Outdated)
	isSpare := map[*dest.Durable]bool{}
	for _, kept := range slices.SortedFunc(maps.Keys(needs), byNumber) {
		if own[kept.Dest.Name] == nil { // the other table's directory reviews this topic
			continue
		}
		if n := d.needOfOverlapping(kept, needs); n != needsAll {
			isSpare[kept] = true
			p.spare = append(p.spare, kept)
			kept.SetSpareAfter(allSpare)
			kept.SetTaken(n == needsNothing)
			kept.SetUnneeded(n == needsNothing && mayDrop)
		}
	}
	for _, kept := range before {
		if !isSpare[kept] {
			kept.SetSpareAfter(0)
			kept.SetTaken(false)
			kept.SetUnneeded(false)
		}
	}
	if len(p.spare) > 0 {
		d.review.withSpares[peer] = true
	} else {
		delete(d.review.withSpares, peer)
	}
	if d.isAbsent(peer) && !d.t.network.IsKnown(peer) {
		d.forgetRetired(peer)
	}
}

// isGone reports whether a neighbour is retired for another reason than a long absence, after which
// it may still be running.
func (d *directory) isGone(peer message.BrokerID) bool {
	p := d.t.network.Directory().Peer(peer)
	return p.State == network.PeerRetired && p.Cause != network.LongAway
}

// needsOf returns the network durable subscriptions toward a neighbour whose subscribers are all
// listed and have all moved, each with what its subscribers still need of it.
func (d *directory) needsOf(peer message.BrokerID) map[*dest.Durable]need {
	subscribers := map[message.Destination][]listedSubscriber{}
	byTopic := map[message.Destination]need{}
	for _, of := range []*directory{d, d.sibling} {
		for topic, listings := range of.listingsByTopic(peer) {
			for _, l := range listings {
				subscribers[topic] = append(subscribers[topic],
					listedSubscriber{of.subscriberOf(l), l.heardAt})
				byTopic[topic] = max(byTopic[topic], of.needOf(l))
			}
		}
	}
	needs := map[*dest.Durable]need{}
	for topic, n := range byTopic {
		if n == needsAll {
			continue
		}
		sums := d.expectedSums(peer, subscribers[topic])
		for _, kept := range d.t.dests.NetworkDurablesOn(topic) {
			m := &kept.Metadata
			if m.Peer == peer && kept.Dest.Name == topic && slices.Contains(sums, m.Members) {
				needs[kept] = n
			}
		}
	}
	return needs
}

// listedSubscriber is a durable subscription on a neighbour, and when this broker heard of it.
type listedSubscriber struct {
	key     network.DurableKey
	heardAt time.Duration
}

// expectedSums returns checksums of the listed subscribers. If DurableMetadata.Members is among
// them, the directory lacks none of the subscribers that the bridge to the neighbour knew.
func (d *directory) expectedSums(peer message.BrokerID,
	listed []listedSubscriber) []network.SubscriberSum {
	slices.SortFunc(listed, func(a, b listedSubscriber) int {
		return cmp.Or(cmp.Compare(a.heardAt, b.heardAt),
			cmp.Compare(a.key.ClientID, b.key.ClientID), cmp.Compare(a.key.Name, b.key.Name))
	})
	keys := make([]network.DurableKey, len(listed))
	for i, l := range listed {
		keys[i] = l.key
	}
	sums := network.RunningSums(keys)
	if !d.isGone(peer) {
		return sums[len(keys):]
	}
	// The bridge may have been down while the neighbour listed its latest subscribers over the link
	// in the other direction. A retired neighbour will never tell the bridge about them.
	return sums[1:]
}

// listingsByTopic returns the listings of a neighbour if that is absent, and else none.
func (d *directory) listingsByTopic(peer message.BrokerID) map[message.Destination][]*listing {
	if d.peers[peer] == nil || !d.isAbsent(peer) {
		return nil
	}
	all := map[message.Destination][]*listing{}
	for l := range d.peers[peer].listings {
		for _, topic := range (message.Destination{Kind: message.Topic, Name: l.Topic}).Split() {
			all[topic] = append(all[topic], l)
		}
	}
	return all
}

func (d *directory) subscriberOf(l *listing) network.DurableKey {
	if l.Group != "" {
		return network.DurableKey{ClientID: message.SharedClientID, Name: l.Group}
	}
	if d.t.isMQTT() {
		return network.DurableKey{ClientID: l.ClientID,
			Name: DurableName(l.Device.Filter, max(1, l.Device.QoS))}
	}
	return parseSessionID(l.ClientID)
}

// HadLeft implements dest.Moves. It is called on the table of MQTT sessions.
func (t *table) HadLeft(subscriber network.DurableKey, peer message.BrokerID, wall int64) bool {
	d := &t.directory
	id := subscriber.ClientID
	if mayFollow(subscriber) {
		d = d.sibling
		id = sessionID(subscriber)
	}
	for _, l := range d.byClientID[id] {
		if l.peer == peer && l.Left && l.leftAt < wall && d.subscriberOf(l) == subscriber {
			return true
		}
	}
	return false
}

func (d *directory) needOf(l *listing) need {
	switch {
	case l.Group != "" && !l.Fed: // no session takes a shared subscription's messages
		return needsAll
	case l.Taken && d.t.isMQTT() && !d.isGone(l.peer):
		return needsSpares // a device adds filters without a claim, so its listings may lack some
	case l.Taken:
		return needsNothing
	case l.Left || l.copy != nil:
		return needsSpares
	}
	return needsAll
}

// needOfOverlapping returns the highest need of the network durable subscriptions toward kept's
// peer that share topics with kept, because only one of them stores each message.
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
	if !d.t.outlivesBrokers() {
		return
	}
	if c.For == d.t.rt.ID && from.Flooded { // the sender believes that this broker is absent
		d.t.network.Answer(from, roaming.Claim{ClientID: c.ClientID, State: roaming.Left})
	}
	sender := from.Broker()
	var isListedFor bool
	for _, l := range d.byClientID[c.ClientID] {
		isListedFor = isListedFor || l.peer == c.For
		isSameSession := l.Login == c.Login && l.ConnectTime >= c.Born
		isOfSender := l.peer == sender && isSameSession
		if isOfSender && c.State != roaming.Left && c.User == "" && c.ConnectTime > l.ConnectTime {
			l.ConnectTime = c.ConnectTime // a mere connect sends no new listing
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
		d.stopDrops(peer)
	}
}

// setTaken records that no kept message is needed for a listing any more.
func (d *directory) setTaken(l *listing) {
	l.copy = nil
	switch {
	case !d.isListed(l):
	case !d.canAnswerClaim(l): // the messages stay for the neighbour, and for later sessions here
	case l.Forgotten:
		d.remove(l)
	case d.isAbsent(l.peer):
		l.Taken = true
		d.putListing(l)
		d.reviewLater(l.peer)
		d.sibling.reviewLater(l.peer)
	}
}

// resetTaken clears Taken and Fed when a neighbour begins its list, and so gets its messages again.
func (d *directory) resetTaken(peer message.BrokerID) {
	for _, l := range d.listingsOf(peer) {
		if !l.Forgotten {
			l.copy = nil
		}
		if l.Taken || l.Fed {
			l.Taken = false
			l.Fed = false
			l.After = d.t.rt.Sequence() // the subscriber's later broker has got the earlier messages
			d.putListing(l)
		}
	}
}
