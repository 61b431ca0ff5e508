package peering

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file finds the messages that a broker reports in a census: those that may still go to the
// asker's consumers. A message that cannot get there must not make them wait.

// backlogHeads has the oldest message in each bucket that has any.
type backlogHeads map[network.Bucket]sendOrder

func (h backlogHeads) isNew(b network.Bucket, order sendOrder) bool {
	oldest, has := h[b]
	return !has || order.before(oldest)
}

func (h backlogHeads) join(other backlogHeads) {
	for b, order := range other {
		if h.isNew(b, order) {
			h[b] = order
		}
	}
}

// add enters a message if it belongs to a group, is the oldest of its bucket, and counts.
func (h backlogHeads) add(d *dest.Destination, e *queue.Entry, counts func(*queue.Entry) bool) {
	m := e.Message
	if m.GroupID == "" {
		return
	}
	if b, order := network.BucketOf(m.GroupID), sendOrderOf(d, m); h.isNew(b, order) && counts(e) {
		h[b] = order
	}
}

// backlogFor returns a queue's backlog for another broker. holds are the local consumers' buckets.
func (p *Peering) backlogFor(d *dest.Destination, asker message.BrokerID,
	holds network.Buckets) backlogHeads {
	routes := routesTo(d, asker)
	if d.Queue.Suspended() || (len(routes) == 0 && !p.routesMayReturn(d, p.rt.Mono())) {
		return nil
	}
	heads := backlogHeads{}
	mayGo := func(e *queue.Entry) bool { return p.mayGoTo(d, e, asker, routes) }
	d.Queue.EachHeld(func(e *queue.Entry) {
		if p.isUnderWay(d, e) {
			heads.add(d, e, mayGo)
		}
	})
	d.Queue.EachPending(func(e *queue.Entry) bool {
		heads.add(d, e, mayGo)
		return true
	})
	hasUnseen := func(c *queue.Cursor) bool {
		found, pagedOut := c.HasPending(relayScan)
		return found || pagedOut
	}
	// Without a lease, a broker with consumers keeps its groups, and so does one that has had no
	// message from a peer.
	mayHave := d.LeasesGroups() || (len(d.Consumers) == 0 && d.Counts.Received > 0)
	if d.Queue.PagedOut() == 0 || !mayHave {
		return heads
	}
	if len(routes) == 0 || slices.ContainsFunc(routes, hasUnseen) {
		heads.join(p.pagedOutHeads(d, holds))
	}
	return heads
}

// routesTo returns the cursors of a queue that lead to a broker's consumers, or else those of the
// summaries that may stand for them.
func routesTo(d *dest.Destination, broker message.BrokerID) []*queue.Cursor {
	var routes, summaries []*queue.Cursor
	for _, c := range d.Queue.Cursors() {
		n, isBridge := c.Sub.(*subscription)
		switch {
		case !isBridge:
		case consumersBroker(n.sub) == broker:
			routes = append(routes, c)
		case network.IsBeyond(consumersBroker(n.sub)):
			summaries = append(summaries, c)
		}
	}
	if len(routes) == 0 {
		return summaries
	}
	return routes
}

// isUnderWay reports whether a bridge has a held entry, or will soon know whether it has arrived.
func (p *Peering) isUnderWay(d *dest.Destination, e *queue.Entry) bool {
	switch owner := e.Owner.(type) {
	case *subscription:
		return true
	case *queue.Cursor:
		return owner.Network
	}
	return slices.ContainsFunc(e.InDoubtPeers, func(peer message.BrokerID) bool {
		return p.doubts.SeemsReachable(d, peer)
	})
}

// mayGoTo reports whether an entry may go to the asker of a census. routes is empty while a link is
// being replaced.
func (p *Peering) mayGoTo(d *dest.Destination, e *queue.Entry, asker message.BrokerID,
	routes []*queue.Cursor) bool {
	m, now := e.Message, p.rt.Mono()
	b := network.BucketOf(m.GroupID)
	keeps := func(c dest.Consumer) bool {
		isOwner := !d.LeasesGroups() || groupsOf(c).Has(b)
		return isOwner && c.Decide(m, e.RedeliveryCount()).Outcome == message.Deliver
	}
	if m.Expired(p.rt.Wall()) || (!e.Held() && slices.ContainsFunc(d.Consumers, keeps)) {
		return false
	}
	if d.LeasesGroups() {
		return len(routes) == 0 || slices.ContainsFunc(routes, func(c *queue.Cursor) bool {
			k := p.candidateOf(d, e, now)
			k.underway = true
			return k.mayTakeRoute(c.Sub.(*subscription).sub)
		})
	}
	to := network.Targets(m)
	passesThrough := len(to) > 0 && to[0] != asker && p.state.Get(d).pools[to[0]] != nil
	if len(m.BrokerPath) == 0 || passesThrough {
		return false
	}
	return slices.ContainsFunc(routes, func(c *queue.Cursor) bool {
		return c.Sub.(*subscription).willTake(d, e, now)
	})
}

// pagedOutHeads estimates the backlog that is only in the store. In each bucket, it follows the
// last message that has been forwarded.
func (p *Peering) pagedOutHeads(d *dest.Destination, holds network.Buckets) backlogHeads {
	heads := backlogHeads{}
	o := p.knownOrder(d)
	hasUnknown := o == nil || o.unseen != sendOrder{} // the store had them at the start
	for b := range allBuckets {
		var x bucketOrder
		if o != nil && o.buckets[b] != nil {
			x = *o.buckets[b]
		}
		if !holds.Has(b) && (hasUnknown || x.forwarded.before(x.newest)) {
			heads[b] = x.forwarded
		}
	}
	return heads
}

// underWay returns the oldest messages that this broker's own bridges have taken. They may reach a
// peer only after the question of a census.
func (o *groupOrder) underWay() backlogHeads {
	heads := backlogHeads{}
	if !o.dest.LeasesGroups() {
		return heads
	}
	o.dest.Queue.EachHeld(func(e *queue.Entry) {
		heads.add(o.dest, e, func(e *queue.Entry) bool { return o.p.isUnderWay(o.dest, e) })
	})
	return heads
}
