package peering

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/message"
	"hopwire/internal/network"
)

// index finds bridges' subscriptions, so that a new destination need not examine all of them. Its
// lists are in creation order.
type index struct {
	byID      map[message.ConsumerID]*subscription
	byName    map[message.Destination][]*subscription
	wildcards []*subscription
	created   uint64
	timeouts  map[peerTimeout]int // how many subscriptions have each
}

// peerTimeout is an in-doubt timeout that a peer has asked for.
type peerTimeout struct {
	peer    message.BrokerID
	timeout time.Duration
}

func newIndex() index {
	return index{byID: map[message.ConsumerID]*subscription{},
		byName: map[message.Destination][]*subscription{}, timeouts: map[peerTimeout]int{}}
}

func (x *index) add(n *subscription) {
	x.created++
	n.number = x.created
	x.byID[n.sub.Info.ID] = n
	x.timeouts[peerTimeout{n.sub.Peer, n.sub.InDoubtTimeout}]++
	for _, m := range n.members {
		if m.IsPattern() {
			x.wildcards = lists.AppendOnce(x.wildcards, n)
		} else {
			x.byName[m] = append(x.byName[m], n)
		}
	}
}

func (x *index) remove(n *subscription) {
	delete(x.byID, n.sub.Info.ID)
	key := peerTimeout{n.sub.Peer, n.sub.InDoubtTimeout}
	if x.timeouts[key]--; x.timeouts[key] == 0 {
		delete(x.timeouts, key)
	}
	for _, m := range n.members {
		if m.IsPattern() {
			lists.Remove(&x.wildcards, n)
		} else if x.byName[m] = lists.Without(x.byName[m], n); len(x.byName[m]) == 0 {
			delete(x.byName, m)
		}
	}
}

func (x *index) all() []*subscription { return slices.SortedFunc(maps.Values(x.byID), byCreation) }

// candidates returns the subscriptions that name a destination or have any wildcard.
func (x *index) candidates(name message.Destination) []*subscription {
	list := slices.Concat(x.byName[name], x.wildcards)
	slices.SortFunc(list, byCreation)
	return list
}

func byCreation(a, b *subscription) int { return cmp.Compare(a.number, b.number) }

// Subscriptions implements advisory.Bridges.
func (h Hooks) Subscriptions() (all []*network.Subscription) {
	for _, n := range h.p.subs.all() {
		all = append(all, n.sub)
	}
	return all
}

// FindSubscription implements advisory.Bridges.
func (h Hooks) FindSubscription(id message.ConsumerID) *network.Subscription {
	if n := h.p.subs.byID[id]; n != nil {
		return n.sub
	}
	return nil
}

// ForwardsStatically implements ingress.Peering.
func (h Hooks) ForwardsStatically(name message.Destination) bool {
	return slices.ContainsFunc(h.p.subs.candidates(name), func(n *subscription) bool {
		return n.sub.Static && n.wildcardMatches(n.sub.Info.Destination, name)
	})
}

func (p *Peering) destinationCreated(d *dest.Destination) {
	for _, n := range p.subs.candidates(d.Name) {
		if slices.ContainsFunc(n.members, func(m message.Destination) bool {
			return m == d.Name || m.IsPattern() && !m.IsAdvisory() && n.wildcardMatches(m, d.Name)
		}) {
			n.attach(d)
		}
	}
}
