package peering

import (
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file relays capacity queries to the consumers' broker, and the reports back. A broker keeps
// no state for a peer apart from the queries in progress. See balance.go.

const (
	// A query waits up to settleSteps times settleStep until earlier messages have been dispatched.
	settleStep  = time.Millisecond
	settleSteps = 25
	// maxQueryHops stops a query that loops while routes change.
	maxQueryHops = 64
	// maxOpenQueries limits the peers' queries in progress. Further queries are answered with
	// blindRoom.
	maxOpenQueries = 10_000
	// blindRoom is the Room that is reported when the consumers cannot be queried. It is the default
	// window of a bridge, so the bridge forwards much as it would without balancing.
	blindRoom = 1000
	// relayScan is how many pending messages are examined before a query is passed on.
	relayScan = 64
)

type queries struct {
	lastID uint64
	sent   map[uint64]sentQuery
	open   int // peers' queries that are not answered yet
}

type sentQuery struct {
	peer    message.BrokerID
	timeout loop.Timer
	done    func(r network.CapacityReport, answered bool)
}

// ask sends a query about the pool's queue to the pool's broker. It calls done exactly once.
func (s *creditPool) ask(q network.CapacityQuery,
	done func(r network.CapacityReport, answered bool)) {
	q.Broker = s.broker
	q.Queue = s.dest.Name.Name
	s.p.ask(s.via, q, func(r network.CapacityReport, answered bool) {
		if r.HasLoad {
			s.hidesLoad = r.HidesLoad
		}
		done(r, answered)
	})
}

// ask sends a query over a subscription's link. It calls done exactly once.
func (p *Peering) ask(via *network.Subscription, q network.CapacityQuery,
	done func(r network.CapacityReport, answered bool)) {
	link := via.Sink.(network.Balancer)
	p.queries.lastID++
	q.ID = p.queries.lastID
	if !q.Fits() {
		done(refusedReport(q), true)
		return
	}
	p.queries.sent[q.ID] = sentQuery{peer: via.Peer, done: done,
		timeout: p.rt.After(queryTimeout, func() {
			delete(p.queries.sent, q.ID)
			done(network.CapacityReport{}, false)
		})}
	link.SendCapacityQuery(q)
}

// refusedReport answers a query that must not reach the consumers.
func refusedReport(q network.CapacityQuery) network.CapacityReport {
	if q.AsksIdle {
		return network.CapacityReport{ID: q.ID, Idle: network.IdleReport{Rule: network.ReturnClosed}}
	}
	return network.CapacityReport{ID: q.ID, Room: blindRoom}
}

// OnCapacity implements bridge.Local.
func (p *Peering) OnCapacity(from message.BrokerID, r network.CapacityReport) {
	if sent, ok := p.queries.sent[r.ID]; ok && sent.peer == from {
		delete(p.queries.sent, r.ID)
		sent.timeout.Stop()
		sent.done(r, true)
	}
}

// Capacity implements bridge.Local.
func (p *Peering) Capacity(from network.Peer, q network.CapacityQuery,
	done func(network.CapacityReport)) {
	p.capacity(from.ID, p.ingress.BridgePermissions(from.As, from.ID), q, done)
}

func (p *Peering) capacity(from message.BrokerID, perms *access.Permissions,
	q network.CapacityQuery, done func(network.CapacityReport)) {
	name := message.Destination{Kind: message.Queue, Name: q.Queue}
	d := p.dests.Find(name)
	if !perms.Has(access.Write, name) {
		done(refusedReport(q))
		return
	}
	if d == nil && q.AsksIdle {
		d = p.createForWildcard(name, perms)
	}
	if p.queries.open >= maxOpenQueries || q.Hops >= maxQueryHops || d == nil {
		done(network.CapacityReport{Room: blindRoom})
		return
	}
	p.queries.open++
	// A peer's first messages wait outside the queue, until its dedup records are loaded.
	settled := func() bool { return d.Dedup != nil && p.settled(d, q.Broker) }
	p.waitFor(settled, settleSteps, func() {
		p.answer(from, d, q, func(r network.CapacityReport) {
			p.queries.open--
			done(r)
		})
	})
}

// settled reports whether a queue has dispatched all it can, and has sent the entries claimed for
// broker to. If a query overtook those entries, a later hop could count them again.
func (p *Peering) settled(d *dest.Destination, to message.BrokerID) bool {
	s := p.state.Get(d).pools[to]
	reserved := s != nil && s.claims() > 0
	return !d.Queue.Dispatching() && !reserved
}

// waitFor calls f once a condition holds, or after the given number of steps.
func (p *Peering) waitFor(condition func() bool, steps int, f func()) {
	if steps == 0 || condition() {
		f()
		return
	}
	p.rt.After(settleStep, func() { p.waitFor(condition, steps-1, f) })
}

func (p *Peering) answer(from message.BrokerID, d *dest.Destination, q network.CapacityQuery,
	report func(network.CapacityReport)) {
	switch {
	case d.Gone:
		report(network.CapacityReport{Room: blindRoom})
	case q.Broker == p.rt.ID && q.AsksIdle:
		report(p.localIdleReport(d, p.hasRival(d, from)))
	case q.Broker == p.rt.ID:
		report(p.localCapacity(d, p.hasRival(d, from)))
	case q.Broker == p.beyond && q.AsksIdle:
		p.summaryIdleReport(from, d, report)
	case q.Broker == p.beyond:
		report(p.summaryCapacity(d))
	case p.state.Get(d).pools[q.Broker] == nil: // the route is gone; the sender will learn that soon
		report(network.CapacityReport{SlowStart: true})
	default:
		s := p.state.Get(d).pools[q.Broker]
		waiting := s.waiting()
		q.Hops++
		s.ask(q, func(r network.CapacityReport, _ bool) {
			// A pool that began while this queue was empty has the consumers' whole prefetch as credit.
			// It must not hand them a backlog that the querying broker brings here a little at a time.
			if r.SlowStart && !s.slowStart {
				s.queryLater()
			}
			// The messages that wait on this broker will use the reported room first.
			r.Room -= waiting
			r.Load += waiting
			r.Idle.Room -= waiting
			r.Idle.Count -= waiting
			r.Idle.Rule = min(r.Idle.Rule, ruleOf(d))
			report(r)
		})
	}
}

// hasRival reports whether the peer that has sent or relayed a query has a consumer without a
// selector. The messages that the query is about pass through that peer, so they can reach it.
func (p *Peering) hasRival(d *dest.Destination, from message.BrokerID) bool {
	s := p.state.Get(d).pools[from]
	takesAll := func(x poolMember) bool { return x.sub.Selectors == noSelector }
	return s != nil && slices.ContainsFunc(s.subs, takesAll)
}

// capacityOf returns what a consumer can take from the querying broker. The room that slow start
// grants in case the consumer is a batch job (ForJob) is left out if hasRival is set: the peer's
// own consumer then takes the messages that such a job leaves when it ends.
func capacityOf(c dest.Consumer, d *dest.Destination, hasRival bool) dest.Capacity {
	k := c.Capacity(d)
	if hasRival && k.ForJob > 0 {
		k.Room -= k.ForJob
		k.Free = min(k.Free, k.Room)
		k.Starved = k.Starved && k.Room > 0
	}
	return k
}

// localCapacity returns the room and the rate of a queue's local consumers. A queue without
// consumers reports no room, and slow start for its next consumer.
//
// Pending messages normally reduce the room. But a consumer may be starved, because its selector or
// the message groups exclude all pending messages. These must not block the messages that the
// consumer could take. They are then added to the room instead, which doubles the room with each
// report until the consumer has work.
func (p *Peering) localCapacity(d *dest.Destination, hasRival bool) (r network.CapacityReport) {
	starved := false
	var spare, excess int
	r.SlowStart = true
	for _, c := range d.Consumers {
		k := capacityOf(c, d, hasRival)
		r.Room += k.Room
		spare += k.Room - k.Free
		excess += k.Excess
		r.PerHour += k.PerHour
		r.SlowStart = r.SlowStart && k.SlowStart
		r.HidesLoad = r.HidesLoad || c.Info().AckedOnDelivery
		starved = starved || k.Starved
	}
	// Leave out the spare room of consumers that have exceeded their slow start. A spare message would
	// go into another consumer's prefetch, and so be requested again with each report.
	r.Room -= min(spare, excess)
	r.Load = heldBy(d)
	r.HasLoad = true
	if pending := p.pendingPerBroker(d); starved {
		r.Room += pending
	} else {
		r.Room -= pending
		r.Load += pending
	}
	return r
}

// summaryCapacity returns the room of a summary route: the credit of all the hub's pools, less the
// queue's pending messages.
func (p *Peering) summaryCapacity(d *dest.Destination) (r network.CapacityReport) {
	for _, s := range p.state.Get(d).pools {
		if !s.isPaced() { // an unpaced pool takes any number of messages, whatever its credit
			return network.CapacityReport{Room: blindRoom}
		}
		r.Room += max(0, s.credit)
	}
	r.Room = min(r.Room+spareCredit, network.MaxRoom) - int(min(d.Queue.Pending(), network.MaxRoom))
	return r
}

// waiting returns the number of messages that this broker still has to send toward the pool's
// broker. The queue's pending messages count only while every subscription of the pool has a
// backlog.
func (s *creditPool) waiting() int {
	for _, x := range s.subs {
		if found, pagedOut := x.cursor.HasPending(relayScan); !found && !pagedOut {
			return s.claims()
		}
	}
	return s.claims() + s.p.pendingPerBroker(s.dest)
}

// pendingPerBroker returns the number of pending messages that count against one broker's
// consumers. On links without routing, messages in transit to other brokers wait in the same queue,
// so the total is divided among the brokers that wait for it.
func (p *Peering) pendingPerBroker(d *dest.Destination) int {
	parts := min(1, len(d.Consumers)) // all local consumers together count as one broker
	for _, s := range p.state.Get(d).pools {
		if !s.subs[0].sub.Routed && s.isPaced() && s.credit <= 0 {
			parts++
		}
	}
	return int(min(d.Queue.Pending(), network.MaxRoom)) / max(1, parts)
}
