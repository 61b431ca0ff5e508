package roaming

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

// A fetch is a broadcast that names the queues of a polling consumer. A broker confirms the fetch
// when it has forwarded a message for that consumer, or has none. It first waits for the brokers
// behind it, whose messages pass through its own queue.

// FetchHandler forwards one message of the given queues toward a broker, if the permissions allow
// reading them. It calls done when the next broker has the message, or if there is no message.
type FetchHandler func(queues message.Destination, to message.BrokerID, by *access.Permissions,
	done func())

// HandleFetches sets the receiver of other brokers' calls of Fetch.
func (w *Network) HandleFetches(h FetchHandler) { w.broadcasts.serveFetch = h }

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

// mustReachSpokes reports whether a fetch goes even to a spoke (a peer with no other peer) that has
// had no new advisory. A hub has too many spokes for that. It asks only the spokes that have just
// heard of a consumer, and those from which its own consumer has received messages.
func (w *Network) mustReachSpokes(b *broadcast) bool {
	return b.Fetch != "" && (b.isAimed || len(w.byPeer) <= w.channels.HubLinks())
}

// afterFetch returns a function that serves the fetch in x, if there is one, and then calls
// confirm.
func (w *Network) afterFetch(from *neighbour, x *command, confirm func(bool)) func(bool) {
	if x.Broadcast.Fetch == "" || w.broadcasts.serveFetch == nil {
		return confirm
	}
	queues, _ := message.ParseDestination(x.Broadcast.Fetch, message.Queue) // the name has no options
	origin := x.route().Broker()
	return func(incomplete bool) {
		w.broadcasts.serveFetch(queues, origin, from.Permissions, func() { confirm(incomplete) })
	}
}
