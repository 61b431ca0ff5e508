package bridge

import (
	"slices"

	"hopwire/internal/message"
)

// reachSteps is over how many links, of all ways to consumers together, the reach is judged. It is
// judged for each copy, and the paths are as many and as long as the peer says.
const reachSteps = 32

// outOfReach reports whether a message that goes back to the peer comes to none of the consumers
// behind the demand, if the connectors on their ways have the messageTTL of this one. It only names
// the reason of a wait: they may have others, and the peer may know of ways that are not told here.
func (d *demand) outOfReach(m *message.Message) bool {
	b := d.bridge
	if b.opts.MessageTTL < 0 || d.told.Routed || len(m.BrokerPath) > message.PathFold {
		return false
	}
	steps := 0
	for _, w := range d.ways {
		if len(w.path) == 0 && w.members == 1 && d.members[0].static {
			continue // no consumer
		}
		if steps += len(w.path); steps > reachSteps || b.reaches(m, w.path) {
			return false
		}
	}
	return true
}

// reaches reports whether the TTL lets a message come to a consumer of the peer's that has a path.
func (b *Bridge) reaches(m *message.Message, consumer []message.BrokerID) bool {
	path, at := message.AppendPath(m.BrokerPath, b.self.ID), b.peer.ID
	for _, next := range slices.Backward(consumer) {
		if !message.Visited(path, next) && message.Hops(path, at) >= int(b.opts.MessageTTL) {
			return false
		}
		path, at = append(path, at), next
	}
	return true
}
