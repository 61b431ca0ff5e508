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

// session is the state of one client id that does not depend on the client's protocol.
type session struct {
	t      *table
	client client
	header header
	key    string // key of the header record; "" while the session is not stored
	owner  string // the client id of its durable subscriptions

	conn   *conn.Conn          // nil while the client is offline
	front  Front               // the callbacks of conn
	perms  *access.Permissions // of the latest connection since the broker's start, or nil
	since  time.Duration       // when the client connected; monotonic
	expiry loop.Timer
	// announced is the session's connect time when a subscription last began, left or returned, or 0.
	announced roaming.ConnectTime

	subscriptions map[string]*Subscription // by filter
	history       history
	telling       loop.Timer // repeats the claim after an unsubscribe
	previews      previews   // only in MQTT
	turns         *copyTurns // nil until the session has asked a namesake for its backlog
	// isOnlyCopy means that no other broker can have a session with the same login.
	isOnlyCopy bool

	// At most one of arrival and departure is set.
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
	// Either the permission was withdrawn, or the session is somebody else's.
	Provisional bool `json:"provisional,omitempty"`
	// HasRepeats means that a subscription has taken kept messages, and so may have some twice.
	HasRepeats bool `json:"hasRepeats,omitempty"`
	// KeepUntil is a time by which the redeliveryPlugin has returned the last postponed message, in ms
	// since the epoch. A session that has left does not end before.
	KeepUntil int64 `json:"keepUntil,omitempty"`
	// GapBefore is when the gap in the session's history ends, in ms since the epoch; 0 without a gap.
	GapBefore int64 `json:"doubtBefore,omitempty"`
	// Forgotten is the sessionState.Forgotten of a session that is Taken, or nil if that is unknown.
	Forgotten *int64 `json:"forgotten,omitempty"`
	// Failover is nil outside the scope Failover (subscriber_proof.go).
	Failover *failoverRecord `json:"failover,omitempty"`
	// WasSeparate means that the subscription has left the scope Failover, and has not been merged
	// with its namesakes yet. They have collected the same messages, and share no history with it.
	WasSeparate bool `json:"wasSeparate,omitempty"`
	// Copies has the copies of the backlog that are not complete, one for each broker at most.
	Copies []copyProgress `json:"copies,omitempty"`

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

	// KeepQueue is set if the user who last connected to the session has no permission to delete
	// Queue, which then outlives the subscription. It is stored because the session may expire after a
	// restart.
	KeepQueue bool `json:"keepQueue,omitempty"`
	// Reads has the topics of a wildcard that the session's user could read, or nil for all of them.
	// It is not set if KeepsOwn is true.
	Reads []string `json:"reads,omitempty"`
	// Parts are further durable subscriptions with messages for Durable, while the session moves.
	Parts []part `json:"parts,omitempty"`
	// ConnectTime is that of the latest connection that has subscribed to Filter.
	ConnectTime roaming.ConnectTime `json:"stamp,omitempty"`
	// Made is when the subscription came into this broker's store. It reveals a restored backup.
	Made roaming.ConnectTime `json:"made,omitempty"`
	// Presumed, if not 0, means that the subscription is known only from a listing with this connect
	// time, and that the client may have unsubscribed since.
	Presumed roaming.ConnectTime `json:"presumed,omitempty"`
	// Sites are the latest brokers on which an MQTT client has subscribed to Filter. They tell apart
	// the subscriptions of two devices that share a client id.
	Sites []site `json:"sites,omitempty"`
	// Copies is nil unless an MQTT session has been marked, and Durable is its own.
	Copies *filterCopies `json:"copies,omitempty"`
}

// KeepsOwn reports whether the subscription keeps messages for this client alone while the client
// is offline, in a queue or an unshared durable subscription.
func (s *Subscription) KeepsOwn() bool { return s.Queue != "" || s.Durable != "" && !s.Shared }

// Stored reports whether the session is in the store.
func (s *session) Stored() bool { return s.key != "" }

// WhenStored calls f once all changes so far are durable. If the session is stored, f runs in a
// separate loop event; otherwise it runs immediately.
func (s *session) WhenStored(f func()) {
	if !s.Stored() {
		f()
		return
	}
	s.t.journal.WhenDurable(func() { s.t.rt.Soon(f) })
}

// Subscriptions returns the subscriptions, sorted by filter. They must not be modified.
func (s *session) Subscriptions() []*Subscription {
	return slices.SortedFunc(maps.Values(s.subscriptions), func(a, b *Subscription) int {
		return cmp.Compare(a.Filter, b.Filter)
	})
}

// subscribe adds a subscription that the client has asked for, or replaces the one of its filter.
// It reports whether the subscription has just got a durable subscription of its own.
func (s *session) subscribe(sub *Subscription) (isNewDurable bool) {
	old := s.subscriptions[sub.Filter]
	sub.ConnectTime = s.header.ConnectTime
	s.set(sub)
	if !sub.ownsDurable() || (old != nil && old.ownsDurable()) || !s.roams() {
		return false
	}
	if !s.header.Unsettled && !s.isOnlyCopy && (s.continuedListing(sub) != nil || s.t.isCutOff(sub)) {
		s.history.unsettle()
		s.save()
	}
	return true
}

// continuedListing returns the listing of a neighbour's subscription that a new subscription of the
// client continues, or nil.
func (s *session) continuedListing(sub *Subscription) *listing {
	h := &s.header
	l := s.t.directory.latest(h.ClientID, h.Login, sub.Topic)
	// If the listed session had left, the client may have received these messages on a third broker.
	if l == nil || l.Left || l.ConnectTime < max(h.Born, s.history.ended[sub.Filter]) {
		return nil
	}
	return l
}

// set adds or replaces a subscription like subscribe, but keeps its ConnectTime.
func (s *session) set(sub *Subscription) {
	if s.conn != nil {
		sub = sub.withPermissions(s.conn.Permissions)
	}
	old := s.subscriptions[sub.Filter]
	if old != nil {
		sub.Parts = old.Parts
		sub.Made = old.Made
		sub.Copies = old.Copies
	}
	isNew := old == nil || old.Durable == ""
	isListedInFull := s.t.isMQTT() && sub.Durable != ""
	if isNew && isListedInFull && s.t.outlivesBrokers() {
		sub.Made = s.t.directory.nextMade()
	}
	s.store(sub)
	if isNew || (isListedInFull && s.outdatesListing(old, sub)) {
		s.announce(sub)
	}
}

func (s *session) store(sub *Subscription) {
	s.add(sub)
	s.put(subscriptionKey+sub.Filter, sub)
}

func (s *session) add(sub *Subscription) {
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

// Unsubscribe removes a subscription, whose consumer must be closed, and deletes its messages. The
// filter need not be subscribed here, because it may be on another broker. Unlike the other
// methods, Unsubscribe must not be called while the broker is calling the front.
func (s *session) Unsubscribe(filter string) {
	s.history.forgetUnfinished(filter)
	sub := s.subscriptions[filter]
	if sub != nil && (!s.header.Provisional || s.mayTake(s.perms, sub, true)) {
		s.remove(sub)
	}
	inNetwork := s.t.network.Joined() || len(s.t.directory.peers) > 0
	mayBeElsewhere := inNetwork && s.Stored() && s.roams() && !s.isOnlyCopy &&
		len(filter) <= maxFilterBytes
	tooMany := sub == nil && len(s.history.ended) >= maxUnknownEnded
	if !mayBeElsewhere || s.header.Provisional || tooMany {
		return
	}
	s.history.recordEnd(filter, s.header.ConnectTime)
	if !s.header.Unsettled {
		s.history.unsettle()
		s.save()
	}
	s.tellEarlierBrokers()
	s.reviewPreviews(filter)
}

func (s *session) remove(sub *Subscription) {
	delete(s.subscriptions, sub.Filter)
	s.history.forget(sub.Filter)
	s.announce(sub)
	s.delete(subscriptionKey + sub.Filter)
	s.deleteMessages(sub)
	s.deleteParts(sub)
}

// removeReplaced is remove for a subscription whose client has chosen another topic or selector.
func (s *session) removeReplaced(sub *Subscription) {
	all, _ := s.durablesOf(sub)
	for _, d := range all {
		d.CountRecreation("")
	}
	s.remove(sub)
}

// forget removes a subscription whose messages have been deleted. Its parts are deleted later,
// because the caller may be iterating over the destinations.
func (s *session) forget(sub *Subscription) {
	delete(s.subscriptions, sub.Filter)
	s.history.forget(sub.Filter)
	s.announce(sub)
	s.delete(subscriptionKey + sub.Filter)
	s.t.rt.Soon(func() { s.deleteParts(sub) })
}

// deleteMessages deletes the durable subscription or queue of a subscription that has ended, unless
// another client uses it or the session's user may not delete it.
func (s *session) deleteMessages(sub *Subscription) {
	t := s.t
	if sub.Shared {
		t.leaveGroup(sub)
		return
	}
	d := s.durable(sub.Durable)
	if d != nil && d.CheckDelete(s.perms) == nil {
		if d.HandingOver() {
			d.Bridge.Close("the subscriber has unsubscribed")
		}
		if !d.InUse() {
			d.Remove(message.Unsubscribed, s.t.whyRemoved)
		}
	}
	q := t.dests.Find(sub.queue())
	if q != nil && !sub.KeepQueue {
		// The error means that the queue has other consumers.
		_ = q.RemoveFor(false, message.Unsubscribed, "its MQTT subscription has ended")
	}
}

// revoke ends a subscription that the client has unsubscribed on another broker. keepsHistory is
// set if the client has subscribed there again, because the new subscription may have messages that
// the client has received here.
func (s *session) revoke(sub *Subscription, keepsHistory bool) {
	if s.conn != nil {
		s.front.Removed(sub.Filter)
		s.history.forgetUnfinished(sub.Filter)
	}
	acknowledged := s.history.consumed[sub.Filter]
	s.remove(sub)
	if acknowledged != nil && keepsHistory {
		acknowledged.unsaved = true
		s.history.consumed[sub.Filter] = acknowledged
	}
}
