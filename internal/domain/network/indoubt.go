package network

import (
	"time"

	"hopwire/internal/domain/message"
)

// NoTimeout is the in-doubt timeout that keeps messages in doubt until the peer has answered.
const NoTimeout time.Duration = -1

// SeveralRuns replaces a peer's run id when more than one run of the peer may hold unsettled
// messages.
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

// Absence is the rule by which messages in doubt stop waiting for their peer, for queues and for
// loans alike. They are released when the peer has not answered for Timeout, or has been replaced.
type Absence struct {
	Timeout time.Duration // the longest inDoubtTimeout of its links, or NoTimeout; 0 before the first

	since   time.Duration // monotonic
	address PeerAddress   // of the last link; zero if that was in an earlier run
}

// LinkEnded records the end of a link to the peer. isFresh means that the link has put messages in
// doubt. One that has only failed to settle older ones does not extend their wait.
func (a *Absence) LinkEnded(now time.Duration, to PeerAddress, timeout time.Duration,
	isFresh bool) {
	if isFresh || a.Timeout == 0 {
		a.since = now
		a.Timeout = LongerTimeout(a.Timeout, timeout)
	}
	a.address = to
}

// Restart begins the wait again, because the peer has answered or this broker has started.
func (a *Absence) Restart(now time.Duration) { a.since = now }

// Left returns how much longer the messages wait. isLimited is false if they wait for ever.
func (a *Absence) Left(now time.Duration) (left time.Duration, isLimited bool) {
	return max(0, a.since+a.Timeout-now), a.Timeout != NoTimeout
}

// IsReplacedBy reports whether a link to a broker with another id ends the wait: the connector has
// reached it at the same address and under the same name. A broker keeps its id in its store, so
// the old store is gone, with its messages and its records.
//
// A broker with another name, or at another address of the list, may only be standing in for one
// that will return. An inbound peer never replaces another, because it chooses its own name and its
// address proves nothing.
func (a *Absence) IsReplacedBy(link PeerAddress) bool {
	return link.URI != "" && link == a.address && a.Timeout != NoTimeout
}

// EndsWith reports whether the peer's retirement ends the wait. Only with roamingClients is a name
// known to belong to one broker.
func (a *Absence) EndsWith(cause RetireCause, roaming bool) bool {
	isLimited := a.Timeout != 0 && a.Timeout != NoTimeout
	return cause == Removed || (cause == Replaced && roaming && isLimited)
}

// Asker is a peer that queries about messages in doubt, and thereby closes the connections that it
// has abandoned.
type Asker struct {
	Peer message.BrokerID
	User string // the user that it logged in as
	Ours bool   // it queries over a link that this broker dialled
	// Keys are the messages that it asks about.
	Keys []InDoubtKey
}

// MayEnd reports whether the asker may close a connection or link of the given user. Any client can
// claim to be a peer, so an inbound asker may close only those of its own user. A link that this
// broker dialled leads to a configured address and is trusted.
func (a Asker) MayEnd(user string) bool { return a.Ours || a.User == user }

// Withdrawn has the messages that a peer has asked about after it gave up a link which it may not
// close (Asker.MayEnd). The peer may have delivered them elsewhere, so that link must not bring
// them any more. The zero value is empty.
type Withdrawn struct{ keys map[message.DedupKey]bool }

// maxWithdrawn limits the memory that a false peer can take. It is far more than a socket holds.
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
	WasTaken    Resolution = iota // the peer has it: remove it
	WasNotTaken                   // the peer does not have it: put it back, count unchanged
	Unconfirmed                   // no answer in time: put it back, count raised
	MaybeSeen                     // like WasNotTaken, but a client may have received it: count 1
)

// InDoubtEntry is a queue entry in doubt, with the key by which the peer knows it.
type InDoubtEntry struct {
	Ref message.EntryRef
	Key InDoubtKey
	// Run is the last Subscription.Run stored before this broker started, if the entry has been in
	// doubt since then; otherwise 0.
	Run int64
}

// InDoubtKey identifies a forwarded message on the peer, by its destination there and its dedup
// key.
type InDoubtKey struct {
	Destination message.Destination
	Key         message.DedupKey
	PathHash    uint32 // distinguishes multipath duplicates; 0 if the asker sends none
}

// KeyAt returns the key of a message that broker self forwards to destination d on a peer.
func KeyAt(peer message.BrokerID, d message.Destination, m *message.Message,
	self message.BrokerID) InDoubtKey {
	path := message.AppendPath(m.BrokerPath, self)
	last := len(path) - 1 // not self if the path is folded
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
