package broker

import (
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
)

// A network subscription has one window for all its destinations: copies that are claimed or on
// their way to the peer.

func (n *netSub) room() bool {
	return n.inFlight < n.window && !n.full &&
		(n.proxy == nil || n.proxy.unsynced < unsyncedMost)
}

// open reports whether a topic message may go out now.
func (n *netSub) open() bool {
	return n.room() && n.sub.Filter.Gate(n.b.env.Mono()).Outcome == message.Deliver
}

// Gate implements queue.Subscriber.
func (n *netSub) Gate(now time.Duration) message.Decision {
	v := n.sub.Filter.Gate(now)
	if v.Outcome == message.Deliver && !n.room() {
		return message.Decision{Outcome: message.Refuse, Wake: message.WakeEvent,
			Reason: message.RemoteWindowFull}
	}
	return v
}

// carries counts what is on its way.
func (n *netSub) carries() {
	if n.inFlight++; n.inFlight == 1 {
		n.settled = n.b.beat
	}
}

// Claim implements queue.Claimer.
func (n *netSub) Claim(*queue.Entry) bool {
	n.b.journal.hurry() // the copy crosses when it is durable
	n.carries()
	return n.room()
}

// Unclaim implements queue.Claimer. The queues of a pattern share the window: if no Take follows,
// nothing else would tell the others of its room.
func (n *netSub) Unclaim(*queue.Entry) {
	if n.inFlight--; len(n.slots) > 1 && n.inFlight == n.window-1 {
		n.b.env.Soon(n.resume)
	}
}

// Ready implements bridge.Local.
func (b *Broker) Ready(id message.ConsumerID) {
	if n := b.networks.subs[id]; n != nil {
		n.ready()
	}
}

// ready notes that the link takes more.
func (n *netSub) ready() {
	n.full = false
	n.resume()
}

// resume offers more, if there is room.
func (n *netSub) resume() {
	if !n.room() {
		return
	}
	for _, cs := range n.slots {
		cs.slot.Ready()
	}
	n.drainBacklog()
}
