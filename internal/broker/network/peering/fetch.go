package peering

import (
	"iter"
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file serves fetches. A broker sends a fetch before it tells a consumer that its queue is
// empty; see package consumer. This broker answers once it has forwarded another message toward
// that consumer and the peer has confirmed it, or once it is certain that there is no message.

// maxFetchTime ends the wait for a message that cannot leave, for example because the peer is full.
// It is below channels.MaxWait, after which the peer would consider this broker stuck.
const maxFetchTime = 45 * time.Second

// fetch tracks one route while another broker waits to learn whether a queue here has a message.
type fetch struct {
	route  *subscription
	cursor cursor
	before uint32 // route.forwards when the fetch began
	// last is the value that route.answers must reach. It is valid only if hasForwarded is set.
	last         uint32
	hasForwarded bool
}

// ServeFetch implements roaming.FetchHandler.
func (p *Peering) ServeFetch(queues message.Destination, to message.BrokerID,
	by *access.Permissions, done func()) {
	if p.queries.open >= maxOpenQueries {
		done()
		return
	}
	var open []*fetch
	for n, c := range p.fetchedRoutes(queues, to, by) {
		if c.dest.Queue.Len() > 0 {
			f := &fetch{route: n, cursor: c, before: n.forwards}
			f.grantCredit()
			open = append(open, f)
		}
	}
	p.queries.open++
	p.watchFetches(open, p.rt.Mono(), func() {
		p.queries.open--
		done()
	})
}

// TakeSuppliers implements roaming.FetchHandler.
func (p *Peering) TakeSuppliers(queues message.Destination, to message.BrokerID,
	by *access.Permissions) map[message.BrokerID]bool {
	all := map[message.BrokerID]bool{}
	for n := range p.fetchedRoutes(queues, to, by) {
		maps.Copy(all, n.suppliers)
		n.suppliers = nil
	}
	return all
}

// noteSupplier records the neighbour from which a message has come that n now passes on.
func (n *subscription) noteSupplier(m *message.Message) {
	if !n.p.rt.Roaming || len(m.BrokerPath) == 0 {
		return
	}
	from := m.BrokerPath[len(m.BrokerPath)-1]
	if n.suppliers[from] || !n.p.clients.IsNeighbour(from) { // a path may name any broker
		return
	}
	if n.suppliers == nil {
		n.suppliers = map[message.BrokerID]bool{}
	}
	n.suppliers[from] = true
}

// fetchedRoutes yields the routes toward a broker, with their cursors in those of the queues that
// the permissions allow to read.
func (p *Peering) fetchedRoutes(queues message.Destination, to message.BrokerID,
	by *access.Permissions) iter.Seq2[*subscription, cursor] {
	return func(yield func(*subscription, cursor) bool) {
		if dest.CheckName(queues) != nil {
			return
		}
		for _, d := range p.dests.Candidates(queues.Split()...) {
			if !d.IsPlainQueue() || !by.Has(access.Read, d.Name) {
				continue
			}
			for _, c := range d.Queue.Cursors() {
				n, isRoute := c.Sub.(*subscription)
				if isRoute && n.mayLeadTo(to) && !yield(n, cursor{d, c}) {
					return
				}
			}
		}
	}
}

// mayLeadTo reports whether the subscription is for a broker's consumers, or is a summary route.
func (n *subscription) mayLeadTo(broker message.BrokerID) bool {
	at := n.sub.ConsumersBroker()
	return at == broker || network.IsBeyond(at)
}

// grantCredit lets one message leave without the delay of a capacity query.
func (f *fetch) grantCredit() {
	if s, ok := f.cursor.Pacer().(*creditPool); ok && s.credit <= 0 {
		s.credit = 1
		s.wake()
	}
}

// watchFetches calls done when all the fetches have ended. It polls less often as time passes.
func (p *Peering) watchFetches(open []*fetch, began time.Duration, done func()) {
	open = slices.DeleteFunc(open, (*fetch).hasEnded)
	waited := p.rt.Mono() - began
	if len(open) == 0 || waited >= maxFetchTime {
		done()
		return
	}
	p.rt.After(max(settleStep, waited/8), func() { p.watchFetches(open, began, done) })
}

// hasEnded reports whether the peer has confirmed a new forward, or none can follow. A message that
// was in flight before the fetch does not count, because it may have been consumed already.
func (f *fetch) hasEnded() bool {
	n := f.route
	if !n.isOpen() || f.cursor.dest.Gone {
		return true
	}
	if !f.hasForwarded {
		if n.forwards == f.before && f.mayForward() {
			return false
		}
		f.hasForwarded = true
		f.last = n.forwards
	}
	return int32(n.answers-f.last) >= 0
}

// mayForward reports whether the route will forward a message if nothing else changes.
func (f *fetch) mayForward() bool {
	c := f.cursor
	if c.Claims() > 0 {
		return true
	}
	if q := c.dest.Queue; q.Suspended() || q.Pending() == 0 {
		return false
	}
	found, pagedOut := c.HasPending(relayScan)
	_, awaitsEarlier := c.AwaitsEarlier()
	// HasPending examines only relayScan messages; the queue's dispatch searches the rest.
	if found || pagedOut || awaitsEarlier || c.dest.Queue.MayDeliverLater(c.Cursor) {
		return true
	}
	s, isPooled := c.Pacer().(*creditPool)
	return isPooled && s.idleReport != nil && (s.idleReport.spent || s.idleReport.missed != noSeq)
}
