package check

import (
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// ProbeReplies is the number of replies that a broker sends to each of two temporary queues.
const ProbeReplies = surveyMessages

// CompareReplies records a violation if fewer of a broker's replies have reached a temporary queue
// than a new one of the same connection.
func (m *Monitor) CompareReplies(temp message.Destination, from *sim.Node,
	toOld, toNew []message.MessageID) {
	if atOld, atNew := m.countArrived(toOld), m.countArrived(toNew); atOld < atNew {
		m.violate(NoRoute, "%d of %d replies on %s reach %s, but %d reach a new temporary queue of the"+
			" same connection", atOld, ProbeReplies, from.Name(), temp, atNew)
	}
}

func (m *Monitor) countArrived(sent []message.MessageID) (n int) {
	for _, h := range m.w.Ledger().Order {
		if slices.Contains(sent, h.ID) && len(h.Deliveries) > 0 {
			n++
		}
	}
	return n
}

// isResentRequest reports whether a requester has repeated a send on another broker.
func isResentRequest(h *sim.History) bool {
	return h.ResentElsewhere && h.Message.ReplyTo.IsTemp()
}

// hasRequesterMoved reports whether a message is a request or a reply of a requester that has
// failed over to another broker. Those of its old broker and of its new one have no order.
func (m *Monitor) hasRequesterMoved(h *sim.History) bool {
	temp := h.Dest
	if !temp.IsTemp() && h.Message != nil {
		temp = h.Message.ReplyTo
	}
	return temp.IsTemp() && m.w.Ledger().HasMoved(temp.TempOwner())
}

// mayRepeatReply returns why a requester may get a reply again, or "". The record of the first
// delivery has ended with the temporary queue of its earlier connection.
func (m *Monitor) mayRepeatReply(earlier, d *sim.Delivery) Allowance {
	isMarked := d.Redelivery > 0 || earlier.Redelivery > 0
	if h := d.History; h.Dest.IsTemp() && isMarked && m.hasRequesterMoved(h) {
		return ReplyInDoubt
	}
	return ""
}
