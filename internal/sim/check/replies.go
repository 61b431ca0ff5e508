package check

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// Unreachable records that a broker's replies no longer reach a living temporary destination.
func (m *Monitor) Unreachable(temp message.Destination, from *sim.Node) {
	m.violate(NoRoute, "a reply on %s does not reach %s, but reaches a new temporary queue of the"+
		" same connection", from.Name(), temp)
}
