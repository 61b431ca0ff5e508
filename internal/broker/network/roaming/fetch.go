package roaming

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

// A fetch is a broadcast that names the queues of a consumer. A broker confirms it when it has
// forwarded a message for that consumer, or has none. It first waits for the brokers behind it,
// because their messages pass through its own queue. Releases before 0.7.0 confirm it at once.

// FetchHandler forwards a message of some queues toward a broker, if the permissions allow reading
// them. It calls done when the next broker has the message, or if there is none.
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

// mustReachSpokes reports whether a fetch goes to a spoke even if the spoke has had no new
// advisory. A hub has too many spokes for that. It asks only those that have just heard of a
// consumer, and those from which its own consumer has received messages.
func (w *Network) mustReachSpokes(b *broadcast) bool {
	return b.Fetch != "" && (b.isAimed || len(w.byPeer) <= w.channels.HubLinks())
}

// afterFetch returns a function that serves the fetch in x, if there is one, and then calls
// confirm.
func (w *Network) afterFetch(from *neighbour, x *command, confirm func(bool)) func(bool) {
	if x.Broadcast.Fetch == "" || w.broadcasts.serveFetch == nil {
		return confirm
	}
	queues, _ := message.ParseDestination(x.Broadcast.Fetch, message.Queue) // it has no options
	origin := x.route().Broker()
	return func(incomplete bool) {
		w.broadcasts.serveFetch(queues, origin, from.Permissions, func() { confirm(incomplete) })
	}
}
