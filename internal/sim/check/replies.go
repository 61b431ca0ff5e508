package check

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// ProbeReplies is the number of replies that a broker sends to each of two temporary queues.
const ProbeReplies = surveyMessages

// CompareReplies takes how many of a broker's replies have reached a temporary queue, and how many
// a new one of the same connection.
func (m *Monitor) CompareReplies(temp message.Destination, from *sim.Node, atOld, atNew int) {
	if isLessReachable(atOld, atNew) {
		m.violate(NoRoute, "a reply on %s does not reach %s, but reaches a new temporary queue of the"+
			" same connection", from.Name(), temp)
	}
}

// isLessReachable requires all replies at the old queue if the new one got all. If that got only
// some, a TTL is too low for one of the routes that take turns, and the old one must get some too.
func isLessReachable(atOld, atNew int) bool {
	return atOld < atNew && (atNew == ProbeReplies || atOld == 0)
}
