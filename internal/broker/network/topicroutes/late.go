package topicroutes

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// The origin of a topic message addresses the brokers with durable subscribers that it knows. It
// misses those that have got their first subscriber while it was cut off, or a moment ago. Every
// broker on the way therefore adds the ones that it knows, itself included, as late targets.
//
// A stored copy names the brokers that were known so far (network.Publication). That tells a late
// target from one that has another copy. In a tree, only one copy can pass a broker that knows a
// late target, so it gets the message once. In a mesh several can, and it drops the duplicates.
//
// Only the subscriber's own broker knows whether the message is older than the subscription. For
// that, the copy also has its age.

// maxDrift is the share by which the clocks of two machines may run apart: 500 parts in a million,
// the most that NTP corrects.
const maxDrift = 2000

// knownBrokers is a network.BrokerSet that can be searched and extended.
type knownBrokers struct {
	has  map[network.BrokerHash]bool
	text []byte
}

func (k *knownBrokers) reset(to network.BrokerSet) {
	if k.has == nil {
		k.has = map[network.BrokerHash]bool{}
	}
	clear(k.has)
	k.text = k.text[:0]
	for hash := range to.All {
		k.addHash(hash)
	}
}

func (k *knownBrokers) contains(id message.BrokerID) bool {
	return len(k.has) > 0 && k.has[network.HashOf(id)]
}

func (k *knownBrokers) add(id message.BrokerID) { k.addHash(network.HashOf(id)) }

func (k *knownBrokers) addHash(hash network.BrokerHash) {
	if !k.has[hash] {
		k.has[hash] = true
		k.text = append(k.text, hash[:]...)
	}
}

// set returns the brokers. If they are too many to send, it returns the set that means all.
func (k *knownBrokers) set() network.BrokerSet {
	if len(k.has) > network.MaxSetBrokers {
		return ""
	}
	return network.BrokerSet(k.text)
}

// isLate reports whether a broker with durable subscribers is a late target of a message.
func (pl *plan) isLate(a *addressed, id message.BrokerID) bool {
	return a.findsLate && !message.Visited(a.m.BrokerPath, id) && !pl.known.contains(id)
}

// isLateHere reports whether this broker is a late target of a message that it relays.
func (r *Router) isLateHere(topic *dest.Destination, a *addressed) bool {
	// Shared subscriptions are fed in passing.
	hasSubscribers := len(topic.Bindings) > len(topic.PeerBindings)+len(topic.Shared)
	if !hasSubscribers {
		return false
	}
	r.plan.known.reset(a.past.Known)
	return r.plan.isLate(a, r.rt.ID)
}

// publication returns what the stored copies of a planned message must say about its past.
func (r *Router) publication(pl *plan, a *addressed) network.Publication {
	if !pl.isRouted() {
		return network.Publication{}
	}
	if !a.all && a.past.Known == "" {
		return a.past // nobody can tell which brokers have a copy
	}
	if len(pl.legs) > r.channels.HubLinks() && !slices.ContainsFunc(pl.legs, r.mayRelay) {
		// A hub's set would be larger than most messages. No spoke has a way to another, except through
		// this broker, so a spoke that gains a peer may take all brokers behind that for late targets.
		self := network.HashOf(r.rt.ID)
		return network.Publication{Time: a.past.Time, Known: network.BrokerSet(self[:])}
	}
	for i := range pl.legs {
		l := &pl.legs[i]
		if l.forPeer {
			pl.known.add(l.binding.Sub.Metadata.Peer)
		}
		for _, id := range l.beyond {
			pl.known.add(id)
		}
	}
	// What a connector's lists or permissions keep from a broker must not reach it by a longer way.
	for _, t := range pl.barred {
		for _, w := range t.AllWays() {
			pl.known.add(w.Origin())
		}
	}
	return network.Publication{Time: a.past.Time, Known: pl.known.set()}
}

// mayRelay reports whether a leg has a copy for a peer that is known to have other peers.
func (r *Router) mayRelay(l leg) bool {
	t := &l.binding.Sub.Metadata
	hasOtherPeers := r.channels.Has(t.Peer) && !r.advisories.IsSpoke(t.Peer)
	return l.used() && (t.Relays || hasOtherPeers)
}

// isRouted reports whether a plan stores a copy for a link that routes.
func (pl *plan) isRouted() bool {
	return slices.ContainsFunc(pl.legs, func(l leg) bool {
		return l.used() && l.binding.Sub.Metadata.Routed
	})
}

// publishedAgo returns the time for a stored network.Publication of some age. It is rounded up, and
// reads the clock anew, so that the message never seems older than it is.
func (r *Router) publishedAgo(age time.Duration) time.Duration {
	return r.rt.Look() - age + time.Millisecond
}

// pastOf returns the stored publication of a network durable's entry, or zero.
func (r *Router) pastOf(e *queue.Entry) network.Publication {
	past, ok := network.StoredPublication(e.Message)
	if ok && r.dests.IsOfEarlierRun(e) {
		// An earlier run has stored it, and had another monotonic clock.
		past.Time = r.rt.Started + time.Millisecond
	}
	return past
}

// PublicationToSend returns the publication with which an entry crosses a link now, or zero.
func (r *Router) PublicationToSend(e *queue.Entry) network.Publication {
	past := r.pastOf(e)
	if past == (network.Publication{}) {
		return past
	}
	age := max(0, r.rt.Mono()-past.Time)
	past.Time = age - age/maxDrift
	return past
}
