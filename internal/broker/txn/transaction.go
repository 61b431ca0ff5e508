package txn

import (
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Tx is a local transaction or an XA branch. A chunk of a large transaction is also a Tx, so that
// it can be stored and committed like a prepared branch.
//
// Tx implements consumer.Transaction, ingress.Transaction and dest.Transaction.
type Tx struct {
	m       *Manager
	id      message.TransactionID
	number  uint64     // in the order of beginning
	owner   *Set       // that began it; nil from the prepare on, and for chunks and restored branches
	endedBy *conn.Conn // that last asked for its end; nil for an operator
	branch  *branch    // nil for a local transaction
	start   txStart

	sends       []*ingress.Send
	bytes       int64           // of sends
	reservation reservation     // for sends, even when they have left memory
	spill       *spill          // the sends after sends; nil unless the transaction is large
	waiting     []*ingress.Send // sends that have not been admitted yet
	adding      bool            // Add is working through waiting
	consumers   []*consumer.Consumer
	topicAcks   bool
	originals   []store.DestID // the destinations that have the originals of its duplicates
	ids         ingress.TransactionIDs
	recall      ingress.Recall

	// For explanations; see noteSend.
	hasSent             bool
	firstSend, lastSend time.Duration
	lastName            message.Destination

	// failure is the first error that the application has not seen. It makes the transaction
	// rollback-only.
	failure error
	// pending is a commit or prepare that waits for sends, for chunks or for its turn. It is called
	// with an error if the transaction ends first.
	pending    func(error)
	committing bool
}

// ID returns the transaction's id.
func (tx *Tx) ID() message.TransactionID { return tx.id }

// IsOpen reports whether the transaction accepts sends and acknowledgements.
func (tx *Tx) IsOpen() bool { return tx.branch == nil || tx.branch.state == branchOpen }

// IsPrepared reports whether the transaction is an XA branch that has been prepared.
func (tx *Tx) IsPrepared() bool { return tx.branch != nil && tx.branch.state >= branchPrepared }

// Committing reports whether the commit is being written.
func (tx *Tx) Committing() bool { return tx.committing }

// String names the transaction in explanations.
func (tx *Tx) String() string {
	if tx.IsPrepared() {
		return tx.id.String() + " (prepared)"
	}
	return tx.id.String()
}

func (tx *Tx) holdsMessages() bool { return tx.bytes > 0 || len(tx.consumers) > 0 }

// hasParticipant reports whether a connection has a part in the transaction. Failures of any other
// connection do not affect it, so another client cannot force a rollback.
func (tx *Tx) hasParticipant(c *conn.Conn) bool {
	return tx.branch == nil || tx.branch.participants[c] != nil || tx.branch.contributors[c.ID]
}

func (tx *Tx) noteContributor(c *conn.Conn) {
	if tx.hasParticipant(c) {
		return
	}
	tx.noteUser(c)
	if tx.branch.contributors == nil {
		tx.branch.contributors = map[message.ConnectionID]bool{}
	}
	tx.branch.contributors[c.ID] = true
}

// Enlist implements consumer.Transaction.
func (tx *Tx) Enlist(c *consumer.Consumer) {
	if w := tx.work(); w != nil {
		w.add(&w.Acks, c.Info().Destination)
	}
	tx.consumers = lists.AppendOnce(tx.consumers, c)
	tx.noteContributor(c.Conn())
}

// NoteTopicAck implements consumer.Transaction.
func (tx *Tx) NoteTopicAck() { tx.topicAcks = true }

// MarkRollbackOnly implements consumer.Transaction.
func (tx *Tx) MarkRollbackOnly(by *conn.Conn, err error) {
	if tx.failure == nil && tx.hasParticipant(by) {
		tx.failure = err
	}
}

func (tx *Tx) rollbackOnlyError() error {
	if tx.branch != nil {
		return xaError(xaRollback, "COMMIT FAILED: Transaction marked rollback only: %s", tx.failure)
	}
	return message.Errorf(message.RolledBack, "Transaction rolled back: %w", tx.failure)
}

// Add implements ingress.Transaction. The transaction now holds space, so its other blocked sends
// are admitted too, as far as it may overdraw.
func (tx *Tx) Add(s *ingress.Send) {
	if !tx.checkCopies(s) {
		return
	}
	tx.take(s)
	waiting := tx.waiting
	tx.waiting, tx.adding = nil, true
	for i, other := range waiting {
		if other != s && other.Blocked() != "" && tx.AwaitsMemory(other) {
			tx.keepWaiting(waiting[i:], s) // the later ones must not overtake it
			break
		}
		switch shortage := other.Blocked(); {
		case other == s:
		case shortage == "": // it waits for something other than space
			tx.waiting = append(tx.waiting, other)
		default:
			other.StopWaiting()
			if tx.Overdraw(other, shortage) && tx.checkCopies(other) {
				tx.take(other)
			}
		}
	}
	tx.adding = false
	tx.resumePending()
}

// keepWaiting puts sends back into tx.waiting, except the one that has been admitted.
func (tx *Tx) keepWaiting(sends []*ingress.Send, admitted *ingress.Send) {
	tx.waiting = append(tx.waiting, sends...)
	lists.Remove(&tx.waiting, admitted)
}

// take makes a send part of the transaction and confirms it.
func (tx *Tx) take(s *ingress.Send) {
	s.Message.SetOriginalTransaction(s.Message.Transaction)
	tx.noteContributor(s.Conn)
	tx.noteSend(s)
	if w := tx.work(); w != nil {
		w.add(&w.Sends, s.Name)
	}
	d := s.Charge()
	spills := tx.Spills(s, d)
	tx.ids.Add(s, spills)
	if spills {
		tx.addToSpill(s, d)
	} else {
		tx.sends = append(tx.sends, s)
		tx.bytes += s.Message.Size()
		tx.m.reserve(&tx.reservation, tx.reservation.with(s))
	}
	s.Answer(nil)
}

// SendWaits implements ingress.Transaction.
func (tx *Tx) SendWaits(s *ingress.Send) { tx.waiting = append(tx.waiting, s) }

// SendResumes implements ingress.Transaction.
func (tx *Tx) SendResumes(s *ingress.Send) { lists.Remove(&tx.waiting, s) }

// SendRefused implements ingress.Transaction.
func (tx *Tx) SendRefused(s *ingress.Send, err error) {
	tx.continueWithout(s, err, s.Conn.Closed || tx.m.failsTransaction(s.ResponseRequired()))
}

// SendLost implements ingress.Transaction.
func (tx *Tx) SendLost(s *ingress.Send) {
	tx.continueWithout(s, message.Errorf(message.RolledBack, "the connection was lost while message"+
		" %s was blocked by flow control", s.Message.ID), true)
}

// SendDropped implements ingress.Transaction.
func (tx *Tx) SendDropped(s *ingress.Send, original []store.DestID) {
	for _, id := range original {
		tx.originals = lists.AppendOnce(tx.originals, id)
	}
	tx.ids.Dropped(s)
	tx.continueWithout(s, nil, false)
}

func (tx *Tx) continueWithout(s *ingress.Send, err error, rollbackOnly bool) {
	if rollbackOnly && tx.failure == nil && (s.FromParticipant || tx.hasParticipant(s.Conn)) {
		tx.failure = err
	}
	lists.Remove(&tx.waiting, s)
	tx.resumePending()
}

// EndsWith implements ingress.Transaction.
func (tx *Tx) EndsWith(c *conn.Conn) bool { return tx.owner != nil && tx.owner.conn == c }

// HoldsMemory implements ingress.Transaction.
func (tx *Tx) HoldsMemory() bool { return tx.bytes > 0 }

// HasBlockedSends implements ingress.Transaction.
func (tx *Tx) HasBlockedSends() bool {
	return slices.ContainsFunc(tx.waiting, func(s *ingress.Send) bool { return s.Blocked() != "" })
}

// awaitSends reports whether a commit or prepare must wait for sends, chunks, other brokers or
// retained messages. If so, retry is called later.
func (tx *Tx) awaitSends(retry func(error)) bool {
	if tx.failure != nil {
		return false
	}
	tx.writeChunk()
	isReady := len(tx.waiting) == 0 && !tx.spill.writing()
	if isReady && !tx.awaitsNeighbours() && !tx.awaitsRetained() {
		return false
	}
	tx.pending = retry
	return true
}

// awaitsRetained reports whether a new subscriber must first get the retained message of a topic to
// which the transaction publishes. A broker that stops reads no more of those messages.
func (tx *Tx) awaitsRetained() bool {
	if !tx.m.dests.OwesRetained() || tx.m.rt.Stopping() {
		return false
	}
	sentTo := func(yield func(message.Destination) bool) {
		for _, s := range tx.sends {
			if !yield(s.Name) {
				return
			}
		}
	}
	return tx.m.dests.AwaitRetained(sentTo, tx.resumePending)
}

func (tx *Tx) resumePending() {
	if f := tx.pending; f != nil && len(tx.waiting) == 0 && !tx.adding && !tx.spill.writing() {
		tx.pending = nil
		f(nil)
	}
}

// commit commits an open transaction and calls done when that has taken effect.
func (tx *Tx) commit(done func(error)) {
	retry := func(err error) {
		if err != nil {
			done(err)
			return
		}
		tx.commit(done)
	}
	if tx.awaitSends(retry) {
		return
	}
	tx.checkReusedIDs()
	if tx.failure != nil {
		tx.rollback()
		done(tx.rollbackOnlyError())
		return
	}
	resume := tx.resumePending
	if tx.m.ingress.AwaitsRecall(&tx.recall, tx.sends, resume) || tx.awaitTurn(tx.sends, resume) {
		tx.pending = retry
		return
	}
	tx.unregister()
	tx.write(tx.sends, func() { done(tx.partialError()) })
}

// write stores the sends and the transaction's acknowledgements in one write group. They take
// effect when that is durable, and then done is called.
func (tx *Tx) write(sends []*ingress.Send, done func()) {
	m := tx.m
	defer m.journal.End(m.journal.Begin())
	if !tx.isChunk() {
		sends = tx.dropIfRepeated(sends)
	}
	tx.committing = true
	tx.uncharge()
	staged := m.dests.Stage(tx)
	originals := tx.originals
	for _, s := range sends {
		originals = append(originals, s.Commit(staged, &tx.ids)...)
	}
	m.ingress.RememberTransaction(&tx.ids)
	var acked []dest.Ref
	for _, c := range tx.consumers {
		c.Commit(tx, func(x dest.Ref) {
			x.Dest.DeleteAcked(x.Entry)
			acked = append(acked, x)
		})
	}
	if tx.branch != nil {
		tx.deleteStored()
	}
	if tx.spill != nil {
		by := tx.endedBy
		if by == nil && tx.owner != nil {
			by = tx.owner.conn
		}
		tx.spill.ids = tx.ids
		done = tx.spill.commit(by, done)
	}
	done = staged.AfterAnnouncing(done)
	m.journal.WhenDurableWith(originals, func() {
		staged.Release()
		for _, x := range acked {
			if !x.Dest.Gone && x.Entry.Owner == any(tx) {
				x.Dest.CountDeparture(traffic.Exit{How: traffic.Consumed}, 1)
				x.Dest.RemoveEntry(x.Entry)
			}
		}
		if tx.branch != nil {
			tx.removeWithheld()
		}
		m.dests.EvictForBlockedSends()
		m.ingress.SpaceFreed()
		done()
	})
}

// uncharge releases the memory and the disk reservation of the sends.
func (tx *Tx) uncharge() {
	tx.m.reserve(&tx.reservation, reservation{})
	for _, s := range tx.sends {
		s.Uncharge()
	}
}

// unregister makes the transaction unknown to commands.
func (tx *Tx) unregister() {
	if tx.owner != nil && tx.owner.open[tx.id] != nil {
		tx.owner.countLocal(tx.id, -1)
		delete(tx.owner.open, tx.id)
	}
	if tx.branch != nil {
		tx.m.unregisterBranch(tx)
	}
}

func (tx *Tx) rollback() {
	tx.countDiscarded()
	tx.unregister()
	tx.undo()
}

// undo discards the sends and takes back the acknowledgements.
func (tx *Tx) undo() {
	stopping := tx.m.rt.Stopping() // clients then get no answer and ask the next broker
	for _, c := range tx.consumers {
		if c.Closed() || tx.branch != nil && !tx.rollbackKnownTo(c.Conn()) {
			c.RollbackAndReturn(tx)
		} else {
			c.Rollback(tx)
		}
	}
	for _, s := range tx.waiting {
		s.StopWaiting()
		switch {
		case stopping:
			s.Abandon()
		case s.ResponseRequired():
			s.Answer(message.Errorf(message.RolledBack,
				"transaction %s was rolled back while message %s was blocked by flow control",
				tx.id, s.Message.ID))
		default: // only releases the producer's window
			s.Answer(nil)
		}
	}
	tx.uncharge()
	tx.leaveQueue()
	tx.spill.discard()
	pending := tx.pending
	tx.sends, tx.consumers, tx.waiting, tx.pending = nil, nil, nil, nil
	if pending != nil && !stopping {
		pending(notStarted(tx.id))
	}
	tx.m.ingress.SpaceFreed()
}

// rollbackKnownTo reports whether a connection's client knows that a branch is rolled back. The JMS
// client informs all connections in its process, whichever of them has sent the rollback.
func (tx *Tx) rollbackKnownTo(c *conn.Conn) bool {
	by := tx.endedBy
	return c == by || by != nil && by == tx.branch.decidedBy && !by.Closed &&
		processOf(c.ID) != "" && processOf(c.ID) == processOf(by.ID)
}

// processOf returns the "port-time" part of a JMS client's connection id
// "prefix-port-time-factory:number", which all connections of one process share. It returns "" for
// other ids.
func processOf(id message.ConnectionID) string {
	parts := strings.Split(string(id), "-")
	if len(parts) < 4 {
		return ""
	}
	return strings.Join(parts[len(parts)-3:len(parts)-1], "-")
}
