package groups

import (
	"maps"
	"time"
)

// This file has the send grants, which save a sender that stays on one broker a census per send.
//
// A broker that holds the send grant for a group confirms the group's messages at once. It claims
// the grant in a census, and holds it if all other brokers agree. They thereby promise to recall
// the grant, by a census of their own, before they assign an order time to a message of that group.
// The answer has the holder's clock, so their message is ordered after all that the holder has
// confirmed.
//
// The grant for the whole queue covers all groups, except those that its holder has granted to
// other brokers.

const (
	// claimAfter is how many censuses in a row a broker runs for its own senders before it claims a
	// send grant. If a sender alternates between brokers, a grant would only cost recalls.
	claimAfter = 3
	// maxRefusals limits how often claimAfter is doubled, once for each refused claim of a grant.
	maxRefusals = 6
	// maxGrants limits the groups of one queue for which a broker keeps a sendGrant.
	maxGrants = 4 * maxAsked
	// Once per grantsTime, the limit drops to fewGrants, so that ended groups are forgotten.
	fewGrants  = 32
	grantsTime = time.Hour
)

// sendGrant is what a broker knows about the grant for one group, or for the whole queue.
type sendGrant struct {
	// claimedAt is the start of the last census in which this broker claimed the grant, and heldFrom
	// that of the last one in which it won. Each is valid only if it is later than lostAt.
	claimedAt, heldFrom, lostAt orderTime
	// usedAt is the order time of the last message that this grant has let go without a census.
	usedAt orderTime
	// grantedAt is when this broker last agreed to another broker's claim, or 0 after a recall.
	grantedAt orderTime

	streak, refusals uint8 // in a row: censuses for this broker's senders, and refused claims
	// isWanted means that a client has sent here since another broker's census last announced a send.
	isWanted bool
}

// sendGrants is the part of an order with the send grants.
type sendGrants struct {
	whole     sendGrant
	byGroup   map[key]*sendGrant
	limitedAt time.Duration // when byGroup was last pruned; monotonic
	// lostAllAt is when all grants of this broker last ended.
	lostAllAt orderTime
	// If recalledAllAt is later than forgotAt, this broker knows which grants other brokers may hold.
	recalledAllAt, forgotAt orderTime
}

func (o *order) stillCounts(r *sendGrant, at orderTime) bool {
	return at > max(r.lostAt, o.lostAllAt, o.t.relinkedAt)
}

// holds reports whether this broker holds a grant. r may be nil.
func (o *order) holds(r *sendGrant) bool { return r != nil && o.stillCounts(r, r.heldFrom) }

func (o *order) knowsAllGrants() bool { return o.recalledAllAt > max(o.forgotAt, o.t.relinkedAt) }

// forgetGrants gives up this broker's grants. Its next send recalls all other brokers' grants.
func (o *order) forgetGrants() {
	o.forgotAt = o.t.clock.next()
	o.lostAllAt = o.forgotAt
	for _, r := range o.byGroup {
		o.whole.usedAt = max(o.whole.usedAt, r.usedAt)
	}
	o.byGroup = map[key]*sendGrant{}
	o.limitedAt = o.t.Runtime.Mono()
	o.whole.streak = claimAfter
}

// grantOf returns the send grant for a group, or nil. noGroup selects the whole queue's grant.
func (o *order) grantOf(k key) *sendGrant {
	if k == noGroup {
		return &o.whole
	}
	return o.byGroup[k]
}

func (o *order) addGrant(k key) *sendGrant {
	if o.grantOf(k) == nil {
		o.byGroup[k] = &sendGrant{}
	}
	return o.grantOf(k)
}

// limitGrants prunes byGroup if it has reached its limit. It is called before grants are added.
func (o *order) limitGrants() {
	now, limit := o.t.Runtime.Mono(), maxGrants
	if now-o.limitedAt > grantsTime {
		limit = fewGrants
	}
	if len(o.byGroup) < limit {
		return
	}
	o.limitedAt = now
	maps.DeleteFunc(o.byGroup, func(_ key, r *sendGrant) bool {
		return r.claimedAt == 0 && r.grantedAt == 0
	})
	if len(o.byGroup) > limit/2 {
		o.forgetGrants()
	}
}

// heldGrant returns the grant by which this broker confirms a group's messages at once, or nil.
func (o *order) heldGrant(k key) *sendGrant {
	switch r := o.byGroup[k]; {
	case o.holds(r):
		return r
	case o.holds(&o.whole) && (r == nil || r.grantedAt == 0):
		return &o.whole
	}
	return nil
}

// needsRecall reports whether another broker may hold the grant for a group.
func (o *order) needsRecall(k key) bool {
	if o.heldGrant(k) != nil {
		return false
	}
	r := o.byGroup[k]
	return !o.knowsAllGrants() || o.whole.grantedAt != 0 || (r != nil && r.grantedAt != 0)
}

// noteSend records a local send to a group, so that this broker refuses the next claim of a send
// grant that covers the group.
func (o *order) noteSend(k key) {
	r := o.byGroup[k]
	if r != nil {
		r.isWanted = true
	}
	if !o.holds(r) {
		o.whole.isWanted = true
	}
}

// addClaims fills in RecallsAll and Claims (the send grants wanted) in a query that has Sends.
func (o *order) addClaims(q *question, askedAt orderTime) {
	q.RecallsAll = !o.knowsAllGrants()
	o.limitGrants()
	for _, k := range append([]key{noGroup}, q.Sends...) {
		r := o.addGrant(k)
		needed := uint8(claimAfter) << r.refusals
		r.streak = min(r.streak+1, needed)
		if r.streak == needed && !o.holds(r) {
			r.claimedAt = askedAt
			q.Claims = append(q.Claims, k)
		}
	}
}

// hearSends ends the grants that another broker recalls, and answers its claims. It returns the
// claims that this broker refuses.
func (o *order) hearSends(q *question) (refused []key) {
	now := o.t.clock.next()
	// A broker that disagrees about isOneGroup has other group keys, so its send ends all grants.
	hasOtherKeys := q.IsOneGroup != o.isOneGroup
	if q.RecallsAll || (hasOtherKeys && len(q.Sends) > 0) {
		o.lostAllAt = now
	}
	if len(q.Sends) == 0 || hasOtherKeys {
		return q.Claims
	}
	o.limitGrants()
	for _, k := range q.Claims {
		if r := o.addGrant(k); r.isWanted {
			refused = append(refused, k)
		} else {
			r.grantedAt = now
		}
	}
	if o.whole.grantedAt == now { // the asker may now add messages to any group without a census
		o.hearChange()
	}
	for _, k := range append([]key{noGroup}, q.Sends...) {
		if r := o.grantOf(k); r != nil {
			r.lostAt = now
			r.streak = 0
			r.isWanted = false
		}
	}
	return refused
}

// settleGrants records the recalls and claims of a census that has reached all brokers with a part.
func (o *order) settleGrants(c *census, reports []report) {
	q := c.question
	if len(q.Sends) == 0 {
		return
	}
	noteRecall := func(r *sendGrant) {
		if r != nil && r.grantedAt < c.askedAt { // a grant given after the census began stands
			r.grantedAt = 0
		}
	}
	noteRecall(&o.whole)
	for _, k := range q.Sends {
		noteRecall(o.byGroup[k])
	}
	if q.RecallsAll {
		o.recalledAllAt = max(o.recalledAllAt, c.askedAt)
		for _, r := range o.byGroup {
			noteRecall(r)
		}
	}
	o.settleClaims(c, reports)
}

func (o *order) settleClaims(c *census, reports []report) {
	isRefused := map[key]bool{}
	for _, r := range reports {
		for _, k := range r.Refused {
			isRefused[k] = true
		}
	}
	for _, k := range c.question.Claims {
		switch r := o.grantOf(k); {
		case r == nil, !o.stillCounts(r, c.askedAt):
		case isRefused[k]:
			r.lostAt = o.t.clock.next()
			r.streak = 0
			if !c.question.RecallsAll { // a claim made with RecallsAll could not know of other senders
				r.refusals = min(r.refusals+1, maxRefusals)
			}
		default:
			r.heldFrom = max(r.heldFrom, c.askedAt)
			r.refusals = 0
		}
	}
}

func (o *order) unannounced(groups []key) (all []groupTime) {
	add := func(k key) {
		switch r := o.grantOf(k); {
		case r == nil:
		case o.stillCounts(r, r.claimedAt):
			all = append(all, groupTime{Group: k, Time: never})
		case r.usedAt != 0:
			all = append(all, groupTime{Group: k, Time: r.usedAt + 1})
		}
	}
	add(noGroup)
	for _, k := range groups {
		add(k)
	}
	return all
}

// hearUnannounced handles a report of send grants, under which r's broker may have confirmed
// messages without a census. A group whose messages come from another broker is then not steady.
func (o *order) hearUnannounced(c *census, r *report) {
	for _, u := range r.Unannounced {
		groups, until := []key{u.Group}, min(u.Time, o.t.clock.next())
		if u.Group == noGroup {
			groups = c.groups
		}
		for _, k := range groups {
			if g := o.groups[k]; g != nil && o.originOf(g.path) != r.Broker {
				g.steadyFrom = max(g.steadyFrom, until)
			}
		}
	}
}
