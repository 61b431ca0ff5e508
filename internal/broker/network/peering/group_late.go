package peering

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// This file is rule 2 of group_order.go. A queue keeps its messages in the order of their arrival,
// so a late message gets ahead only because the subscribers refuse those that it should precede.

// lateMessages is the part of a groupOrder for that rule.
type lateMessages struct {
	late  map[string][]lateEntry // by group, oldest first
	waits map[string]lateEntry   // by group: the entry for which a later message has been refused
	// awaited has all such entries, by sequence. With several producers, a group may have several.
	awaited map[uint64]lateEntry
	// unseen is later than the messages that the queue had before its groupOrder.
	unseen sendOrder
}

func newLateMessages() lateMessages {
	return lateMessages{late: map[string][]lateEntry{}, waits: map[string]lateEntry{},
		awaited: map[uint64]lateEntry{}}
}

type lateEntry struct {
	order sendOrder
	id    message.MessageID
	seq   uint64
	// isUnseen is for a wait: the entry was paged out, so its subscriber may not select it.
	isUnseen bool
}

// addLate records the message that the queue has just added.
func (o *groupOrder) addLate(m *message.Message) {
	l := lateEntry{order: sendOrderOf(o.dest, m), id: m.ID}
	l.seq = o.dest.Queue.NextSeq(l.order.Band) - 1
	if e, _ := o.dest.Queue.PendingEntry(l.seq); e == nil || e.Message != m {
		return
	}
	list := o.late[m.GroupID]
	o.late[m.GroupID] = slices.Insert(list, firstFrom(list, l.order), l)
}

// firstFrom returns the index of the first entry that is not earlier than order.
func firstFrom(list []lateEntry, order sendOrder) int {
	i, _ := slices.BinarySearchFunc(list, order, func(l lateEntry, order sendOrder) int {
		return l.order.compare(order)
	})
	return i
}

// noteDeparture forgets a late message that has left the queue.
func (p *Peering) noteDeparture(t dest.Target) {
	m := t.Message
	if m.GroupID == "" {
		return
	}
	o := p.knownOrder(t.Dest)
	if o == nil {
		return
	}
	list := o.late[m.GroupID]
	// A message that has come back is in the queue twice until its forward is confirmed.
	hasLeft := func(l lateEntry) bool {
		_, pending := t.Dest.Queue.PendingEntry(l.seq)
		return l.id == m.ID && !pending && t.Dest.Queue.HeldEntry(l.seq) == nil
	}
	switch i := firstFrom(list, sendOrderOf(t.Dest, m)); {
	case i == len(list) || !hasLeft(list[i]):
	case len(list) == 1:
		delete(o.late, m.GroupID)
	case i == 0:
		o.late[m.GroupID] = list[1:]
	default:
		o.late[m.GroupID] = slices.Delete(list, i, i+1)
	}
	if w, waits := o.waits[m.GroupID]; waits && hasLeft(w) {
		o.retryLate()
	}
}

// endWaits is called after each dispatch pass. It retries the messages whose late predecessors have
// been dispatched, or read from the store.
func (p *Peering) endWaits(d *dest.Destination) {
	o := p.knownOrder(d)
	if o == nil {
		return
	}
	if d.Queue.Len() == 0 {
		clear(o.late) // a purge does not name its messages
	}
	for _, w := range o.awaited {
		if e, pending := d.Queue.PendingEntry(w.seq); !pending || (w.isUnseen && e != nil) {
			o.retryLate()
			return
		}
	}
}

// retryLate ends all waits for late entries. It is also called when a subscriber leaves, which may
// be the only one that selects them.
func (o *groupOrder) retryLate() {
	if len(o.waits) > 0 {
		clear(o.waits)
		clear(o.awaited)
		o.wake()
	}
}

// followsLate reports whether a message must wait for a late one that its subscriber will take, and
// then notes the wait.
func (o *groupOrder) followsLate(m *message.Message, willTake func(*queue.Entry) bool) bool {
	if len(o.late) == 0 && len(o.waits) == 0 {
		return false
	}
	order := sendOrderOf(o.dest, m)
	// Until endWaits, m could overtake the messages that have been refused for that entry.
	if w, waits := o.waits[m.GroupID]; waits && w.precedes(m, order) {
		return true
	}
	list := o.late[m.GroupID]
	for _, l := range slices.Backward(list[:firstFrom(list, order)]) {
		if !l.precedes(m, order) {
			continue
		}
		if e, pending := o.dest.Queue.PendingEntry(l.seq); pending && (e == nil || willTake(e)) {
			l.isUnseen = e == nil
			o.waits[m.GroupID] = l
			o.awaited[l.seq] = l
			return true
		}
	}
	return false
}

// precedes reports whether the entry was certainly sent before m, with the same priority. A
// producer's numbers are exact, while its clock may step back.
func (l lateEntry) precedes(m *message.Message, order sendOrder) bool {
	switch {
	case l.order.Band != order.Band:
		return false
	case l.id.Producer == m.ID.Producer:
		return l.id.Sequence < m.ID.Sequence && l.order.Time <= order.Time
	}
	return l.order.Time < order.Time
}

// overtakesReturned reports whether a bridge would take a message before an earlier one that has
// come back. The next broker would have to keep all messages between the two to restore the order.
func (n *subscription) overtakesReturned(d *dest.Destination, m *message.Message,
	now time.Duration) bool {
	o := n.p.knownOrder(d)
	return o != nil && o.followsLate(m, func(e *queue.Entry) bool {
		return message.Visited(e.Message.BrokerPath, n.p.rt.ID) && n.willTake(d, e, now)
	})
}

// willTake reports whether the subscription takes an entry, now or after a short wait.
func (n *subscription) willTake(d *dest.Destination, e *queue.Entry, now time.Duration) bool {
	v := n.decideQueued(d, e, now)
	return v.Outcome == message.Deliver || slices.Contains(passingRefusals, v.Reason)
}

// passingRefusals are the reasons for which a bridge refuses a message that it will take later.
var passingRefusals = []message.Reason{message.GroupElsewhere, message.LocalConsumerPresent,
	message.RemoteBusy, message.RemoteSilent, message.ReplayDelay, message.RateLimit}
