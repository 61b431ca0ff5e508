package check

import (
	"slices"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// ProbeReplies is the number of replies that a broker sends to each of two temporary queues.
const ProbeReplies = surveyMessages

// replies counts what has become of the replies to one temporary queue.
type replies struct{ arrived, outOfHops int }

// CompareReplies records a violation if a broker's replies have reached a temporary queue less well
// than a new one of the same connection.
func (m *Monitor) CompareReplies(temp message.Destination, from *sim.Node,
	toOld, toNew []message.MessageID) {
	atOld, atNew := m.countReplies(toOld), m.countReplies(toNew)
	if atOld.isWorseThan(atNew) {
		m.violate(NoRoute, "%d of %d replies on %s reach %s, but %d reach a new temporary queue of the"+
			" same connection", atOld.arrived, ProbeReplies, from.Name(), temp, atNew.arrived)
	}
}

func (m *Monitor) countReplies(sent []message.MessageID) (r replies) {
	for _, h := range m.w.Ledger().Order {
		switch {
		case !slices.Contains(sent, h.ID):
		case len(h.Deliveries) > 0:
			r.arrived++
		case isOutOfHops(h):
			r.outOfHops++
		}
	}
	return r
}

// isOutOfHops reports whether a message has used up a TTL of the last broker that it has reached.
func isOutOfHops(h *sim.History) bool {
	hops := len(h.Visited) - 1
	return hops > 0 && anyBridge(h.Visited[hops], func(o *options.Options) bool {
		return !o.Routed && o.MessageTTL > -1 && int(o.MessageTTL) <= hops
	})
}

// isWorseThan compares two queues. Routes take turns, so it is chance which replies take one that
// is too long for the TTL. Some must still arrive.
func (r replies) isWorseThan(other replies) bool {
	return r.arrived+r.outOfHops < other.arrived || r.arrived == 0 && other.arrived > 0
}
