package sessions

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// An MQTT session outlives its broker as a subscription of Subscribers does (kept.go). It differs
// in these points:
//
//   - It has a listing for each filter that keeps messages, and only the same login continues it.
//   - Listings lack its other filters and its packet ids. A session that is rebuilt from them is
//     partial, so its device hears that no session is present, and subscribes again.
//   - A connect does not say which filters the device wants, and a listing may be outdated. Such a
//     filter is presumed until the device repeats it.
//   - It expires. Neighbours do not know since when it is offline, so they count from the adoption.

// deviceHolds is the part of holds that only an MQTT session has. The fields are as in Subscription
// and header.
type deviceHolds struct {
	Filter            string        `json:"filter"`
	QoS               uint8         `json:"qos,omitempty"`
	RetainAsPublished bool          `json:"retainAsPublished,omitempty"`
	Identifier        uint32        `json:"identifier,omitempty"`
	Made              roaming.Stamp `json:"made,omitempty"`
	Expiry            uint32        `json:"expiry"`
	Born              roaming.Stamp `json:"born,omitempty"`
}

func (s *Session) deviceHolds(sub *Subscription) deviceHolds {
	if s.jms != nil {
		return deviceHolds{}
	}
	return deviceHolds{Filter: sub.Filter, QoS: sub.QoS, RetainAsPublished: sub.RetainAsPublished,
		Identifier: sub.Identifier, Made: sub.Made, Expiry: s.header.Expiry, Born: s.header.Born}
}

// validForDevice reports whether the listing of an MQTT subscription is complete, if it has one.
func (h *holds) validForDevice() bool {
	d := &h.Device
	if *d == (deviceHolds{}) {
		return true
	}
	hasFilter := d.Filter != "" && len(d.Filter) <= maxFilterBytes
	isOwnOrShared := h.Group == "" || h.Group == d.Filter
	return hasFilter && isOwnOrShared && d.QoS <= 2 && d.Expiry > 0 && h.Subscribed != 0
}

// outdatesListing reports whether the neighbours must hear of a repeated subscribe. Its stamp
// matters only if another copy of the session may have an unsubscribe.
func (s *Session) outdatesListing(old, sub *Subscription) bool {
	hasOtherOptions := s.deviceHolds(old) != s.deviceHolds(sub) || old.NoLocal != sub.NoLocal
	return hasOtherOptions || (s.header.Unsettled && old.Stamp != sub.Stamp)
}

func (l *listing) deviceSubscription() *Subscription {
	d := &l.Device
	return &Subscription{Filter: d.Filter, QoS: d.QoS, NoLocal: l.NoLocal,
		RetainAsPublished: d.RetainAsPublished, Identifier: d.Identifier, Topic: l.Topic,
		Durable: cmp.Or(l.Group, DurableName(d.Filter, max(1, d.QoS))), Shared: l.Group != "",
		Stamp: l.Subscribed}
}

func (t *Table) keptDeviceOffer(listings []*listing) *offer {
	first := listings[0]
	o := &offer{Stamp: first.Stamp, Born: min(first.Device.Born, first.Stamp), Taken: first.Left,
		Expiry: first.Device.Expiry, User: first.User, Sources: []source{first.source(t.rt.ID)},
		Owners: map[string]string{}, Partial: true}
	for _, l := range listings {
		o.Subscriptions = append(o.Subscriptions, l.subscription())
		if l.Owner != "" {
			o.Owners[l.filter()] = l.Owner
		}
	}
	return o
}

// isOccupied reports whether a client id belongs to another device on this broker.
func (t *Table) isOccupied(clientID, login string) bool {
	s := t.byClientID[clientID]
	if s == nil || s.jms != nil {
		return t.isApart(clientID)
	}
	return !s.roams() || s.header.Provisional || s.claim().Login != login
}

// dropEnded gives up the kept messages of a session that has expired, or had a clean start.
func (d *directory) dropEnded(c *roaming.Claim, from roaming.Route) {
	for _, l := range d.keptListings(c.ClientID, c.Login) {
		hasEnded := l.Stamp < c.Born || (c.State == roaming.Ended && l.Stamp <= c.Stamp)
		if hasEnded && from.MayRead(l.Topic) {
			d.setTaken(l)
		}
	}
}

// standInForDevice completes the header of a new stand-in.
func (s *Session) standInForDevice(l *listing) {
	h := &s.header
	h.Login = l.Login
	h.Stamp = max(l.Stamp, standInStamp) // only a later clean start may end it
	h.Expiry = l.Device.Expiry
	h.OfflineSince = s.t.rt.Wall()
	h.Partial = true
}

// connectDevice is takeOver for a connect, which also gets the kept messages.
func (s *Session) connectDevice(cl *claim, resumed bool) (present bool) {
	h := &s.header
	before := *h
	if s.t.outlivesBrokers() && !cl.pinned {
		cl.kept = append(s.t.ownKeptOffers(cl), cl.kept...)
	}
	present = s.succeedDevice(cl, resumed)
	if resumed && (h.Login != before.Login || h.Expiry != before.Expiry) {
		s.announceChange()
	}
	if s.t.outlivesBrokers() && len(s.subscriptions) > 0 {
		s.t.directory.noteStamp(h.Stamp)
	}
	if h.Partial {
		present = false
		s.forgetReceived() // the client may use these packet ids for new messages
	}
	h.Partial = false
	h.Adopted = false
	return present
}

// succeedDevice makes the session the successor of a claim's offers, and of its kept messages.
func (s *Session) succeedDevice(cl *claim, resumed bool) (present bool) {
	if len(cl.kept) == 0 {
		return s.takeOver(cl, resumed)
	}
	h := &s.header
	had := maps.Clone(s.subscriptions)
	known := h.Stamp
	present = s.takeOver(cl, resumed)
	if s.t.isOccupied(h.ClientID, h.Login) {
		return present
	}
	known = max(known, h.Merged)
	kept := slices.DeleteFunc(cl.kept, func(o *offer) bool { return !s.accepts(o) })
	for _, o := range kept {
		if o.Stamp > known && o.Stamp >= h.Born { // the latest state is out of reach
			h.Partial = true
			h.Expiry = max(h.Expiry, o.Expiry) // as in inherit
		}
	}
	arrived := slices.DeleteFunc(s.durableSubscriptions(), func(sub *Subscription) bool {
		return had[sub.Filter] != nil
	})
	s.takeKeptFilters(kept, len(arrived) > 0)
	return present
}

// acceptKeptFilters is acceptKept for an MQTT session.
func (s *Session) acceptKeptFilters(o *offer) {
	for _, sub := range s.takeKeptFilters([]*offer{o}, false) {
		if s.conn != nil {
			s.front.Added(sub)
		} else {
			s.advertise(sub)
		}
	}
}

// takeKeptFilters is takeKept for an MQTT session. It returns the subscriptions that it has added.
// hasNew says that others have only just come to this broker.
func (s *Session) takeKeptFilters(kept []*offer, hasNew bool) (added []*Subscription) {
	h := &s.header
	s.t.directory.dropEnded(new(s.claim()), roaming.Route{})
	kept = slices.DeleteFunc(kept, func(o *offer) bool { return o.Stamp < h.Born })
	if len(kept) == 0 {
		return nil
	}
	s.mergeEnded(kept...)
	for _, o := range kept {
		added = append(added, s.addKeptFilters(o)...)
	}
	if len(added) > 0 {
		if live := s.t.liveSource(); !slices.Contains(h.Sources, live) {
			h.Sources = append(h.Sources, live)
		} else if h.Sources[0] == live {
			s.stopSource()
		}
		s.freeze()
	}
	if len(added) > 0 || hasNew {
		s.putKeptFirst()
	}
	s.takeKept(kept)
	return added
}

// addKeptFilters adds the subscriptions of a kept offer that the session lacks, with live parts.
func (s *Session) addKeptFilters(o *offer) (added []*Subscription) {
	h := &s.header
	// The session descends from that connection, so the client has unsubscribed whatever it lacks.
	if o.Stamp <= h.Merged && (o.Taken || !h.Adopted || !h.Partial) {
		return nil
	}
	for _, sub := range o.Subscriptions {
		if s.subscriptions[sub.Filter] != nil {
			continue
		}
		if s.conn != nil {
			sub.Presumed = o.Stamp
		}
		if sub = s.adopt(sub); sub.ownsDurable() {
			s.makeRoom(sub, h.Stamp)
			sub = s.subscriptions[sub.Filter]
		}
		if s.rights == nil {
			s.continueOwner(sub, o.Owners[sub.Filter])
		}
		added = append(added, sub)
	}
	return added
}

// continues reports whether the messages of an earlier subscription belong to the session.
func (s *Session) continues(earlier *Subscription) bool {
	sub := s.subscriptions[earlier.Filter]
	return sub != nil && sub.ownsDurable() && !s.hasEnded(earlier)
}

// dropPresumed removes, from the session and from offers, the presumed filters that a whole copy of
// the session lacks although it is as recent as their listing. The client had unsubscribed them.
func (s *Session) dropPresumed(offers ...*offer) {
	if s.jms != nil || len(offers) == 0 {
		return
	}
	own := &offer{Stamp: s.header.Stamp, Partial: s.header.Partial, Subscriptions: s.Subscriptions()}
	filters := map[*offer]map[string]bool{}
	confirmed := map[string]roaming.Stamp{} // by filter: the latest copy that does not presume it
	for _, o := range append([]*offer{own}, offers...) {
		filters[o] = map[string]bool{}
		for _, sub := range o.Subscriptions {
			filters[o][sub.Filter] = true
			if sub.Presumed == 0 {
				confirmed[sub.Filter] = max(confirmed[sub.Filter], o.Stamp)
			}
		}
	}
	isRefuted := func(sub *Subscription) bool {
		for o, has := range filters {
			isRecent := o.Stamp >= max(sub.Presumed, confirmed[sub.Filter])
			if sub.Presumed != 0 && isRecent && !o.Partial && !has[sub.Filter] {
				return true
			}
		}
		return false
	}
	for _, sub := range own.Subscriptions {
		if isRefuted(sub) {
			s.revoke(sub, false)
			s.tellEarlierBrokers()
		}
	}
	for _, o := range offers {
		o.Subscriptions = slices.DeleteFunc(o.Subscriptions, isRefuted)
	}
}

// describeOffline adds to an offer what a successor would otherwise learn from the connect.
func (s *Session) describeOffline(o *offer) {
	h := &s.header
	o.Born = h.Born
	o.User = h.User
	o.Owners = s.encodedOwners()
	o.Offline = time.Duration(max(0, s.t.rt.Wall()-h.OfflineSince)) * time.Millisecond
	for _, sub := range o.Subscriptions {
		sub.Reads = s.subscriptions[sub.Filter].Reads
		sub.KeepQueue = s.subscriptions[sub.Filter].KeepQueue
	}
}

func (s *Session) encodedOwners() map[string]string {
	owners := map[string]string{}
	for _, sub := range s.durableSubscriptions() {
		if owner := s.encodedOwner(sub); owner != "" {
			owners[sub.Filter] = owner
		}
	}
	return owners
}

// advertise makes the other brokers send the messages of a subscription that has no consumer.
func (s *Session) advertise(sub *Subscription) {
	d := s.durable(sub.Durable)
	if sub.Shared {
		d = s.t.dests.FindDurable(message.SharedClientID, sub.Durable)
		if d != nil && !d.Remote { // another member has done that
			return
		}
		s.t.MemberAdopted.Notify(sub)
		d = s.t.dests.FindDurable(message.SharedClientID, sub.Durable)
	}
	if d != nil {
		s.t.advertise(d.ConsumerInfo())
	}
}

// feedGroups gives shared subscriptions what was kept for their members on a lost neighbour. A
// broker with one peer does not know that peer's groups, and has left the feeding to the peer.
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

// adoptDevice is adoptOffline for an MQTT session.
func (s *Session) adoptDevice(cl *claim, latest *offer, resumed bool) {
	h := &s.header
	owners := s.encodedOwners()
	maps.Copy(owners, latest.Owners)
	s.DropWill() // it is that of an earlier connection
	cl.Born = max(h.Born, latest.Born)
	h.Adopted = true
	h.Partial = latest.Partial
	s.SetExpiry(latest.Expiry)
	s.succeedDevice(cl, resumed)
	for _, offered := range latest.Subscriptions {
		if sub := s.subscriptions[offered.Filter]; sub != nil && !sub.ownsDurable() {
			sub = new(*sub)
			sub.Reads = offered.Reads
			sub.KeepQueue = offered.KeepQueue
			s.store(sub)
		}
	}
	for _, sub := range s.Subscriptions() {
		s.continueOwner(sub, owners[sub.Filter])
		s.advertise(sub)
	}
	h.OfflineSince = s.t.rt.Wall() - latest.Offline.Milliseconds()
	s.save()
	s.reviewConnect(cl)
	s.t.scheduleExpiry(s)
}
