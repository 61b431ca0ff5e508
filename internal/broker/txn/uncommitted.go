package txn

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
)

// Uncommitted counts the messages that an open transaction has sent to one destination.
type Uncommitted struct {
	ID    message.TransactionID
	Conn  *conn.Conn
	Count int64
	Age   time.Duration // since the transaction's first send
	Idle  time.Duration // since its last send
}

// Uncommitted returns the sends of the open transactions whose first send is minAge old, by
// destination, oldest transaction first.
func (m *Manager) Uncommitted(minAge time.Duration) map[message.Destination][]Uncommitted {
	var old []*Tx
	now := m.rt.Mono()
	for s := range m.sending {
		for tx := range maps.Values(s.open) {
			if tx.hasSent && !tx.committing && now-tx.firstSend >= minAge {
				old = append(old, tx)
			}
		}
	}
	if len(old) == 0 {
		return nil
	}
	slices.SortFunc(old, func(x, y *Tx) int { return cmp.Compare(x.number, y.number) })
	all := map[message.Destination][]Uncommitted{}
	for _, tx := range old {
		for name, n := range tx.sendsByName() {
			all[name] = append(all[name], Uncommitted{ID: tx.id, Conn: tx.owner.conn, Count: n,
				Age: now - tx.firstSend, Idle: now - tx.lastSend})
		}
	}
	return all
}

// noteSend remembers what Uncommitted reports of a send.
func (tx *Tx) noteSend(s *ingress.Send) {
	tx.lastSend = tx.m.rt.Mono()
	tx.lastName = s.Name
	if tx.branch != nil {
		tx.branch.sentTo = addName(tx.branch.sentTo, s.Name)
	}
	if tx.hasSent || tx.owner == nil {
		return
	}
	tx.hasSent = true
	tx.firstSend = tx.lastSend
	tx.m.sending[tx.owner] = true
}

// sendsByName counts the transaction's sends. Those that a large transaction has written to the
// store are not read again, and count for the destination of its last send.
func (tx *Tx) sendsByName() map[message.Destination]int64 {
	counts := map[message.Destination]int64{}
	add := func(name message.Destination, n int64) {
		for _, member := range name.Split() {
			counts[member] += n
		}
	}
	for _, s := range tx.sends {
		add(s.Name, 1)
	}
	if n := tx.spill.len(); n > 0 {
		add(tx.lastName, n)
	}
	return counts
}

// countDiscarded counts a producer's transaction that ends without a commit. One that has also
// consumed is counted by its consumers.
func (tx *Tx) countDiscarded() {
	if !tx.hasSent || tx.owner == nil || len(tx.consumers) > 0 {
		return
	}
	f := failure.Failure{Reason: message.Uncommitted, Dest: tx.lastName, Excuse: failure.Occasional,
		Summary:   "sent messages were discarded because their transaction ended without a commit",
		Fix:       "make the producer commit before it closes, or find out why it rolls back",
		Successes: tx.m.rt.Counts.Enqueued}
	if d := tx.m.dests.Find(tx.lastName); d != nil && !d.IsVirtual() {
		f.Successes = d.Counts.Enqueued
	}
	tx.owner.conn.Fail(f)
}
