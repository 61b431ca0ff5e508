package sim

import (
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
	if from.cfg.AckLag > 0 {
		from.acksAt[key] = w.now + from.cfg.AckLag
	}
	return w.now >= to.acksAt[key] || !message.Visited(m.BrokerPath, to.ID())
}
