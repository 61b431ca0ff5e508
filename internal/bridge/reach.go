package bridge

import (
	"slices"

	"hopwire/internal/message"
)

// outOfReach reports whether a message that goes back to the peer comes to none of the consumers
// behind the demand, if the connectors on their ways have the messageTTL of this one. It only names
// the reason of a wait: they may have others, and the peer may know of ways that are not told here.
func (d *demand) outOfReach(m *message.Message) bool {
	b := d.bridge
	if b.opts.MessageTTL < 0 || d.told.Routed {
		return false
	}
	return !slices.ContainsFunc(d.members, func(x member) bool {
		path, at := message.AppendPath(m.BrokerPath, b.self.ID), b.peer.ID
		for _, next := range slices.Backward(x.path) {
			if !message.Visited(path, next) && message.Hops(path, at) >= int(b.opts.MessageTTL) {
				return false
			}
			path, at = append(path, at), next
		}
		return !x.static
	})
}
