package sim

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/broker"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// A broker with NodeConfig.ActiveMQ neither sends nor answers queries about messages in doubt:
// after a cut it resends its whole window. This file simulates two more traits of the real
// ActiveMQ.

// forgetful is the storage of a broker that keeps its audit only in memory (NodeConfig.Forgets).
type forgetful struct{ broker.Storage }

// Dedup implements broker.Storage.
func (s forgetful) Dedup(d store.DestID, done func(store.DedupState, error)) {
	s.Storage.Dedup(d, func(r store.DedupState, err error) {
		for i := range r.Peers {
			r.Peers[i].List = nil
		}
		done(r, err)
	})
}

// cross records that a message has crossed a bridge. It returns false if the message returns to a
// broker that has not yet applied the acknowledgement of its departure (NodeConfig.AckLag). That
// acknowledgement goes by message id, and so deletes the returned message too.
func (w *World) cross(from, to *Node, m *message.Message) (survives bool) {
	w.ledger.crossed(from, to, m)
	key := historyKey{m.ID, m.Destination}
	history := w.ledger.sends[m.ID]
	if from.cfg.AckLag > 0 {
		late := lateAck{at: w.now + from.cfg.AckLag}
		if history != nil && history.resends(m, to) {
			late.resentTo = to
		}
		from.acks[key] = late
	}
	late := to.acks[key]
	if w.now >= late.at || !message.Visited(m.BrokerPath, to.ID()) {
		return true
	}
	if late.resentTo != nil && late.resentTo != from {
		history.Forfeit = true
	}
	return false
}

// lateAck is the delayed acknowledgement of a broker's last forward of a message.
type lateAck struct {
	at       time.Duration
	resentTo *Node // nil if that forward was not a resend
}

// resends records a forward by a broker with AckLag, and reports whether it is a resend. A Hopwire
// receiver counts only earlier forwards to itself, since it has no other reason to drop the
// message.
func (h *History) resends(m *message.Message, to *Node) bool {
	key := fmt.Sprint(m.Destination, m.BrokerPath)
	toAnyBroker, toThisBroker := h.note(key), h.note(key+to.cfg.Name)
	return toThisBroker || toAnyBroker && to.IsActiveMQ()
}

// note records a forward, and reports whether it was already recorded.
func (h *History) note(key string) bool {
	if slices.Contains(h.forwards, key) {
		return true
	}
	h.forwards = append(h.forwards, key)
	return false
}
