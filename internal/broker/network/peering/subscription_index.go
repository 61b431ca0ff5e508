package peering

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
)

// index finds bridges' subscriptions, so that a new destination need not examine all of them. Its
// lists are in creation order.
type index struct {
	byID      map[message.ConsumerID]*subscription
	byName    map[message.Destination][]*subscription
	wildcards nameindex.Index[*subscription]
	created   uint64
	// timeouts counts, for each peer, the subscriptions with each in-doubt timeout.
	timeouts map[message.BrokerID]map[time.Duration]int
}

func newIndex() index {
	return index{byID: map[message.ConsumerID]*subscription{},
		byName:   map[message.Destination][]*subscription{},
		timeouts: map[message.BrokerID]map[time.Duration]int{}}
}

// indexedNames returns the names to index n under. A peer's advisory subscription has none.
func (n *subscription) indexedNames() []message.Destination {
	if len(n.members) == 1 && n.members[0].IsAdvisory() && !n.sub.Static {
		return nil
	}
	return n.members
}

func (x *index) add(n *subscription) {
	x.created++
	n.number = x.created
	x.byID[n.sub.Info.ID] = n
	if x.timeouts[n.sub.Peer] == nil {
		x.timeouts[n.sub.Peer] = map[time.Duration]int{}
	}
	x.timeouts[n.sub.Peer][n.sub.InDoubtTimeout]++
	for _, m := range n.indexedNames() {
		if m.IsPattern() {
			nameindex.Add(&x.wildcards, m, n)
		} else {
			x.byName[m] = append(x.byName[m], n)
		}
	}
}

func (x *index) remove(n *subscription) {
	delete(x.byID, n.sub.Info.ID)
	counts, timeout := x.timeouts[n.sub.Peer], n.sub.InDoubtTimeout
	if counts[timeout]--; counts[timeout] == 0 {
		delete(counts, timeout)
	}
	if len(counts) == 0 {
		delete(x.timeouts, n.sub.Peer)
	}
	for _, m := range n.indexedNames() {
		if m.IsPattern() {
			nameindex.Remove(&x.wildcards, m, n)
		} else if x.byName[m] = lists.Without(x.byName[m], n); len(x.byName[m]) == 0 {
			delete(x.byName, m)
		}
	}
}

func (x *index) all() []*subscription { return slices.SortedFunc(maps.Values(x.byID), byCreation) }

// candidates returns the subscriptions that name a destination or have a wildcard that may match.
func (x *index) candidates(name message.Destination) []*subscription {
	list := slices.Concat(x.byName[name], nameindex.Overlapping(&x.wildcards, name))
	slices.SortFunc(list, byCreation)
	return list
}

func byCreation(a, b *subscription) int { return cmp.Compare(a.number, b.number) }

// Subscribed reports whether a bridge's subscription is open.
func (p *Peering) Subscribed(id message.ConsumerID) bool { return p.subs.byID[id] != nil }

// ForwardsStatically implements ingress.Peering.
func (h Hooks) ForwardsStatically(name message.Destination) bool {
	return slices.ContainsFunc(h.p.subs.candidates(name), func(n *subscription) bool {
		return n.sub.Static && n.wildcardMatches(n.sub.Info.Destination, name)
	})
}

// createForWildcard creates a queue whose backlog waits on a peer, if a wildcard consumer here or
// further on may want it. Such a consumer has not created the queue itself. The result may be nil.
func (p *Peering) createForWildcard(name message.Destination,
	peer *access.Permissions) *dest.Destination {
	if dest.CheckName(name) != nil || name.IsPattern() || name.IsComposite() {
		return nil
	}
	isWanted := p.consumers.HasWildcardFor(name) ||
		len(nameindex.Overlapping(&p.subs.wildcards, name)) > 0
	if !isWanted || !peer.MayAutoCreate(name) {
		return nil
	}
	return p.dests.Get(name)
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
