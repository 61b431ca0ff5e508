package network

import (
	"time"

	"hopwire/internal/domain/message"
)

// NoTimeout is the in-doubt timeout that keeps messages in doubt until the peer has answered.
const NoTimeout time.Duration = -1

// UntilRetired is the default in-doubt timeout. Like NoTimeout it sets no time limit, but a broker
// with a new store that replaces the peer releases the messages. Stores contain this value.
const UntilRetired = 100 * 365 * 24 * time.Hour

// UnretirableTimeout replaces UntilRetired for a peer that hopwire retire cannot find by its name:
// ActiveMQ, or a peer whose name another broker has taken. Nothing else would end the wait.
const UnretirableTimeout = 5 * time.Minute

// SeveralRuns replaces a peer's run id, which identifies one start of its process, if unsettled
// messages may have been forwarded to more than one run of the peer.
const SeveralRuns = -1

// LongerTimeout returns the longer of two in-doubt timeouts.
func LongerTimeout(a, b time.Duration) time.Duration {
	if a == NoTimeout || b == NoTimeout {
		return NoTimeout
	}
	return max(a, b)
}

// PeerAddress says where a link leads.
type PeerAddress struct {
	Connector string
	URI       string // "" if the peer has dialled
	PeerName  string
}

// Absence decides how long messages in doubt, from queues or loans, wait for their peer. They are
// released for redelivery when the peer has not answered for Timeout, or has been replaced.
type Absence struct {
	// Timeout is the longest inDoubtTimeout of the peer's ended links, or NoTimeout; 0 if none ended.
	Timeout time.Duration

	since   time.Duration // when the wait began; monotonic
	address PeerAddress   // of the peer's last link; zero if that link was before this broker's start
}

// LinkEnded records the end of a link to the peer. isFresh means that the link has put new messages
// in doubt. A link that has only failed to settle older messages does not extend their wait.
func (a *Absence) LinkEnded(now time.Duration, to PeerAddress, timeout time.Duration,
	isFresh bool) {
	if isFresh || a.Timeout == 0 {
		a.since = now
		a.Timeout = LongerTimeout(a.Timeout, timeout)
	}
	a.address = to
}

// Restart resets the in-doubt timeout, because the peer has answered or this broker has started.
func (a *Absence) Restart(now time.Duration) { a.since = now }

// Left returns how much longer the messages in doubt wait. isLimited is false if they wait
// without a time limit.
func (a *Absence) Left(now time.Duration) (left time.Duration, isLimited bool) {
	return max(0, a.since+a.Timeout-now), a.Timeout != NoTimeout && a.Timeout != UntilRetired
}

// IsReplacedBy reports whether a link to a broker with another id releases the messages in doubt.
// It does if the connector has reached that broker at the absent peer's address and under its name.
// A broker keeps its id in its store, so the old store is gone, with its messages and records.
//
// A broker with another name, or at another address of the list, may only be standing in for one
// that will return. The address of an inbound peer proves nothing, so EndsWith decides for it.
func (a *Absence) IsReplacedBy(link PeerAddress) bool {
	return link.URI != "" && link == a.address && a.Timeout != NoTimeout
}

// EndsWith reports whether the retirement of the peer releases its messages in doubt at once. A
// trusted broker that has taken the peer's name counts as the rebuilt peer, unless that name is the
// default. With roamingClients, even the default name belongs to one broker.
func (a *Absence) EndsWith(peer KnownPeer, roaming bool) bool {
	mayBeReplaced := a.Timeout != 0 && a.Timeout != NoTimeout
	isRebuilt := peer.Cause == Replaced && (roaming || peer.Name != DefaultBrokerName)
	return peer.Cause == Removed || (isRebuilt && mayBeReplaced)
}

// LimitFor applies UnretirableTimeout, if the peer is one that needs it.
func (a *Absence) LimitFor(peer KnownPeer) {
	isUnretirable := peer.State == PeerUnknown || peer.Cause == Replaced
	if isUnretirable && a.Timeout == UntilRetired {
		a.Timeout = UnretirableTimeout
	}
}

// Asker is a peer that queries about messages in doubt. Its query also closes the connections to
// this broker that the peer has abandoned.
type Asker struct {
	Peer message.BrokerID
	User string // the user that the peer logged in as
	Ours bool   // the query came over a link that this broker dialled
	// Keys identify the messages that the peer asks about.
	Keys []InDoubtKey
}

// MayEnd reports whether the asker may close a connection or link of the given user. Any client can
// claim to be a peer, so an inbound asker may close only those of its own user. A link that this
// broker dialled leads to a configured address and is trusted.
func (a Asker) MayEnd(user string) bool { return a.Ours || a.User == user }

// Withdrawn is the set of messages that a peer has queried after abandoning a link that it is not
// allowed to close (Asker.MayEnd). The peer may have delivered these messages elsewhere, so they
// must be refused if they still arrive on that link. The zero value is empty.
type Withdrawn struct{ keys map[message.DedupKey]bool }

// maxWithdrawn limits the memory that a fake peer can use. A socket holds far fewer messages.
const maxWithdrawn = 1 << 18

// Add adds the messages of a query.
func (w *Withdrawn) Add(keys []InDoubtKey) {
	if w.keys == nil {
		w.keys = map[message.DedupKey]bool{}
	}
	for _, k := range keys[:min(len(keys), maxWithdrawn-len(w.keys))] {
		w.keys[k.Key] = true
	}
}

// Has reports whether a message that arrives at broker self has been withdrawn.
func (w *Withdrawn) Has(m *message.Message, self message.BrokerID) bool {
	return len(w.keys) > 0 && w.keys[message.NewDedupKey(m, m.Destination, m.BrokerPath, self)]
}

// Resolution is how the in-doubt state of a message ends.
type Resolution uint8

// The resolutions.
const (
	WasTaken    Resolution = iota // the peer has the message: remove it
	WasNotTaken                   // the peer does not have the message: requeue it unchanged
	Unconfirmed                   // no answer in time: requeue it with the redelivered flag
	MaybeSeen                     // not on the peer, but a client may have had it: as Unconfirmed
)

// InDoubtEntry is a queue entry in doubt, with the key by which the peer knows it.
type InDoubtEntry struct {
	Ref message.EntryRef
	Key InDoubtKey
	// Run is the peer's run id (Subscription.Run) as stored before this broker started, if the entry
	// has been in doubt since that start. Otherwise it is 0.
	Run int64
}

// InDoubtKey identifies a forwarded message on the peer, by its destination there and its dedup
// key.
type InDoubtKey struct {
	Destination message.Destination
	Key         message.DedupKey
	PathHash    uint32 // tells apart copies that took different paths; 0 if none is sent
}

// KeyAt returns the key of a message that broker self forwards to destination d on a peer.
func KeyAt(peer message.BrokerID, d message.Destination, m *message.Message,
	self message.BrokerID) InDoubtKey {
	path := message.AppendPath(m.BrokerPath, self)
	last := len(path) - 1 // not self if AppendPath has compressed a long path
	return InDoubtKey{Destination: d, Key: message.NewDedupKey(m, d, path, peer),
		PathHash: message.PathHash(path[:last], string(path[last]))}
}

// RefsOf returns the references of the given entries.
func RefsOf(entries []InDoubtEntry) []message.EntryRef {
	refs := make([]message.EntryRef, len(entries))
	for i, e := range entries {
		refs[i] = e.Ref
	}
	return refs
}
