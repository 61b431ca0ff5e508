package queue

import (
	"math"
	"time"

	"hopwire/internal/domain/message"
)

// Entry is one message in one queue. The message is shared and immutable, and Entry has the state
// that differs per queue. An entry is either pending or held (see the package comment).
type Entry struct {
	Seq     uint64
	Arrived time.Duration // monotonic; clamped if it predates the process
	// A scan reads only the next four fields, which mostly share a line of the processor's cache.
	Message            *message.Message
	key                uint64 // sort key in its list
	Redelivery         int32
	MaybeDelivered     bool               // a client may have received it before a crash
	Stored             bool               // its record is in the store or is being written
	Durable            bool               // its record is committed
	Spilled            bool               // not Stored, but it has a record in the temp store
	InDoubtPeers       []message.BrokerID // peers that may have it; it is held until they answer
	delivered          bool               // a client has it, or has returned it and may have seen it
	GroupFirst         bool               // its consumer became the owner of the message group with it
	DeliverWhenDurable bool               // clients receive it only once it is Durable
	MayGoUnwritten     bool               // the exception to that; see Queue.WriteHeld
	writeHeld          bool
	ConfirmedByPeer    bool // a peer has it, and would be asked after a crash
	// ExpiredUnseen means that it has expired before any client could have received it.
	ExpiredUnseen bool
	Retries       uint8 // releases and rollbacks while it was the oldest
	PendingWrite  any   // for the broker: the write of its record, until durable
	Owner         any   // for the broker: the holder of a held entry
	Arrival       any   // for the broker: the send that waits for it to be safe
	// Tx is for the broker: the open or prepared transaction that acknowledged this held entry.
	Tx any

	held      bool
	removed   bool
	evictable bool // counted in Queue.evictableBytes
	list      int8
	// skipped is how many sequences directly before Seq are known to have no entry. See reach.
	skipped uint32
}

// RedeliveryCount returns the count to send with the entry. OpenWire has no separate redelivered
// flag, so the count is at least 1 if the entry is MaybeDelivered. That does not count as a
// delivery attempt.
func (e *Entry) RedeliveryCount() int32 {
	if e.MaybeDelivered {
		return max(1, e.Redelivery)
	}
	return e.Redelivery
}

// NoteExpiry sets ExpiredUnseen. It must be called before the entry is removed.
func (e *Entry) NoteExpiry() { e.ExpiredUnseen = !e.delivered && e.RedeliveryCount() == 0 }

// InDoubt reports whether a peer may have the message. The entry is held until all such peers have
// answered.
func (e *Entry) InDoubt() bool { return len(e.InDoubtPeers) > 0 }

// MarkInDoubt takes a held entry from its bridge, whose peer may or may not have stored it.
func (e *Entry) MarkInDoubt(peer message.BrokerID) {
	e.Owner, e.InDoubtPeers = nil, append(e.InDoubtPeers, peer)
}

// HandTo gives a held entry to another holder, such as the consumer that takes it or the
// transaction that has acknowledged it.
func (e *Entry) HandTo(owner any) { e.Owner = owner }

// MarkStored records that a write of the entry's record has begun. Queue.Committed ends it.
func (e *Entry) MarkStored(write any) { e.Stored, e.PendingWrite = true, write }

// canEvict reports whether the entry can be restored from a record. A record has only the
// redelivery count with which the message has arrived.
func (e *Entry) canEvict() bool {
	return (e.Durable || e.Spilled) &&
		(e.Redelivery == 0 || e.Redelivery == e.Message.RedeliveryCounter)
}

// noteUnused records that the sequences from <= seq < e.Seq have no entry. Band 0 does not need it.
func (e *Entry) noteUnused(from uint64) {
	if message.BandOf(e.Seq) > 0 {
		e.skipped = uint32(min(e.Seq-from, math.MaxUint32))
	}
}

// reach returns the lowest sequence at which a paged-out range may end and still be joined with the
// entry. The bands of a durable subscription share the positions of the topic logs, so each is
// sparse, and would otherwise need one range for each entry.
func (e *Entry) reach() uint64 { return e.Seq - uint64(e.skipped) }

// markLoaded sets the flags of an entry that was read from the store or the temp store.
func (e *Entry) markLoaded() { e.Stored, e.Durable = !e.Spilled, !e.Spilled }

// Held reports whether the entry is held, as opposed to pending.
func (e *Entry) Held() bool { return e.held }

// Claimed reports whether the entry is held for a subscriber that takes it once it is durable.
func (e *Entry) Claimed() bool {
	_, isCursor := e.Owner.(*Cursor)
	return isCursor
}

// Removed reports whether the entry was removed from its queue.
func (e *Entry) Removed() bool { return e.removed }

// The pending lists, in dispatch order.
const (
	returned = iota
	main
	listCount
)
