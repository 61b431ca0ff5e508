package txn

import (
	"slices"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
)

// A prepared branch that is large, or from an earlier run, does not remember its messages' ids. If
// a client sends in it after a failover, the branch is read once. A producer numbers its messages,
// so one beyond its last in the branch is no resend, and must not be confirmed.

// maxUnchecked limits the sends that wait for that read. Their bodies are not kept.
const maxUnchecked = 250_000

// resendCheck is the state of that check.
type resendCheck struct {
	last      map[message.ProducerID]int64 // the highest sequences; nil before the read
	unchecked []*ingress.Send
	isReading bool // commands are deferred, because an outcome would delete the messages
}

func (tx *Tx) sendRefusal() error {
	return xaError(xaProtocol, "Cannot send in %s now: it is prepared", tx.id)
}

// checkResend answers a persistent send in a branch that does not remember its ids.
func (tx *Tx) checkResend(send *ingress.Send) {
	c := &tx.branch.check
	if len(c.unchecked) == maxUnchecked {
		send.Refuse(tx.sendRefusal())
		return
	}
	if !send.ResponseRequired() {
		send.Answer(nil) // this only frees the producer's window
	}
	m := send.Message
	send.Message = &message.Message{Header: m.Header, ID: m.ID, Destination: m.Destination}
	c.unchecked = append(c.unchecked, send)
	tx.continueCheck()
}

// continueCheck answers the unchecked sends, or starts the read. It must be called again when the
// branch's prepare has ended.
func (tx *Tx) continueCheck() {
	x, c := tx.branch, &tx.branch.check
	switch {
	case len(c.unchecked) == 0, c.isReading, x.state == branchPreparing:
	case c.last != nil:
		tx.answerUnchecked()
	case x.state == branchCompleting:
		// It is too late to read. Nothing is confirmed, as after the branch's end, but a client that
		// replays its transaction without waiting gets no error.
		c.unchecked = slices.DeleteFunc(c.unchecked, func(s *ingress.Send) bool {
			return !s.ResponseRequired()
		})
		tx.answerUnchecked()
	default:
		c.isReading = true
		c.last = map[message.ProducerID]int64{}
		c.note(tx.sends)
		parts := []*Tx{tx}
		if tx.spill != nil {
			parts = slices.Concat(parts, tx.spill.chunks)
		}
		tx.readSequences(parts)
	}
}

// readSequences reads one part at a time. The commit reports one that is damaged.
func (tx *Tx) readSequences(parts []*Tx) {
	x := tx.branch
	if len(parts) == 0 {
		x.check.isReading = false
		tx.answerUnchecked()
		// An operator may have forced an outcome, which runs the commands when it is durable.
		if x.state == branchPrepared {
			x.runDeferred()
		}
		return
	}
	parts[0].readBack(func(sends []*ingress.Send, _ error) {
		x.check.note(sends)
		tx.readSequences(parts[1:])
	})
}

func (c *resendCheck) note(sends []*ingress.Send) {
	for _, s := range sends {
		id := s.Message.ID
		c.last[id.Producer] = max(c.last[id.Producer], id.Sequence)
	}
}

func (tx *Tx) answerUnchecked() {
	c := &tx.branch.check
	unchecked := c.unchecked
	c.unchecked = nil
	for _, s := range unchecked {
		id := s.Message.ID
		switch last, isKnown := c.last[id.Producer]; {
		case isKnown && id.Sequence <= last:
			s.CountDuplicate(s.FindDest())
			s.Answer(nil)
		case s.ResponseRequired():
			s.Refuse(tx.sendRefusal())
		case !s.Conn.Closed:
			s.Conn.Answer(s.Message, tx.sendRefusal())
		}
	}
}
