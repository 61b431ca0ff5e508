package queue

import (
	"container/list"
	"encoding/binary"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// groups maps message groups (JMSXGroupID) to their owners. A group belongs to the subscription
// that took its first message, until that subscription leaves or a negative JMSXGroupSeq closes the
// group. A message with JMSXGroupSeq 1 reassigns the group to the subscription that takes it.
//
// A bridge loses a group when it refuses one of its messages. Otherwise a message that may not
// cross the bridge would wait for as long as the link is up.
//
// A bounded cache drops only idle groups, which have no unacknowledged message. Two consumers would
// otherwise work on one group at the same time. The consumers' prefetches bound the other groups.
type groups struct {
	rule policy.Groups
	of   map[string]*group // by the result of key
	held map[string]int    // the number of held entries, by the result of key; no value is 0
	idle *list.List        // of the *group without a held entry, most recently used first
	lost [listCount]uint64 // lowest refused keys of groups dropped since retryFreedGroups
}

type group struct {
	key     string
	owner   *Cursor
	refused [listCount]uint64 // lowest key refused to others because of it, or noKey
	inIdle  *list.Element     // nil while the group has a held entry
}

func newGroups(rule policy.Groups) groups {
	return groups{rule: rule, lost: [listCount]uint64{noKey, noKey}}
}

// key returns the map key of a group: its id, or the number of its bucket.
func (g *groups) key(id string) string {
	if g.rule.Kind != policy.GroupsBucket || g.rule.Buckets < 1 {
		return id
	}
	hash := int32(0) // Java's String.hashCode, so that buckets match ActiveMQ's
	for _, r := range id {
		hash = 31*hash + r
	}
	bucket := max(hash%int32(g.rule.Buckets), -(hash % int32(g.rule.Buckets)))
	return string(binary.BigEndian.AppendUint32(make([]byte, 0, 4), uint32(bucket)))
}

// owner returns the owner of a group, or nil.
func (g *groups) owner(id string) *Cursor {
	if x := g.of[g.key(id)]; x != nil {
		return x.owner
	}
	return nil
}

// refused returns the lowest key in the entry's list that was refused because of the entry's group.
// The group must have an owner.
func (g *groups) refused(e *Entry) *uint64 {
	return &g.of[g.key(e.Message.GroupID)].refused[e.list]
}

// assign sets the owner of a group, which is about to take one of the group's entries. A bounded
// cache may drop the idle groups that were least recently used.
func (g *groups) assign(id string, c *Cursor) {
	if g.of == nil { // most queues never have a group
		g.of = map[string]*group{}
		g.idle = list.New()
	}
	key := g.key(id)
	if x := g.of[key]; x != nil {
		g.drop(x)
	}
	g.of[key] = &group{key: key, owner: c, refused: [listCount]uint64{noKey, noKey}}
	c.groups++
	most := g.rule.CacheSize
	if g.rule.Kind == policy.GroupsSimple || most < 1 {
		return
	}
	for len(g.of) > most && g.idle.Len() > 0 {
		g.drop(g.idle.Back().Value.(*group))
	}
}

// hold counts a held entry of a group.
func (g *groups) hold(id string) {
	if g.held == nil {
		g.held = map[string]int{}
	}
	key := g.key(id)
	g.held[key]++
	if x := g.of[key]; x != nil {
		g.endIdle(x)
	}
}

// release reverses hold. With its last held entry, a group becomes idle.
func (g *groups) release(id string) {
	key := g.key(id)
	if left := g.held[key] - 1; left > 0 {
		g.held[key] = left
		return
	}
	delete(g.held, key)
	if x := g.of[key]; x != nil && x.inIdle == nil {
		x.inIdle = g.idle.PushFront(x)
	}
}

func (g *groups) endIdle(x *group) {
	if x.inIdle != nil {
		g.idle.Remove(x.inIdle)
		x.inIdle = nil
	}
}

func (g *groups) drop(x *group) {
	g.endIdle(x)
	x.owner.groups--
	delete(g.of, x.key)
	for l, key := range x.refused {
		g.lost[l] = min(g.lost[l], key)
	}
}

// close makes a group unowned.
func (g *groups) close(id string) {
	if x := g.of[g.key(id)]; x != nil {
		g.drop(x)
	}
}

// closeAllOf makes all groups of a cursor unowned. The order in which it drops them has no effect.
func (g *groups) closeAllOf(c *Cursor) {
	for _, x := range g.of {
		if c.groups == 0 {
			return
		}
		if x.owner == c {
			g.drop(x)
		}
	}
}

// countHeld counts an entry that has become held.
func (q *Queue) countHeld(e *Entry) {
	q.heldCount++
	if id := e.Message.GroupID; id != "" {
		q.groups.hold(id)
	}
}

// uncountHeld reverses countHeld.
func (q *Queue) uncountHeld(e *Entry) {
	q.heldCount--
	if id := e.Message.GroupID; id != "" {
		q.groups.release(id)
	}
}

// decide combines the rules of groups and exclusive consumers with the subscriber's own decision.
func (q *Queue) decide(c *Cursor, e *Entry, now time.Duration) message.Decision {
	if v := q.decideGroup(c, e); v.Outcome != message.Deliver {
		return v
	}
	return q.decideUngrouped(c, e, now)
}

// decideUngrouped is decide for an entry whose group has no other owner in this queue.
func (q *Queue) decideUngrouped(c *Cursor, e *Entry, now time.Duration) message.Decision {
	v := q.decideExclusive(c, e, now)
	if q.order == nil || v.Outcome != message.Deliver || e.held { // a claim has had its turn
		return v
	}
	return q.decideOrder(c, e)
}

// GroupOwner returns the owner of a message group, or nil.
func (q *Queue) GroupOwner(id string) *Cursor { return q.groups.owner(id) }

// CloseGroup makes a message group unowned.
func (q *Queue) CloseGroup(id string) {
	q.groups.close(id)
	q.retryFreedGroups()
}

// CloseGroupsOf makes all message groups of a cursor unowned.
func (q *Queue) CloseGroupsOf(c *Cursor) {
	q.groups.closeAllOf(c)
	q.retryFreedGroups()
}

// ConsumersGroups returns the ids of the message groups that local consumers own, in no order. It
// returns none if the queue keeps only the groups' buckets.
func (q *Queue) ConsumersGroups() (ids []string) {
	for key, x := range q.groups.of {
		if !x.owner.Network && q.groups.key(key) == key {
			ids = append(ids, key)
		}
	}
	return ids
}

// decideGroup refuses an entry whose group has another owner. Exclusive consumers are exempt,
// because that owner receives nothing while one is active.
func (q *Queue) decideGroup(c *Cursor, e *Entry) message.Decision {
	m := e.Message
	if m.GroupID == "" || m.GroupSequence == 1 || (c.Ungrouped && !c.YieldsGroups) {
		return message.Decision{}
	}
	o := q.groups.owner(m.GroupID)
	if o == nil || c.actsFor(o) || c.Exclusive.On || o.Network && o.passed(e) {
		return message.Decision{}
	}
	if c.Ungrouped && !o.Network { // the queue's Order decides between a route and a consumer
		return message.Decision{}
	}
	if owner, relays := o.Sub.(Relay); relays && owner.Declines(e) {
		return message.Decision{}
	}
	return message.RefusedUntilConsumersChange(message.GroupOwned)
}

// actsFor reports whether the cursor may take entries of the owner's groups. The subscriptions of
// one bridge may if they lead to the same remote queue, which keeps groups together itself. Leaving
// an entry to one that is full or closing would let later entries overtake it on the same link.
func (c *Cursor) actsFor(owner *Cursor) bool {
	return owner == c || owner != nil && c.Network && c.link == owner.link && c.Origin == owner.Origin
}

// passed reports whether the cursor has refused the entry and has no retry scheduled.
func (c *Cursor) passed(e *Entry) bool {
	p := location{e.list, e.key}
	if order := c.queue.order; order != nil && c.deferred.has(order.PlaceOf(e)) {
		return false
	}
	return c.hasSeen(p) && c.timedRetries[p] == nil && !c.hasRetry(p)
}

// releaseRefusedGroup makes a group unowned when the bridge that owns it refuses one of its
// entries.
func (q *Queue) releaseRefusedGroup(c *Cursor, e *Entry) {
	if id := e.Message.GroupID; c.Network && id != "" && q.groups.owner(id) == c {
		q.CloseGroup(id)
	}
}

// joinGroup updates group ownership when a cursor takes an entry.
func (q *Queue) joinGroup(c *Cursor, e *Entry) {
	m := e.Message
	if m.GroupID == "" || c.Ungrouped {
		return
	}
	o := q.groups.owner(m.GroupID)
	e.GroupFirst = o != c || m.GroupSequence == 1
	keepsOwner := o == c || (c.actsFor(o) && m.GroupSequence != 1 && !o.passed(e))
	if !keepsOwner {
		q.groups.assign(m.GroupID, c)
	}
	if m.GroupSequence < 0 {
		q.groups.close(m.GroupID)
	}
	q.retryFreedGroups()
}

// retryFreedGroups rewinds all cursors to the entries that were refused because of groups that are
// now unowned.
func (q *Queue) retryFreedGroups() {
	for l, key := range q.groups.lost {
		if key == noKey {
			continue
		}
		q.groups.lost[l] = noKey
		for _, c := range q.cursors {
			c.rewindFrom(int8(l), key)
		}
		q.wake()
	}
}

// preferFewestGroups spreads groups over consumers. If the entry starts a group, it moves the ready
// cursor with the fewest groups to the front of the highest priority. It returns where that cursor
// was.
func (q *Queue) preferFewestGroups(e *Entry) (from int) {
	if e.Message.GroupID == "" || e.Message.GroupSequence != 1 &&
		q.groups.owner(e.Message.GroupID) != nil {
		return 0
	}
	best := 0
	for i, c := range q.ready {
		if c.Priority != q.ready[0].Priority {
			break
		}
		if !c.Ungrouped && (q.ready[best].Ungrouped || c.groups < q.ready[best].groups) {
			best = i
		}
	}
	if q.order != nil {
		if bridge := q.order.Prefer(q.ready, e); bridge >= 0 {
			best = bridge
		}
	}
	if best > 0 {
		c := q.ready[best]
		copy(q.ready[1:best+1], q.ready[:best])
		q.ready[0] = c
	}
	return best
}

// undoPreference reverses preferFewestGroups. An entry that all cursors refuse must not change
// their turns, because an index may skip it.
func (q *Queue) undoPreference(from int) {
	c := q.ready[0]
	copy(q.ready[:from], q.ready[1:from+1])
	q.ready[from] = c
}
