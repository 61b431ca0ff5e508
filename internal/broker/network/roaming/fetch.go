package roaming

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

// A fetch is a broadcast that names the queues of a polling consumer. A broker confirms the fetch
// when it has forwarded a message for that consumer, or has none. It first waits for the brokers
// behind it, whose messages pass through its own queue.

// FetchHandler serves other brokers' fetches. It ignores the queues that by may not read.
type FetchHandler interface {
	// ServeFetch forwards one message of the queues toward a broker. It calls done when the next
	// broker has the message, or if there is no message.
	ServeFetch(queues message.Destination, to message.BrokerID, by *access.Permissions, done func())
	// TakeSuppliers returns the neighbours whose messages the queues have passed on toward a broker
	// since the last call.
	TakeSuppliers(queues message.Destination, to message.BrokerID,
		by *access.Permissions) map[message.BrokerID]bool
}

// HandleFetches sets the receiver of other brokers' calls of Fetch.
func (w *Network) HandleFetches(h FetchHandler) { w.broadcasts.fetches = h }

// Fetch implements consumer.Network.
func (w *Network) Fetch(queues message.Destination, only []message.BrokerID, done func()) {
	var leftOut []message.BrokerID
	for _, n := range w.links {
		if only != nil && !slices.Contains(only, n.Peer) {
			leftOut = append(leftOut, n.Peer)
		}
	}
	x := w.newBroadcast()
	x.Broadcast.Fetch = queues.String()
	x.Broadcast.isAimed = only != nil
	w.passBroadcast(x, leftOut, func(bool) { done() })
}

// mustReach reports whether a fetch goes to n even if n is a spoke (a peer with no other peer) that
// has had no new advisory. A hub has too many spokes to ask them all. It asks only the spokes that
// have just heard of a consumer, and those whose messages have gone to the consumer's broker since
// the last fetch, because they may be holding more back.
func (w *Network) mustReach(n *neighbour, b *broadcast) bool {
	isHub := len(w.byPeer) > w.channels.HubLinks()
	return b.Fetch != "" && (!isHub || b.isAimed || b.suppliers[n.Peer])
}

// relayBroadcast passes a neighbour's broadcast on, serves the fetch in it if there is one, and
// then calls confirm.
func (w *Network) relayBroadcast(from *neighbour, x *command, leftOut []message.BrokerID,
	confirm func(bool)) {
	h := w.broadcasts.fetches
	if x.Broadcast.Fetch == "" || h == nil {
		w.passBroadcast(x, leftOut, confirm)
		return
	}
	queues, _ := message.ParseDestination(x.Broadcast.Fetch, message.Queue) // the name has no options
	origin := x.route().Broker()
	x.Broadcast.suppliers = h.TakeSuppliers(queues, origin, from.Permissions)
	w.passBroadcast(x, leftOut, func(incomplete bool) {
		h.ServeFetch(queues, origin, from.Permissions, func() { confirm(incomplete) })
	})
}
