package sessions

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// Never is the expiry interval of a session that does not expire.
const Never = math.MaxUint32

// Session is the state of one client id. Only the connection attached to it calls its methods. They
// never cause output, so they may be called from within a call of the broker to the front.
type Session struct {
	t      *Table
	header header
	key    string // key of the header record; "" while the session is not stored

	conn   *conn.Conn     // nil while the client is offline
	front  Front          // of conn
	rights *access.Rights // of the latest connection since the start, or nil
	will   *pendingWill
	expiry loop.Timer

	subscriptions map[string]*Subscription // by filter
	received      map[uint16]string        // the sender's user, as in header.User
	flights       map[uint16]*Flight
	lastID        uint16
	lastOrder     uint64

	since, heard time.Duration // of the connect and the last packet; monotonic
	streak       takeoverStreak
	probe        *probe // of the current connection, or nil

	// See history.go.
	histories  map[string]*history      // by filter
	ended      map[string]roaming.Stamp // by filter; see recordEnd
	unfinished map[unfinished]bool
	asking     loop.Timer // see askLater
	telling    loop.Timer // see tellEarlierBrokers

	jms *subscriber // nil for a session of MQTT

	// At most one of these is set.
	arrival   *arrival
	departure *departure
}

type header struct {
	ClientID     string `json:"clientId"`
	Expiry       uint32 `json:"expiry"`                 // seconds
	OfflineSince int64  `json:"offlineSince,omitempty"` // ms since the epoch; 0 while connected
	// User is that of the latest connection. It is recorded only on a broker with an authorizer.
	User string `json:"user,omitempty"`
	// Provisional means that the session had no user, and has a subscription that User may not read.
	// Either the right was withdrawn, or the session is somebody else's.
	Provisional bool `json:"provisional,omitempty"`
	// HasRepeats means that a subscription may have some messages twice; see repeatCopies.
	HasRepeats bool `json:"hasRepeats,omitempty"`
	// KeepUntil is when the last message has returned from the redeliveryPlugin, in ms since the
	// epoch. A session that has left does not end before.
	KeepUntil int64 `json:"keepUntil,omitempty"`
	// GapBefore is historyGap.left in ms since the epoch, or 0 without a gap.
	GapBefore int64 `json:"doubtBefore,omitempty"`

	lineage
}

// Subscription is one topic filter of a session. At most one of Durable and Queue is set; without
// either, the subscription gets messages only while the client is connected.
type Subscription struct {
	Filter            string `json:"filter"` // as the client wrote it
	QoS               uint8  `json:"qos"`
	NoLocal           bool   `json:"noLocal,omitempty"`
	RetainAsPublished bool   `json:"retainAsPublished,omitempty"`
	Identifier        uint32 `json:"identifier,omitempty"`
	Selector          string `json:"selector,omitempty"` // only in Subscribers

	Topic   string `json:"topic"`             // the name of the subscribed destination
	Durable string `json:"durable,omitempty"` // the name of its durable subscription
	Shared  bool   `json:"shared,omitempty"`  // Durable belongs to message.SharedClientID
	Queue   string `json:"queue,omitempty"`   // the name of its queue, if Topic is virtual

	// KeepQueue is set if the user who last connected to the session has no right to delete Queue,
	// which then outlives the subscription. It is stored because the session may expire after a
	// restart.
	KeepQueue bool `json:"keepQueue,omitempty"`
	// Reads is the part of a wildcard that this user could read, or nil for all of it. It is not set
	// if KeepsOwn.
	Reads []string `json:"reads,omitempty"`
	// Parts are further durable subscriptions with messages for Durable, while the session moves.
	Parts []part `json:"parts,omitempty"`
	// Stamp is that of the latest connection that has subscribed to Filter.
	Stamp roaming.Stamp `json:"stamp,omitempty"`
	// Made is when the subscription came into this broker's store; see directory.nextMade.
	Made roaming.Stamp `json:"made,omitempty"`
	// Presumed, if not 0, is the stamp of a listing that is the only evidence of the subscription.
	Presumed roaming.Stamp `json:"presumed,omitempty"`
}

// KeepsOwn reports whether the subscription keeps messages for this client alone while the client
// is offline, in a queue or an unshared durable subscription.
func (s *Subscription) KeepsOwn() bool { return s.Queue != "" || s.Durable != "" && !s.Shared }

// Flight is an in-flight delivery: a QoS 1 or 2 PUBLISH that the client has not fully acknowledged.
type Flight struct {
	ID       uint16 `json:"id"`
	QoS      uint8  `json:"qos"`
	Order    uint64 `json:"order"`
	Released bool   `json:"released,omitempty"` // PUBREC has arrived, and the message is consumed

	Filter     string            `json:"filter,omitempty"`
	Message    message.MessageID `json:"message,omitzero"`
	Expiration int64             `json:"expiration,omitempty"` // of the message
}

// Expiry returns for how many seconds the session outlives its connection.
func (s *Session) Expiry() uint32 { return s.header.Expiry }

// SetExpiry sets for how many seconds the session outlives its connection. A provisional user
// cannot shorten that time.
func (s *Session) SetExpiry(seconds uint32) {
	if h := &s.header; seconds > h.Expiry || (seconds < h.Expiry && !h.Provisional) {
		h.Expiry = seconds
		s.announceChange()
	}
}

// Stored reports whether the session is in the store.
func (s *Session) Stored() bool { return s.key != "" }

// WhenStored calls f once all changes so far are durable. If the session is stored, f runs in a
// separate loop event; otherwise it runs immediately.
func (s *Session) WhenStored(f func()) {
	if !s.Stored() {
		f()
		return
	}
	s.t.journal.WhenDurable(func() { s.t.rt.Soon(f) })
}

// Subscriptions returns the subscriptions, sorted by filter. They must not be modified.
func (s *Session) Subscriptions() []*Subscription {
	return slices.SortedFunc(maps.Values(s.subscriptions), func(a, b *Subscription) int {
		return cmp.Compare(a.Filter, b.Filter)
	})
}

// Subscription returns the subscription of a filter, or nil.
func (s *Session) Subscription(filter string) *Subscription { return s.subscriptions[filter] }

// SubscriptionCount returns the number of subscriptions.
func (s *Session) SubscriptionCount() int { return len(s.subscriptions) }

// Subscribe adds a subscription. It may replace one with the same filter, provided that the old one
// has the same Durable and Queue or has neither.
func (s *Session) Subscribe(sub *Subscription) {
	old := s.subscriptions[sub.Filter]
	sub.Stamp = s.header.Stamp
	s.set(sub)
	if sub.ownsDurable() && (old == nil || !old.ownsDurable()) {
		s.subscribedAnew(sub)
	}
}

// set is Subscribe for a subscription that the client has not just asked for.
func (s *Session) set(sub *Subscription) {
	if s.conn != nil {
		sub = sub.withRights(s.conn.Rights)
	}
	old := s.subscriptions[sub.Filter]
	if old != nil {
		sub.Parts = old.Parts
		sub.Made = old.Made
	}
	isNew := old == nil || old.Durable == ""
	isListedInFull := s.jms == nil && s.t.outlivesBrokers() && sub.Durable != ""
	if isNew && isListedInFull {
		sub.Made = s.t.directory.nextMade()
	}
	s.store(sub)
	if isNew || (isListedInFull && s.outdatesListing(old, sub)) {
		s.announce(sub)
	}
}

func (s *Session) store(sub *Subscription) {
	s.add(sub)
	s.put(subscriptionKey+sub.Filter, sub)
}

func (s *Session) add(sub *Subscription) {
	if s.subscriptions == nil {
		s.subscriptions = map[string]*Subscription{}
	}
	if sub.Shared {
		s.t.joinGroup(sub)
	}
	if old := s.subscriptions[sub.Filter]; old != nil && old.Shared {
		s.t.leaveGroup(old)
	}
	s.subscriptions[sub.Filter] = sub
}

// Unsubscribe removes a subscription, whose consumer must be closed, and deletes its messages.
// The filter need not have one here, because another broker may. Unlike the other methods,
// Unsubscribe must not be called while the broker is calling the front.
func (s *Session) Unsubscribe(filter string) {
	s.forgetUnfinished(filter)
	sub := s.subscriptions[filter]
	if sub != nil && (!s.header.Provisional || s.mayTake(s.rights, sub, true)) {
		s.remove(sub)
	}
	inNetwork := s.t.network.Joined() || len(s.t.directory.peers) > 0
	mayBeElsewhere := inNetwork && s.Stored() && s.roams() && len(filter) <= maxFilterBytes
	tooMany := sub == nil && len(s.ended) >= maxUnknownEnded
	if !mayBeElsewhere || s.header.Provisional || tooMany {
		return
	}
	s.recordEnd(filter, s.header.Stamp)
	if !s.header.Unsettled {
		s.unsettle()
		s.save()
	}
	s.tellEarlierBrokers()
}

func (s *Session) remove(sub *Subscription) {
	delete(s.subscriptions, sub.Filter)
	s.forgetHistory(sub.Filter)
	s.announce(sub)
	s.delete(subscriptionKey + sub.Filter)
	s.deleteMessages(sub)
	s.deleteParts(sub)
}

// HasReceived reports whether a QoS 2 PUBLISH with this packet id was accepted and its PUBREL has
// not arrived yet.
func (s *Session) HasReceived(id uint16) bool {
	_, ok := s.received[id]
	return ok
}

// Receive records the id of a PUBLISH of QoS 2, and reports whether it is new. It is meant for
// message.ConditionalSend.
func (s *Session) Receive(id uint16) bool {
	if s.HasReceived(id) {
		return false
	}
	if s.received == nil {
		s.received = map[uint16]string{}
	}
	s.received[id] = s.header.User
	if s.Stored() {
		s.t.journal.PutRecord(s.key+idKey(receivedKey, id), []byte(s.header.User), nil)
	}
	return true
}

// Reuse frees a packet id that another user has left unreleased. It is for a PUBLISH without the
// DUP flag, which cannot repeat that user's, and would be confirmed and dropped as a duplicate.
func (s *Session) Reuse(id uint16) {
	if user := s.received[id]; user != "" && user != s.header.User {
		s.Forget(id)
	}
}

// Forget handles a PUBREL by removing the packet id. The client may reuse the id as soon as it
// receives the PUBCOMP, so the PUBCOMP must wait for WhenStored.
func (s *Session) Forget(id uint16) {
	if s.HasReceived(id) {
		delete(s.received, id)
		s.delete(idKey(receivedKey, id))
	}
}

// Flights returns the unfinished deliveries in the order of their first transmission.
func (s *Session) Flights() []*Flight {
	return slices.SortedFunc(maps.Values(s.flights), func(a, b *Flight) int {
		return cmp.Compare(a.Order, b.Order)
	})
}

// InFlight reports whether an unfinished delivery has that packet id.
func (s *Session) InFlight(id uint16) bool { return s.flights[id] != nil }

// Begin assigns an unused packet id to a delivery; the caller must ensure that one exists. At QoS
// 2, the PUBLISH must wait for WhenStored.
func (s *Session) Begin(filter string, qos uint8, m *message.Message) *Flight {
	for s.lastID++; s.lastID == 0 || s.flights[s.lastID] != nil; {
		s.lastID++
	}
	f := &Flight{ID: s.lastID, QoS: qos, Order: s.lastOrder + 1, Filter: filter, Message: m.ID,
		Expiration: m.Expiration}
	s.addFlight(f)
	s.putFlight(f)
	return f
}

func (s *Session) addFlight(f *Flight) {
	if s.flights == nil {
		s.flights = map[uint16]*Flight{}
	}
	s.flights[f.ID] = f
	if f.Order > s.lastOrder {
		s.lastID, s.lastOrder = f.ID, f.Order
	}
}

func (s *Session) putFlight(f *Flight) {
	if f.QoS == 2 && s.Stored() {
		s.put(idKey(flightKey, f.ID), f)
	}
}

// Release handles a PUBREC. The caller must acknowledge the message in the same loop event, so that
// the release and the acknowledgement are stored together. The PUBREL must wait for WhenStored.
func (s *Session) Release(f *Flight) {
	*f = Flight{ID: f.ID, QoS: f.QoS, Order: f.Order, Released: true}
	s.putFlight(f)
}

// Finish frees the packet id of a delivery.
func (s *Session) Finish(f *Flight) {
	delete(s.flights, f.ID)
	if f.QoS == 2 {
		s.delete(idKey(flightKey, f.ID))
	}
}
