package groups

import (
	"slices"

	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// With default settings, a census only has to find a group's consumer, and keep the order of the
// messages from one broker. So it spares the brokers that have no bearing on that:
//
//   - It is not relayed from or to a link that is limited to one hop.
//   - It leaves out a spoke that has never had a consumer of the queue. That spoke's messages all
//     come over one link, and so in order.
//   - It leaves out a spoke with such a limited link if the messages have come from other such
//     spokes, because they cannot go there.
//
// A message from a spared broker may be older than all that a census has found. So a broker opens a
// free group only after a query that names the order time of its oldest message. A broker with a
// later message then asks again, unless it has already opened the group and reports that.

// isOneHop reports whether a link carries only its two brokers' own demand and messages.
func (n *neighbour) isOneHop() bool {
	t := &n.Terms
	return !t.Routed && min(t.ConsumerTTL, t.MessageTTL) >= 0 && max(t.ConsumerTTL, t.MessageTTL) <= 1
}

// spares reports whether a sparing census leaves out n. from is nil for this broker's own census.
func (t *Table) spares(n, from *neighbour, v *visit) bool {
	o := t.find(v.queue)
	switch {
	case from != nil && (from.isOneHop() || n.isOneHop()):
		return true
	case o == nil || !n.LeadsToSpoke():
		return false
	case !t.Channels.NeedsAllGroups(): // the two brokers of a pair must not both spare the other
		return false
	case !o.exits[n.Peer]:
		return true
	}
	q := v.question
	if q.origins == nil || q.origins[n.Peer] || !n.isOneHop() {
		return false
	}
	q.spared = append(q.spared, n.Peer)
	return true
}

// isOneHopSpoke reports whether a peer's messages can go no further than this broker.
func (t *Table) isOneHopSpoke(peer message.BrokerID) bool {
	isWider := func(l *channels.Link) bool { return t.byLink[l] == nil || !t.byLink[l].isOneHop() }
	links := t.Channels.To(peer)
	return len(links) > 0 && links[0].LeadsToSpoke() && !slices.ContainsFunc(links, isWider)
}

// noteArrival is called for a new entry of a group. isOnly means that the group had no other here.
func (o *order) noteArrival(g *group, e *queue.Entry, isOnly bool) {
	p, path := o.PlaceOf(e), e.Message.BrokerPath
	switch {
	case len(path) == 0 || !o.t.isOneHopSpoke(path[0]):
		g.spokes = nil
	case isOnly:
		g.spokes = []message.BrokerID{path[0]}
	case g.spokes != nil && !slices.Contains(g.spokes, path[0]):
		g.spokes = append(g.spokes, path[0])
	}
	if len(path) > 0 && o.mayOpen(g) && o.oldestQueued(p.Group) >= p.OrderTime {
		g.voidBefore = o.t.clock.next() // no query has named this message yet
	}
}

// mayOpen reports whether a local consumer could become the consumer of a group.
func (o *order) mayOpen(g *group) bool {
	return len(o.dest.Consumers) > 0 && o.consumerOf(g) == nil
}

// noteFirstConsumer is called when a consumer opens on a queue that had none.
func (o *order) noteFirstConsumer() {
	o.voidBefore = o.t.clock.next() // the queries so far have named no messages
	if !o.hadConsumer {             // the other brokers' first censuses may have spared this one
		o.hadConsumer = true
		o.meetAllFrom = o.voidBefore
	}
}

// makeSparing completes the query of a queue with default settings.
func (o *order) makeSparing(q *question) {
	q.IsSparing = true
	q.origins = map[message.BrokerID]bool{}
	for _, k := range q.Groups {
		g := o.groups[k]
		if g == nil || g.spokes == nil {
			q.origins = nil
		} else if q.origins != nil {
			for _, spoke := range g.spokes {
				q.origins[spoke] = true
			}
		}
		if !o.mayOpen(g) {
			continue
		}
		if oldest := o.oldestQueued(k); oldest != never {
			q.Opens = append(q.Opens, groupTime{Group: k, Time: oldest})
		}
	}
}

// hearOpens discards what this broker knows of the free groups for which the asker has an older
// message than this broker has, and than the last census has found there.
func (o *order) hearOpens(q *question) {
	for _, x := range q.Opens {
		g := o.groups[x.Group]
		if g == nil || o.consumerOf(g) != nil {
			continue
		}
		isKnown := slices.ContainsFunc(g.sightings, func(s sighting) bool {
			return s.Broker == q.Asker && s.first() <= x.Time
		})
		if oldest := o.oldestQueued(x.Group); !isKnown && x.Time < oldest && oldest != never {
			g.voidBefore = o.t.clock.next()
		}
	}
}

// earlierOutOfSight returns a broker with an earlier message that must pass through this broker, or
// "". c leads to the owner, whose census does not reach that broker if c is limited to one hop.
func (o *order) earlierOutOfSight(c *queue.Cursor, g *group, e *queue.Entry) message.BrokerID {
	if !o.isDefault || !isOneHop(subscriptionOf(c)) {
		return ""
	}
	p, owner := o.PlaceOf(e), brokerOf(c)
	for i := range g.sightings {
		s := &g.sightings[i]
		comesHere := s.Broker != owner && s.Broker != o.self() && s.Next == o.self()
		if comesHere && s.oldest(p.Band()) < p.OrderTime {
			return s.Broker
		}
	}
	return ""
}
