package session

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A peer without space blocks the forwarded messages, and says nothing. This file finds out about
// that, so that the local broker can leave the messages to other consumers (package peering).
//
//	uncongested --no response for overdueTicks--> overdue --reclaimed--> blocked <--> due for a probe
//	     ^                                           |                      |
//	     +--------------a confirmation---------------+----------------------+
//
// A missing response proves nothing, since the link or the peer's disk may be slow. The reclaim
// query is the test: the peer gives up only the messages that flow control blocks, and confirms the
// others. The session asks only about messages for which another consumer has room. So a peer that
// has the only consumers keeps its messages, and their place among its own producers' sends.
//
// A probe is an ordinary message that the query follows at once, so it loses one round trip if the
// peer is still full. ActiveMQ cannot be queried, and never gets beyond overdue.

const (
	// overdueTicks is how long a message may be unconfirmed before it is overdue. A peer that can be
	// asked must also have answered a later request, since it may only be far away. After unlistTicks,
	// the message is overdue even without that answer.
	overdueTicks = 2
	// probeInterval is the time between two probes of a blocked peer.
	probeInterval = 5 * time.Second
	// blockedTime is how long a peer counts as blocked after the last sign of that. It ends the state
	// of a queue that has no messages which could serve as probes.
	blockedTime = 30 * time.Second
)

// lane names the messages that need the same space on the peer. A full disk blocks only the
// persistent messages of a queue, and full memory only the others.
type lane struct {
	queue      message.Destination
	persistent bool
}

func (p pending) lane() lane { return lane{p.destination(), p.msg.Persistent} }

// congestedLane is the state of a lane that is overdue, blocked or both.
type congestedLane struct {
	isBlocked    bool
	blockedUntil time.Duration
	probeAt      time.Duration
}

// congestion holds the congested lanes of a session.
type congestion struct {
	session *Session
	lanes   map[lane]*congestedLane
	// lastIDs has Session.lastID at the latest ticks, oldest first. It stands in for a time of sending
	// with each message.
	lastIDs [unlistTicks]int32
	// lastOverdue is the id up to which unconfirmed messages are overdue.
	lastOverdue int32
	isAsking    bool // a round trip is under way
	isReviewDue bool
}

var _ network.Congestible = (*demandSub)(nil)

// Congestion implements network.Congestible.
func (d *demandSub) Congestion(queue message.Destination, persistent bool) network.Congestion {
	s := d.session
	if len(s.congestion.lanes) == 0 {
		return network.Uncongested
	}
	switch l := s.congestion.lanes[lane{queue, persistent}]; {
	case l == nil:
		return network.Uncongested
	case !l.isBlocked:
		return network.Overdue
	case s.group.env.Mono() < l.probeAt:
		return network.Blocked
	}
	return network.DueForProbe
}

// add returns the state of a lane, which is congested from now on.
func (c *congestion) add(key lane) *congestedLane {
	if c.lanes[key] == nil {
		if c.lanes == nil {
			c.lanes = map[lane]*congestedLane{}
		}
		c.lanes[key] = &congestedLane{}
	}
	return c.lanes[key]
}

// onTick finds the lanes with overdue messages, and reclaims what other consumers have room for.
func (c *congestion) onTick() {
	s := c.session
	c.raiseOverdue(c.lastIDs[0])
	lastLate := c.lastIDs[unlistTicks-overdueTicks]
	copy(c.lastIDs[:], c.lastIDs[1:])
	c.lastIDs[unlistTicks-1] = s.lastID

	now := s.group.env.Mono()
	maps.DeleteFunc(c.lanes, func(_ lane, l *congestedLane) bool {
		return !l.isBlocked || now >= l.blockedUntil
	})
	c.markOverdue()
	// A round trip would pass a message that is crossing in pieces, and so prove nothing about it.
	if c.isAsking || s.link.isCrossing() || !c.hasUnconfirmedAfterOverdue(lastLate) {
		return
	}
	// The confirmations of a peer that is merely far away arrive before this answer.
	c.isAsking = true
	s.afterRoundTrip(func() {
		c.isAsking = false
		c.raiseOverdue(lastLate)
		c.markOverdue()
	})
}

// isUpTo reports whether a command id is not later than another. The ids may wrap around.
func isUpTo(id, last int32) bool { return last-id >= 0 }

func (c *congestion) raiseOverdue(to int32) {
	if isUpTo(c.lastOverdue, to) {
		c.lastOverdue = to
	}
}

// hasUnconfirmedAfterOverdue reports whether a queue's message up to an id is unconfirmed, and not
// overdue yet.
func (c *congestion) hasUnconfirmedAfterOverdue(last int32) bool {
	for id, p := range c.session.pending {
		if isUpTo(id, last) && !isUpTo(id, c.lastOverdue) && p.destination().Kind == message.Queue {
			return true
		}
	}
	return false
}

// markOverdue makes the lanes of the overdue messages congested, and reviews them.
func (c *congestion) markOverdue() {
	now := c.session.group.env.Mono()
	for id, p := range c.session.pending {
		if isUpTo(id, c.lastOverdue) && p.destination().Kind == message.Queue {
			c.add(p.lane()).blockedUntil = now + blockedTime
		}
	}
	c.review()
}

// review reclaims the unconfirmed messages of congested lanes that another consumer has room for.
// Each queue gets its own query, because an answer may wait for the peer's disk.
func (c *congestion) review() {
	s := c.session
	c.isReviewDue = false
	if len(c.lanes) == 0 || s.phase != Running || s.stopping || s.hello.HopwireLevel == 0 {
		return
	}
	byQueue := map[message.Destination][]int32{}
	for id, p := range s.pending {
		if c.lanes[p.lane()] != nil && p.sub.State == demand.Active {
			byQueue[p.destination()] = append(byQueue[p.destination()], id)
		}
	}
	byName := func(a, b message.Destination) int { return cmp.Compare(a.Name, b.Name) }
	for _, queue := range slices.SortedFunc(maps.Keys(byQueue), byName) {
		if s.reclaim.pauses(queue) {
			continue
		}
		ids := byQueue[queue]
		slices.Sort(ids) // The test may send a capacity query, so the order must be repeatable.
		s.reclaim.ask(slices.DeleteFunc(ids, func(id int32) bool {
			p := s.pending[id]
			return !s.group.local.HasFreeRival(p.sub.id, p.ref)
		}))
	}
}

// onSent is called for each message that awaits a response. In a blocked lane, it is the probe.
func (c *congestion) onSent(m *message.Message) {
	if len(c.lanes) == 0 {
		return
	}
	env := c.session.group.env
	l := c.lanes[lane{m.Destination, m.Persistent}]
	if l == nil || !l.isBlocked || env.Mono() < l.probeAt {
		return
	}
	l.probeAt = env.Mono() + probeInterval
	if !c.isReviewDue {
		c.isReviewDue = true
		env.Soon(c.review)
	}
}

// onReclaimed is called for a message that was blocked on the peer.
func (c *congestion) onReclaimed(p pending) {
	if p.sub.State != demand.Active {
		return // Its consumers have left, and their successors start afresh.
	}
	now := c.session.group.env.Mono()
	*c.add(p.lane()) = congestedLane{isBlocked: true, blockedUntil: now + blockedTime,
		probeAt: now + probeInterval}
}

// onConfirmed is called for a message that the peer has accepted.
func (c *congestion) onConfirmed(p pending) {
	if len(c.lanes) == 0 {
		return
	}
	l := c.lanes[p.lane()]
	delete(c.lanes, p.lane())
	if l != nil && l.isBlocked { // The messages that were left to busy consumers go first.
		c.session.wakeAll(p.destination())
	}
}
