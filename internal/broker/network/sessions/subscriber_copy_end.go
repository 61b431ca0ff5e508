package sessions

import (
	"slices"

	"hopwire/internal/broker/network/roaming"
)

// lateQuery asks the other brokers whether messages are still on their way to a subscription whose
// backlog is being copied. A subscription with many namesakes makes a copy for each of them at the
// same time. Those copies share one flood, because each flood may go to every namesake's broker.
type lateQuery struct {
	isOpen  bool          // a flood has not been echoed yet
	waiting []waitingCopy // the copies that need the next flood
}

// waitingCopy is one run of a copy. The run has ended if the copy has another copier.
type waitingCopy struct {
	backlog *backlogCopy
	copier  roaming.Copier
}

func (w waitingCopy) hasEnded() bool { return w.backlog.copier != w.copier }

// askForLateMessages asks the other brokers whether messages for the backlog are still on their
// way, and calls onEcho with the answer. If a query is already open, the copy waits for the next.
func (c *backlogCopy) askForLateMessages() {
	q := &c.s.namesakes.late
	q.waiting = append(q.waiting, waitingCopy{c, c.copier})
	c.s.floodLateQuery()
}

// floodLateQuery asks for all waiting copies, unless the echo of the last flood is still missing.
func (s *subscriber) floodLateQuery() {
	q := &s.namesakes.late
	if q.isOpen {
		return
	}
	asking := slices.DeleteFunc(q.waiting, waitingCopy.hasEnded)
	q.waiting = nil
	if len(asking) == 0 {
		return
	}
	echoed := func(incomplete bool) {
		for _, w := range asking {
			if !w.hasEnded() {
				w.backlog.onEcho(incomplete)
			}
		}
		q.isOpen = false
		s.floodLateQuery()
	}
	q.isOpen = asking[0].backlog.isCurrent() && s.t.network.Flood(s.lateClaim(asking), echoed)
	if !q.isOpen {
		for _, w := range asking {
			w.backlog.fail()
		}
	}
}

func (s *subscriber) lateClaim(asking []waitingCopy) roaming.Claim {
	routes := make([]roaming.Route, len(asking))
	for i, w := range asking {
		routes[i] = w.backlog.to
	}
	claim := s.claim()
	claim.Ending = s.ending()
	claim.Ending.LimitTo(routes)
	return claim
}

// onEcho counts an echo, and begins the next round.
func (c *backlogCopy) onEcho(incomplete bool) {
	c.echoes++
	c.echoAt = c.s.t.rt.Mono() + copyMargin
	if incomplete {
		c.echoes = 0
		c.echoAt += c.s.t.cfg.FollowTimeout
	}
	c.round()
}
