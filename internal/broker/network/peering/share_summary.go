package peering

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file makes a hub's idle report for a summary route. The spoke that asks knows nothing of the
// other spokes, so the hub asks them which have idle consumers, and gives those the next messages.
// One such sweep serves all spokes that ask at about that time.
//
// A spoke's idle consumers may have selectors, which the hub's route does not show if a busy
// consumer on that spoke has none. If only such spokes are idle, each sweep serves one of them in
// turn, and the hub's report has that spoke's selectors.

const (
	// sweepCost, times the number of queried routes, is the least time between two sweeps of a queue.
	sweepCost = time.Millisecond
	// sweepSteps, times settleStep, is how long a hub waits for its spokes' idle reports.
	sweepSteps = 200
)

// sweep is one round of queries in which a hub asks its spokes for idle consumers of a queue.
type sweep struct {
	next time.Duration // when the next sweep may begin
	open int           // unanswered queries

	number    int  // counts the queue's sweeps
	takesAll  bool // an idle consumer has no selector
	selective []selectiveReport
	selectors network.Selectors // of the spoke that serveSelective has chosen
}

// selectiveReport is the idle report of a spoke whose idle consumers all have selectors.
type selectiveReport struct {
	pool *creditPool
	network.IdleReport
}

// serveSelective picks, in turn, one of the spokes whose idle consumers all have selectors. It
// picks none if some idle consumer has no selector.
func (w *sweep) serveSelective() {
	if len(w.selective) > 0 && !w.takesAll {
		slices.SortFunc(w.selective, func(a, b selectiveReport) int {
			return cmp.Compare(a.pool.broker, b.pool.broker)
		})
		o := w.selective[w.number%len(w.selective)]
		o.pool.setIdle(o.Count, o.Rule)
		w.selectors = o.Selectors
	}
	w.selective = nil
}

// summaryIdleReport sends a spoke the idle report of a summary route. The spoke's own consumers do
// not count, or it would send its surplus to the hub and get it back.
func (p *Peering) summaryIdleReport(to message.BrokerID, d *dest.Destination,
	report func(network.CapacityReport)) {
	st := p.state.Get(d)
	if st.sweep == nil || p.rt.Mono() >= st.sweep.next {
		st.sweep = p.beginSweep(d)
	}
	w := st.sweep
	p.waitFor(func() bool { return w.open == 0 }, sweepSteps, func() {
		w.serveSelective()
		r := network.CapacityReport{Idle: network.IdleReport{Rule: ruleOf(d), Selectors: w.selectors}}
		for _, c := range d.Queue.Cursors() {
			s, ok := c.Pacer().(*creditPool)
			if !ok || s.subs[0].cursor != c || s.via.Peer == to { // each pool counts once
				continue
			}
			r.Room += min(max(0, s.credit), network.MaxRoom-r.Room)
			if s.idle > 0 {
				r.Idle.Count += max(0, int(s.idle)-s.waiting())
			}
		}
		r.Room -= int(min(d.Queue.Pending(), network.MaxRoom))
		report(r)
	})
}

// beginSweep asks each pool's broker for its idle consumers. It skips a paced pool without credit,
// whose consumers have work and which sends its own queries.
func (p *Peering) beginSweep(d *dest.Destination) *sweep {
	w := &sweep{next: p.rt.Mono() + minQueryPause}
	if last := p.state.Get(d).sweep; last != nil {
		w.number = last.number + 1
	}
	for _, c := range d.Queue.Cursors() {
		s, ok := c.Pacer().(*creditPool)
		if !ok || s.swept {
			continue
		}
		if hasWork := s.credit <= 0 && s.isPaced(); hasWork {
			continue
		}
		w.open++
		w.next += sweepCost
		s.swept = true
		before := s.charged - int32(s.claims())
		s.ask(network.CapacityQuery{AsksIdle: true}, func(r network.CapacityReport, _ bool) {
			w.open--
			s.swept = false
			o := r.Idle
			o.Count -= int(s.charged - before) // subtract the messages that the report does not count
			if o.Count > 0 && o.Selectors != noSelector {
				s.idle = 0
				w.selective = append(w.selective, selectiveReport{s, o})
				return
			}
			w.takesAll = w.takesAll || o.Count > 0
			s.setIdle(o.Count, o.Rule)
		})
	}
	return w
}

// setIdle records how many of the pool's consumers are idle, and gives it the next turn if any is.
func (s *creditPool) setIdle(n int, rule network.ReturnRule) {
	s.idle = int32(max(0, n))
	if s.idle == 0 {
		return
	}
	s.credit = max(s.credit, n)
	// Adopt the rule now, or a message that has visited this idle spoke would go to a busy spoke.
	opens := rule == network.ReturnAllowed && s.rule != rule
	if opens {
		s.rule = rule
	}
	for _, x := range s.subs {
		if opens {
			x.cursor.RescanFrom(0)
		}
		x.cursor.TakeNextTurn()
	}
}
