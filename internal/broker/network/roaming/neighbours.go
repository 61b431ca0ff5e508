package roaming

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

const (
	// maxListed limits the client ids of one neighbour. Beyond it, the neighbour gets all claims.
	maxListed = 2_000_000
	// resyncDelay is how long a broker collects requests to claim all sessions again, before it acts.
	resyncDelay = 500 * time.Millisecond
	// A broker claims its sessions again in slices, so that its links and its loop stay responsive.
	announceSlice = 500
	announcePause = 20 * time.Millisecond
)

// Sessions is the table of sessions.
type Sessions interface {
	// ClientIDs returns the client ids that have a session or are connecting, sorted.
	ClientIDs() []string
	// ClaimOf returns the claim of a client id that has a session or is connecting.
	ClaimOf(clientID string) (c Claim, held bool)
	// Claimed handles another broker's claim, and calls answered when it has sent its answer, if any.
	Claimed(c *Claim, from Route, answered func())
	// OnSessionMessage handles a session message from another broker, and reports whether it is valid.
	OnSessionMessage(payload []byte, from Route) (valid bool)
	// HasObjection reports whether this broker knows a reason why the sender of an echoed claim must
	// not forget anything about the session yet. It is called before Claimed.
	HasObjection(c *Claim, from Route) bool
	// LinksChanged is called when a link to a peer has opened or closed.
	LinksChanged(peer message.BrokerID)
}

// role says which claims a broker wants from a neighbour.
type role string

const (
	listed role = "listed" // only the claims for its own client ids; the initial role
	relay  role = "relay"  // all claims
	hub    role = "hub"    // all claims, and the neighbour may be listed with it
	none   role = "none"   // no claims, because the neighbour is not trusted or the scope is unused
)

// neighbour is a link that takes part in the Network's scope.
type neighbour struct {
	*channels.Link
	scope         Scope
	reach         int
	excluded      policy.List // see updateExclusions
	theirs, ours  role
	ids           map[uint64]bool // the hashes of the neighbour's client ids, if it is listed
	unmoved       map[uint64]bool // those of ids for which each claim has had HasNeverMoved
	parts         channels.Parts  // the fragments of a command that is arriving
	unsent        unsentClaims
	lastBroadcast *spokeBroadcast // nil unless the neighbour is a spoke that has had a broadcast
	// awaitsRole is set until the neighbour has stated its role. It is never set in the scope Devices.
	awaitsRole bool
}

// getsAll reports whether every claim of this broker goes to the neighbour.
func (n *neighbour) getsAll() bool {
	return n.awaitsRole || n.theirs != listed || n.ours == listed
}

// isChild reports whether the neighbour is listed with this broker, and so gets only some claims.
func (n *neighbour) isChild() bool { return !n.getsAll() }

// Network is one broker's view of the other brokers that may hold sessions.
type Network struct {
	// Declined is notified when a peer says that it does not take part in this network's scope.
	Declined core.Listeners[message.BrokerID]
	// Joining is notified of the first neighbour since the start, before any claim is sent.
	Joining core.Listeners[message.BrokerID]

	rt       *core.Runtime
	channels *channels.Table
	scope    Scope
	sessions Sessions
	joined   bool
	isHub    bool // this broker has had enough peers to be a hub, and stays one

	links   []*neighbour
	flooded []*neighbour // the links that get all claims
	byLink  map[*channels.Link]*neighbour
	byPeer  map[message.BrokerID][]*neighbour
	byID    map[uint64][]*neighbour // the listed neighbours, by the hashes of their client ids

	refused map[*channels.Link]bool   // the links that have been sent the role none
	outside map[message.BrokerID]bool // the peers whose last link was outside the scope

	seen   generations[int] // by the id of a flooded command: the hops that it had left
	latest generations[connect]
	echoes map[uint64]*echo

	searches     map[uint64]openSearch // by the id of the search
	seenSearches generations[int]      // like seen, from which searches must not evict the claims

	batch      batch
	broadcasts broadcasts
	missed     missedRequests
	start      start

	dials     network.Dials // may be nil
	discovers bool          // a network connector finds its peers by discovery

	resync      loop.Timer
	resyncFlood bool // when resync fires, all other brokers must claim their sessions again too
}

// New creates a network without neighbours. SetSessions must be called before a link opens.
func New(rt *core.Runtime, links *channels.Table, scope Scope) *Network {
	w := &Network{rt: rt, channels: links, scope: scope, byLink: map[*channels.Link]*neighbour{},
		byPeer: map[message.BrokerID][]*neighbour{}, byID: map[uint64][]*neighbour{},
		echoes: map[uint64]*echo{}, refused: map[*channels.Link]bool{},
		outside: map[message.BrokerID]bool{}, searches: map[uint64]openSearch{}}
	if scope == Demand {
		w.sessions = noSessions{}
	} else {
		links.Handle(string(scope)+pathSuffix, w.onPathSearch)
	}
	links.Opened.Add(w.opened)
	links.Closed.Add(w.closed)
	links.Handle(string(scope), w.receive)
	return w
}

// SetSessions connects the table of sessions.
func (w *Network) SetSessions(s Sessions) { w.sessions = s }

// Joined reports whether the broker has had a neighbour since it started.
func (w *Network) Joined() bool { return w.joined }

func (w *Network) opened(l *channels.Link) {
	w.noteLink(l)
	n := &neighbour{Link: l, scope: w.scope, reach: w.scope.reachOf(l), theirs: listed, ours: listed,
		awaitsRole: w.scope != Devices}
	if !w.scope.trusts(l) { // the other end may not be the peer that it claims to be
		return
	}
	if w.scope == Devices && w.rt.SeparateSites && l.Terms.FollowsAuto {
		n.send(&command{Role: none}) // the peer may have another answer, and would wait for echoes
		n.reach = 0
	}
	if n.reach == 0 {
		w.noteOutside(l.Peer)
		return
	}
	delete(w.outside, l.Peer)
	if !w.joined {
		w.Joining.Notify(l.Peer)
		w.joined = true
		for _, id := range w.sessions.ClientIDs() {
			c, _ := w.sessions.ClaimOf(id)
			w.remember(&c)
		}
	}
	w.links = append(w.links, n)
	w.flooded = append(w.flooded, n)
	w.byLink[l] = n
	w.byPeer[l.Peer] = append(w.byPeer[l.Peer], n)
	w.updateExclusions(l.Peer)
	if w.scope == Demand {
		w.greet(n)
		return
	}
	defer w.sessions.LinksChanged(l.Peer)
	w.sendMissed(n)
	if w.isHub {
		w.setRole(n, hub)
		return
	}
	w.isHub = w.channels.ListsClientIDs(len(w.byPeer))
	w.chooseRoles()
	if n.ours == listed { // the neighbour learns this broker's client ids from their claims
		if n.awaitsRole {
			n.send(&command{Role: listed, Others: w.othersFor(l)})
		}
		w.announce(w.sessions.ClientIDs(), n)
	} else if w.scope == Failover {
		// The neighbour must hear of a namesake before it delivers the messages that were kept for it.
		w.announce(w.sessions.ClientIDs(), n)
	}
}

func (w *Network) closed(l *channels.Link) {
	delete(w.refused, l)
	n := w.byLink[l]
	if n == nil {
		return
	}
	delete(w.byLink, l)
	w.links = without(w.links, n)
	w.missed.senders = without(w.missed.senders, n)
	w.flooded = without(w.flooded, n)
	removeFrom(w.byPeer, l.Peer, n)
	w.updateExclusions(l.Peer)
	w.unlist(n)
	if !w.isHub && w.scope != Demand {
		w.chooseRoles()
	}
	for _, id := range slices.Sorted(maps.Keys(w.echoes)) {
		w.giveUp(id, l.Peer) // the peer's confirmation may be lost, so the echo is incomplete
	}
	w.sessions.LinksChanged(l.Peer)
}

func without(all []*neighbour, n *neighbour) []*neighbour {
	return slices.DeleteFunc(all, func(x *neighbour) bool { return x == n })
}

func removeFrom[K comparable](index map[K][]*neighbour, key K, n *neighbour) {
	index[key] = without(index[key], n)
	if len(index[key]) == 0 {
		delete(index, key)
	}
}

// chooseRoles decides this broker's role on each link. This broker may be listed with a hub only if
// it knows all client ids behind itself, which requires that no neighbour has the role relay.
func (w *Network) chooseRoles() {
	relays := slices.ContainsFunc(w.links, func(n *neighbour) bool { return n.theirs == relay })
	for _, n := range w.links {
		// A broker that becomes listed misses claims until it has repeated its own. So it stays a relay
		// when it loses a peer, or it could not defend its client ids just when clients fail over.
		staysRelay := n.ours == relay && w.Scope() == Clients
		switch {
		case w.isHub:
			w.setRole(n, hub)
		case len(w.byPeer) == 1 && !staysRelay, n.theirs == hub && !relays:
			w.setRole(n, listed)
		default:
			w.setRole(n, relay)
		}
	}
}

func (w *Network) setRole(n *neighbour, r role) {
	if n.ours == r {
		return
	}
	n.ours = r
	n.send(&command{Role: r, Others: w.othersFor(n.Link)})
	w.updateFlooded(n)
	if r == listed {
		w.resyncSoon(false)
	}
}

func (w *Network) updateFlooded(n *neighbour) {
	w.flooded = without(w.flooded, n)
	if n.getsAll() {
		w.flooded = append(w.flooded, n)
	}
}

func (w *Network) onRole(n *neighbour, r role) {
	// Neither side is listed any more, so the link joins two parts of the network that may have missed
	// each other's claims. chooseRoles may still change n.ours.
	if n.theirs == listed && r != listed && n.ours != listed {
		defer func() { w.resyncSoon(n.ours != listed) }()
	}
	n.theirs = r
	n.awaitsRole = false
	w.unlist(n)
	w.updateFlooded(n)
	if !w.isHub {
		w.chooseRoles()
	}
}

// list records that a claim's client id is held by a listed neighbour, or behind it.
func (w *Network) list(n *neighbour, c *Claim) {
	switch id := hashOf(c.ClientID); {
	case n.theirs != listed:
	case n.ids[id]:
		if !c.HasNeverMoved {
			delete(n.unmoved, id)
		}
	case len(n.ids) == maxListed:
		w.onRole(n, relay)
	default:
		if n.ids == nil {
			n.ids = map[uint64]bool{}
			n.unmoved = map[uint64]bool{}
		}
		n.ids[id] = true
		if c.HasNeverMoved {
			n.unmoved[id] = true
		}
		w.byID[id] = append(w.byID[id], n)
	}
}

func (w *Network) unlist(n *neighbour) {
	for id := range n.ids {
		removeFrom(w.byID, id, n)
	}
	n.ids = nil
	n.unmoved = nil
}

// Release tells the neighbours with which this broker is listed to stop sending the claims for a
// client id, unless this broker or a broker listed with it still holds the id.
func (w *Network) Release(clientID string) {
	if len(w.flooded) == 0 || slices.ContainsFunc(w.byID[hashOf(clientID)], (*neighbour).isChild) {
		return
	}
	if _, held := w.sessions.ClaimOf(clientID); held {
		return
	}
	for _, n := range w.flooded {
		if n.ours == listed {
			n.send(&command{Release: clientID})
		}
	}
}

func (w *Network) onRelease(n *neighbour, clientID string) {
	id := hashOf(clientID)
	delete(n.ids, id)
	delete(n.unmoved, id)
	removeFrom(w.byID, id, n)
	if n.isChild() {
		w.Release(clientID)
	}
}

// resyncSoon makes this broker, and the neighbours listed with it, claim their sessions again. If
// flood is set, all other brokers do so too.
func (w *Network) resyncSoon(flood bool) {
	w.resyncFlood = w.resyncFlood || flood
	if w.resync != nil {
		return
	}
	w.resync = w.rt.After(resyncDelay, func() {
		request := &command{Resync: w.newID()}
		w.seen.put(request.Resync, 0)
		var to []*neighbour
		for _, n := range w.links {
			childWithSessions := n.isChild() && len(n.ids) > 0
			bothRelay := n.theirs != listed && n.ours != listed
			if childWithSessions || (w.resyncFlood && bothRelay) {
				to = append(to, n)
			}
		}
		w.spread(request, to, nil)
		w.resync = nil
		w.resyncFlood = false
		w.announce(w.sessions.ClientIDs(), nil)
	})
}

func (w *Network) onResync(from *neighbour, request *command) {
	if _, seen := w.seen.get(request.Resync); seen {
		return
	}
	w.seen.put(request.Resync, 0)
	to := slices.DeleteFunc(slices.Clone(w.flooded), func(n *neighbour) bool {
		return n == from || n.ours == listed
	})
	w.spread(request, to, w.leftOut(from, request, to))
	w.resyncSoon(false)
}

// Announce floods the claims of some client ids again.
func (w *Network) Announce(clientIDs []string) { w.announce(clientIDs, nil) }

// announce claims sessions again, over the link only, or over all links if only is nil.
func (w *Network) announce(clientIDs []string, only *neighbour) {
	n := min(len(clientIDs), announceSlice)
	w.inBatch(func() {
		var last *command
		for _, id := range clientIDs[:n] {
			c, held := w.sessions.ClaimOf(id)
			if !held || !w.joined {
				continue
			}
			x := w.newClaim(&c)
			if last != nil {
				x.ID = last.ID + idStep
			}
			last = x
			if only == nil {
				w.passClaim(x, nil, nil)
			} else {
				only.pass(x)
			}
		}
	})
	linkClosed := only != nil && only.Closed
	if n < len(clientIDs) && !linkClosed {
		w.rt.After(announcePause, func() { w.announce(clientIDs[n:], only) })
	}
}
