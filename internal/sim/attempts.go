package sim

import (
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// This file records why a message may be marked as redelivered.

// stint is a stretch of a client's connection in which the client gives no message back.
type stint struct {
	// cutOff says that it lasted until its broker stopped or crashed. Its dispatches are then no
	// failed deliveries.
	cutOff bool
}

// givesBack reports whether a client's command can lead to the return of its messages.
func givesBack(cmd message.Command) bool {
	switch cmd := cmd.(type) {
	case *message.RemoveInfo, *message.ShutdownInfo, *message.MessageRelease:
		return true
	case *message.TransactionInfo: // the transaction manager may roll a branch back at any time
		return cmd.ID.XA
	case *message.MessageAck:
		return cmd.Type == message.PoisonAck
	}
	return false
}

// noteBranch is for a client that ends an XA branch while its broker stops. Its transaction manager
// then decides what becomes of the stint's messages, and the stop does not.
func (s *session) noteBranch(cmd message.Command) {
	if _, isOfBranch := cmd.(*message.TransactionInfo); isOfBranch && s.end.stint != nil {
		s.end.stint.cutOff = false
	}
}

// cutOffStints is called when the core begins to stop, or crashes.
func (p *process) cutOffStints() {
	for _, e := range p.ends {
		if e.stint != nil {
			e.stint.cutOff = true
		}
	}
}

// Dispatches returns how often brokers have sent the message, or a copy, to a client. failed counts
// those dispatches that no stop or crash of the broker has ended.
func (h *History) Dispatches() (all, failed int) {
	for _, s := range h.Origin.stints {
		if !s.cutOff {
			failed++
		}
	}
	return len(h.Origin.stints), failed
}

// MayHaveFailed reports whether a consumer may have given the message, or a copy, back before its
// latest dispatch.
func (h *History) MayHaveFailed() bool {
	earlier := h.Origin.stints[:max(0, len(h.Origin.stints)-1)]
	return slices.ContainsFunc(earlier, func(s *stint) bool { return !s.cutOff })
}

// settleTime is how long after a consumer or a write a broker with a sound disk may have marks of
// messages that it has not dispatched.
const settleTime = 750 * time.Millisecond

// busyCrash is a crash of a broker that may have been about to dispatch.
type busyCrash struct {
	at       time.Duration
	consumed []message.Destination // the destinations of its clients' consumers
	// anywhere says that the crash may concern other destinations too, because a consumer had just
	// left or the disk was not sound.
	anywhere bool
}

// noteCrash records a crash if the broker may be about to dispatch.
func (p *process) noteCrash() {
	n, s, now := p.node, p.storage, p.node.w.now
	unsound := n.disk.slow > 0 || n.limited || n.group != nil ||
		(n.disturbed > 0 && now-n.disturbed < settleTime)
	wrote := s.submitted > s.durable || now-s.answered < settleTime
	if p.stopped || (!unsound && !wrote) {
		return
	}
	c := busyCrash{at: now, anywhere: unsound || now-p.consumerLeft < settleTime}
	for _, client := range p.core.Clients() {
		for _, consumer := range client.Consumers {
			if client.Peer == "" {
				c.consumed = append(c.consumed, consumer.Info.Destination.Split()...)
			}
		}
	}
	n.busyCrashes = append(n.busyCrashes, c)
}

// CrashedWhileDispatching reports whether the broker has crashed at or after since, at a moment at
// which it may have been about to dispatch from a destination.
func (n *Node) CrashedWhileDispatching(d message.Destination, since time.Duration) bool {
	consumes := func(pattern message.Destination) bool { return policy.Matches(pattern, d) }
	return slices.ContainsFunc(n.busyCrashes, func(c busyCrash) bool {
		return c.at >= since && (c.anywhere || slices.ContainsFunc(c.consumed, consumes))
	})
}
