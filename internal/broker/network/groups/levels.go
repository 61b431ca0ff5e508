package groups

import (
	"maps"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file decides whether the queues without a networkGroupLease have owners by default.
//
// They have none on a broker without peers, which thus pays nothing. Nor do they while the network
// has an older broker, one below network.AnyBrokerLevel: that broker has other keys for the same
// groups, so no census could keep their order. Each broker tells its neighbours how far away the
// nearest older broker is, as in a distance-vector protocol.

// maxOlderHops ends the counting in a loop of links, after the last older broker has gone.
const maxOlderHops = 16

// levels is the part of a Table that knows of older brokers.
type levels struct {
	// olderPeers are the older peers that were linked in this run. One that is away still counts, so
	// that its restart does not move the groups twice.
	olderPeers map[message.BrokerID]bool
	// olderHops is the distance of the nearest older broker, or 0, and olderVia the peer toward it.
	olderHops int
	olderVia  message.BrokerID
	// ownersFrom is the earliest time for owners. It lets the counting in a loop end first.
	ownersFrom time.Duration
}

// noteLevel records the level of a new link. A peer that is not trusted must not be able to end the
// owners of all queues; see report.HasOwners for its groups.
func (t *Table) noteLevel(n *neighbour) {
	if n.Level >= network.AnyBrokerLevel {
		delete(t.olderPeers, n.Peer)
	} else if n.Trusted {
		t.olderPeers[n.Peer] = true
	}
	t.reviewLevels()
}

// hearOfOlder records a neighbour's distance from the nearest older broker.
func (t *Table) hearOfOlder(n *neighbour, hops int) {
	if n.Trusted && n.Level >= network.AnyBrokerLevel {
		n.olderHopsIn = hops
		t.reviewLevels()
	}
}

// reviewLevels updates the distance of the nearest older broker, and all that follows from it.
func (t *Table) reviewLevels() {
	peers := t.Channels.Directory()
	maps.DeleteFunc(t.olderPeers, func(id message.BrokerID, _ bool) bool { return !peers.Counts(id) })
	hadOlder := t.olderHops > 0
	t.findNearestOlder()
	for _, n := range t.neighbours {
		hops := t.olderHops
		if n.Peer == t.olderVia { // it would count its own news again
			hops = 0
		}
		if hops != n.olderHopsOut && n.Level >= network.AnyBrokerLevel {
			n.olderHopsOut = hops
			t.send(n, command{OlderHops: &hops})
		}
	}
	if hadOlder && t.olderHops == 0 {
		t.ownersFrom = t.Runtime.Mono() + relinkTime
		t.Runtime.After(relinkTime, t.reviewLevels)
	}
	t.setDefaultOwners(peers.AnyCounts() && t.olderHops == 0 && t.Runtime.Mono() >= t.ownersFrom)
}

func (t *Table) findNearestOlder() {
	t.olderHops = min(1, len(t.olderPeers))
	t.olderVia = ""
	for _, n := range t.neighbours {
		isNearer := t.olderHops == 0 || n.olderHopsIn < t.olderHops-1
		if n.olderHopsIn > 0 && n.olderHopsIn < maxOlderHops && isNearer {
			t.olderHops = n.olderHopsIn + 1
			t.olderVia = n.Peer
		}
	}
}

// setDefaultOwners switches the queues that have no lease of their own. Their local consumers keep
// their groups.
func (t *Table) setDefaultOwners(on bool) {
	if t.Runtime.Roaming || on == t.Dests.GroupsHaveOwners {
		return
	}
	t.Dests.GroupsHaveOwners = on
	for _, d := range t.Dests.All() {
		if !d.IsPlainQueue() || d.Policy.NetworkGroupLease != 0 {
			continue
		}
		for _, c := range d.Queue.Cursors() {
			if r, isRoute := c.Sub.(Route); isRoute {
				r.UpdateGrouping(d, c)
			}
		}
		if o := orderOf(d); o != nil {
			o.start()
			d.ConsumersChanged()
		} else if on && t.dormant[d] {
			t.open(d)
		}
	}
}
