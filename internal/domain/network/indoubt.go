package network

import (
	"time"

	"hopwire/internal/domain/message"
)

// NoTimeout is the in-doubt timeout that keeps messages in doubt until the peer has answered.
const NoTimeout time.Duration = -1

// LongerTimeout returns the longer of two in-doubt timeouts.
func LongerTimeout(a, b time.Duration) time.Duration {
	if a == NoTimeout || b == NoTimeout {
		return NoTimeout
	}
	return max(a, b)
}

// Asker is a peer that queries about messages in doubt, and thereby closes the connections that it
// has abandoned.
type Asker struct {
	Peer message.BrokerID
	User string // the user that it logged in as
	Ours bool   // it queries over a link that this broker dialled
}

// MayEnd reports whether the asker may close a connection or link of the given user. Any client can
// claim to be a peer, so an inbound asker may close only those of its own user. A link that this
// broker dialled leads to a configured address and is trusted.
func (a Asker) MayEnd(user string) bool { return a.Ours || a.User == user }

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
