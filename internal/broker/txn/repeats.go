package txn

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
)

// This file applies duplicateWindow to a whole transaction. Package ingress has the rules.

// MayAcknowledge implements ingress.Transaction.
func (tx *Tx) MayAcknowledge(s *ingress.Send) bool {
	return tx.branch != nil || tx.owner.consumerCount(s.Message.Producer.SessionID()) > 0
}

func (tx *Tx) hasAcks() bool {
	return len(tx.consumers) > 0 || tx.topicAcks || (tx.branch != nil && tx.branch.acked > 0)
}

// acked yields the queue entries that the transaction has acknowledged.
func (tx *Tx) acked(yield func(dest.Ref) bool) {
	more := true
	for _, c := range tx.consumers {
		c.EachAcked(tx, func(x dest.Ref) { more = more && yield(x) })
	}
}

// awaitsNeighbours reports whether a commit or a prepare must wait for other brokers, which may
// have committed the same transaction. If so, resumePending is called later.
func (tx *Tx) awaitsNeighbours() bool {
	in := tx.m.ingress
	return in.HasWindows() && !tx.hasAcks() &&
		in.AskAboutTransaction(&tx.ids, tx.sends, tx.resumePending)
}

// checkReusedIDs marks the transaction rollback-only if it has a send with a reused id that could
// not be kept as a dead letter.
func (tx *Tx) checkReusedIDs() {
	in := tx.m.ingress
	if !in.HasWindows() || tx.failure != nil || tx.isChunk() {
		return
	}
	if len(tx.consumers) > 0 {
		in.ExemptRetries(tx.sends, tx.acked)
	}
	tx.failure = in.CheckReuses(tx.sends)
}

// dropIfRepeated returns the sends that a commit or a prepare must write, given those that are in
// memory. If the transaction has been committed before, all its sends are dropped.
func (tx *Tx) dropIfRepeated(sends []*ingress.Send) []*ingress.Send {
	in := tx.m.ingress
	if !in.HasWindows() {
		return sends
	}
	if len(tx.consumers) > 0 {
		in.ExemptRetries(sends, tx.acked)
	}
	original, isRepeat := in.CheckTransaction(&tx.ids, sends, tx.hasAcks())
	if !isRepeat {
		return sends
	}
	tx.originals = append(tx.originals, original...)
	tx.uncharge()
	tx.sends = nil
	tx.spill.discard()
	tx.spill = nil
	return nil
}
