package txn

import (
	"slices"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
)

// A commit cannot be refused once it is being written, and the store retries a refused batch as a
// whole. This file makes sure that commits fit. Each send checks that the disk will have space for
// its commit. And on a nearly full disk commits are written one at a time, because a merged batch
// might never fit.

// reservation is the disk space for one batch of a commit: a transaction's sends or one chunk.
// Transactions of the previous run reserve nothing.
type reservation struct {
	sentBytes   int64 // of the messages that will be stored, each counted once
	storedBytes int64 // of all their copies
	written     bool  // the messages are in the store already, prepared or spilled
}

func (r reservation) with(s *ingress.Send) reservation {
	n, size := s.StoredCopies(), s.Message.Size()
	r.sentBytes += min(1, n) * size
	r.storedBytes += n * size
	return r
}

func (r reservation) asWritten() reservation {
	r.written = true
	return r
}

// growth returns by how much the commit will enlarge the store.
func (r reservation) growth() int64 {
	if r.written {
		return r.storedBytes - r.sentBytes
	}
	return r.storedBytes
}

// transient returns the additional space that the commit needs for a while: for the store's log of
// the batch, and for the earlier records of the messages and their log.
func (r reservation) transient() int64 { return r.storedBytes + 2*r.sentBytes }

// reserve replaces a reservation and updates the broker's total.
func (m *Manager) reserve(r *reservation, to reservation) {
	m.reservedBytes += to.growth() - r.growth()
	*r = to
}

// exceedsDisk reports whether the disk lacks space if a send is added to reservation r of the
// transaction. The disk must hold the growth of all reservations and the transient space of the
// transaction's largest batch.
func (tx *Tx) exceedsDisk(s *ingress.Send, r reservation) bool {
	to := r.with(s)
	transient := max(to.transient(), tx.reservation.transient())
	if tx.spill != nil {
		transient = max(transient, tx.spill.transient)
	}
	if to == r { // a message that is not stored is still spilled
		transient += 2 * s.Message.Size()
	}
	growth := tx.m.reservedBytes + to.growth() - r.growth()
	return tx.m.journal.DiskFullWith((growth + transient) / 2) // DiskFullWith doubles its argument
}

// checkCopies refuses a send whose many copies would turn a small transaction into a batch that
// does not fit. It reports whether the send may be added. Overdraw checks spilled sends.
func (tx *Tx) checkCopies(s *ingress.Send) bool {
	if s.StoredCopies() <= 1 {
		return true
	}
	d, bytes := s.Dest(), tx.reservation.with(s).storedBytes
	if tx.Spills(s, d) || bytes <= ingress.MaxTransactionBytes ||
		bytes <= tx.m.ingress.MaxBatchBytes() && !tx.exceedsDisk(s, tx.reservation) {
		return true
	}
	s.RefuseFor(d, message.StoreFull, message.Errorf(message.Limit,
		"the messages of transaction %s need %s in all their destinations, more than the store can"+
			" hold (%s): commit smaller transactions", tx.id, plural.Bytes(bytes), message.StoreFull))
	return false
}

// AwaitsMemory implements ingress.Transaction. Waiting is safe only if consumers and the temp store
// can free the memory, without the end of this or another waiting transaction.
func (tx *Tx) AwaitsMemory(s *ingress.Send) bool {
	d := s.Dest()
	tooLarge := tx.bytes+s.Message.Size() > ingress.MaxTransactionBytes && !tx.Spills(s, d)
	return tooLarge && len(tx.consumers) == 0 && !tx.m.ingress.TransactionsFill(d)
}

// Overdraw implements ingress.Transaction.
func (tx *Tx) Overdraw(s *ingress.Send, shortage message.Reason) bool {
	d := s.Dest()
	if tx.Spills(s, d) {
		// It may overdraw as it would in memory. On a full disk its chunks wait, and so its commit.
		if tx.staysSmall(s) && !tx.m.ingress.FailsIfNoSpace(d) {
			return true
		}
		if shortage = tx.commitShortage(s, d); shortage == "" {
			return true
		}
	} else if tx.bytes+s.Message.Size() <= ingress.MaxTransactionBytes {
		return true
	}
	s.RefuseFor(d, shortage, message.Errorf(message.Limit,
		"the blocked sends of transaction %s exceed %d bytes while the destination is full (%s):"+
			" commit smaller transactions", tx.id, ingress.MaxTransactionBytes, shortage))
	return false
}

// commitShortage returns why the commit would have no space with one more spilled send, or "".
func (tx *Tx) commitShortage(s *ingress.Send, d *dest.Destination) message.Reason {
	m, unstored := tx.m, s.Message.Size()
	var chunk reservation
	if sp := tx.spill; sp != nil {
		chunk = sp.reservation
		unstored += sp.unstoredBytes
	}
	if m.ingress.StoreFull(d) || tx.exceedsDisk(s, chunk) {
		return message.StoreFull
	}
	if d.Stores(s.Message) || unstored <= ingress.MaxTransactionBytes {
		return ""
	}
	memory, own := m.dests.Memory, d.Usage.Limit()
	if memory.Limit() > 0 && memory.Used()+m.unstoredBytes >= memory.Limit() ||
		own > 0 && d.Policy.Memory.ProducerFlowControl && d.Usage.Used()+unstored > own {
		return message.MemoryFull
	}
	return ""
}

// queuedCommit is a commit, or one chunk of it, that waits until the pending writes are durable.
type queuedCommit struct {
	tx    *Tx
	bytes int64 // that it stores
	run   func()
}

// CommitsQueued implements ingress.CommitQueue.
func (m *Manager) CommitsQueued() bool { return len(m.queue) > 0 }

// awaitTurn reports whether the commit of some sends must be queued. If so, retry is called when it
// is first in the queue and fits.
func (tx *Tx) awaitTurn(sends []*ingress.Send, retry func()) bool {
	m := tx.m
	if i := slices.IndexFunc(m.queue, tx.isQueuedAs); i >= 0 {
		m.queue[i].run = retry
		return i > 0 || !m.dequeuing
	}
	var bytes int64
	for _, s := range sends {
		bytes += s.StoredCopies() * s.Message.Size()
	}
	if bytes == 0 || len(m.queue) == 0 && !m.wouldOverfillBatch(bytes) {
		return false
	}
	if len(m.queue) == 0 {
		m.rt.Emit(event.Event{Kind: event.SendBlocked, Reason: message.StoreFull,
			Text: "commits are too large to be written together, so they are written one at a time and" +
				" sends wait behind them; check whether the disk is nearly full"})
	}
	m.rt.Count(message.StoreFull)
	m.queue = append(m.queue, queuedCommit{tx, bytes, retry})
	return true
}

func (tx *Tx) isQueuedAs(c queuedCommit) bool { return c.tx == tx }

func (tx *Tx) leaveQueue() { tx.m.queue = slices.DeleteFunc(tx.m.queue, tx.isQueuedAs) }

// RunQueuedCommits runs the queued commits that fit now. It is called after each durable batch.
func (m *Manager) RunQueuedCommits() {
	m.dequeuing = true
	for len(m.queue) > 0 && !m.wouldOverfillBatch(m.queue[0].bytes) {
		c := m.queue[0]
		c.run()
		c.tx.leaveQueue()
	}
	m.dequeuing = false
}

// wouldOverfillBatch reports whether bytes must not be added to the pending writes. The store's
// reserve covers a batch that is smaller than a chunk.
func (m *Manager) wouldOverfillBatch(bytes int64) bool {
	pending := m.journal.PendingBytes()
	return pending > 0 && pending+bytes >= chunkBytes &&
		(pending+bytes > m.ingress.MaxBatchBytes() || m.journal.DiskFullWith(bytes))
}
