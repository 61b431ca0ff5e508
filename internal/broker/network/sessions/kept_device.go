package sessions

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// An MQTT session outlives its broker as a subscription of Subscribers does (kept.go). It differs
// in these points:
//
//   - It has a listing for each filter that keeps messages, and only the same login continues it.
//   - Listings lack its other filters and its packet ids. A session that is rebuilt from them is
//     partial, so its device hears that no session is present, and subscribes again.
//   - A connect does not say which filters the device wants, and a listing may be outdated. Such a
//     filter has Subscription.Presumed until the device repeats it.
//   - It expires. Neighbours do not know since when it is offline, so they count from the adoption.

// deviceHolds is the part of a listing that only an MQTT session has. Expiry and Born are the
// session's, and the other fields are those of the Subscription.
type deviceHolds struct {
	Filter            string              `json:"filter"`
	QoS               uint8               `json:"qos,omitempty"`
	RetainAsPublished bool                `json:"retainAsPublished,omitempty"`
	Identifier        uint32              `json:"identifier,omitempty"`
	Made              roaming.ConnectTime `json:"made,omitempty"`
	Expiry            uint32              `json:"expiry"`
	Born              roaming.ConnectTime `json:"born,omitempty"`
}

func (s *session) deviceHolds(sub *Subscription) deviceHolds {
	return deviceHolds{Filter: sub.Filter, QoS: sub.QoS, RetainAsPublished: sub.RetainAsPublished,
		Identifier: sub.Identifier, Made: sub.Made, Expiry: s.header.Expiry, Born: s.header.Born}
}

func (s *Device) completeListing(x *holds, sub *Subscription) { x.Device = s.deviceHolds(sub) }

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

// outdatesListing reports whether the neighbours must hear of a repeated subscribe. Its connect
// time matters only if another copy of the session may have an unsubscribe.
func (s *session) outdatesListing(old, sub *Subscription) bool {
	hasOtherOptions := s.deviceHolds(old) != s.deviceHolds(sub) || old.NoLocal != sub.NoLocal
	return hasOtherOptions ||
		(s.t.outlivesBrokers() && s.header.Unsettled && old.ConnectTime != sub.ConnectTime)
}

func (l *listing) deviceSubscription() *Subscription {
	d := &l.Device
	return &Subscription{Filter: d.Filter, QoS: d.QoS, NoLocal: l.NoLocal,
		RetainAsPublished: d.RetainAsPublished, Identifier: d.Identifier, Topic: l.Topic,
		Durable: cmp.Or(l.Group, DurableName(d.Filter, max(1, d.QoS))), Shared: l.Group != "",
		ConnectTime: l.Subscribed}
}

func (s *Device) standIn(backlogs []backlog, isNew bool) {
	if h, first := &s.header, backlogs[0].listing; isNew {
		h.Login = first.Login
		h.ConnectTime = max(first.ConnectTime, standInTime) // only a later clean start may end s
		h.Expiry = first.Device.Expiry
		h.OfflineSince = s.t.rt.Wall()
		h.Partial = true
		s.depart()
	}
	for _, b := range backlogs {
		l := b.listing
		if old := s.subscriptions[b.sub.Filter]; l.Group != "" || (old != nil && old.KeepsOwn()) {
			continue
		}
		if !l.Forgotten {
			b.sub.Presumed = l.ConnectTime
		}
		s.announceOwner(s.adoptBacklog(b), l.Owner)
	}
}

// announceOwner repeats a subscription's listing, because the first was sent before owner was set.
func (s *Device) announceOwner(sub *Subscription, owner string) {
	if owner != "" {
		s.announce(sub)
	}
}

func (s *Device) prepareCopy(l *listing, _ *dest.Kept) {
	if s.perms == nil { // the device has not connected since this broker's start
		l.copy.ContinueOwner(s.t.decodeOwner(l.Owner))
	}
	// Without roamingClients, a twin may have consumed the messages, or the history may be gone.
	if !s.t.outlivesBrokers() && s.t.directory.isGone(l.peer) {
		s.flagBacklog()
	}
}

// connect takes over the states and the kept messages that a connect's claim has collected. It
// returns the Session Present flag.
func (s *Device) connect(cl *claim, resumed bool) (present bool) {
	h := &s.header
	before := *h
	if s.t.outlivesBrokers() && !cl.pinned {
		cl.kept = append(s.t.ownKeptStates(cl), cl.kept...)
	}
	if h.Adopted && !s.t.outlivesBrokers() {
		h.Merged = 0 // the neighbours have merged their parts, but the device has not moved
	}
	h.Asked = max(h.lastAsked(), someTime)
	present = s.succeed(cl, resumed)
	if before.Adopted && h.Login != before.Login {
		s.flagBacklog() // no claim of this user has reached the session, wherever the device consumed
	}
	if resumed && (h.Login != before.Login || h.Expiry != before.Expiry) {
		s.announceChange()
	}
	if s.t.outlivesBrokers() && len(s.subscriptions) > 0 {
		s.t.directory.noteTime(h.ConnectTime)
	}
	if h.Partial {
		present = false
		s.PacketIDs.forgetReceived() // the client may use these packet ids for new messages
	}
	s.question = question{isOpen: !present && s.mustAsk()}
	if !present && !s.question.isOpen {
		h.Asked = h.ConnectTime
	}
	h.Partial = false
	h.Adopted = false
	return present
}

// succeed makes the session the successor of a claim's session states and kept messages.
func (s *Device) succeed(cl *claim, resumed bool) (present bool) {
	if len(cl.kept) == 0 {
		return s.takeState(cl, resumed)
	}
	h := &s.header
	had := maps.Clone(s.subscriptions)
	known := h.ConnectTime
	present = s.takeState(cl, resumed)
	if s.t.isOccupied(h.ClientID, h.Login) {
		return present
	}
	known = max(known, h.Merged)
	kept := slices.DeleteFunc(cl.kept, func(st *sessionState) bool { return !s.accepts(st) })
	for _, st := range kept {
		// The client's latest session is on an absent broker, and only its listings are known.
		if st.ConnectTime > known && st.ConnectTime >= h.Born {
			h.Partial = true
			h.Expiry = max(h.Expiry, st.Expiry) // the session must be stored, whatever the client asks for
		}
	}
	arrived := slices.DeleteFunc(s.durableSubscriptions(), func(sub *Subscription) bool {
		return had[sub.Filter] != nil
	})
	s.takeKeptFilters(kept, len(arrived) > 0)
	return present
}

func (s *Device) acceptKept(st *sessionState) {
	s.startAdded(s.takeKeptFilters([]*sessionState{st}, false))
}

// startAdded makes subscriptions that the client has not asked for here receive messages.
func (s *Device) startAdded(added []*Subscription) {
	for _, sub := range added {
		if s.conn != nil {
			s.front.Added(sub)
		} else {
			s.advertise(sub)
		}
	}
}

// takeKeptFilters makes kept messages sources of an MQTT session. It returns the subscriptions that
// it adds for them. hasNew says that other subscriptions have only just come to this broker.
func (s *Device) takeKeptFilters(kept []*sessionState, hasNew bool) (added []*Subscription) {
	h := &s.header
	s.t.directory.dropEnded(new(s.claim()), roaming.Route{})
	kept = slices.DeleteFunc(kept, func(st *sessionState) bool { return st.ConnectTime < h.Born })
	if len(kept) == 0 {
		return nil
	}
	s.history.mergeEnded(kept...)
	for _, st := range kept {
		added = append(added, s.addKeptFilters(st)...)
	}
	if len(added) > 0 {
		s.putLiveLast()
	}
	if len(added) > 0 || hasNew {
		s.putKeptFirst()
	}
	s.takeKept(kept)
	return added
}

// addKeptFilters adds the subscriptions of a kept state that the session lacks, with live parts.
func (s *Device) addKeptFilters(st *sessionState) (added []*Subscription) {
	h := &s.header
	// If this session has merged the listed one, the client has unsubscribed any filter missing here.
	if max(st.ConnectTime, someTime) <= h.Merged && (st.Taken || !h.Adopted || !h.Partial) {
		return nil
	}
	for _, sub := range st.Subscriptions {
		if s.subscriptions[sub.Filter] != nil {
			continue
		}
		if s.conn != nil {
			sub.Presumed = st.ConnectTime
		}
		if sub = s.adopt(sub); sub.ownsDurable() {
			s.makeRoom(sub, h.ConnectTime)
			sub = s.subscriptions[sub.Filter]
		}
		if s.perms == nil {
			s.continueOwner(sub, st.Owners[sub.Filter])
			s.announceOwner(sub, st.Owners[sub.Filter])
		}
		added = append(added, sub)
	}
	return added
}

func (s *Device) completeYield(st *sessionState) bool {
	h := &s.header
	if h.Expiry == 0 || !s.roams() || h.Provisional {
		return false
	}
	st.Born = h.Born
	st.User = h.User
	st.Owners = s.encodedOwners()
	st.Offline = time.Duration(max(0, s.t.rt.Wall()-h.OfflineSince)) * time.Millisecond
	for _, sub := range st.Subscriptions {
		sub.Reads = s.subscriptions[sub.Filter].Reads
		sub.KeepQueue = s.subscriptions[sub.Filter].KeepQueue
	}
	return true
}

func (s *Device) encodedOwners() map[string]string {
	owners := map[string]string{}
	for _, sub := range s.durableSubscriptions() {
		if owner := s.encodedOwner(sub); owner != "" {
			owners[sub.Filter] = owner
		}
	}
	return owners
}

// advertise makes the other brokers send the messages of a subscription that has no consumer.
func (s *Device) advertise(sub *Subscription) {
	d := s.durable(sub.Durable)
	if sub.Shared {
		d = s.t.dests.FindDurable(message.SharedClientID, sub.Durable)
		if d != nil && !d.Remote { // another member has advertised the shared subscription
			return
		}
		s.devices.MemberAdopted.Notify(sub)
		d = s.t.dests.FindDurable(message.SharedClientID, sub.Durable)
	}
	if d != nil {
		s.t.advertise(d.ConsumerInfo())
	}
}

func (s *Device) adoptOffline(cl *claim, latest *sessionState, resumed bool) {
	h := &s.header
	owners := s.encodedOwners()
	maps.Copy(owners, latest.Owners)
	s.DropWill() // any will here is that of an earlier connection
	cl.Born = max(h.Born, latest.Born)
	h.Adopted = true
	h.Partial = latest.Partial
	s.SetExpiry(latest.Expiry)
	s.succeed(cl, resumed)
	for _, received := range latest.Subscriptions {
		if sub := s.subscriptions[received.Filter]; sub != nil && !sub.ownsDurable() {
			sub = new(*sub)
			sub.Reads = received.Reads
			sub.KeepQueue = received.KeepQueue
			s.store(sub)
		}
	}
	for _, sub := range s.Subscriptions() {
		s.continueOwner(sub, owners[sub.Filter])
		s.announceOwner(sub, owners[sub.Filter])
		s.advertise(sub)
	}
	h.OfflineSince = s.t.rt.Wall() - latest.Offline.Milliseconds()
	s.save()
	s.reviewConnect(cl)
	s.t.scheduleExpiry(s.session)
}
