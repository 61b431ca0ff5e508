package temps

import (
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// UnconfirmedTimeout is how long a remote temporary destination may stay unconfirmed: while there
// is no link to its peer, or after a new link has started. A reply thus survives a short outage.
const UnconfirmedTimeout = time.Minute

// tempPeer is a peer whose temporary destinations have stand-ins here. It advertises removals only
// while a link is up. A new link advertises the destinations that exist, so any other is gone.
type tempPeer struct {
	links int           // that advertise temporary destinations
	since time.Duration // of the last change of links or confirmation; monotonic
	timer bool
}

// Deps are the parts of the core that the Table uses.
type Deps struct {
	Runtime  *core.Runtime
	Dests    *dest.Registry
	Conns    *conn.Table
	Peers    *peers.Directory
	Ingress  *ingress.Ingress
	Channels *channels.Table
}

// Table keeps the stand-ins of other brokers' temporary destinations.
type Table struct {
	rt       *core.Runtime
	dests    *dest.Registry
	conns    *conn.Table
	peers    *peers.Directory
	ingress  *ingress.Ingress
	channels *channels.Table

	byPeer  map[message.BrokerID]*tempPeer
	checked map[*conn.Conn]bool // the owners whose answer CheckOwner awaits

	requesters lists.Recent[requester, struct{}] // see NoteRequest
}

// New returns a Table that listens for local owners that leave.
func New(d Deps) *Table {
	t := &Table{
		rt:       d.Runtime,
		dests:    d.Dests,
		conns:    d.Conns,
		peers:    d.Peers,
		ingress:  d.Ingress,
		channels: d.Channels,
		byPeer:   map[message.BrokerID]*tempPeer{},
		checked:  map[*conn.Conn]bool{},

		requesters: lists.Recent[requester, struct{}]{Size: rememberedRequesters},
	}
	d.Dests.Events.OwnerLeaving.Add(t.followLeavingOwner)
	return t
}

// HasPeers reports whether a client may fail over to another broker that shares its temporary
// destinations, now or when a link is back.
func (t *Table) HasPeers() bool { return len(t.byPeer) > 0 || t.peers.AnyAway() }

// PeerCount returns the number of peers whose temporary destinations are being tracked.
func (t *Table) PeerCount() int { return len(t.byPeer) }

// LinkChanged is called when a link of one of this broker's bridges starts or stops.
func (t *Table) LinkChanged(e network.Event) {
	if !e.Temps {
		return
	}
	id := e.Peer.ID
	tp := t.byPeer[id]
	if tp == nil {
		tp = &tempPeer{}
		t.byPeer[id] = tp
	}
	tp.since = t.rt.Mono()
	if e.Started {
		// With an additional link, the older ones may be dead and may have lost a removal.
		if tp.links++; tp.links == 1 {
			return
		}
	} else if tp.links--; tp.links > 0 {
		return
	}
	for _, d := range t.dests.Temps() {
		switch {
		case d.Temp.Peer != id:
		case d.Temp.Owner != nil:
			d.SetOwnerRoute(dest.OwnerRoute{}) // a new link will advertise it again
		default:
			d.Temp.Unconfirmed = true
			offerWithheld(d)
			t.scheduleSweep(id, tp)
		}
	}
	t.forgetTempPeer(id, tp)
}

func (t *Table) forgetTempPeer(id message.BrokerID, tp *tempPeer) {
	if tp.links == 0 && !tp.timer {
		delete(t.byPeer, id)
	}
}

func (t *Table) scheduleSweep(id message.BrokerID, tp *tempPeer) {
	if !tp.timer {
		tp.timer = true
		t.rt.After(tp.since+UnconfirmedTimeout-t.rt.Mono(), func() {
			tp.timer = false
			t.sweepTemps(id, tp)
			t.forgetTempPeer(id, tp)
		})
	}
}

// sweepTemps removes a peer's unconfirmed temporary destinations that have no subscribers.
func (t *Table) sweepTemps(id message.BrokerID, tp *tempPeer) {
	if t.rt.Mono() < tp.since+UnconfirmedTimeout {
		t.scheduleSweep(id, tp)
		return
	}
	reason, why := message.BridgeDown, "no bridge leads to the broker that owns the temporary"+
		" destination"
	if tp.links > 0 {
		reason, why = message.NoConsumer, "the temporary destination no longer exists on its broker"
	}
	tp.since = t.rt.Mono()
	for _, d := range slices.Clone(t.dests.Temps()) {
		switch {
		case d.Temp.Peer != id || !d.Temp.Unconfirmed:
		case len(d.Bridges) > 0 || len(d.Consumers) > 0:
			t.scheduleSweep(id, tp)
		case d.Temp.Routed: // another route may be about to open
			d.Temp.Routed = false
			t.scheduleSweep(id, tp)
		default:
			_ = d.RemoveFor(true, reason, why) // a forced removal of a temporary destination cannot fail
		}
	}
}

// OnAdvisory applies a peer's news that a temporary destination was created or removed. It fails
// for any other destination, and if the bridge may not create it.
func (t *Table) OnAdvisory(from network.Peer, info *message.DestinationInfo,
	creator network.User) error {
	name := info.Destination
	if !name.IsTemp() {
		return message.Errorf(message.InvalidDestination, "%s is not a temporary destination", name)
	}
	d := t.dests.Find(name)
	if info.Op == message.RemoveDestination {
		if d != nil && d.Temp.Peer != from.ID {
			return nil
		}
		if d != nil && d.Temp.Owner == nil && !t.mayClaim(peerOf(from), d) {
			return nil
		}
		if d == nil && message.Visited(info.BrokerPath, t.rt.ID) { // this broker's own removal
			return nil
		}
		defer t.ingress.GiveUpReplies(name)
		switch {
		case d == nil:
		case d.Temp.Owner != nil: // its owner has failed over to this broker
			d.SetOwnerRoute(dest.OwnerRoute{})
		case t.followConsumer(d, from.ID, true):
			// Another path to the same broker is not advertised. In a loop that advisory would come back,
			// count as a removal, and cause the next one without end.
			if !d.Temp.Withdrawn {
				t.dests.Events.OwnerChanged.Notify(d)
			}
		default:
			return d.RemoveTemp()
		}
		return nil
	}
	if d == nil || d.Temp.Peer != from.ID {
		if err := t.ingress.BridgePermissions(from.As, from.ID).Check(access.Create, name); err != nil {
			return err
		}
	}
	path := info.BrokerPath
	if len(path) == 0 || path[len(path)-1] != from.ID {
		path = message.AppendPath(path, from.ID)
	}
	if !t.isEcho(from, info, len(path)) {
		t.tempAdvertised(name, peerOf(from), path, creator)
	}
	return nil
}

// OnDistantOwner is called when a peer advertises a path to the owner that exceeds the consumerTTL.
// The peer's earlier, shorter path is then out of date. The stand-in must not rely on the peer for
// its removal, because the peer's new path may lead back through this broker.
func (t *Table) OnDistantOwner(peer message.BrokerID, name message.Destination) {
	d, tp := t.dests.Find(name), t.byPeer[peer]
	if d != nil && tp != nil && d.Temp.Peer == peer && d.Temp.Owner == nil {
		d.Temp.Unconfirmed = true
		t.scheduleSweep(peer, tp)
	}
}

// followConsumer keeps a temporary destination that a peer, or its local owner, has given up, if
// a route still leads to a consumer of the owner. It reports whether there is such a route. The
// owner may have failed over to a broker whose advisories do not come this far. Unless mayHaveMoved
// is set, an untrusted peer's consumer does not count.
func (t *Table) followConsumer(d *dest.Destination, gaveUp message.BrokerID,
	mayHaveMoved bool) bool {
	for _, b := range d.Bridges {
		s := b.Subscription()
		peer := t.byPeer[s.Peer]
		path := s.Info.BrokerPath
		// A peer that the owner has only passed gives it up, and may still lead to its real broker.
		endsWhereGivenUp := s.Peer == gaveUp && len(path) == 1
		if endsWhereGivenUp || peer == nil || !LeadsToOwner(s, d.Name) {
			continue
		}
		if !mayHaveMoved && !t.isEntitled(subscriberOf(s), d) {
			continue
		}
		hasMoved := len(d.Temp.Path) == 0 || d.Temp.Path[0] != path[0]
		d.SetOwnerRoute(subscriberOf(s).route(path))
		offerWithheld(d)
		d.Temp.Unconfirmed = true
		d.Temp.Routed = s.Routed
		d.Temp.Withdrawn = !hasMoved || s.Peer == gaveUp
		t.scheduleSweep(s.Peer, peer)
		return true
	}
	return false
}

// LeadsToOwner reports whether a subscription stands for a consumer of the connection that has
// created a temporary destination. Another connection's consumer does not keep it alive.
func LeadsToOwner(s *network.Subscription, temp message.Destination) bool {
	consumers := s.Info.NetworkConsumerPath
	return s.Info.Destination == temp && len(s.Info.BrokerPath) > 0 &&
		len(consumers) > 0 && consumers[0].Connection == temp.TempOwner()
}

func (t *Table) followLeavingOwner(d *dest.Destination) {
	d.Temp.OwnerHasLeft = true
	offerToBridges(d) // Replies that have used up their TTL may now follow the owner.
	if d.Temp.Peer == "" {
		c := d.Temp.Owner
		mayHaveMoved := !hasLocalOwner(d) || (c.FailsOver() && (c.Lost || t.rt.Evacuating()))
		t.followConsumer(d, "", mayHaveMoved)
	}
}

// RemoveWithdrawn is called when a subscription has left some destinations.
func (t *Table) RemoveWithdrawn(names []message.Destination) {
	for _, name := range names {
		if !name.IsTemp() {
			continue
		}
		switch d := t.dests.Find(name); {
		case d == nil:
		case d.Temp.Withdrawn && !hasOwnersConsumer(d):
			_ = d.RemoveTemp() // a forced removal of a temporary destination cannot fail
		default:
			offerWithheld(d)
		}
	}
}

func hasOwnersConsumer(d *dest.Destination) bool {
	return slices.ContainsFunc(d.Bridges, func(b dest.Bridge) bool {
		return LeadsToOwner(b.Subscription(), d.Name)
	})
}

// Restore creates the stand-in for a subscription that has outlived its temporary destination
// and is needed again: the owner has reconnected to the same broker.
func (t *Table) Restore(s *network.Subscription, perms *access.Permissions) {
	name := s.Info.Destination
	if name.IsTemp() && LeadsToOwner(s, name) && !t.dests.Exists(name) &&
		perms.Check(access.Create, name) == nil {
		t.StandInFor(name, s) // a listener of Created attaches the subscription
	}
}

// isEcho reports whether a peer advertises a destination that it knows only from this broker. If a
// bridge's subscription reaches ActiveMQ before the destination's advisory, ActiveMQ creates the
// destination and advertises it without a path, with the bridge's connection id (seen with 5.17.2).
func (t *Table) isEcho(from network.Peer, info *message.DestinationInfo, hops int) bool {
	owner := info.Destination.TempOwner()
	if from.Hopwire || hops > 1 || info.Connection == "" || info.Connection == owner {
		return false
	}
	d := t.dests.Find(info.Destination)
	return t.conns.ByID(owner) != nil || d != nil && d.Temp.Peer != "" && d.Temp.Peer != from.ID
}

// tempAdvertised creates or updates the stand-in of a temporary destination. A path through the
// current peer is ignored. So is one to the same broker that is no shorter, or the brokers of a
// loop could point at each other. Any other path replaces the current one, because the owner may
// have failed over.
func (t *Table) tempAdvertised(name message.Destination, from peer, path []message.BrokerID,
	creator network.User) {
	d, peer := t.dests.Find(name), from.id
	if d == nil {
		t.create(name, from, path, creator)
		return
	}
	if !t.mayClaim(from, d) { // If the owner does leave, followConsumer finds this peer.
		return
	}
	defer t.learnCreator(d, from, creator)
	switch temp := &d.Temp; {
	case temp.Peer == peer && temp.Unconfirmed:
		if tp := t.byPeer[peer]; tp != nil {
			tp.since = t.rt.Mono() // the peer is still replaying its destinations
		}
	case temp.Peer != "" && temp.Peer != peer && !temp.Unconfirmed:
		isNoBetter := temp.Owner == nil && path[0] == temp.Path[0] && len(path) >= len(temp.Path)
		if isNoBetter || message.Visited(path, temp.Peer) {
			return
		}
	}
	changed := d.Temp.Owner == nil && !slices.Equal(d.Temp.Path, path)
	d.SetOwnerRoute(from.route(path))
	offerWithheld(d)
	if changed {
		t.dests.Events.OwnerChanged.Notify(d)
	}
}

// StandIn returns a peer's temporary destination, and creates its stand-in if necessary.
func (t *Table) StandIn(name message.Destination, from network.Peer) *dest.Destination {
	return t.standIn(name, peerOf(from), network.UnknownUser)
}

func (t *Table) standIn(name message.Destination, from peer,
	creator network.User) *dest.Destination {
	if d := t.dests.Find(name); d != nil {
		t.learnCreator(d, from, creator)
		return d
	}
	d := t.create(name, from, []message.BrokerID{from.id}, creator)
	if tp := t.byPeer[from.id]; tp != nil { // its removal may already have been advertised
		d.Temp.Unconfirmed = true
		t.scheduleSweep(from.id, tp)
	}
	return d
}

// StandInFor returns the temporary destination that a subscription is for. Routing advertises
// temporary destinations to neighbours only. Further away, the route to the consumer creates the
// stand-in, which is never confirmed.
func (t *Table) StandInFor(name message.Destination,
	s *network.Subscription) *dest.Destination {
	d, path, tp := t.dests.Find(name), s.Info.BrokerPath, t.byPeer[s.Peer]
	from := subscriberOf(s)
	keepsRoute := d != nil && (!d.Temp.Unconfirmed || !t.mayClaim(from, d))
	if !s.Routed || len(path) == 1 || tp == nil || keepsRoute {
		return t.standIn(name, from, s.Creator)
	}
	if d == nil {
		d = t.create(name, from, path, s.Creator)
	}
	d.SetOwnerRoute(from.route(path))
	t.learnCreator(d, from, s.Creator)
	offerWithheld(d)
	d.Temp.Unconfirmed, d.Temp.Routed = true, true
	t.scheduleSweep(s.Peer, tp)
	return d
}
