package peering

import (
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/network"
)

// This file makes a hub's offer for a summary route. The spoke that asks knows nothing of the other
// spokes, so the hub asks them which have idle consumers, and gives those the next messages. One
// such sweep serves all spokes that ask at about that time.

const (
	// sweepCost, for each route that is asked, is the least time between two sweeps of a queue.
	sweepCost = time.Millisecond
	// sweepSteps is how many times settleStep an offer waits for the answers.
	sweepSteps = 200
)

// sweep is one round of queries.
type sweep struct {
	next time.Duration // when another may begin
	open int           // unanswered queries
}

// offerSummary reports the offer of a summary route.
func (p *Peering) offerSummary(d *dest.Destination, report func(network.CapacityReport)) {
	st := p.state.Get(d)
	if st.sweep == nil || p.rt.Mono() >= st.sweep.next {
		st.sweep = p.beginSweep(d)
	}
	w := st.sweep
	p.waitFor(func() bool { return w.open == 0 }, sweepSteps, func() {
		r := network.CapacityReport{Offer: network.Offer{Way: wayThrough(d)}}
		for _, c := range d.Queue.Cursors() {
			s, ok := c.Pacer().(*creditPool)
			if !ok || s.subs[0].cursor != c {
				continue
			}
			r.Room += min(max(0, s.credit), network.MaxRoom-r.Room)
			if s.idle > 0 {
				r.Offer.Idle += max(0, int(s.idle)-s.waiting())
			}
		}
		r.Room -= int(min(d.Queue.Pending(), network.MaxRoom))
		report(r)
	})
}

// beginSweep asks the routes that may be idle. One without credit has work, and asks by itself.
func (p *Peering) beginSweep(d *dest.Destination) *sweep {
	w := &sweep{next: p.rt.Mono() + minQueryPause}
	for _, c := range d.Queue.Cursors() {
		s, ok := c.Pacer().(*creditPool)
		if !ok || s.swept || (s.credit <= 0 && s.isPaced()) {
			continue
		}
		w.open++
		w.next += sweepCost
		s.swept = true
		before := s.charged - int32(s.claims())
		s.ask(network.CapacityQuery{Offer: true}, func(r network.CapacityReport, _ bool) {
			w.open--
			s.swept = false
			s.setIdle(r.Offer.Idle-int(s.charged-before), r.Offer.Way)
		})
	}
	return w
}

// setIdle records how many of the pool's consumers are idle, and gives it the next turn if any is.
func (s *creditPool) setIdle(n int, way network.Way) {
	s.idle = int32(max(0, n))
	if s.idle == 0 {
		return
	}
	s.credit = max(s.credit, n)
	// A message that has visited the spoke would otherwise go to a busy one while the hub asks.
	opens := way == network.WayBack && s.way != way
	if opens {
		s.way = way
	}
	for _, x := range s.subs {
		if opens {
			x.cursor.RescanFrom(0)
		}
		x.cursor.TakeNextTurn()
	}
}
