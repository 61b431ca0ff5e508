package queue

import (
	"slices"
	"sort"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
)

// Subscriber is the interface through which a queue dispatches to a subscription.
type Subscriber interface {
	// Gate is called before any entry is offered. A refusal blocks the whole subscription until its
	// retry trigger fires. For WakeEvent, the subscriber must call Cursor.Ready.
	Gate(now time.Duration) message.Decision
	// DecideEntry decides whether the subscription takes one entry. It must have no side effects.
	DecideEntry(e *Entry, now time.Duration) message.Decision
	// Take delivers an entry, which is now held. It reports whether the subscription has capacity for
	// more.
	Take(e *Entry) bool
}

// Isolator is a Subscriber that takes some redelivered entries only under conditions of its own.
type Isolator interface {
	// AdmitRedelivery is called directly before Take. If it returns false, the cursor stops at the
	// entry, so that no later one overtakes it. Gate must then refuse until Cursor.Ready is called.
	AdmitRedelivery(e *Entry) bool
}

// Relay is a Subscriber that passes entries on, and may be unable to pass on one whose message
// group it owns. Another subscriber then takes the entry, and with it the group.
type Relay interface {
	// Declines reports whether it will never take the entry. It must have no side effects.
	Declines(e *Entry) bool
}

// Traits are the properties of a subscription that do not change while it is attached.
type Traits struct {
	Priority     int  // higher priorities are served first
	Network      bool // a bridge's subscription; takes stored entries only when durable
	ForwardAhead bool // with Network: takes entries before they are durable
	UsesMark     bool // takes stored entries only below the mark (Cursor.SetMark)
	Exclusive    Exclusive
	// Link groups the network subscriptions of one bridge. If it is empty, the subscription shares
	// with no other.
	Link message.ConnectionID
	// Origin is the consumers' broker, if the subscription is a route to one beyond the peer.
	Origin message.BrokerID
}

// Cursor is the dispatch state of one subscription in one queue.
type Cursor struct {
	Traits
	Sub   Subscriber
	queue *Queue
	// Ungrouped means that the subscriber decides by itself which message groups it takes. The queue
	// never makes it the owner of a group.
	Ungrouped bool
	// YieldsGroups means that an Ungrouped subscriber leaves a group to a bridge that owns it.
	YieldsGroups bool
	// Gate, if not nil, is asked after Subscriber.Gate. It applies to this queue alone.
	Gate func() message.Decision

	selective Selective // Sub, or nil

	turn      uint64 // round-robin order within a priority; lowest first
	weight    int    // consecutive entries per turn; 0 means 1
	got       int    // entries taken in the current turn
	ready     bool   // it is in queue.ready
	inPass    bool   // it takes part in the current dispatch pass
	hasTaken  bool   // it has taken at least one entry
	postponed bool   // see Postpone
	block     message.Decision
	gateTimer loop.Timer

	groups  int   // number of message groups that it owns
	link    *link // only for a network subscription
	claims  int   // number of its claims in link
	claimed int64 // their bytes
	pacer   Pacer // nil for most

	plain        positions                // in band 0; see position, advanceTo and rewindTo
	byPriority   *[lastBand]positions     // in the other bands, if the queue has them
	rewindKeys   [listCount]uint64        // lowest key refused until consumers change, or noKey
	retries      []location               // entries to offer again, in dispatch order
	timedRetries map[location]*timedRetry // entries to offer again later; also in queue.timedRetries
	reader       reader
	deferred     deferred // see Order
}

// location identifies a pending entry by its list and key.
type location struct {
	list int8
	key  uint64
}

const noKey = ^uint64(0)

func (p location) band() int { return message.BandOf(p.key) }

// before reports whether p is dispatched before q: by band, then by list, then by key.
func (p location) before(q location) bool {
	if p.list != q.list && p.band() == q.band() {
		return p.list < q.list
	}
	return p.key < q.key
}

// Ready signals that the subscription may have capacity again, or that its gate may be open.
func (c *Cursor) Ready() {
	if c.queue == nil || c.ready {
		return
	}
	c.block = message.Decision{}
	c.postponed = false
	c.deferred.wake = message.WakeNever // its refusal may be out of date
	loop.Stop(&c.gateTimer)
	c.queue.insertReady(c)
	c.queue.wake()
}

// IsReady reports whether the subscription is not blocked, so that Ready would change nothing.
func (c *Cursor) IsReady() bool { return c.ready }

// HasRoom reports whether the subscription could take an entry now.
func (c *Cursor) HasRoom(now time.Duration) bool {
	return c.ready && c.queue.gate(c, now).Outcome == message.Deliver
}

// IsIdle reports whether the subscription has capacity, and has refused every pending entry.
func (c *Cursor) IsIdle() bool { return c.ready && !c.queue.MayDeliverLater(c) }

// SetWeight sets how many consecutive entries the subscription receives in its turn.
func (c *Cursor) SetWeight(entries int) { c.weight = entries }

// TakeNextTurn puts the subscription before the others of its priority, until it takes an entry.
func (c *Cursor) TakeNextTurn() {
	if c.queue == nil {
		return
	}
	c.queue.removeReady(c)
	c.turn = 0
	c.Ready()
}

// Rescan offers every pending entry to the subscription again. Call it when the subscription's
// rules have changed.
func (c *Cursor) Rescan() {
	if c.queue == nil {
		return
	}
	c.queue.cancelCursorRetries(c)
	c.queue.beginSearch(c.selective, ConsumedIndex)
	for l := range int8(listCount) {
		c.rewindFrom(l, 0)
	}
	c.retries = c.retries[:0]
	c.rewindKeys = [listCount]uint64{noKey, noKey}
	if c.Network && c.Exclusive.On { // its rules also decide which messages the others may take
		c.queue.rewindForConsumers(c)
	}
	c.Ready()
	c.queue.wake()
}

// addRetry inserts a location into the retry list, unless it is already there.
func (c *Cursor) addRetry(p location) {
	i := len(c.retries)
	for i > 0 && p.before(c.retries[i-1]) {
		i--
	}
	if i > 0 && c.retries[i-1] == p {
		return
	}
	c.retries = slices.Insert(c.retries, i, p)
}

// addRetries is addRetry for entries of a band's main list, given in ascending order. It skips
// entries that the cursor has not passed yet.
func (c *Cursor) addRetries(b int, entries []*Entry) {
	if entries[0].key >= c.position(b, main) {
		return
	}
	first := location{main, entries[0].key}
	i := sort.Search(len(c.retries), func(i int) bool { return !c.retries[i].before(first) })
	later := slices.Clone(c.retries[i:])
	c.retries = c.retries[:i]
	for _, e := range entries {
		if e.key >= c.position(b, main) {
			break
		}
		p := location{main, e.key}
		for len(later) > 0 && !p.before(later[0]) {
			c.retries, later = append(c.retries, later[0]), later[1:]
		}
		c.addRetry(p) // appends
	}
	c.retries = append(c.retries, later...)
}

func (c *Cursor) hasRetry(p location) bool {
	i := sort.Search(len(c.retries), func(i int) bool { return !c.retries[i].before(p) })
	return i < len(c.retries) && c.retries[i] == p
}

// HasPending reports whether there is a pending entry that the subscription would take if it had
// capacity. If it finds none, pagedOut reports whether there may be one outside memory.
//
// It evaluates at most limit entries. Refusals advance the cursor as in a dispatch, so the next
// call continues after them.
func (c *Cursor) HasPending(limit int) (found, pagedOut bool) {
	q := c.queue
	if q == nil || q.owner != nil && q.owner != c {
		return false, false
	}
	now, wall := q.env.Mono(), q.env.Wall()
	if found, pagedOut = c.deferredIsDue(now); found {
		return true, false
	}
	for _, p := range c.retries {
		e := q.listAt(p).get(p.key)
		switch {
		case e != nil && !e.Message.Expired(wall) &&
			q.decide(c, e, now).Outcome == message.Deliver:
			return true, false
		case e == nil && p.list == main && q.pagedOut.has(p.key):
			pagedOut = true
		}
		if limit--; limit <= 0 {
			return false, pagedOut
		}
	}
	s := search{queue: q}
	skip := func(seq uint64) uint64 { return s.skip(c.lookup(), seq) }
	for i := range listCount * q.Bands() {
		b, l := i/listCount, int8(i%listCount)
		s.band = b
		at := c.position(b, l)
		for advance := true; limit > 0; limit-- {
			indexed := l == main && len(q.indexes) > 0
			if indexed {
				at, _ = s.run(at, noKey, skip) // if it is cut short, the scan goes on from there
			}
			e := q.band(b).lists[l].next(at)
			if g, ok := q.pagedOutIn(b, at); ok && l == main && (e == nil || g.from < e.key) {
				pagedOut, advance = true, false
			}
			if e == nil {
				break
			}
			if indexed {
				q.extendIndexes(e)
			}
			at = e.key + 1
			if e.Message.Expired(wall) {
				advance = false // leave it for a dispatch to expire
				continue
			}
			v := q.decide(c, e, now)
			if v.Outcome == message.Deliver {
				return true, false
			}
			if advance {
				c.advanceTo(b, l, at)
				q.refused(c, e, v)
				advance = c.position(b, l) >= at // the refusal may have rewound the cursor
			}
		}
	}
	return false, pagedOut
}
