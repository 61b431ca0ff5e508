package peering

import (
	"slices"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A queue gives a message group to another consumer when its owner closes, and the messages that
// the owner has not handled come first. If the owner was behind a bridge, those messages are on
// another broker. With consumers that live for one message, this happens all the time.
//
// So when a subscription ends, each of its groups is held until the consumers' broker no longer
// has the group's last message. Messages that come back meanwhile are at the end of the
// queue, and the hold lets only them pass.
//
// A hold keeps order and must not strand a message. It therefore ends when the other broker cannot
// be asked, or when nobody takes the messages that it waits for.

const (
	// maxSentGroups limits the groups that a pool remembers. Consumers on trial get few messages at a
	// time, so they have long finished those of the older half.
	maxSentGroups = 1024
	// maxSteadyGroups is the number above which a pool that is not on trial remembers only its last
	// message, and a queueHold replaces the holds of its groups. That only saves work.
	maxSteadyGroups = 16
	// maxHoldPause limits the pause between two checks of a hold.
	maxHoldPause = 250 * time.Millisecond
)

// sentGroup is the last message of a group that has gone to a pool.
type sentGroup struct {
	group    string
	last     message.MessageID
	seq      uint64 // of its entry
	cameBack bool   // it had left this broker before
	wentBack bool   // it went back, so no hold over there keeps it waiting
}

// sentGroups lists a pool's groups, oldest first.
type sentGroups struct {
	list []sentGroup
	last message.MessageID // with creditPool.manyGroups, in place of list
}

// queueHold keeps the messages of all groups waiting, except those that come back, until another
// broker no longer has the last one that it got. By then its messages are back, or have gone on,
// and group_late.go keeps their order.
type queueHold struct {
	last  message.MessageID
	pause time.Duration
}

// groupHold keeps the messages of one group waiting for earlier ones.
type groupHold struct {
	p    *Peering
	dest *dest.Destination
	sentGroup
	broker message.BrokerID
	asking bool                       // the other broker may still have the last message
	steady bool                       // it has said so, and that its consumers stay
	back   map[message.MessageID]bool // have come back, and are not consumed yet

	pause   time.Duration
	ignored time.Duration // for how long the subscribers have not taken those messages
}

// noteGroup records that a message of a group is being forwarded.
func (s *creditPool) noteGroup(e *queue.Entry) {
	m := e.Message
	tooMany := s.groups != nil && len(s.groups.list) > maxSteadyGroups
	s.manyGroups = !s.trial && (s.manyGroups || tooMany)
	if s.dest.LeasesGroups() && s.p.leadsToOwners(s.via) { // its groups have an owner
		s.groups = nil
		return
	}
	if s.groups == nil {
		s.groups = &sentGroups{}
	}
	if s.manyGroups {
		*s.groups = sentGroups{last: m.ID}
		return
	}
	list := slices.DeleteFunc(s.groups.list, func(g sentGroup) bool { return g.group == m.GroupID })
	if len(list) == maxSentGroups {
		list = slices.Delete(list, 0, maxSentGroups/2)
	}
	list = append(list, sentGroup{group: m.GroupID, last: m.ID, seq: e.Seq,
		cameBack: message.Visited(m.BrokerPath, s.p.rt.ID),
		wentBack: message.Visited(m.BrokerPath, s.broker)})
	s.groups.list = list
}

// holdGroups is called when one of the pool's subscriptions ends.
func (s *creditPool) holdGroups() {
	if s.groups == nil {
		return
	}
	st := s.p.state.Get(s.dest)
	if s.groups.last != (message.MessageID{}) {
		s.holdQueue()
	}
	onLink := s.groupsOnSameLink()
	for _, g := range s.groups.list {
		if other := onLink[g.group]; other.seq > g.seq {
			g = other
		}
		old := st.holds[g.group]
		if old != nil && old.asking && g.cameBack { // it waits for a later message than this one
			continue
		}
		if st.holds == nil {
			st.holds = map[string]*groupHold{}
		}
		h := &groupHold{p: s.p, dest: s.dest, sentGroup: g, broker: s.broker, asking: true,
			back: map[message.MessageID]bool{}}
		if old != nil {
			h.back = old.back
		}
		st.holds[g.group] = h
		s.p.rt.Soon(h.ask)
	}
	s.groups = nil
}

// holdQueue starts a queueHold.
func (s *creditPool) holdQueue() {
	p, d := s.p, s.dest
	if p.queueHolds[d] == nil {
		p.queueHolds[d] = map[message.BrokerID]*queueHold{}
	}
	h := &queueHold{last: s.groups.last}
	p.queueHolds[d][s.broker] = h
	p.rt.Soon(func() { p.askQueueHold(d, s.broker, h) })
}

// askQueueHold asks the other broker until the last message has left it.
func (p *Peering) askQueueHold(d *dest.Destination, broker message.BrokerID, h *queueHold) {
	onReport := func(r network.CapacityReport, _ bool) {
		switch {
		case p.queueHolds[d][broker] != h: // another has replaced it
		case r.Has:
			h.pause = min(max(2*h.pause, minQueryPause), maxHoldPause)
			p.rt.After(h.pause, func() { p.askQueueHold(d, broker, h) })
		default:
			delete(p.queueHolds[d], broker)
			if len(p.queueHolds[d]) == 0 {
				delete(p.queueHolds, d)
			}
			d.ConsumersChanged()
		}
	}
	via := p.state.Get(d).wayTo(broker)
	if via == nil || d.Gone {
		onReport(network.CapacityReport{}, false)
		return
	}
	p.ask(via, network.CapacityQuery{Broker: broker, Queue: d.Name.Name, Message: h.last.String()},
		onReport)
}

// isHeldWithAll is isHeld for the queueHolds.
func (p *Peering) isHeldWithAll(d *dest.Destination, m *message.Message, to *creditPool) bool {
	holds := p.queueHolds[d]
	if len(holds) == 0 || message.Visited(m.BrokerPath, p.rt.ID) {
		return false
	}
	follows := to != nil && len(holds) == 1 && holds[to.broker] != nil
	return !follows
}

// groupsOnSameLink returns the last message of each group that other pools have sent over this
// pool's link. Without routing, all subscriptions of a link take the messages of its groups.
func (s *creditPool) groupsOnSameLink() map[string]sentGroup {
	if s.via.Routed {
		return nil
	}
	last := map[string]sentGroup{}
	for _, other := range s.p.state.Get(s.dest).pools { // the order has no effect
		if other == s || other.groups == nil || other.via.Peer != s.via.Peer {
			continue
		}
		for _, g := range other.groups.list {
			if g.seq > last[g.group].seq {
				last[g.group] = g
			}
		}
	}
	return last
}

// ask asks the other broker until the last message has left it.
func (h *groupHold) ask() {
	p := h.p
	via := p.state.Get(h.dest).wayTo(h.broker)
	if via == nil || h.dest.Gone {
		h.awaitReturned()
		return
	}
	q := network.CapacityQuery{Broker: h.broker, Queue: h.dest.Name.Name, Message: h.last.String()}
	p.ask(via, q, func(r network.CapacityReport, answered bool) {
		if s := p.state.Get(h.dest).pools[h.broker]; s != nil && answered && !r.Trial {
			s.setTrial(false)
		}
		h.steady = r.Has && !r.Trial
		if r.Has {
			h.later(h.ask)
		} else {
			h.awaitReturned()
		}
	})
}

func (h *groupHold) later(f func()) {
	h.pause = min(max(2*h.pause, minQueryPause), maxHoldPause)
	h.p.rt.After(h.pause, f)
}

// awaitReturned ends the hold when the messages that have come back are consumed.
func (h *groupHold) awaitReturned() {
	d := h.dest
	h.asking = false
	if h.p.state.Get(d).holds[h.group] != h { // another has replaced it
		return
	}
	if len(h.back) == 0 || h.ignored >= consumer.Gap || d.Gone {
		delete(h.p.state.Get(d).holds, h.group)
		d.ConsumersChanged()
		return
	}
	inWork := false
	d.Queue.EachHeld(func(e *queue.Entry) {
		c, local := e.Owner.(*consumer.Consumer)
		inWork = inWork || (local && c.OnTrial() && h.back[e.Message.ID])
	})
	if inWork || len(d.Queue.Cursors()) == 0 {
		h.ignored = 0
	} else {
		h.ignored += h.pause
	}
	h.later(h.awaitReturned)
}

// holdOf returns the hold of a message's group, or nil.
func (p *Peering) holdOf(d *dest.Destination, m *message.Message) *groupHold {
	if m.GroupID == "" {
		return nil
	}
	if st := p.state.Peek(d); st != nil {
		return st.holds[m.GroupID]
	}
	return nil
}

// isHeld reports whether a message must wait for earlier ones of its group. to is the pool that
// would take it, or nil. Consumers that stay on the other broker will get those first anyway.
func (p *Peering) isHeld(d *dest.Destination, m *message.Message, to *creditPool) bool {
	if p.isHeldWithAll(d, m, to) {
		return true
	}
	h := p.holdOf(d, m)
	if h == nil || message.Visited(m.BrokerPath, p.rt.ID) {
		return false
	}
	follows := to != nil && to.broker == h.broker && !to.trial
	return !follows || len(h.back) > 0
}

func (p *Peering) noteReturned(e dest.Enqueued) {
	if h := p.holdOf(e.Dest, e.Message); h != nil && message.Visited(e.Message.BrokerPath, p.rt.ID) {
		h.back[e.Message.ID] = true
		h.ignored = 0
	}
}

func (p *Peering) noteConsumed(t dest.Target) {
	h := p.holdOf(t.Dest, t.Message)
	if h == nil || !h.back[t.Message.ID] {
		return
	}
	delete(h.back, t.Message.ID)
	h.ignored = 0
	if len(h.back) == 0 {
		t.Dest.ConsumersChanged()
	}
}

// answerHold completes the report for a query, which may be that of another broker's hold.
func (p *Peering) answerHold(d *dest.Destination, q network.CapacityQuery,
	r network.CapacityReport, report func(network.CapacityReport)) {
	if q.Message == "" {
		report(r)
		return
	}
	isHere := func() bool { return p.willPassOn(d, q.Message) || p.awaitsReturn(d, q.Message) }
	r.Has = isHere()
	next := passedOnTo(d, q.Message)
	if r.Has || next == nil {
		report(r)
		return
	}
	q.Hops++
	next.ask(q, func(far network.CapacityReport, _ bool) {
		// A consumer that stays may need the group's later messages before it acknowledges this one.
		r.Has = (far.Has && far.Trial) || (!d.Gone && isHere())
		report(r)
	})
}

// passedOnTo returns the pool that has got a message as the last of its group, or nil. Like
// awaitsReturn, it leaves out a broker that the message has visited.
func passedOnTo(d *dest.Destination, id string) *creditPool {
	isIt := func(g sentGroup) bool { return !g.wentBack && g.last.String() == id }
	for _, c := range d.Queue.Cursors() {
		s, ok := c.Pacer().(*creditPool)
		if ok && s.groups != nil && slices.ContainsFunc(s.groups.list, isIt) {
			return s
		}
	}
	return nil
}

// willPassOn reports whether a queue has a message in memory that will soon be consumed or sent
// back. One that waits for a hold does not count if two brokers could wait for each other.
func (p *Peering) willPassOn(d *dest.Destination, id string) (will bool) {
	is := func(e *queue.Entry) bool {
		m := e.Message
		return m.GroupID != "" && len(m.BrokerPath) > 0 && m.ID.String() == id
	}
	d.Queue.EachHeld(func(e *queue.Entry) { will = will || (!e.InDoubt() && is(e)) })
	d.Queue.EachPending(func(e *queue.Entry) bool {
		if will || !is(e) {
			return !will
		}
		will = p.leavesSoon(d, e)
		return !will
	})
	return will
}

// leavesSoon is willPassOn for a pending entry.
func (p *Peering) leavesSoon(d *dest.Destination, e *queue.Entry) bool {
	if p.isHeldWithAll(d, e.Message, nil) {
		return false
	}
	if p.isHeld(d, e.Message, nil) {
		h := p.holdOf(d, e.Message)
		if !h.endsWithout(e.Message.ID) {
			return false
		}
		if h.asking {
			return !h.steady // as in answerHold
		}
	}
	// It can go back when the gap has ended, and gets as long again for that.
	if p.consumers.ClosedWithin(d, 2*consumer.Gap) {
		return true
	}
	now := p.rt.Mono()
	if p.candidateOf(d, e, now).LocalConsumer(true) {
		return true
	}
	// On a broker between the two, it waits for the credit of consumers that take one at a time.
	return slices.ContainsFunc(d.Queue.Cursors(), func(c *queue.Cursor) bool {
		s, ok := c.Pacer().(*creditPool)
		return ok && s.trial && c.Sub.DecideEntry(e, now).Outcome == message.Deliver
	})
}

// endsWithout reports whether the hold cannot be waiting, through other brokers, for a message.
func (h *groupHold) endsWithout(id message.MessageID) bool {
	forEarlier := h.last.Producer == id.Producer && h.last.Sequence < id.Sequence
	return h.wentBack || forEarlier
}

// awaitsReturn reports whether a message has gone on to a further broker, which may still send it
// back. A broker that it has visited does not count, because that may be the one that asks.
func (p *Peering) awaitsReturn(d *dest.Destination, id string) bool {
	for _, h := range p.state.Get(d).holds {
		if h.asking && !h.steady && !h.wentBack && h.last.String() == id {
			return true
		}
	}
	return false
}
