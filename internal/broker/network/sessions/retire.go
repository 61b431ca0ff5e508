package sessions

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A subscription outlives the broker that its subscriber has used last. Another broker adopts it
// without a client, as if the subscriber had connected there for a moment:
//
//   - A broker with Config.LastRun yields each subscription: it asks a neighbour to adopt it.
//   - When a broker is retired or replaced, its neighbours adopt what it has listed, with the
//     messages that they have kept. Their claims then leave one of these sessions, as after a
//     partition. For MQTT sessions this needs no roamingClients.
//
// The new connect time is only just above the old one, so that any later connection keeps the
// session.

const (
	// firstYield is the wait before a broker that is being removed first offers its sessions. It gives
	// the links time to open, and other brokers time to claim the sessions that they have already.
	firstYield = time.Second
	// nextYield is how long a neighbour may take to adopt the subscriptions.
	nextYield = 4 * time.Second
)

// yieldAfter asks a neighbour, after wait, to adopt the sessions that have no successor. Each round
// asks the next neighbour, because one may be leaving too, or be of a release that adopts nothing.
func (t *table) yieldAfter(wait time.Duration, round int) {
	t.rt.After(wait, func() {
		if t.rt.Stopping() {
			return
		}
		peers := t.network.Peers()
		if len(peers) == 0 {
			t.yieldAfter(firstYield, round)
			return
		}
		t.yieldAfter(nextYield, round+1)
		to := roaming.Route{Path: []message.BrokerID{peers[round%len(peers)]}}
		for _, id := range slices.Sorted(maps.Keys(t.byClientID)) {
			t.byClientID[id].yield(to)
		}
	})
}

func (s *session) yield(to roaming.Route) {
	h := &s.header
	// A client may have made a claim, and have gone before its broker has opened the session.
	hasSuccessor := h.left() && (h.Taken || s.departure.search == firstSearch)
	if s.conn != nil || hasSuccessor {
		return
	}
	st := &sessionState{ConnectTime: h.latest()}
	s.describe(st)
	if !s.client.completeYield(st) {
		return
	}
	for _, sub := range s.durableSubscriptions() {
		if !s.t.network.Carries(to.Broker(), sub.topic()) {
			return
		}
	}
	s.send(to, sessionMessage{Yield: st})
}

func (s *session) encodedOwner(sub *Subscription) string {
	if d := s.durable(sub.Durable); d != nil && d.Owner() != nil {
		return string(d.Owner().Encode())
	}
	return ""
}

// onYield adopts a session that a neighbour offers because that neighbour is about to be removed.
func (t *table) onYield(m *sessionMessage, from roaming.Route) {
	st := m.Yield
	st.from = from
	s := t.byClientID[m.ClientID]
	isOutdated := t.claims[m.ClientID] != nil || (s != nil && !s.precedes(st.ConnectTime))
	if !t.mayAdopt() || t.cfg.LastRun || isOutdated || !st.isReadableBy(from) {
		return
	}
	c := roaming.Claim{ClientID: m.ClientID, Login: m.Login}
	t.adoptOffline(&claim{Claim: c, states: []*sessionState{st}}, st)
}

// precedes reports whether the session knows of no connection that was made after a given time.
func (s *session) precedes(at roaming.ConnectTime) bool {
	return s.conn == nil && s.header.latest() <= at
}

// adoptOffline makes this broker's session the successor of latest, a state in the claim.
func (t *table) adoptOffline(cl *claim, latest *sessionState) {
	cl.ConnectTime = t.network.ConnectTimeAfter(latest.ConnectTime)
	s := t.byClientID[cl.ClientID]
	if s != nil && s.header.ConnectTime < latest.Born { // a clean start has ended s
		t.end(s)
		s = nil
	}
	resumed := s != nil
	if !resumed {
		s = t.create(cl.ClientID)
	}
	s.header.User = latest.User
	s.perms = nil
	s.client.adoptOffline(cl, latest, resumed)
	t.network.Flood(s.claim(), nil)
}

// mayContinue reports whether this broker may continue the sessions that a neighbour has listed.
// Without roamingClients, that holds only for MQTT, and only if the neighbour's store is gone.
func (d *directory) mayContinue(peer message.BrokerID) bool {
	return d.t.outlivesBrokers() || (d.t.isMQTT() && d.isGone(peer))
}

// adoptFrom continues the subscriptions of a neighbour that will not return with them.
func (t *table) adoptFrom(peer message.BrokerID) {
	d := &t.directory
	if !d.mayContinue(peer) || t.rt.Stopping() {
		return
	}
	if p := d.peers[peer]; p != nil && p.Outdated && d.isAbsent(peer) &&
		t.network.Directory().Peer(peer).Cause == network.LongAway {
		d.forget(peer) // the peer has been heard of since its list, and serves its subscribers itself
	}
	d.reviewSoon(peer)
	if !t.mayAdoptFrom(peer) {
		if t.mayAdopt() { // the hand-over has moved these sessions, but not what is kept here
			d.feedGroups(slices.DeleteFunc(d.listingsOf(peer), func(l *listing) bool { return !l.Left }))
		}
		return
	}
	var adopted []string
	all := d.listingsOf(peer)
	for _, listings := range bySession(all) {
		listings = slices.DeleteFunc(listings, func(l *listing) bool {
			return l.Subscribed == 0 || l.isBeingCopied() || !d.isKept(l) || t.mayBeOfOtherDevice(l)
		})
		if len(listings) == 0 || !t.adoptListings(listings) {
			continue
		}
		for _, l := range listings {
			adopted = append(adopted, d.subscriberOf(l).String())
		}
	}
	d.feedGroups(all)
	if len(adopted) > 0 {
		t.rt.Emit(event.Event{Kind: event.PeerRetired, Peer: d.peer(peer).Name, Of: string(peer),
			Count: int64(len(adopted)), Text: fmt.Sprintf("this broker continues %s that %s has had, such"+
				" as %s", plural.Of(len(adopted), "durable subscription"), d.peer(peer).Name, adopted[0])})
	}
}

// mayBeOfOtherDevice applies the rule of the first move (preview.go) to a listing: a session here
// that has never moved takes only the filters that it has itself.
func (t *table) mayBeOfOtherDevice(l *listing) bool {
	s := t.byClientID[l.ClientID]
	return s != nil && s.claim().IsSeparate && s.subscriptions[l.Device.Filter] == nil
}

// mayAdopt reports whether this broker can adopt subscriptions: it has a store, and allows them.
func (t *table) mayAdopt() bool { return t.rt.Persistent && !t.cfg.RejectsDurables }

// mayAdoptFrom is false for a neighbour that has run hopwire hand-over. That command leaves no
// subscription behind, so the listings are outdated ones from before this broker's own absence.
func (t *table) mayAdoptFrom(peer message.BrokerID) bool {
	return t.mayAdopt() && !t.network.Directory().HasHandedOver(peer)
}

// adoptListings adopts the session of some listings, and reports whether it had no successor. It
// copies the kept messages at once, because a broker that replaces the neighbour would drop them.
func (t *table) adoptListings(listings []*listing) (adopted bool) {
	l := listings[0]
	st := t.keptState(listings, nil)
	switch s := t.byClientID[l.ClientID]; {
	case t.isOccupied(l.ClientID, l.Login):
	case !l.Left && (s == nil || s.precedes(l.ConnectTime)):
		c := roaming.Claim{ClientID: l.ClientID, Login: l.Login}
		t.adoptOffline(&claim{Claim: c, kept: []*sessionState{st}}, st)
		return true
	case s != nil && !s.header.left():
		s.onLateKept(st)
	case s != nil && s.header.Born > l.ConnectTime:
		t.directory.dropEnded(new(s.claim()), roaming.Route{})
	case s != nil && !t.isMQTT() && s.header.ConnectTime > l.ConnectTime && !s.hasDefinitionOf(st):
		t.directory.setTaken(l) // the client has replaced that subscription
	default:
		s = t.standIn(listings, l.ConnectTime+1)
		t.network.Flood(s.claim(), nil) // the successor answers, and pulls again
	}
	return false
}

// hasDefinitionOf reports whether a subscriber's session has the topic and selector of st.
func (s *session) hasDefinitionOf(st *sessionState) bool {
	sub := s.subscriptions[jmsFilter]
	return sub != nil && definitionOf(sub) == definitionOf(st.Subscriptions[0])
}

// forgetRetired removes what is left of a retired neighbour whose subscriptions have been adopted.
func (d *directory) forgetRetired(peer message.BrokerID) {
	for _, kept := range d.peers[peer].spare {
		if !kept.IsUnneeded() || kept.InUse() || len(kept.Metadata.Ways) > 0 {
			continue
		}
		if kept.Size() == 0 {
			kept.Delete()
		} else { // it is still dropping its messages
			d.t.rt.After(drainPoll, func() { d.reviewLater(peer) })
		}
	}
	for _, l := range d.listingsOf(peer) {
		isStillKept := slices.ContainsFunc(d.keptFor(l), func(x *dest.Durable) bool {
			return x.Metadata.Peer == peer
		})
		awaitsAdoption := !l.Taken && l.Subscribed != 0 && len(d.keptFor(l)) > 0 && d.t.mayAdoptFrom(peer)
		if !awaitsAdoption && !isStillKept {
			d.remove(l)
		}
	}
}

// feedGroups gives shared subscriptions the messages that were kept for their members on a lost
// neighbour. A broker with one peer does not know that peer's shared subscriptions, and has relied
// on the peer to pass the messages to them.
func (d *directory) feedGroups(listings []*listing) {
	members := map[string][]*listing{}
	for _, l := range listings {
		if l.Group != "" && !l.Fed && (l.Forgotten || d.isAbsent(l.peer)) {
			members[l.Group] = append(members[l.Group], l)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		to := d.t.dests.FindDurable(message.SharedClientID, name)
		if to == nil || to.Copying {
			continue
		}
		isUnfed := func(m *message.Message) bool { return !slices.Contains(network.FedGroups(m), name) }
		first := slices.MinFunc(members[name], func(a, b *listing) int {
			return cmp.Compare(a.After, b.After)
		})
		to.CopyBacklog(dest.Kept{In: d.keptFor(first), After: first.After, Wanted: isUnfed,
			Copied: func() { d.setFed(members[name]) }})
	}
}

func (d *directory) setFed(listings []*listing) {
	for _, l := range listings {
		l.Fed = true
	}
	d.t.journal.WhenAllDurable(func() { // a crash before this write repeats the copy
		for _, l := range listings {
			if d.isListed(l) {
				d.putListing(l)
				d.reviewLater(l.peer)
			}
		}
	})
}
