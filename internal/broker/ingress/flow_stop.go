package ingress

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// A client that waits for no confirmation never learns that a stop has cut off its sends. So a
// clean stop stores them: those that are blocked, and those that are still in the socket.

// TakesLate reports whether a message is still executed when a stop has ended the connection's
// responses. The connection is no longer paused then, so CeilingBytes bounds the memory.
func (sd *Sender) TakesLate(m *message.Message) bool {
	fromClient := !sd.conn.IsBridge && sd.producers[m.Producer] != nil
	return fromClient && unconfirmed(m.Header) && m.Transaction.IsZero() &&
		sd.in.outlastsStop(m) && !sd.in.atCeiling()
}

func (in *Ingress) outlastsStop(m *message.Message) bool { return m.Persistent && in.rt.Persistent }

// leftByClient reports, once all connections are finished, whether nobody will repeat a waiting
// send. Peers keep their forwards, a will has its record, and a transaction is rolled back.
func (s *Send) leftByClient() bool { return s.Peer == nil && s.producer != nil && s.tx == nil }

// StoreBlocked is for a stop in which all connections are finished. No consumer will make space
// any more, so it resumes the persistent sends that clients have left, whatever the limits say.
// Only the disk holds them back. It reports whether some wait for a write or a read, and is then to
// be called again.
func (in *Ingress) StoreBlocked() (waiting bool) {
	for _, q := range in.flow.blocked {
		for _, s := range q.sends {
			if q.has(s) && s.leftByClient() && !in.storeOrDrop(q, s) {
				return true
			}
		}
	}
	return len(in.resending) > 0 || slices.ContainsFunc(in.loading, func(d *dest.Destination) bool {
		load := &in.stateOf(d).load
		return load.sends > 0 && !load.failed
	})
}

// storeOrDrop ends the wait of a blocked send. It reports false if a write must finish first.
func (in *Ingress) storeOrDrop(q *blockedSends, s *Send) bool {
	j := in.journal
	writable := !j.Holding() && j.Storage().Space().Unavailable == ""
	if writable && in.outlastsStop(s.Message) {
		if !j.Backlogged() && !j.DiskFullWith(s.StoredCopies()*s.Message.Size()) {
			in.resume(q, s)
			return true
		}
		// Pending messages count twice against the disk, so it may have space after their write.
		if j.PendingBytes() > 0 {
			return false
		}
	}
	q.remove(s)
	s.Drop()
	return true
}

// DropLeft counts and logs the sends that still wait for a failed read or a temporary destination.
func (in *Ingress) DropLeft() { in.dropWaiting((*Send).leftByClient) }
