package queue

import (
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
)

// Dispatch offers pending entries to the ready subscriptions until none takes more or the budget is
// exhausted, in which case the queue wakes itself again. It then starts a page read if one is
// needed.
func (q *Queue) Dispatch(budget *Budget) {
	q.woken = false
	q.servedNewcomer = false
	budget.countEvaluations(1)
	if len(q.indexes) > 0 {
		q.dropOversizedIndexes()
	}
	q.offerAll(budget)
	if !q.paused {
		q.pausedAt = 0
	}
	q.startRead()
}

// OfferedAt returns, during Subscriber.Take, when the entry would have been delivered if it had not
// waited for the store.
func (q *Queue) OfferedAt(now time.Duration) time.Duration {
	if q.pausedAt != 0 {
		return q.pausedAt
	}
	return now
}

// manyCursors is the number of ready cursors above which an empty queue does not check their gates.
// Each of a hub's spokes would otherwise pay for all that have subscribed before it.
const manyCursors = 64

func (q *Queue) offerAll(budget *Budget) {
	now := q.env.Mono()
	if q.anyPostponed {
		q.resumePostponed()
	}
	q.collectDueRetries(now)
	q.deliverClaims(now)
	if q.awaited != nil {
		q.paused = false
		q.awaited = nil
	}
	skipsGates := len(q.ready) > manyCursors && q.Len() == 0
	if q.paused || skipsGates {
		return
	}
	q.checkGates(now)
	last := q.Bands() - 1
	for b := 0; b <= last && len(q.ready) > 0; b++ {
		if b == last || q.hasPending(b) { // the last band also clears retries that are obsolete
			q.offerBand(b, now, budget)
		}
	}
	if budget.Exhausted() {
		q.wake()
	}
}

// offerBand offers the retries up to a band, and then the band's lists.
func (q *Queue) offerBand(b int, now time.Duration, budget *Budget) {
	for i := 0; i < len(q.ready) && !budget.Exhausted() && !q.paused; {
		c := q.ready[i]
		waits := q.dispatchRetries(c, b, now, budget)
		inPlace := i < len(q.ready) && q.ready[i] == c // otherwise another cursor has moved up to i
		finished := waits || len(c.retries) == 0
		if inPlace && finished {
			i++
		}
	}
	for l := int8(returned); l < listCount && !budget.Exhausted() && !q.paused; l++ {
		if l == main && q.order != nil {
			q.offerDeferred(b, now, budget)
			if q.paused {
				return
			}
		}
		if b == 0 || l == main || q.band(b).lists[l].live > 0 {
			q.runPass(b, l, now, budget)
		}
	}
}

// Suspend stops or resumes all deliveries, for an operator who pauses the queue.
func (q *Queue) Suspend(on bool) {
	q.suspended = on
	if !on {
		for _, cursor := range q.cursors {
			cursor.Ready()
		}
	}
}

// AwaitRoutes stops or resumes all deliveries, while a new queue learns of its remote consumers.
func (q *Queue) AwaitRoutes(on bool) {
	q.awaitsRoutes = on
	q.Suspend(q.suspended)
}

// AwaitsRoutes reports whether AwaitRoutes has stopped the deliveries.
func (q *Queue) AwaitsRoutes() bool { return q.awaitsRoutes }

// Suspended reports whether an operator has paused the queue.
func (q *Queue) Suspended() bool { return q.suspended }

// checkGates blocks the ready cursors whose gate is closed.
func (q *Queue) checkGates(now time.Duration) {
	for i := 0; i < len(q.ready); {
		c := q.ready[i]
		v := q.gate(c, now)
		if v.Outcome == message.Deliver {
			i++
			continue
		}
		q.blockCursor(c, v)
	}
}

// blockCursor removes a cursor from the ready list until the decision's retry trigger fires.
func (q *Queue) blockCursor(c *Cursor, v message.Decision) {
	q.removeReady(c)
	c.leavePass()
	c.block = v
	if v.Wake == message.WakeAt {
		c.gateTimer = q.env.After(max(0, v.At-q.env.Mono()), func() {
			c.gateTimer = nil
			c.Ready()
		})
	}
}

// dispatchRetries offers a cursor the entries on its retry list, up to a band. It reports whether
// it stopped at an entry that must be paged in first, or that must wait for an earlier band.
func (q *Queue) dispatchRetries(c *Cursor, b int, now time.Duration, budget *Budget) (waits bool) {
	for len(c.retries) > 0 && c.ready && !budget.Exhausted() && !q.paused {
		p := c.retries[0]
		if p.band() > b || c.hasUnseen(0, p.band()) {
			return true
		}
		e := q.listAt(p).get(p.key)
		if e == nil {
			if p.list == main && q.pagedOut.has(p.key) {
				q.want(pageRequest{by: &c.reader, from: p.key})
				return true
			}
			c.retries = c.retries[1:]
			continue
		}
		budget.countEntry()
		c.retries = c.retries[1:]
		if q.expired(e) {
			continue
		}
		budget.countEvaluations(1)
		taken := q.offer(c, e, q.decide(c, e, now))
		blockedInstead := !taken && !c.ready
		if q.paused || blockedInstead {
			c.addRetry(p)
		}
	}
	return false
}

// offer acts on a decision and reports whether the cursor took the entry.
func (q *Queue) offer(c *Cursor, e *Entry, v message.Decision) bool {
	if v.Outcome != message.Deliver {
		q.refused(c, e, v)
		return false
	}
	if e.Stored && !c.Network && !q.host.Deliverable(c, e) {
		q.paused = true
		q.pausedAt = q.env.Mono()
		return false
	}
	if !c.Network && q.awaitsWrite(e) {
		q.paused = true
		q.awaited = e
		return false
	}
	if e.Redelivery > 0 && !c.admitsRedelivery(e) {
		q.blockCursor(c, message.RefusedUntilReady(message.Isolated))
		return false
	}
	if q.order != nil {
		q.order.Taken(c, e)
	}
	q.joinGroup(c, e)
	q.Hold(e, c)
	e.delivered = e.delivered || !c.Network
	q.servedNewcomer = q.servedNewcomer || !c.hasTaken
	c.hasTaken = true
	q.turns++
	q.removeReady(c)
	c.got++
	if c.got >= c.weight && !q.strict {
		c.turn = q.turns
		c.got = 0
	}
	admits := c.pacer == nil || c.pacer.Charge(e)
	var more bool
	if c.mustClaim(e) || c.wouldOvertake(e) {
		more = q.claim(c, e)
	} else {
		more = c.Sub.Take(e)
	}
	switch {
	case c.queue == nil || c.ready: // Take detached it or called Ready
	case more && admits:
		q.insertReady(c)
	default:
		q.blockCursor(c, message.RefusedUntilReady(message.WindowFull))
	}
	return true
}

func (c *Cursor) admitsRedelivery(e *Entry) bool {
	s, isolates := c.Sub.(Isolator)
	return !isolates || s.AdmitRedelivery(e)
}

// refused registers the retry trigger of a refusal.
func (q *Queue) refused(c *Cursor, e *Entry, v message.Decision) {
	q.host.Refused(c, e, v.Reason)
	if q.order != nil {
		q.refusedInOrder(c, e, v)
		if isDeferral(v) {
			return
		}
	}
	q.releaseRefusedGroup(c, e)
	if v.Wake != message.WakeNever && c.isRuledOut(e) {
		return // its selectors would refuse the retry, and an index would have skipped the entry
	}
	switch v.Wake {
	case message.WakeConsumers:
		mark := q.rewindKey(c, e, v)
		*mark = min(*mark, e.key)
		if c.pacer != nil {
			c.pacer.Refused(e, v.Reason)
		}
		if v.At != 0 { // see Cursor.excludesOthers
			q.retryAt(v.At, c, location{e.list, e.key})
		}
	case message.WakeAt:
		q.retryAt(v.At, c, location{e.list, e.key})
	}
}

// rewindKey returns the variable that has the lowest key refused with WakeConsumers. It belongs to
// the message group if that was the reason, and otherwise to the cursor.
func (q *Queue) rewindKey(c *Cursor, e *Entry, v message.Decision) *uint64 {
	if v.Reason == message.GroupOwned {
		return q.groups.refused(e)
	}
	return &c.rewindKeys[e.list]
}

// expired reports whether the entry has expired, and if so passes it to the host.
func (q *Queue) expired(e *Entry) bool {
	if e.Message.Expiration == 0 || q.KeepsExpired || !e.Message.Expired(q.env.Wall()) {
		return false
	}
	q.host.Expire(q, e)
	return true
}

// pass is the dispatch pass in progress. Invariant: its cursors have seen every entry of the list
// below at. A cursor that was already further ahead keeps its own position.
type pass struct {
	band    int
	list    int8
	at      uint64
	restart bool // a cursor was rewound, so the pass must restart
}

// pos returns the saved positions in a band.
func (c *Cursor) pos(b int) *positions {
	if b == 0 {
		return &c.plain
	}
	return &c.byPriority[b-1]
}

// inPassOver reports whether the cursor takes part in a pass over a list.
func (c *Cursor) inPassOver(b int, l int8) bool {
	return c.inPass && c.queue.pass.list == l && c.queue.pass.band == b
}

// position returns the key below which the cursor has seen every entry of a list.
func (c *Cursor) position(b int, l int8) uint64 {
	if c.inPassOver(b, l) {
		return max(c.pos(b)[l], c.queue.pass.at)
	}
	return c.pos(b)[l]
}

// hasSeen reports whether the cursor's position is beyond a location.
func (c *Cursor) hasSeen(p location) bool { return c.position(p.band(), p.list) > p.key }

// advanceTo records that the cursor has seen every entry of a list below key.
func (c *Cursor) advanceTo(b int, l int8, key uint64) { c.pos(b)[l] = max(c.pos(b)[l], key) }

// rewindTo moves the cursor back to key, in the key's band. The cursor leaves a pass over that
// list, which would otherwise move it forward again. That includes a pass that is exactly at key,
// since the cursor may have seen that entry already. It also leaves a pass over a later band.
func (c *Cursor) rewindTo(l int8, key uint64) {
	b := c.queue.bandOf(key)
	if key > c.position(b, l) {
		return
	}
	inLaterBand := c.inPass && c.queue.pass.band > b
	if c.inPassOver(b, l) || inLaterBand {
		c.leavePass()
		c.queue.pass.restart = true
	}
	c.pos(b)[l] = key
}

// rewindFrom makes the cursor see every entry of a list from key on again, in all bands.
func (c *Cursor) rewindFrom(l int8, key uint64) {
	for b := c.queue.bandOf(key); b < c.queue.Bands(); b++ {
		c.rewindTo(l, max(key, message.BandStart(b)))
	}
}

// leavePass takes the cursor out of the pass and saves the position that it reached.
func (c *Cursor) leavePass() {
	if c.inPass {
		c.inPass = false
		c.advanceTo(c.queue.pass.band, c.queue.pass.list, c.queue.pass.at)
	}
}

// runPass offers the entries of one list in order. Cursors that reach a paged-out range wait there,
// and those beyond it continue.
func (q *Queue) runPass(b int, l int8, now time.Duration, budget *Budget) {
	joined := q.startPass(b, l)
	refused := 0 // entries in a row that no cursor has taken, and that no index has skipped
	for joined && len(q.ready) > 0 && !budget.Exhausted() {
		indexed, from := len(q.indexes) > 0 && l == main, q.pass.at
		if indexed && !q.skipRefused(budget) {
			continue
		}
		if q.pass.at != from {
			refused = 0
		}
		e := q.band(b).lists[l].next(q.pass.at)
		if l == main {
			g, pagedOut := q.pagedOutIn(b, q.pass.at)
			comesFirst := e == nil || g.from < e.key
			if pagedOut && comesFirst {
				joined = q.waitForPage(g.from)
				continue
			}
		}
		if e == nil {
			q.pass.at = q.band(b).next
			break
		}
		if indexed {
			q.extendIndexes(e)
		}
		budget.countEntry()
		key := e.key
		q.pass.at = key
		if q.expired(e) {
			continue
		}
		turns := q.turns
		q.offerToReady(e, now, budget)
		if q.paused {
			break
		}
		refused++
		if q.turns != turns {
			refused = 0
		}
		q.pass.at = key + 1
		if q.pass.restart {
			joined = q.startPass(b, l)
		} else if refused >= scanAfter && !q.scan(now, budget) {
			refused = 0
		}
	}
	q.endPass()
}

// startPass starts or restarts a pass with the ready cursors that have finished the earlier bands,
// at their lowest position. It reports whether any cursor takes part. A cursor that becomes ready
// later waits for the next pass.
func (q *Queue) startPass(b int, l int8) bool {
	q.endPass()
	q.pass = pass{band: b, list: l, at: noKey}
	first := q.firstPending(b)
	for _, c := range q.ready {
		behind := q.retriesFirst(c, b) || (l == main && c.defersTooMany())
		if !behind && first != b {
			behind = c.hasUnseen(first, b)
		}
		c.inPass = !behind
		if c.inPass {
			q.pass.at = min(q.pass.at, c.pos(b)[l])
		}
	}
	return q.pass.at != noKey
}

// retriesFirst reports whether the cursor must not take entries of a band before its first retry.
func (q *Queue) retriesFirst(c *Cursor, b int) bool {
	if len(c.retries) == 0 {
		return false
	}
	at := c.retries[0].band()
	if at == b {
		return q.awaitsPage(c)
	}
	return at < b
}

// awaitsPage reports whether the first entry on the cursor's retry list is paged out. The cursor
// takes no other entry of that band or a later one meanwhile, because that would overtake it.
func (q *Queue) awaitsPage(c *Cursor) bool {
	return len(c.retries) > 0 && c.retries[0].list == main && q.pagedOut.has(c.retries[0].key)
}

func (q *Queue) endPass() {
	for _, c := range q.ready {
		c.leavePass()
	}
}

// waitForPage requests the page at key for the cursors that have reached it, and takes them out of
// the pass. It moves the pass to the lowest position of the others, and reports whether there are
// any.
func (q *Queue) waitForPage(key uint64) bool {
	low := noKey
	b := q.pass.band
	single := q.needsOnly(key)
	for _, c := range q.ready {
		switch {
		case !c.inPass:
		case c.pos(b)[main] <= key:
			next := c.skipLater(key)
			if next == key {
				q.want(pageRequest{by: &c.reader, from: key, single: single})
			} else {
				q.wake()
			}
			c.leavePass()
			c.advanceTo(b, main, next)
		default:
			low = min(low, c.pos(b)[main])
		}
	}
	q.pass.at = low
	return low != noKey
}

// offerToReady offers the current entry of the pass to the cursors that have not seen it, in
// round-robin order, until one takes it.
func (q *Queue) offerToReady(e *Entry, now time.Duration, budget *Budget) {
	if q.chooser != nil && q.offerToChosen(e, now) {
		budget.countEvaluations(1 + len(q.ready))
		return
	}
	preferred, ready := q.preferFewestGroups(e), len(q.ready)
	b := q.pass.band
	owned := e.Message.GroupID != "" || q.owner != nil || q.order != nil
	i := 0
	for ; i < len(q.ready); i++ {
		c := q.ready[i]
		if !c.inPass || c.pos(b)[e.list] > e.key {
			continue
		}
		var v message.Decision
		if owned {
			v = q.decide(c, e, now)
		} else if v = c.Sub.DecideEntry(e, now); v.Outcome == message.Refuse &&
			v.Wake == message.WakeNever && !budget.Traced {
			continue // fast path for selectors: there is no retry trigger to register
		}
		if q.offer(c, e, v) || q.paused {
			break
		}
		if !c.ready { // an Isolator has left the list
			i--
		}
	}
	if allRefused := i == ready; allRefused && preferred > 0 {
		q.undoPreference(preferred)
	}
	budget.countEvaluations(i + 1)
}

// The limits of dispatch in one loop iteration. Selectors can be numerous and expensive, so there
// is a time limit as well as a count. The clock is read once per clockInterval evaluations.
const (
	budgetEntries = 2000
	budgetTime    = time.Millisecond
	clockInterval = 16
)

// Budget is the dispatch work that all queues together may still do in one loop iteration.
type Budget struct {
	// Traced makes the dispatch report every refusal to Host.Refused, even if it needs no retry.
	Traced bool

	env         loop.Env
	until       time.Duration
	entries     int // entries left
	evaluations int // since the clock was last read
}

// NewBudget returns a full budget whose time starts now.
func NewBudget(env loop.Env) *Budget {
	return &Budget{env: env, until: env.Look() + budgetTime, entries: budgetEntries}
}

// Exhausted reports whether dispatch must yield to the loop.
func (b *Budget) Exhausted() bool { return b.entries <= 0 }

// yield ends the dispatch of this loop iteration, so that its deliveries are sent.
func (b *Budget) yield() { b.entries = 0 }

// countEntry charges one entry, however many cursors evaluate it.
func (b *Budget) countEntry() { b.entries-- }

// countTests charges n tests of the values in an index.
func (b *Budget) countTests(n int) {
	b.entries -= n / testsPerEvaluation
	b.countEvaluations(n / testsPerEvaluation)
}

// countEvaluations charges n evaluations. Starting a dispatch counts as one.
func (b *Budget) countEvaluations(n int) {
	if b.evaluations += n; b.evaluations < clockInterval {
		return
	}
	b.evaluations = 0
	if b.env.Look() >= b.until {
		b.entries = 0
	}
}
