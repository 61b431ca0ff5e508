package channels

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/core"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// severalKey is that of a record which exists once the broker has had two peers at the same time.
const severalKey = "neighbour/several"

// Neighbours counts a broker's peers, and decides in which respects the broker acts as a spoke or
// as a hub. A spoke has one peer, and asks it only for what it needs: RelaysRoutes,
// StoresAllRetained and NeedsAllGroups are false. A hub has many peers, and sends each of them
// less: SummarizesRoutes, ListsClientIDs and HasManyLinks are true.
//
// The rules differ in which links they count, and in how long they remember a peer.
type Neighbours struct {
	rt         *core.Runtime
	journal    *journal.Journal
	directory  *peers.Directory
	hubLinks   int
	hadSeveral bool // see severalKey

	bridges linkCounts // of any level, ActiveMQ's too, in either direction
	hopwire linkCounts
	dynamic linkCounts // those of hopwire that are no static bridges

	onlyName     string // of the peer in bridges, while there is only one
	hadOtherName bool   // there has been a second name beside it

	firstGroupPeer message.BrokerID
	needsAllGroups bool
}

// linkCounts has the number of links with each peer that has any.
type linkCounts map[message.BrokerID]int

func (c linkCounts) add(peer message.BrokerID, by int) {
	c[peer] += by
	if c[peer] <= 0 {
		delete(c, peer)
	}
}

// Restore reads what earlier runs have stored.
func (n *Neighbours) Restore(records []store.Record) {
	n.hadSeveral = slices.ContainsFunc(records, func(r store.Record) bool {
		return r.Key == severalKey
	})
}

// Directory returns the table that says whether a peer without a link still counts.
func (n *Neighbours) Directory() *peers.Directory { return n.directory }

// CountBridge records that a bridge of this broker or of a peer has started (1) or ended (-1).
func (n *Neighbours) CountBridge(peer message.BrokerID, name string, by int) {
	if len(n.bridges) == 0 {
		n.onlyName = name
	}
	if name != n.onlyName {
		n.hadOtherName = true
	}
	n.bridges.add(peer, by)
}

func (n *Neighbours) countChannel(c *network.Channel, by int) {
	n.hopwire.add(c.Peer, by)
	if !c.Terms.StaticBridge {
		n.dynamic.add(c.Peer, by)
	}
}

// Has reports whether there is a link to a Hopwire peer.
func (n *Neighbours) Has(peer message.BrokerID) bool { return n.hopwire[peer] > 0 }

// HasDynamic is like Has, but leaves static bridges out.
func (n *Neighbours) HasDynamic(peer message.BrokerID) bool { return n.dynamic[peer] > 0 }

// RelaysRoutes reports whether the broker needs every route. That stays so once it has had two
// peers at the same time, because routes through the second may need a detour. Two ids with one
// name count only while both are linked: they are a peer and its replacement.
func (n *Neighbours) RelaysRoutes() bool { return len(n.bridges) > 1 || n.hadOtherName }

// StoresAllRetained reports whether the broker gets and stores every retained message, because it
// has several peers. Once it has had two with different names, that stays so, also after a restart:
// the other peers are then away, and its spokes must not take it for the other half of a pair.
func (n *Neighbours) StoresAllRetained() bool {
	if n.hadSeveral {
		return true
	}
	// ActiveMQ brokers count too, because they are served from this broker's topics.
	isActiveMQ := func(l peers.Link) bool { return !n.Has(l.Peer.ID) }
	several := len(n.hopwire) > 1
	if len(n.hopwire) == 1 {
		several = slices.ContainsFunc(n.directory.Links(), isActiveMQ)
	}
	if several && (n.hadOtherName || n.directory.HasSeveralNames()) {
		n.hadSeveral = true
		if n.rt.Persistent {
			n.journal.PutRecord(severalKey, []byte("true"), nil)
		}
	}
	return several
}

// NoteGroupPeer records a peer that is linked, or whose shared subscriptions are in the store. It
// reports whether that makes NeedsAllGroups true.
func (n *Neighbours) NoteGroupPeer(peer message.BrokerID) (changed bool) {
	n.firstGroupPeer = cmp.Or(n.firstGroupPeer, peer)
	if n.needsAllGroups || peer == n.firstGroupPeer {
		return false
	}
	n.needsAllGroups = true
	return true
}

// NeedsAllGroups reports whether the broker must hear of every shared subscription, because it has
// known more than one peer.
func (n *Neighbours) NeedsAllGroups() bool { return n.needsAllGroups }

// HubLinks returns the number of peers, and of routes to one destination, above which the broker
// summarizes routes.
func (n *Neighbours) HubLinks() int { return n.hubLinks }

// SummarizesRoutes reports whether the broker has enough peers to filter and summarize routes for
// its spokes. The peers of earlier runs count, so that the first spokes to return after a restart
// are treated like the others.
func (n *Neighbours) SummarizesRoutes() bool {
	return max(len(n.bridges), n.directory.Count()) > n.hubLinks
}

// ListsClientIDs reports whether a broker that shares MQTT sessions with so many peers should keep
// a list of each peer's client ids, in place of flooding every claim.
func (*Neighbours) ListsClientIDs(sharing int) bool { return sharing > network.HubLinks }

// HasManyLinks reports whether the broker forwards over so many links that advertising each link's
// subscriptions on all the others would cost too much.
func (n *Neighbours) HasManyLinks() bool { return len(n.directory.Links()) > network.HubLinks }
