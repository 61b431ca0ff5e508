package sim

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/broker"
	"hopwire/internal/message"
	"hopwire/internal/store"
)

// A broker with NodeConfig.ActiveMQ cannot be asked about copies in doubt and does not ask: after a
// cut it sends its whole window again. Here are two more habits of the real one.

// forgetful is the storage of a broker whose audit is in memory alone (NodeConfig.Forgets).
type forgetful struct{ broker.Storage }

// Receipts implements broker.Storage.
func (s forgetful) Receipts(d store.DestID, done func(store.Receipts, error)) {
	s.Storage.Receipts(d, func(r store.Receipts, err error) {
		for i := range r.Peers {
			r.Peers[i].List = nil
		}
		done(r, err)
	})
}

// cross notes that a message has come from one broker to another. It reports false when it comes
// back to one that has yet to acknowledge its leaving (NodeConfig.AckLag): that goes by the
// message's id, and takes the new copy along.
func (w *World) cross(from, to *Node, m *message.Message) (survives bool) {
	w.ledger.crossed(from, to, m)
	key := fateKey{m.ID, m.Destination}
	fate := w.ledger.sends[m.ID]
	if from.cfg.AckLag > 0 {
		late := lateAck{at: w.now + from.cfg.AckLag}
		if fate != nil && fate.resends(m, to) {
			late.resentTo = to
		}
		from.acks[key] = late
	}
	late := to.acks[key]
	if w.now >= late.at || !message.Visited(m.BrokerPath, to.ID()) {
		return true
	}
	if late.resentTo != nil && late.resentTo != from {
		fate.Forfeit = true
	}
	return false
}

// lateAck is when a broker acknowledges what it forwarded last.
type lateAck struct {
	at       time.Duration
	resentTo *Node // nil when that was no resend
}

// resends notes a forward by a broker with AckLag, and reports whether it was made before. For a
// Hopwire broker that has to have been to itself: else it has no reason to drop it.
func (f *Fate) resends(m *message.Message, to *Node) bool {
	way := fmt.Sprint(m.Destination, m.BrokerPath)
	toAny, toIt := f.note(way), f.note(way+to.cfg.Name)
	return toIt || toAny && to.Foreign()
}

// note adds a forward, and reports whether it was there.
func (f *Fate) note(way string) bool {
	if slices.Contains(f.forwards, way) {
		return true
	}
	f.forwards = append(f.forwards, way)
	return false
}
