package sessions

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// While a subscription's broker is absent, its neighbours keep its messages in their network
// durable subscriptions. These messages belong to the subscription, so with roamingClients each
// neighbour is a further source, and answers a claim with what its directory says. Here the
// subscription's broker c is absent, a is its neighbour, and the subscriber comes to b:
//
//	b -> all  claim
//	a -> b    kept        an offer that changes nothing on a
//	b -> a    pull(Only)  a copies the messages into a part, of a session that has left
//
// The rest is an ordinary move. b pulls only when a knows the new subscription, so b gets each of
// a's messages either from that part or directly. A neighbour that loses its link after the claim
// looks for the successor itself, as a session that has left does.

// standInStamp is the stamp of a session of Subscribers that exists only to hand kept messages
// over. It is above someStamp, and below that of any connection.
const standInStamp roaming.ConnectTime = 2

// backlog is the messages that this broker keeps for one subscription of an absent neighbour.
type backlog struct {
	listing *listing
	sub     *Subscription
}

// keptListings returns the listings of a session whose messages wait here for an absent neighbour,
// oldest first.
func (d *directory) keptListings(clientID, login string) []*listing {
	return withLogin(d.keptOfAnyLogin(clientID), login)
}

func withLogin(all []*listing, login string) []*listing {
	return slices.DeleteFunc(all, func(l *listing) bool { return l.Login != login })
}

func (d *directory) keptOfAnyLogin(clientID string) (all []*listing) {
	for _, l := range d.byClientID[clientID] {
		if d.isKept(l) {
			all = append(all, l)
		}
	}
	slices.SortFunc(all, func(a, b *listing) int {
		return cmp.Or(cmp.Compare(a.ConnectTime, b.ConnectTime), cmp.Compare(a.peer, b.peer),
			compareListings(a, b))
	})
	return all
}

// isKept reports whether a listing's messages wait here, and are offered to its successor.
func (d *directory) isKept(l *listing) bool {
	return d.isOffered(l) && (l.Forgotten || d.isAbsent(l.peer)) && d.hasBacklog(l)
}

// hasBacklog reports whether this broker keeps messages for a listing that no successor has taken.
func (d *directory) hasBacklog(l *listing) bool {
	return !l.Taken && d.isListed(l) && len(d.keptFor(l)) > 0
}

// isOffered reports whether a listing says enough for an offer to a claim. A subscriber's claim
// names its subscription, but the connect of a device names no filter; see failover.go.
func (d *directory) isOffered(l *listing) bool {
	return !d.t.isMQTT() || (d.t.outlivesBrokers() && l.Device.Filter != "")
}

// bySession divides listings into those that make one offer: the filters that a session has had on
// one neighbour, with one stamp.
func bySession(listings []*listing) (sessions [][]*listing) {
	type key struct {
		clientID, login string
		source          source
	}
	index := map[key]int{}
	for _, l := range listings {
		k := key{l.ClientID, l.Login, l.source(l.peer)}
		if l.Device.Filter == "" {
			sessions = append(sessions, []*listing{l})
		} else if i, ok := index[k]; ok {
			sessions[i] = append(sessions[i], l)
		} else {
			index[k] = len(sessions)
			sessions = append(sessions, []*listing{l})
		}
	}
	return sessions
}

// isBeingCopied reports whether a part is getting the listing's messages.
func (l *listing) isBeingCopied() bool { return l.copy != nil && !l.copy.Dest.Gone }

// source returns the name that the listing's messages have as a source on a broker.
func (l *listing) source(on message.BrokerID) source {
	return source{Broker: on, ConnectTime: max(l.ConnectTime, someStamp), Kept: true}
}

// subscription returns what the listing stands for, or nil if its neighbour has not said that.
func (l *listing) subscription() *Subscription {
	if l.Subscribed == 0 {
		return nil
	}
	if l.Device.Filter != "" {
		return l.deviceSubscription()
	}
	return &Subscription{Filter: jmsFilter, QoS: 1, Topic: l.Topic, Selector: l.Selector,
		NoLocal: l.NoLocal, Durable: parseSessionID(l.ClientID).Name, ConnectTime: l.Subscribed}
}

// keptOffer describes an element of bySession. A neighbour before 0.6.0 lists only the topic. The
// offer then assumes wanted, the subscription that the client asks for. The result is nil if wanted
// is nil too, or is for another topic.
func (t *table) keptOffer(listings []*listing, wanted *Subscription) *offer {
	o := t.newKeptOffer(listings[0])
	for _, l := range listings {
		sub := l.subscription()
		if sub == nil && wanted != nil && wanted.Topic == l.Topic {
			sub = wanted.portable()
			sub.ConnectTime = l.ConnectTime
		}
		if sub == nil {
			return nil
		}
		o.addBacklog(l, sub)
	}
	return o
}

// newKeptOffer returns an offer for the session of a listing, still without subscriptions.
func (t *table) newKeptOffer(l *listing) *offer {
	o := &offer{ConnectTime: l.ConnectTime, Taken: l.Left, User: l.User,
		Sources: []source{l.source(t.rt.ID)}}
	if t.isMQTT() {
		o.Born = min(l.Device.Born, l.ConnectTime)
		o.Expiry = l.Device.Expiry
		o.Owners = map[string]string{}
		o.Partial = true
		return o
	}
	o.Expiry = Never
	o.Owner = l.Owner
	o.Marks = true
	o.Lost = t.directory.sinceLost(l.peer)
	if !l.Forgotten {
		o.For = l.peer
	}
	return o
}

// addBacklog adds the subscription that a listing's messages belong to.
func (o *offer) addBacklog(l *listing, sub *Subscription) {
	o.Subscriptions = append(o.Subscriptions, sub)
	o.backlogs = append(o.backlogs, backlog{l, sub})
	if o.Owners != nil && l.Owner != "" {
		o.Owners[sub.Filter] = l.Owner
	}
}

// ownKeptOffers returns what this broker keeps for the session of a claim that it has made itself.
func (t *table) ownKeptOffers(cl *claim) (all []*offer) {
	for _, listings := range bySession(t.directory.keptListings(cl.ClientID, cl.Login)) {
		if o := t.keptOffer(listings, cl.wanted); o != nil {
			all = append(all, o)
		}
	}
	return all
}

// offerKept answers the claim of a later connection than those of the absent neighbours.
func (t *table) offerKept(c *roaming.Claim, to roaming.Route) {
	if !t.outlivesBrokers() || c.State == roaming.Left || t.takesNoPart() {
		return
	}
	t.directory.dropEnded(c, to)
	isCarried := func(sub *Subscription) bool { return t.network.Carries(to.Path[0], sub.topic()) }
	for _, listings := range bySession(t.directory.keptListings(c.ClientID, c.Login)) {
		l := listings[0]
		o := t.keptOffer(listings, nil)
		// The neighbour itself may be reachable by a detour, which its messages take too.
		if o == nil || to.Broker() == l.peer || !o.isReadableBy(to) {
			continue
		}
		if c.ConnectTime > l.ConnectTime && slices.ContainsFunc(o.Subscriptions, isCarried) {
			t.send(to, note{ClientID: c.ClientID, Login: c.Login, Kept: o})
		} else if t.isMQTT() && c.State == roaming.Connecting { // the stamp that it has to outbid
			t.network.Answer(to, roaming.Claim{ClientID: c.ClientID, Login: c.Login,
				State: roaming.Left, ConnectTime: l.ConnectTime})
		}
	}
}

// seekSuccessors is for a neighbour that has become absent. Its subscribers may be elsewhere
// already.
func (t *table) seekSuccessors(peer message.BrokerID) {
	var asked []string
	for _, listings := range bySession(t.directory.listingsOf(peer)) {
		l := listings[0]
		if !t.directory.isOffered(l) || t.isOccupied(l.ClientID, l.Login) {
			continue
		}
		s := t.byClientID[l.ClientID]
		if s == nil || s.header.left() || s.header.ConnectTime <= l.ConnectTime {
			asked = append(asked, l.ClientID)
		} else if o := t.keptOffer(listings, nil); o != nil && !l.Taken && t.claims[l.ClientID] == nil {
			s.onLateKept(o)
		}
	}
	t.network.Announce(asked)
}

// onLateKept handles an offer of kept messages that comes after the claim.
func (s *session) onLateKept(o *offer) {
	if o.ConnectTime < s.header.ConnectTime && s.accepts(o) {
		s.client.acceptKept(o)
	}
}

// putLiveLast makes the live parts wait, so that kept messages can still be put before them.
func (s *session) putLiveLast() {
	h := &s.header
	if live := s.t.liveSource(); !slices.Contains(h.Sources, live) {
		h.Sources = append(h.Sources, live)
	} else if h.Sources[0] == live {
		s.arrive().stopSource()
	}
	s.freeze()
}

// putKeptFirst holds the live part back until the other brokers know the session's subscriptions.
func (s *session) putKeptFirst() {
	a := s.arrive()
	a.keptFirst = true
	a.isUnknown = true
	s.t.rt.Soon(func() { // after the subscription has been advertised
		s.t.network.WhenKnown(func(bool) {
			a.isUnknown = false
			if s.arrival == a {
				s.resumeArrival(nil)
			}
		})
	})
}

// takeKept makes kept messages sources of a session that has not left. An offer without a
// subscription is for one that the client has ended or replaced.
func (s *session) takeKept(kept []*offer) {
	if len(kept) == 0 {
		return
	}
	h := &s.header
	s.arrive()
	for _, o := range kept {
		hasPlace := len(o.Subscriptions) > 0 && s.placeKept(o)
		var wanted []backlog
		for _, b := range o.backlogs {
			switch {
			case !s.t.directory.hasBacklog(b.listing): // it has been taken or given up already
			case slices.Contains(o.Subscriptions, b.sub) && s.continues(b.sub):
				// The caller has removed from the offer each subscription that the client has replaced.
				wanted = append(wanted, b)
			default:
				s.t.directory.setTaken(b.listing)
			}
		}
		s.copyKept(wanted)
		if len(wanted) > 0 && !hasPlace && !slices.Contains(h.Sources, o.Sources[0]) {
			h.Sources = append(h.Sources, o.Sources[0])
		}
	}
	h.HasRepeats = true // another copy of the session may have the same messages
	s.history.unsettle()
	s.save()
	s.resumeArrival(kept)
}

// placeKept puts the kept sources of an offer before the live part, and reports whether that was
// still possible.
func (s *session) placeKept(o *offer) bool {
	a, h := s.arrival, &s.header
	live := slices.Index(h.Sources, s.t.liveSource())
	if a == nil || !a.keptFirst || live < 0 || (live == 0 && a.active) {
		return false
	}
	for _, x := range o.Sources {
		if x.Kept && !slices.Contains(h.Sources, x) && len(h.Sources) < maxSources {
			h.Sources = slices.Insert(h.Sources, live, x)
			live++
		}
	}
	return slices.Contains(h.Sources, o.Sources[0])
}

// onKeptPull prepares the kept messages that a pull asks for. It returns the session that has them,
// which is nil if this broker has neither those nor a session.
func (t *table) onKeptPull(n *note, from roaming.Route) *session {
	p := n.Pull
	for _, listings := range bySession(t.directory.keptListings(n.ClientID, n.Login)) {
		s := t.byClientID[n.ClientID]
		// The subscriber has moved again since the pull, perhaps to this broker.
		hasMovedOn := t.claims[n.ClientID] != nil || (s != nil && s.header.Follows != p.ConnectTime)
		if hasMovedOn || t.isOccupied(n.ClientID, n.Login) {
			continue
		}
		if asked := t.applyPull(p, listings, from); len(asked) > 0 {
			t.standIn(asked, p.ConnectTime)
		}
	}
	s := t.sessionFor(n.ClientID, n.Login, from)
	if s == nil && p.Only != nil && p.Only.Kept { // they go through the neighbour after all
		done := &progress{Number: p.Number, Done: true}
		t.network.Send(from, note{ClientID: n.ClientID, Login: n.Login, Progress: done}.encode())
	}
	return s
}

// applyPull gives up the listings whose subscriptions have ended, and returns those whose messages
// are to be handed over now.
func (t *table) applyPull(p *pull, listings []*listing, from roaming.Route) (asked []*listing) {
	for _, l := range listings {
		sub := l.subscription()
		if sub == nil || l.ConnectTime >= p.ConnectTime || !from.MayRead(l.Topic) {
			continue
		}
		to, isSubscribed := p.To[sub.Filter]
		// A successor without an ID keeps no messages any more.
		isChanged := to.ID == 0 || (to.Definition != "" && to.Definition != definitionOf(sub))
		isReplaced := isChanged || sub.ConnectTime < p.Ended[sub.Filter]
		isAsked := p.All || (p.Only != nil && p.Only.ConnectTime == l.source(t.rt.ID).ConnectTime)
		switch {
		case !isSubscribed || isReplaced: // one broker would delete the messages too
			t.directory.setTaken(l)
		case isAsked && t.reaches(from, l):
			asked = append(asked, l)
		}
	}
	return asked
}

// reaches reports whether this broker sends the messages of a listing to another broker without
// passing its neighbour. A connector's destination lists may leave only the way through that.
func (t *table) reaches(to roaming.Route, l *listing) bool {
	kept := t.directory.keptFor(l)
	return slices.ContainsFunc(t.networkDurablesOn(l.Topic), func(d *dest.Durable) bool {
		m := &d.Metadata
		excludesMore := len(m.Excluded) > 0 && !slices.Equal(m.Excluded, kept[0].Metadata.Excluded)
		if m.Closed || excludesMore || (m.Peer == l.peer && !l.Forgotten) {
			return false
		}
		if !m.Routed {
			return m.Peer == to.Path[0]
		}
		isDetour := len(m.Path) > 0 && m.Path[0] == to.Broker()
		return isDetour || slices.ContainsFunc(m.AllWays(), func(w network.DurableRoute) bool {
			return w.Origin() == to.Broker() || network.IsBeyond(w.Origin())
		})
	})
}

// standIn copies the kept messages of an element of bySession into a session that has left, and
// returns that session. follows is the stamp of the successor, if the session is new.
func (t *table) standIn(listings []*listing, follows roaming.ConnectTime) *session {
	s := t.byClientID[listings[0].ClientID]
	isNew := s == nil
	if isNew {
		s = t.create(listings[0].ClientID)
		s.header.Follows = follows
		s.header.Created = t.rt.Wall()
		s.header.LeftAt = t.rt.Wall()
	}
	var backlogs []backlog
	for _, l := range listings {
		backlogs = append(backlogs, backlog{l, l.subscription()})
	}
	s.client.standIn(backlogs, isNew)
	s.save()
	s.copyKept(backlogs)
	return s
}

// adoptBacklog gives a stand-in the subscription of a backlog.
func (s *session) adoptBacklog(b backlog) *Subscription {
	s.header.User = b.listing.User
	s.rights = nil
	sub := s.adopt(b.sub)
	s.continueOwner(sub, b.listing.Owner)
	return sub
}

// continueOwner gives a subscription and its parts an encoded owner.
func (s *session) continueOwner(sub *Subscription, owner string) {
	all, _ := s.durablesOf(sub)
	for _, d := range all {
		d.ContinueOwner(s.t.decodeOwner(owner))
	}
}

// decodeOwner returns nil if a subscription has no owner. It then keeps all that it gets.
func (t *table) decodeOwner(text string) *access.Owner {
	owner, _ := t.access.DecodeOwner([]byte(text))
	return owner
}

// copyKept gives the subscription of each backlog a frozen part with copies of the messages.
func (s *session) copyKept(backlogs []backlog) {
	var begun []*listing
	for _, b := range backlogs {
		l := b.listing
		sub := s.subscriptions[b.sub.Filter]
		if sub == nil || !sub.ownsDurable() {
			s.t.directory.setTaken(l)
			continue
		}
		if l.isBeingCopied() {
			continue
		}
		sub = new(*sub)
		p := part{Name: s.client.createDurable(sub, true), ConnectTime: l.source(s.t.rt.ID).ConnectTime,
			IsMarked: !l.Left}
		sub.Parts = append(slices.Clip(sub.Parts), p)
		s.store(sub)
		l.copy = s.durable(p.Name)
		begun = append(begun, l)
	}
	if len(begun) > 0 {
		s.freeze()
	}
	for _, l := range begun {
		s.fillCopy(l)
	}
}

func (s *session) fillCopy(l *listing) {
	d := &s.t.directory
	to := l.copy
	k := dest.Kept{In: d.keptFor(l), After: l.After, Lost: d.peer(l.peer).Lost}
	k.Copied = func() {
		// A crash before this write repeats the copy.
		s.t.journal.WhenAllDurable(func() {
			if l.copy == to {
				d.setTaken(l)
			}
		})
	}
	s.client.prepareCopy(l, &k)
	to.DeferExpiry(true)
	to.CopyBacklog(k)
}

// sinceLost returns how long ago a neighbour can last have got a message through this broker.
func (d *directory) sinceLost(peer message.BrokerID) time.Duration {
	p := d.peer(peer)
	since := time.Duration(d.t.rt.Wall()-p.Lost) * time.Millisecond
	if !p.heard { // it may have run for as long as this broker was down
		since = min(since, d.t.rt.Mono()-d.t.rt.Started)
	}
	return max(0, since)
}

// isOccupied reports whether a client id belongs to another device on this broker.
func (t *table) isOccupied(clientID, login string) bool {
	s := t.byClientID[clientID]
	if s == nil || !t.isMQTT() {
		return t.isApart(clientID)
	}
	return !s.roams() || s.header.Provisional || s.claim().Login != login
}

// dropEnded gives up the kept messages of a session that has expired, or had a clean start.
func (d *directory) dropEnded(c *roaming.Claim, from roaming.Route) {
	for _, l := range d.keptListings(c.ClientID, c.Login) {
		hasEnded := l.ConnectTime < c.Born || (c.State == roaming.Ended && l.ConnectTime <= c.ConnectTime)
		if hasEnded && from.MayRead(l.Topic) {
			d.setTaken(l)
		}
	}
}

// continues reports whether the messages of an earlier subscription belong to the session.
func (s *session) continues(earlier *Subscription) bool {
	sub := s.subscriptions[earlier.Filter]
	return sub != nil && sub.ownsDurable() && !s.history.hasEnded(earlier)
}
