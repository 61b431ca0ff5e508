package groups

import (
	"slices"

	"hopwire/internal/broker/queue"
)

// This file finds the oldest message of a group that some consumer wants. Messages that no consumer
// wants must not keep later messages waiting, and there may be any number of them.

// minSkip is how many unwanted entries a search passes before it saves its position for next time.
const minSkip = 16

// search describes the entries to look for, in one group and band.
type search struct {
	start          queue.Place
	except         *queue.Cursor // if not nil, ignore the messages that this consumer can take
	withDelivered  bool
	withUnselected bool // also find the messages that no known consumer selects
}

// firstWanted returns the first entry that matches x, and whether it has skipped unwanted entries.
func (o *order) firstWanted(x search) (first queue.Place, found, passedAny bool) {
	q := o.dest.Queue
	if o.wantsNone() {
		return first, false, o.hasEntries(x.start.Group) || o.mayHaveUnread(x.start.Group)
	}
	if o.skipsAt != q.Changes() {
		o.skipsAt = q.Changes()
		clear(o.skips)
	}
	from, passedAny := o.skips[x.start][x]
	if !passedAny {
		from = x.start
	}
	passed, maySkip := 0, true
	for p := range after(o.places, from) {
		e := q.InMemory(p.Seq)
		switch state := stateOf(e); {
		case state == delivered && x.withDelivered, state == queued && o.isWantedIn(x, p, e):
			return p, true, passedAny
		case state != queued: // the entry may become pending again, so later searches must see it
			maySkip = maySkip && state == delivered && x.except != nil
			continue
		}
		passedAny = true
		passed++
		if maySkip && passed%minSkip == 0 {
			o.addSkip(x, p)
		}
	}
	return first, false, passedAny
}

// wantsNone reports whether no message of the queue is likely to be dispatched, because the queue
// is paused or has no subscribers.
func (o *order) wantsNone() bool {
	q := o.dest.Queue
	// After a recent change of links or routes, a route may be about to appear.
	expectsRoute := o.t.Runtime.Mono()-max(o.t.linkChangedAt, o.routeEndedAt) < relinkTime
	return (q.Suspended() && !o.waitsForPause()) || (len(q.Cursors()) == 0 && !expectsRoute)
}

// waitsForPause reports whether later messages on other brokers wait for those of a paused queue. A
// single broker would not dispatch the later messages either.
func (o *order) waitsForPause() bool { return o.hasOwners && o.t.Runtime.Roaming }

func (o *order) addSkip(x search, to queue.Place) {
	if o.skips[x.start] == nil {
		o.skips[x.start] = map[search]queue.Place{}
	}
	o.skips[x.start][x] = to
}

// rewindSkips moves the searches' saved positions back before p, which has just been indexed.
func (o *order) rewindSkips(p queue.Place) {
	skips := o.skips[startOf(p.Group, p.Band())]
	for x, to := range skips {
		if p.OrderTime <= to.OrderTime {
			skips[x] = queue.Place{Group: p.Group, OrderTime: p.OrderTime - 1, Seq: p.Seq}
		}
	}
}

// isWantedIn reports whether a search must return a queued entry. e is nil if it is not in memory.
func (o *order) isWantedIn(x search, p queue.Place, e *queue.Entry) bool {
	q := o.dest.Queue
	switch {
	case e == nil && !q.IsPagedOut(p.Seq), e != nil && e.Message.Expired(o.t.Runtime.Wall()):
		return false
	case x.except != nil && o.mayTake(x.except, e):
		return false
	case x.withUnselected, len(q.Cursors()) == 0, e != nil && o.anyInsiderMayTake(e):
		return true
	}
	return slices.ContainsFunc(q.Cursors(), func(c *queue.Cursor) bool {
		return o.isClosing(c) || (e == nil && !o.isOutsider(c) && c.MayTakeLater(p))
	})
}

// oldestQueued returns the oldest order time among a group's indexed entries that a consumer wants.
func (o *order) oldestQueued(k key) orderTime {
	oldest := never
	for band := range o.dest.Queue.Bands() {
		if p, found, _ := o.firstWanted(search{start: startOf(k, band)}); found {
			oldest = min(oldest, p.OrderTime)
		}
	}
	return oldest
}

// hasQueued reports whether a group has indexed entries that a consumer wants, or entries in a
// block. A block that does not list its groups counts only if a subscriber has passed it.
func (o *order) hasQueued(k key) bool {
	for band := range o.dest.Queue.Bands() {
		b := o.oldestBlock(k, band)
		isBeyond := func(c *queue.Cursor) bool { return c.IsBeyond(b.From) }
		if b != nil && (b.groups != nil || slices.ContainsFunc(o.dest.Queue.Cursors(), isBeyond)) {
			return true
		}
	}
	return o.oldestQueued(k) != never
}
