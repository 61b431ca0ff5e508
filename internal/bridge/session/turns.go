package session

import (
	"cmp"
	"slices"
	"sort"

	"hopwire/internal/domain/message"
)

// A link takes only a few messages at a time (Link.MayForward), so its subscriptions compete.
// When there is room again, the subscription with the smallest share goes first (shares.go).
// Backlogs thus get equal numbers of bytes, and a reply or a message of a quiet queue goes before
// all backlogs. Related topic subscriptions are the exception; see topic_order.go.
//
// Advisories do not compete. They carry the demand, and commands that are sent later rely on
// following them, so only Link.Room holds them back.

// maxBurstBytes is how far a burst may exceed Link.MayForward under conduitWeight="consumers". That
// setting promises even shares, but other consumers take what a bridge declines, and a burst fills
// even a fast link for a moment.
const maxBurstBytes = 2 << 20

// turns holds the subscriptions that wait for room on the link.
type turns struct {
	waiting    []*demandSub // by share.nextTurn, and then in order of arrival
	advisories []*demandSub
	// behindPieces are the subscriptions whose next message would have to wait for a large one.
	behindPieces []*demandSub
	shares       shares
	burstBytes   int64 // the part of maxBurstBytes that is used
	suspended    bool  // see flushTopics
}

// takesTurns reports whether the subscription's messages count against Link.MayForward.
func (d *demandSub) takesTurns() bool {
	carriesDemand := d.Dest.IsAdvisory() && !d.IsStatic()
	return !carriesDemand && !d.session.turns.suspended
}

func (d *demandSub) mayBurst() bool {
	s := d.session
	return s.opts.WeighConsumers && d.Dest.IsQueue() && s.turns.burstBytes < maxBurstBytes
}

// endBurst is called at each tick. It allows the next burst once the link is no longer busy.
func (s *Session) endBurst() {
	if t := &s.turns; t.burstBytes > 0 && len(t.waiting) == 0 && s.link.isIdle() {
		t.burstBytes = 0
	}
}

// transmit passes a message to the link, and reports whether there is room for another.
func (d *demandSub) transmit(m *message.Message) (hasRoom bool) {
	link, t := d.session.link, &d.session.turns
	if !d.takesTurns() {
		link.Send(m)
		return d.requestRoom()
	}
	if d.mayBurst() && (!link.MayForward() || link.holdsBack(d.Dest)) {
		t.burstBytes += m.Size()
	}
	largeBefore := link.largeCount
	link.Forward(m)
	t.shares.countMessage(d, m, link.largeCount > largeBefore)
	if !d.awaitsRoom && !d.mayBurst() && (!link.MayForward() || link.holdsBack(d.Dest)) {
		t.shares.endTurn(d)
		t.enqueue(d)
	}
	d.wakeFollowers()
	if d.Durable && !d.awaitsRoom { // A queue does not ask the gate before each message.
		d.followOlder()
	}
	return !d.awaitsRoom
}

// requestRoom reports whether the subscription may send now. If not, onRoom will resume it.
func (d *demandSub) requestRoom() bool {
	link, t := d.session.link, &d.session.turns
	switch {
	case d.awaitsRoom: // Even if there is room, it may be another subscription's turn.
	case d.takesTurns() && !d.mayBurst() && link.holdsBack(d.Dest):
		d.awaitsRoom = true
		d.fallBehind()
		t.behindPieces = append(t.behindPieces, d)
		t.shares.addRival(d)
		d.wakeFollowers()
	case d.takesTurns():
		if !d.mayBurst() && !link.MayForward() {
			t.enqueue(d)
		} else {
			d.followOlder()
		}
		d.wakeFollowers()
	case !link.Room():
		d.awaitsRoom = true
		t.advisories = append(t.advisories, d)
	}
	return !d.awaitsRoom
}

func (t *turns) enqueue(d *demandSub) {
	d.awaitsRoom = true
	d.fallBehind()
	t.waiting = slices.Insert(t.waiting, t.firstAfter(d.share.nextTurn), d)
}

// rejoin gives the subscriptions that have waited for a large message their places in the turns.
func (t *turns) rejoin() {
	for _, d := range t.behindPieces {
		t.enqueue(d)
	}
	t.behindPieces = nil
}

// firstAfter returns the index of the first waiting subscription whose turn is after a position.
func (t *turns) firstAfter(position int64) int {
	return sort.Search(len(t.waiting), func(i int) bool {
		return t.waiting[i].share.nextTurn > position
	})
}

// next removes the subscription whose turn it is. It returns nil if the turn is that of a piece.
func (t *turns) next(hasPiece bool) *demandSub {
	i := 0
	if t.shares.newcomerFilled {
		// Large replies to ever new temporary queues would otherwise keep the link to themselves.
		i = t.firstAfter(0)
	}
	t.shares.yielding = 0
	for i < len(t.waiting) && t.yieldsToRival(t.waiting[i]) {
		t.shares.yielding++
		i++
	}
	switch isNoneDue := i == len(t.waiting); {
	case hasPiece && (isNoneDue || t.shares.nextPiece < t.waiting[i].share.nextTurn):
		return nil
	case isNoneDue: // The rival that has sent least is among the newcomers, or there are only those.
		i = slices.IndexFunc(t.waiting, func(d *demandSub) bool { return !t.yieldsToRival(d) })
	}
	d := t.waiting[i]
	if i == 0 {
		t.waiting[0] = nil
		t.waiting = t.waiting[1:]
	} else {
		t.waiting = slices.Delete(t.waiting, i, i+1)
	}
	t.shares.beginTurn(d)
	return d
}

// leaveTurns is called when the subscription closes.
func (d *demandSub) leaveTurns() {
	d.wakeFollowers()
	if s := d.session; d.awaitsRoom && s.phase != Ended {
		isClosed := func(x *demandSub) bool { return x == d }
		s.turns.waiting = slices.DeleteFunc(s.turns.waiting, isClosed)
		s.turns.advisories = slices.DeleteFunc(s.turns.advisories, isClosed)
		s.turns.behindPieces = slices.DeleteFunc(s.turns.behindPieces, isClosed)
		s.topicOrder.followers = slices.DeleteFunc(s.topicOrder.followers,
			func(f follower) bool { return f.sub == d })
		d.awaitsRoom = false
	}
}

// onRoom resumes the waiting subscriptions until the link is full again.
func (s *Session) onRoom() {
	t := &s.turns
	for s.phase == Running && len(t.advisories) > 0 && s.link.Room() {
		d := t.advisories[0]
		t.advisories = slices.Delete(t.advisories, 0, 1)
		s.serve(d)
	}
	s.reviewFollowers()
	for served := 0; ; served++ {
		hasWaiting := s.phase == Running && len(t.waiting) > 0
		if (!hasWaiting && !s.link.isCrossing()) || !s.link.MayForward() {
			return
		}
		if served == sliceSize {
			s.group.env.Soon(s.onRoom)
			return
		}
		var d *demandSub
		if hasWaiting {
			d = t.next(s.link.isCrossing())
		}
		if d != nil {
			s.serve(d)
			d.share.isRival = d.share.isRival && d.awaitsRoom
			s.reviewFollowers()
		} else {
			senders := max(s.link.largeCount, len(t.behindPieces)) + t.shares.yielding
			t.shares.countPiece(s.link.sendPiece(), senders)
		}
	}
}

func (s *Session) serve(d *demandSub) {
	d.awaitsRoom = false
	s.group.local.Serve(d.id)
	if d.State.Closing() {
		s.closeIfDrained(d)
	}
}

// mayHoldTopicMessages reports whether messages that exist only in the subscription may be waiting
// for room, or for a read from the temp store. Closing the subscription would discard them.
func (d *demandSub) mayHoldTopicMessages() bool {
	if !d.Dest.IsTopic() || d.Durable {
		return false
	}
	return d.awaitsRoom || (d.place.isBehind && d.oldest() != noBacklog)
}

// flushTopics passes the waiting topic messages to the link before a stop, as far as Link.Room and
// the windows allow, because they would end with their subscriptions.
func (s *Session) flushTopics() {
	t := &s.turns
	t.suspended = true
	t.rejoin()
	waiting := t.waiting
	t.waiting = nil // A stopping session forwards nothing more.
	for _, f := range s.topicOrder.followers {
		waiting = append(waiting, f.sub)
	}
	s.topicOrder.followers = nil
	slices.SortStableFunc(waiting, func(a, b *demandSub) int {
		return cmp.Compare(a.oldest(), b.oldest())
	})
	for _, d := range waiting {
		if d.mayHoldTopicMessages() {
			d.awaitsRoom = false
			s.group.local.Ready(d.id)
		}
	}
}
