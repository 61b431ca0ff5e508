package ingress

import (
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// MaxTransactionBytes is how much a transaction may hold in memory while its destinations are full.
// Up to this size only its first send is blocked by flow control, because other senders may be
// waiting for the space that the transaction holds. Beyond it, package txn spills stored messages
// to the store.
const MaxTransactionBytes = 8 << 20

// Transactions gives access to the transactions that one connection's sends may name. Package txn
// implements it.
type Transactions interface {
	// Send takes a send that names a transaction. It refuses the send or calls Send.RunIn.
	Send(s *Send)
	// SendFailed reports a send that was refused before it reached its transaction.
	SendFailed(id message.TransactionID, h *message.Header, err error)
}

// Transaction is a transaction as its sends see it.
type Transaction interface {
	// Add makes a send that has passed flow control part of the transaction.
	Add(s *Send)
	// SendWaits and SendResumes bracket the time in which a send waits, so that the commit can wait
	// for it. A send that was blocked by flow control is passed to Add without SendResumes.
	SendWaits(s *Send)
	SendResumes(s *Send)
	// SendRefused and SendLost report a send that will not be added. SendLost is for a waiting send
	// whose connection has closed.
	SendRefused(s *Send, err error)
	SendLost(s *Send)
	// SendDropped reports a send that this or another broker has committed already. The commit must
	// wait for the destinations that have the original here.
	SendDropped(s *Send, original []store.DestID)
	// MayAcknowledge reports whether the client of a send may also consume in the transaction.
	MayAcknowledge(s *Send) bool
	// EndsWith reports whether closing a connection rolls the transaction back.
	EndsWith(c *conn.Conn) bool

	// HoldsMemory reports whether the transaction has any sends in memory.
	HoldsMemory() bool
	// Spills reports whether a send to d will be spilled to the store before the commit.
	Spills(s *Send, d *dest.Destination) bool
	// BeginSpill makes Spills true for all further sends.
	BeginSpill()
	// HasBlockedSends reports whether any send of the transaction is blocked by flow control.
	HasBlockedSends() bool
	// AwaitsMemory reports whether a send is too large for Overdraw, but may wait for its space.
	AwaitsMemory(s *Send) bool
	// Overdraw admits a send although there is no space, or refuses it if the transaction is too large
	// for that. It reports whether the send was admitted.
	Overdraw(s *Send, shortage message.Reason) bool
}

// transacted is the part of a Send that only transactions use.
type transacted struct {
	tx        Transaction     // nil from the commit on
	commitIDs *TransactionIDs // nil before the commit
	// FromParticipant is for package txn: the connection was part of the transaction when it sent
	// this message.
	FromParticipant bool

	charged *dest.Destination // whose memory the message uses until the commit
	before  store.DestID      // destinations with lower ids existed when the message was sent
	// For a send that was read back from the store and has no connection: mayResend says that its
	// client may send it again, and resent that its client had failed over.
	mayResend, resent bool
}

// RunIn runs the steps of a send in a transaction.
func (s *Send) RunIn(tx Transaction) {
	s.tx = tx
	s.in.run(s)
}

func (in *Ingress) joinTransaction(s *Send) outcome {
	s.tx.Add(s)
	return finished
}

// Charge counts the message against its destination's memory until Uncharge, and returns that
// destination.
func (s *Send) Charge() *dest.Destination {
	s.charged = s.Dest()
	s.before = s.in.journal.NextID()
	s.charged.Usage.Add(s.Message.Size())
	s.in.flow.transactedBytes += s.Message.Size()
	s.in.setPending(s, true)
	return s.charged
}

// Uncharge undoes Charge.
func (s *Send) Uncharge() {
	s.in.flow.transactedBytes -= s.Message.Size()
	s.in.setPending(s, false)
	if !s.charged.Gone {
		s.charged.Usage.Add(-s.Message.Size())
	}
}

// TransactionsFill reports whether open transactions hold half of the memory that d may use. If
// they all waited for more, none might ever get it.
func (in *Ingress) TransactionsFill(d *dest.Destination) bool {
	fills := func(limit int64) bool { return limit > 0 && in.flow.transactedBytes >= limit/2 }
	return fills(in.dests.Memory.Limit()) || fills(d.Usage.Limit())
}

// TransactionsCrowd reports whether open transactions together hold so much memory that each
// should spill long before MaxTransactionBytes.
func (in *Ingress) TransactionsCrowd() bool {
	limit := in.dests.Memory.Limit()
	return limit > 0 && in.flow.transactedBytes >= max(limit/2, in.shrunk(BusyBytes))
}

// TransactionsExhaust reports whether open transactions together hold all the memory, so that even
// messages that are not stored should spill.
func (in *Ingress) TransactionsExhaust() bool {
	limit := in.dests.Memory.Limit()
	return limit > 0 && in.flow.transactedBytes >= max(limit, in.shrunk(BusyBytes))
}

// Restored returns a send for a message that a transaction has read back from the store.
// Destinations with an id below before existed when it was sent. mayResend says that its client may
// send it again, and resent that its client had failed over.
func (in *Ingress) Restored(m *message.Message, before store.DestID, mayResend, resent bool) *Send {
	s := &Send{in: in, Message: m, Name: m.Destination,
		before: before, mayResend: mayResend, resent: resent}
	_ = in.classify(s) // it has been accepted; if the configuration now forbids it, it goes at once
	in.identify(s)
	return s
}

// Commit runs the remaining steps of a transaction's send, in the commit's write group. If the
// message is a duplicate, it returns the destinations that have the original, which may not be
// durable yet.
func (s *Send) Commit(to *dest.Staged, ids *TransactionIDs) (original []store.DestID) {
	in := s.in
	s.tx = nil
	s.commitIDs = ids
	if in.checkDuplicate(s) != proceed {
		return s.storedAt()
	}
	in.stamp(s)
	if s.purpose == Later {
		in.schedule(s)
		return nil
	}
	putsBefore := in.journal.Puts()
	mayBeFannedOut := s.mayBeFannedOut()
	in.dests.Resolve(s.Message, s.before, func(t dest.Target) {
		if mayBeFannedOut && s.isSecondCopy(t) {
			s.CountDuplicate(t.Dest)
			to.PutSecondCopy(t)
			original = append(original, t.Dest.ID)
		} else {
			to.Put(t)
		}
	})
	if in.journal.Puts() > putsBefore {
		in.storeProducerSequence(s)
	}
	return original
}

// StoredCopies returns how many records the message will have in the store.
func (s *Send) StoredCopies() int64 {
	if s.purpose == Later {
		return int64(len(s.Name.Split()))
	}
	return s.deliveredCopies()
}

// deliveredCopies returns how many records the message will have in queues and topic logs. Those of
// a scheduled message are written when its job fires.
func (s *Send) deliveredCopies() (n int64) {
	dests := s.in.dests
	if !s.Message.Persistent || !s.in.rt.Persistent {
		return 0
	}
	if d := dests.Find(s.Name); d != nil && !d.IsVirtual() && d.IsPlainQueue() {
		return 1 // the common case, without allocating
	}
	for _, name := range dests.Expand(s.Name) {
		if dests.StoresAt(name) {
			n++
		}
	}
	return n
}
