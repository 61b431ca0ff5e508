package peering

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// A subscription to several queues has one window. A queue that is full on the peer would take all
// of it, and stop the others. Each queue may therefore have a few forwards in flight even while the
// window is full.

// Each queue may always have the window divided by reserveDivisor in flight.
const reserveDivisor = 8

// windowIsOpen reports whether the subscription may forward another message of some destination.
func (n *subscription) windowIsOpen() bool { return n.inFlight < n.window() || n.byQueue != nil }

// hasRoomFor reports whether the window allows another forward from a queue.
func (n *subscription) hasRoomFor(queue message.Destination) bool {
	return n.inFlight < n.window() || (n.byQueue != nil && n.byQueue[queue] < n.reserve())
}

func (n *subscription) window() int { return int(n.windowSize) }

func (n *subscription) reserve() int { return max(1, n.window()/reserveDivisor) }

// countForward adds a forward of a queue to its part of the window, or with -1 removes it.
func (n *subscription) countForward(queue message.Destination, change int) {
	if n.byQueue == nil {
		return
	}
	n.byQueue[queue] += change
	if n.byQueue[queue] <= 0 {
		delete(n.byQueue, queue)
	}
}

// uncountClaim removes a claimed entry from its queue's part of the window, and wakes a queue that
// has room again. If no Take follows, nothing else would wake that queue.
func (n *subscription) uncountClaim(queue message.Destination) {
	n.countForward(queue, -1)
	if n.byQueue != nil && n.byQueue[queue] == n.reserve()-1 {
		n.p.rt.Soon(n.resume)
	}
}

// queueGate returns the queue.Cursor.Gate for one of the subscription's queues, or nil.
func (n *subscription) queueGate(d *dest.Destination) func() message.Decision {
	if n.byQueue == nil {
		return nil
	}
	return func() message.Decision {
		if n.hasRoomFor(d.Name) {
			return message.Decision{}
		}
		return message.RefusedUntilReady(message.RemoteWindowFull)
	}
}
