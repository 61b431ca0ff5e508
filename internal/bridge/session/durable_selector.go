package session

import (
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// A network durable keeps every message, because a subscriber can change its selector while the
// link is down. Selectors apply when a message is about to cross to a Hopwire peer. Even then the
// advisory of a change may be under way, so a message that no selector matches is only held back.
// It is dropped when the peer has answered a network.SkipQuery and still no selector matches.

const (
	// maxSkippedBytes limits the messages that a subscription holds back, which stay in memory.
	maxSkippedBytes = 4 << 20
	// maxSkipTopics limits the topics of one query.
	maxSkipTopics = 32
	// selectorWait is how long a new link waits for the selectors that the last link knew.
	selectorWait = 5 * time.Second
)

// skipping is the state of the messages that a network durable's subscription holds back.
type skipping struct {
	held  []skipped // oldest first
	bytes int64
	busy  bool   // a query is scheduled or unanswered
	query uint64 // the id of the unanswered one
	asked int    // it is about held[:asked]
	off   bool   // every message must cross
	begun bool   // there has been a query
}

type skipped struct {
	ref message.EntryRef
	msg *message.Message // as the peer would get it
}

// mayFilter reports whether the subscription applies selectors before the link.
func (d *demandSub) mayFilter() bool {
	return d.stored != nil && d.session.hello.HopwireLevel > 0 && !d.skipping.off
}

// awaitsSelectors returns a refusal while the peer has not listed its subscribers on this link, if
// they all had selectors before. A backlog would otherwise begin to cross unfiltered.
func (d *demandSub) awaitsSelectors(now time.Duration) (message.Decision, bool) {
	until := d.since + selectorWait
	return message.RefusedUntil(message.NoDemand, until), d.mayFilter() && d.stored.selective &&
		d.stored.hasPlaceholder() && !d.stored.closed && now < until
}

// isSelected reports whether a message of a network durable is wanted on or beyond the peer. It
// also crosses for the non-durable consumers there.
func (d *demandSub) isSelected(m *message.Message) bool {
	if len(d.Members) == 0 || d.Selectors.Matches(m) || len(network.Targets(m)) > 0 {
		return true
	}
	for x := range d.session.table.Overlapping(m.Destination) {
		if policy.Matches(x.Dest, m.Destination) && x.Selectors.Matches(m) {
			return true
		}
	}
	return false
}

var _ network.Skipper = (*demandSub)(nil)

// Skips implements network.Skipper.
func (d *demandSub) Skips(m *message.Message, hasLeft func(network.DurableKey) bool) bool {
	if !d.mayFilter() || len(d.Members) == 0 {
		return false
	}
	// The placeholder of a closed subscription only keeps it until it is empty, and selects nothing.
	selects := func(x *demandSub) bool {
		isAbandoned := x == d && d.stored.closed && !d.hasSubscribers()
		return !isAbandoned && x.SelectsExcept(m, hasLeft)
	}
	if selects(d) {
		return false
	}
	for x := range d.session.table.Overlapping(m.Destination) {
		// A route to a further broker does not count, because the message would name it as a target.
		if !x.Far() && policy.Matches(x.Dest, m.Destination) && selects(x) {
			return false
		}
	}
	return !d.mayCarryForOthers()
}

var _ network.SubscriberSet = (*demandSub)(nil)

// HasSubscriberFor implements network.SubscriberSet.
func (d *demandSub) HasSubscriberFor(m *message.Message) bool {
	for x := range d.session.table.Overlapping(m.Destination) {
		isSubscriber := func(id message.ConsumerID) bool {
			return x.stored == nil || id != x.stored.placeholder
		}
		if !x.Far() && policy.Matches(x.Dest, m.Destination) && x.ClientSelects(m, isSubscriber) {
			return true
		}
	}
	return false
}

// holdBack keeps a delivery unsettled and unsent, and reports whether there is room for more.
func (d *demandSub) holdBack(ref message.EntryRef, m *message.Message) (more bool) {
	k := &d.skipping
	k.held, k.bytes = append(k.held, skipped{ref, m}), k.bytes+m.Size()
	d.askToSkipAfter(0)
	return k.bytes < maxSkippedBytes
}

func (d *demandSub) askToSkipAfter(wait time.Duration) {
	if k := &d.skipping; !k.busy && len(k.held) > 0 {
		k.busy = true
		id := d.id
		d.session.group.env.After(wait, func() {
			if d.id == id && d.State.Subscribed() {
				d.askToSkip()
			}
		})
	}
}

func (d *demandSub) askToSkip() {
	s, k := d.session, &d.skipping
	s.lastSkipQuery++
	q := network.SkipQuery{ID: s.lastSkipQuery}
	for k.asked = 0; k.asked < len(k.held) && len(q.Topics) < maxSkipTopics; k.asked++ {
		if name := k.held[k.asked].msg.Destination.Name; !slices.Contains(q.Topics, name) {
			q.Topics = append(q.Topics, name)
		}
	}
	if !q.Fits() || d.mayCarryForOthers() {
		d.onSkipVerdict(network.SkipNo)
		return
	}
	k.query, k.begun = q.ID, true
	s.skipQueries[q.ID] = d
	s.sendText(q.Encode())
}

// mayCarryForOthers reports whether the network durable may have messages for consumers that only
// another connector to the same peer knows.
func (d *demandSub) mayCarryForOthers() bool {
	s := d.session
	if s.group.FindTo(s.peer.ID, func(x *Session) bool { return x != s }) != nil {
		return true
	}
	p, _ := s.group.local.NetworkDurable(d.stored.key)
	return !d.skipping.begun && s.durables.hasSibling(p) // this search is too slow for every query
}

func (s *Session) onSkipAnswer(a network.SkipAnswer) {
	d := s.skipQueries[a.ID]
	delete(s.skipQueries, a.ID)
	if d != nil && d.skipping.query == a.ID {
		d.onSkipVerdict(a.Verdict)
	}
}

// onSkipVerdict drops the messages of the query that are still unwanted, and returns the others to
// the network durable, from which they then cross.
func (d *demandSub) onSkipVerdict(v network.SkipVerdict) {
	s, k := d.session, &d.skipping
	k.busy, k.query = false, 0
	switch v {
	case network.SkipLater:
		d.askToSkipAfter(tick)
		return
	case network.SkipNo:
		k.off, k.asked = true, len(k.held)
	}
	for _, x := range k.held[:k.asked] {
		k.bytes -= x.msg.Size()
		if k.off || d.isSelected(x.msg) {
			s.settle(d, x.ref, network.Returned)
		} else {
			s.counters.Add(message.SelectorNoMatch)
			s.settle(d, x.ref, network.Skipped)
		}
	}
	k.held = slices.Delete(k.held, 0, k.asked)
	d.askToSkipAfter(0)
}
