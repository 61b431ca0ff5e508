package topicroutes

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Target lists that many messages share.
var (
	everybody = []message.BrokerID{network.AllBrokers}
	relayed   = []message.BrokerID{network.Relayed}
)

// Relay sends a peer's topic message on to its other targets, and reports whether the message is
// only passing through. Relaying is independent of publishing here: virtual destinations do not
// apply, and it has its own duplicate-detection record, because two copies for different brokers
// may both pass this one.
func (r *Router) Relay(topic *dest.Destination, s *ingress.Send) (passing bool) {
	if s.Message.Extra == nil {
		return false
	}
	past, hasPast := network.SentPublication(s.Message)
	if hasPast {
		s.Age = past.Time + s.Waited()
	}
	a := addressed{to: network.Targets(s.Message), findsLate: past.Known != ""}
	mayFindLate := a.findsLate && len(topic.PeerBindings) > 0
	if len(a.to) == 0 && !mayFindLate {
		return false
	}
	a.m = s.Message.Clone()
	if hasPast {
		a.past = network.Publication{Time: r.publishedAgo(s.Age), Known: past.Known}
	}
	// This broker is among those beyond another hub.
	passing = slices.Contains(a.to, network.TransitOnly) &&
		(!network.HasBeyond(a.to) || slices.Contains(a.to, r.beyond))
	if passing && r.isLateHere(topic, &a) {
		passing = false
	}
	network.SetTargets(s.Message, relayed)
	r.ingress.Stamp(a.m, true)
	if a.m.Expired(r.rt.Wall()) {
		if passing {
			topic.ExpireOnArrival(a.m, nil)
		}
		return passing
	}
	if !passing && topic.IsVirtual() && !s.IsPeerDuplicate(topic) {
		topic.PredictFed(a.m)
	}
	groups := topic.FeedGroups(a.m) // here, because the other targets must not feed them too
	if len(groups) > 0 {
		network.SetFedGroups(s.Message, network.FedGroups(a.m))
	}
	if len(groups) > 0 && len(a.to) == 0 && s.IsPeerDuplicate(topic) {
		groups = nil // its first copy has fed them, perhaps without being relayed
	}
	pl := r.planFor(topic, a)
	pl.addNonDurable(topic, a.m, r.rt.Mono())
	pl.addUnrouted(topic, a, passing)
	if len(groups) > 0 || slices.ContainsFunc(pl.legs, func(l leg) bool { return l.used() }) {
		if s.RecordRelay(topic, a.m, a.to) {
			k := dest.Deposit{Message: dest.WithoutRetainFlag(a.m)}
			for _, h := range groups {
				k.Add(h)
			}
			pl.store(k, r.publication(pl, &a))
		} else if passing {
			s.CountDuplicate(topic)
		}
	}
	r.publishUncovered(topic, a)
	return passing
}

// WasRelayed reports whether Relay has already served the routes for a message that is being
// published here.
func WasRelayed(m *message.Message) bool { return slices.Equal(network.Targets(m), relayed) }

// addUnrouted finds a way for the targets that have no route. If there is none, their subscribers
// are gone.
func (pl *plan) addUnrouted(topic *dest.Destination, a addressed, passing bool) {
	toHub := slices.IndexFunc(pl.legs, func(l leg) bool { return l.toHub })
	if !passing && toHub < 0 {
		return // publishing gives the message to the subscriptions that follow a TTL
	}
	handled := map[message.BrokerID]bool{network.TransitOnly: true, network.AllBrokers: true}
	for _, b := range topic.Bridges {
		handled[dest.RouteOrigin(b.Subscription())] = true
	}
	var unrouted []message.BrokerID
	for _, id := range a.to {
		if !handled[id] && !pl.serves(id) && !network.IsBeyond(id) {
			handled[id], unrouted = true, append(unrouted, id)
		}
	}
	if len(unrouted) == 0 {
		return
	}
	if toHub >= 0 {
		// This broker took itself for a spoke, perhaps just after its start, and has got a summary in
		// place of the routes that the sender knew.
		l := &pl.legs[toHub]
		l.forPeer = l.forPeer || slices.Contains(unrouted, l.binding.Sub.Metadata.Peer)
		l.addTargets(unrouted)
		return
	}
	// A connector may have been given a TTL while the message waited.
	taken := false
	for _, h := range topic.PeerBindings {
		t := &h.Sub.Metadata
		if t.Peer == "" || t.Routed || h.Sub.Refuses(a.m) != "" {
			continue
		}
		l := &pl.legs[pl.legFor(h)]
		l.forPeer = l.forPeer || slices.Contains(unrouted, t.Peer)
		if t.Relays {
			l.addTargets(unrouted)
		}
		taken = taken || l.used()
	}
	if !taken {
		topic.CountReason(message.NoDemand, 1)
	}
}

// addTargets uses a set, because a peer can name any number of targets.
func (l *leg) addTargets(to []message.BrokerID) {
	has := map[message.BrokerID]bool{l.binding.Sub.Metadata.Peer: true}
	for _, id := range l.beyond {
		has[id] = true
	}
	for _, id := range to {
		if !has[id] {
			l.beyond = append(l.beyond, id)
		}
	}
}

// StoredTargets returns the targets of an entry of a network durable subscription. An entry that
// was stored under a TTL has none of its own. It is for all durable subscribers beyond the peer,
// even if their connectors use routing by now.
func StoredTargets(s *dest.Durable, e *queue.Entry) []message.BrokerID {
	to, t := network.StoredTargets(e.Message), &s.Metadata
	if to == nil && (message.Position(e.Seq) <= t.Unaddressed || !t.Routed && t.Relays &&
		(t.MessageTTL < 0 || message.Brokers(e.Message.BrokerPath)+1 < int(t.MessageTTL))) {
		return everybody
	}
	return to
}
