package advisory

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A broker advertises the subscriptions and the stand-ins that it keeps for other brokers' clients.
// In a full mesh, that would cost the square of its size for each client's step. So a spared peer
// (neighbours.go) is not told of these:
//
//   - A subscription for the peer's own consumers, unless it may carry durable routes.
//   - Under a consumerTTL of 1, a subscription for the consumers of a broker that the peer hears
//     itself. The advisory follows when the peer stops hearing that broker.
//   - For its first youngAge, a route to a topic or a temporary destination on a broker with which
//     the peer is directly linked, if mesh.go may not hide it for good. The peer would not use such
//     a detour during its hold-down anyway, and it shortens the hold-down by the route's age.
//   - A new stand-in. The peer hears of its removal only if it was told of one of its consumers, or
//     if the owner has moved, because nothing else makes the peer rely on this broker.

// youngAge is well below the shortest hold-down of package session, so that the peer still has
// time to compare the detours of its neighbours.
const youngAge = 150 * time.Millisecond

// repeats records which peers have not been told of what.
type repeats struct {
	// untold has the subscriptions whose advertised.untold is not empty.
	untold map[*advertised]bool
	// young has the routes that wait for youngAge, oldest first. Some may have ended.
	young      []youngRoute
	youngTimer loop.Timer
	// durables has the peers that have never been told of a network durable.
	durables map[*dest.Durable][]message.BrokerID
	// standIns has the stand-ins whose creation was left out, with the peers that have been told of
	// them or of one of their consumers.
	standIns map[*dest.Destination]map[message.BrokerID]bool
}

type youngRoute struct {
	*advertised
	opened time.Duration // monotonic
}

func newRepeats() repeats {
	return repeats{
		untold:   map[*advertised]bool{},
		durables: map[*dest.Durable][]message.BrokerID{},
		standIns: map[*dest.Destination]map[message.BrokerID]bool{},
	}
}

// spare decides which peers are not told of a new subscription.
func (p *Publisher) spare(a *advertised) {
	r, s := &p.repeats, a.sub
	if len(s.Info.BrokerPath) == 1 && !s.Info.Destination.IsAdvisory() {
		if !a.withheld {
			a.untold = p.neighbours.hearers[s.Peer]
		}
		if direct := p.mayWaitForRoute(a); len(direct) > 0 {
			a.untold = slices.Concat(a.untold, direct)
			r.young = append(r.young, youngRoute{a, p.rt.Mono()})
			p.awaitYoung()
		}
	}
	if len(a.untold) > 0 {
		r.untold[a] = true
	}
	p.noteUntoldDurable(s.Info, a.untold)
}

// mayWaitForRoute returns the peers that need a route only once it has reached youngAge.
func (p *Publisher) mayWaitForRoute(a *advertised) (peers []message.BrokerID) {
	s, name := a.sub, a.sub.Info.Destination
	// A detour that is advertised just before its end may open after the end. An ordinary queue's
	// message that takes it could not go back if the file forbids replay.
	mayBeStale := name.IsTopic() || name.IsTemp()
	// A renewed route replaces one that the peer may be using.
	isNew := s.Unrestricted && s.Durable == nil && !s.Renewed
	if !mayBeStale || !isNew || a.nextHop != "" {
		return nil
	}
	for peer := range p.mesh.hidden[s.Peer] {
		if peer != s.Peer && p.neighbours.isSpared(peer) {
			peers = append(peers, peer)
		}
	}
	slices.Sort(peers)
	return peers
}

// omitsSubscription reports whether a peer gets no advisories of a subscription.
func (p *Publisher) omitsSubscription(a *advertised, peer message.BrokerID) bool {
	if s := a.sub; peer == s.Peer && len(s.Info.BrokerPath) == 1 {
		// The peer ignores a path through itself, so it needs no end either if it has had the beginning.
		spared, isSpared := p.neighbours.spared[peer]
		return isSpared && (spared.isOneHop || s.Durable == nil)
	}
	return slices.Contains(a.untold, peer)
}

// awaitYoung sets the timer for the oldest young route that has not ended.
func (p *Publisher) awaitYoung() {
	r := &p.repeats
	if r.youngTimer != nil || len(r.young) == 0 {
		return
	}
	r.youngTimer = p.rt.After(r.young[0].opened+youngAge-p.rt.Mono(), func() {
		r.youngTimer = nil
		p.tellOlderThan(youngAge)
		p.awaitYoung()
	})
}

// tellYoung advertises all young routes at once.
func (p *Publisher) tellYoung() { p.tellOlderThan(0) }

// tellOlderThan advertises the young routes that have at least some age.
func (p *Publisher) tellOlderThan(least time.Duration) {
	for r := &p.repeats; len(r.young) > 0; {
		route := r.young[0]
		age := p.rt.Mono() - route.opened
		if age < least && r.untold[route.advertised] {
			return
		}
		r.young[0] = youngRoute{}
		r.young = r.young[1:]
		p.tell(route.advertised, network.AgeProperty(age))
	}
}

// tellUntold is called when a peer has stopped hearing a broker.
func (p *Publisher) tellUntold() {
	p.tellYoung()
	for _, a := range slices.SortedFunc(maps.Keys(p.repeats.untold), compareAdvertised) {
		p.tell(a)
	}
}

// tell advertises an open subscription to its untold peers, except to those that hear its broker
// under a consumerTTL of 1.
func (p *Publisher) tell(a *advertised, props ...message.Property) {
	if !p.repeats.untold[a] {
		return
	}
	peers := without(a.untold, p.neighbours.hearers[a.sub.Peer])
	if len(peers) == 0 {
		return
	}
	a.untold = without(a.untold, peers)
	if len(a.untold) == 0 {
		delete(p.repeats.untold, a)
	}
	p.noteUntoldDurable(a.sub.Info, a.untold)
	for _, peer := range peers {
		if p.channels.Has(peer) && p.active() {
			p.emitConsumer(p.emitterTo(peer), a.sub.Info, false, append(a.sub.Properties(), props...))
		}
	}
}

// noteUntoldDurable is called for each advisory of a subscription, which may be a network durable,
// with the peers that do not get it.
func (p *Publisher) noteUntoldDurable(info *message.ConsumerInfo, untold []message.BrokerID) {
	if !info.NetworkSubscription || info.SubscriptionName == "" {
		return
	}
	s := p.dests.FindDurable(info.ClientID, info.SubscriptionName)
	if s == nil {
		return
	}
	if before, isKnown := p.repeats.durables[s]; isKnown {
		untold = common(before, untold)
	}
	p.repeats.durables[s] = untold
}

// omitsDurableRemoval returns the peers that are not told of the removal of a durable subscription.
func (r *repeats) omitsDurableRemoval(s *dest.Durable) omission {
	untold := r.durables[s]
	delete(r.durables, s)
	return func(peer message.BrokerID) bool { return slices.Contains(untold, peer) }
}

// omitsCreation returns the peers that are not told of a new destination, or nil.
func (p *Publisher) omitsCreation(d *dest.Destination) omission {
	isStandIn := d.Temp.Peer != "" && d.Temp.Owner == nil
	// A subscriber that is older than the stand-in has been advertised already.
	if !isStandIn || len(d.Consumers)+len(d.Bridges) > 0 || len(p.neighbours.spared) == 0 {
		return nil
	}
	p.repeats.standIns[d] = nil
	return p.neighbours.isSpared
}

// omitsRemoval returns the peers that are not told of the removal of a destination, or nil.
func (p *Publisher) omitsRemoval(d *dest.Destination) omission {
	told, wasOmitted := p.repeats.standIns[d]
	if !wasOmitted {
		return nil
	}
	delete(p.repeats.standIns, d)
	return func(peer message.BrokerID) bool { return p.neighbours.isSpared(peer) && !told[peer] }
}

// noteSent is called for each advisory to a Hopwire peer. A temporary destination, or its consumer,
// makes the peer create a stand-in, which may depend on this broker for its removal.
func (p *Publisher) noteSent(peer message.BrokerID, m *message.Message) {
	standIns := p.repeats.standIns
	if len(standIns) == 0 {
		return
	}
	var names []message.Destination
	switch info := m.Data.(type) {
	case *message.ConsumerInfo:
		names = info.Destination.Split()
	case *message.DestinationInfo:
		names = info.Destination.Split()
	}
	for _, name := range names {
		d := p.dests.Find(name)
		told, wasOmitted := standIns[d]
		if !wasOmitted {
			continue
		}
		if told == nil {
			told = map[message.BrokerID]bool{}
			standIns[d] = told
		}
		told[peer] = true
	}
}
