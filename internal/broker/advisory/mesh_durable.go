package advisory

import (
	"encoding/json"
	"hash/fnv"
	"maps"
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// The advisory of a network durable carries a live route and the durable routes. mesh.go hides the
// live route. Durable routes say for whom messages must be kept while a broker is away, so they are
// hidden only in the plain case: the subscribers are on the next hop itself, and no directly linked
// peer has heard of the network durable. Once it is shown, all peers hear of it until it ends.
//
// A broker may die when only some of its peers have heard of a new durable subscriber. So a peer
// that loses a direct link sends checksums of the topics for which it keeps that broker's messages.
// Its neighbours show the network durables whose checksums differ from their own.

// sumsCommand has a durableSums in JSON.
const sumsCommand = "durableSums"

// sumBuckets is the number of checksums. One missing topic costs the advisories of its bucket.
const sumBuckets = 256

// durableSums describes the topics that have durable subscribers on a broker.
type durableSums struct {
	Broker message.BrokerID  `json:"broker"`
	Sums   map[uint64]uint64 `json:"sums,omitempty"` // by bucket
}

func hashOfTopic(s *dest.Durable) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(s.Dest.Name.Name)) // it never fails
	// The sums of similar names would often be equal without this mixing.
	x := h.Sum64()
	x = (x ^ (x >> 32)) * 0x9e3779b97f4a7c15
	return x ^ (x >> 32)
}

// durablesOf returns the open network durables for a neighbour's own subscribers, with their sums.
func (p *Publisher) durablesOf(hop message.BrokerID) (all []*dest.Durable, sums map[uint64]uint64) {
	sums = map[uint64]uint64{}
	for _, s := range p.dests.NetworkDurables() {
		if m := &s.Metadata; m.Peer == hop && m.Routed && m.Direct() && !m.Closed {
			all = append(all, s)
			hash := hashOfTopic(s)
			sums[hash%sumBuckets] += hash
		}
	}
	return all, sums
}

// sendDurableSums is called when this broker no longer lists a neighbour.
func (p *Publisher) sendDurableSums(lost message.BrokerID) {
	_, sums := p.durablesOf(lost)
	body, _ := json.Marshal(durableSums{Broker: lost, Sums: sums}) // it cannot fail for these types
	for _, l := range p.channels.All() {
		if l.Peer != lost && l.Forwards && p.channels.SendsLists(l.Peer) {
			l.Send(sumsCommand, string(body))
		}
	}
}

func (p *Publisher) onDurableSums(from *channels.Link, body string) (valid bool) {
	var theirs durableSums
	if json.Unmarshal([]byte(body), &theirs) != nil || len(theirs.Sums) > sumBuckets {
		return false
	}
	if !from.Trusted {
		return true
	}
	durables, own := p.durablesOf(theirs.Broker)
	emit := p.emitterTo(from.Peer)
	for _, s := range durables {
		bucket := hashOfTopic(s) % sumBuckets
		if own[bucket] == theirs.Sums[bucket] {
			continue
		}
		// If the peer is told of the live route, it has the durable route too.
		a := p.demand.bySub[s.ConsumerInfo().ID]
		if a == nil || p.mesh.hidden[a.nextHop][from.Peer] != nil {
			p.emitDurableRoutes(emit, s)
		}
	}
	return true
}

// emitDurableRoutes advertises a network durable without its live route.
func (p *Publisher) emitDurableRoutes(emit emitter, s *dest.Durable) {
	p.mesh.shown[s] = true
	p.emitConsumer(emit, s.ConsumerInfo(), false, nil)
}

// markShown records that a directly linked peer has heard of the network durables for a next hop.
func (p *Publisher) markShown(hop message.BrokerID) {
	for _, s := range p.dests.NetworkDurables() {
		if s.Metadata.Peer == hop {
			p.mesh.shown[s] = true
		}
	}
}

// durableChanged is called after the advisory of a subscription, which the peers in hidden have
// not received. If the subscription is a network durable, they may need its durable routes.
func (p *Publisher) durableChanged(info *message.ConsumerInfo,
	hidden map[message.BrokerID]*hiding) {
	if !info.NetworkSubscription || info.SubscriptionName == "" {
		return
	}
	s := p.dests.FindDurable(info.ClientID, info.SubscriptionName)
	if s == nil || p.mesh.hidden[s.Metadata.Peer] == nil {
		return
	}
	m := &s.Metadata
	if hidden == nil || len(m.Ways) > 0 || !m.Direct() {
		p.mesh.shown[s] = true
	}
	for _, peer := range slices.Sorted(maps.Keys(hidden)) {
		if peer != m.Peer && (p.mesh.shown[s] || hidden[peer].isDoubted) {
			p.emitDurableRoutes(p.emitterTo(peer), s)
		}
	}
}

// durableRemoved returns the peers that need not hear of the end of a durable subscription.
func (m *mesh) durableRemoved(s *dest.Durable) map[message.BrokerID]*hiding {
	wasShown := m.shown[s]
	delete(m.shown, s)
	if wasShown {
		return nil
	}
	return m.hidden[s.Metadata.Peer]
}
