package broker

import (
	"slices"
	"time"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// Lists of targets that many messages share.
var (
	everybody = []message.BrokerID{network.AllBrokers}
	relayed   = []message.BrokerID{network.Relayed}
)

// relay sends a topic's message of a peer on to its targets, and reports whether that is all. It
// has nothing to do with publishing it here: no virtual destination is in its way, and it has a
// receipt of its own, as two copies for different brokers may meet.
func (b *Broker) relay(d *destination, a *arrival) (passes bool) {
	e := mailing{m: a.m.Clone(), to: network.Targets(a.m)}
	passes = slices.Contains(e.to, network.TransitOnly)
	network.SetTargets(a.m, relayed)
	b.stamp(&arrival{m: e.m, peer: a.peer})
	if e.m.Expired(b.env.Wall()) {
		if passes {
			b.late(d, e.m, nil)
		}
		return passes
	}
	if !passes && d.fanOut != nil && b.knownOfPeer(d, a) == audit.Unknown {
		b.foretellFed(d, e.m)
	}
	it := b.plan(d, e)
	it.board(d, e.m, b.env.Mono())
	if passes {
		b.strays(d, it, e)
	}
	if slices.ContainsFunc(it.legs, func(l leg) bool { return l.used() }) {
		key := message.NewDedupKey(e.m, a.wire, e.m.BrokerPath, b.opt.ID).ForTargets(e.to)
		if d.receipts.Lookup(key) == audit.Unknown {
			d.receipts.RaiseLimit(a.peer.ID, 2*receiptLimit(d, a.peer))
			b.claimReceipt(d, &arrival{m: e.m, peer: a.peer, key: key, answered: true})
			k := deposit{m: unmarked(e.m)}
			k.keepLegs(it, b.addLogged)
		} else if passes {
			b.duplicate(d, a)
		}
	}
	b.publishBeside(d, e)
	return passes
}

// wasRelayed reports whether routes have had a message that is published here.
func wasRelayed(m *message.Message) bool { return slices.Equal(network.Targets(m), relayed) }

// strays gives the targets to which neither a way nor a route leads to the proxies that follow a
// TTL: a connector may have got that while the message waited. Else their subscribers are gone.
func (b *Broker) strays(d *destination, it *itinerary, e mailing) {
	seen := map[message.BrokerID]bool{network.TransitOnly: true}
	for _, n := range d.nets {
		seen[n.origin()] = true
	}
	var left []message.BrokerID
	for _, id := range e.to {
		if !seen[id] && !it.serves(id) {
			seen[id], left = true, append(left, id)
		}
	}
	if len(left) == 0 {
		return
	}
	taken := false
	for _, h := range d.shares {
		t := &h.sub.terms
		if t.Peer == "" || t.Routed || h.sub.refuses(e.m) != "" {
			continue
		}
		l := &it.legs[it.offer(h)]
		l.stops = l.stops || slices.Contains(left, t.Peer)
		if t.Relays {
			l.widen(left)
		}
		taken = taken || l.used()
	}
	if !taken {
		b.countDropped(d, message.NoDemand, 1)
	}
}

// widen adds the targets that the leg lacks, of any number that a peer may name.
func (l *leg) widen(to []message.BrokerID) {
	has := map[message.BrokerID]bool{l.by.sub.terms.Peer: true}
	for _, id := range l.to {
		has[id] = true
	}
	for _, id := range to {
		if !has[id] {
			l.to = append(l.to, id)
		}
	}
}

// keptTargets gives the targets of a proxy's copy. What is kept under a TTL names nobody and is for
// all durable subscribers behind the peer, also if their connectors route by now.
func (s *subscription) keptTargets(c *queue.Entry) []message.BrokerID {
	to, t := network.StoredTargets(c.Message), &s.terms
	if to == nil && (c.Seq <= t.Unaddressed || !t.Routed && t.Relays &&
		(t.MessageTTL < 0 || message.Brokers(c.Message.BrokerPath)+1 < int(t.MessageTTL))) {
		return everybody
	}
	return to
}

// diversion is the consumer of a proxy that has no link. It gives each copy for which there is a
// route by another peer to the proxy of that.
type diversion struct {
	of       *subscription
	slot     *queue.Cursor
	unsynced int64 // bytes that it moved and that may not be durable
}

// diversionBytes is how much a diversion moves with one sync.
const diversionBytes = 1 << 20

// divert has the proxies without a link look for routes again: those of a topic, which may be a
// pattern, have changed.
func (b *Broker) divert(topic message.Destination) {
	if topic.Kind != message.Topic || topic.IsAdvisory() {
		return
	}
	if topic.IsPattern() {
		for _, s := range b.durables.list {
			if policy.Overlap(topic, s.dest.name) {
				s.divert()
			}
		}
	} else if d := b.find(topic); d != nil {
		for _, h := range d.shares {
			h.sub.divert()
		}
	}
}

func (s *subscription) divert() {
	switch t := &s.terms; {
	case s.diversion != nil:
		s.diversion.slot.Rescan()
	case t.Routed && (t.Relays || t.Bypassed) && !s.inUse():
		s.diversion = &diversion{of: s}
		s.diversion.slot = s.dest.queue.Attach(s.diversion, queue.Traits{Network: true, ForwardAhead: true})
		s.diversion.slot.Ungrouped = true
	}
}

func (s *subscription) endDiversion() {
	if s.diversion != nil {
		s.dest.queue.Detach(s.diversion.slot)
		s.diversion = nil
	}
}

// plan gives the itinerary that a copy would have now.
func (v *diversion) plan(c *queue.Entry) *itinerary {
	b, to := v.of.b, network.StoredTargets(c.Message)
	if !slices.Contains(to, network.TransitOnly) {
		to = append(slices.Clip(to), v.of.terms.Peer)
	}
	return b.plan(b.destination(c.Message.Destination), mailing{m: c.Message, to: to})
}

// Gate implements queue.Subscriber.
func (v *diversion) Gate(time.Duration) message.Decision {
	if v.unsynced < diversionBytes {
		return message.Decision{}
	}
	return message.Decision{Outcome: message.Refuse, Wake: message.WakeEvent, Reason: message.Rerouting}
}

// DecideEntry implements queue.Subscriber. A copy that the peer may have, and would send on, waits for
// it: its targets might get that one any time later. The peer itself knows what it has.
func (v *diversion) DecideEntry(c *queue.Entry, _ time.Duration) message.Decision {
	s := v.of
	to := s.keptTargets(c)
	if len(to) > 0 && (c.RedeliveryCount() > c.Message.RedeliveryCounter || to[0] == network.AllBrokers) {
		return message.Refused(message.BridgeDown)
	}
	it := v.plan(c)
	for i := range it.legs {
		if l := &it.legs[i]; l.by.sub.link != nil && l.by.sub.terms.Peer != s.terms.Peer && l.used() {
			return message.Decision{}
		}
	}
	return message.Refused(message.BridgeDown)
}

// Take implements queue.Subscriber.
func (v *diversion) Take(c *queue.Entry) bool {
	s, b := v.of, v.of.b
	defer b.journal.leave(b.journal.enter())
	k := deposit{m: c.Message.Clone()}
	k.m.RedeliveryCounter, k.m.BrokerSequence = c.RedeliveryCount(), 0 // the log gives it a new one
	network.SetTargets(k.m, nil)
	k.a, _ = c.Arrival.(*arrival)
	k.keepLegs(v.plan(c), b.addLogged)
	s.dest.reasons[message.OtherRoute]++
	b.consume(s.dest, c)
	if v.unsynced += k.m.Size(); v.unsynced < diversionBytes {
		return true
	}
	b.journal.whenDurable(func() {
		if v.unsynced = 0; s.diversion == v {
			v.slot.Ready()
		}
	})
	return false
}
