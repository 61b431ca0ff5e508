package temps

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// On a broker with logins, any user can link a broker of their own, which may advertise any
// temporary destination under any broker id. So an untrusted peer gets only the replies for owners
// that are behind it, and its word moves no owner that is known to be elsewhere.

// peer is the other end of a link.
type peer struct {
	id message.BrokerID
	as *message.Principal // the peer's login; nil if this broker has dialled the link
}

func peerOf(p network.Peer) peer {
	if !p.HasLoggedIn {
		return peer{id: p.ID}
	}
	return peer{p.ID, p.As}
}

func subscriberOf(s *network.Subscription) peer {
	return peerOf(network.Peer{ID: s.Peer, As: s.As, HasLoggedIn: s.HasLoggedIn})
}

// route returns the dest.OwnerRoute for a path that ends with the peer.
func (p peer) route(path []message.BrokerID) dest.OwnerRoute {
	if p.as == nil {
		return dest.OwnerRoute{Path: path}
	}
	return dest.OwnerRoute{Path: path, PeerLogin: network.UserOf(p.as.User)}
}

// hasLogin reports whether the peer's link is of the kind that an OwnerRoute.PeerLogin describes.
func (p peer) hasLogin(login network.User) bool {
	if p.as == nil {
		return login == network.UnknownUser
	}
	return login.Is(p.as.User)
}

func (t *Table) trusts(p peer) bool {
	return p.as == nil || t.channels.TrustsLogin(t.ingress.BridgePermissions(p.as, p.id))
}

// isEntitled reports whether a peer may have a destination's replies, whatever it advertises.
func (t *Table) isEntitled(p peer, d *dest.Destination) bool {
	if p.as == nil || !t.dests.BelongsToCreator(d.Name) {
		return true
	}
	// The creator's user could read the replies as a client, too.
	return d.Temp.Creator.Is(p.as.User) || t.isOwnerBehind(p, d) || t.trusts(p)
}

// isOwnerBehind reports whether the known route to a destination's owner leads through an accepted
// peer. Peers with one login can pose as each other, so they count as one.
func (t *Table) isOwnerBehind(p peer, d *dest.Destination) bool {
	temp := &d.Temp
	switch {
	case temp.Peer == "" || hasLocalOwner(d):
		return false
	case p.hasLogin(temp.PeerLogin):
		return true
	case temp.Peer == p.id: // Another login claims the id of the real peer.
		return false
	}
	// In a mesh, a neighbour's temporary destination may have been advertised by a detour first.
	hasOtherLogin := func(l *channels.Link) bool {
		return l.Dialled || l.As == nil || l.As.User != p.as.User
	}
	return message.Visited(temp.Path, p.id) &&
		!slices.ContainsFunc(t.channels.To(p.id), hasOtherLogin)
}

func hasLocalOwner(d *dest.Destination) bool { return d.Temp.Owner != nil && !d.Temp.CreatedBySend }

// isOwnerMissing reports whether nothing leads to a destination's owner. The owner may have failed
// over to any peer then.
func isOwnerMissing(d *dest.Destination) bool {
	temp := &d.Temp
	isOnRoute := func(b dest.Bridge) bool {
		p := subscriberOf(b.Subscription())
		return p.id == temp.Peer && p.hasLogin(temp.PeerLogin)
	}
	return !hasLocalOwner(d) &&
		(temp.Peer == "" || (temp.Unconfirmed && !slices.ContainsFunc(d.Bridges, isOnRoute)))
}

// mayClaim reports whether this broker believes a peer that says where a destination's owner is.
func (t *Table) mayClaim(p peer, d *dest.Destination) bool {
	return t.isEntitled(p, d) || isOwnerMissing(d)
}

// Withholds reports whether the messages of a temporary destination must not leave on a bridge's
// subscription. The Table offers a queue's messages again when the answer may have changed.
func (t *Table) Withholds(d *dest.Destination, s *network.Subscription) bool {
	if !t.dests.BelongsToCreator(d.Name) || t.mayForward(d, s) {
		return false
	}
	d.Temp.WasWithheld = true
	return true
}

func (t *Table) mayForward(d *dest.Destination, s *network.Subscription) bool {
	p, isWildcard := subscriberOf(s), s.Info.Destination.IsPattern()
	if d.Temp.Creator == network.UnknownUser {
		_, hasAsked := t.requesters.Get(requester{d.Name.TempOwner(), s.Peer})
		return !isWildcard || hasAsked || t.isEntitled(p, d)
	}
	if isWildcard && !s.Static && d.Name.IsQueue() && d.Temp.Peer != s.Peer {
		// The wildcard may be another user's. Its broker would keep the reply from that user, but the
		// reply would have left the owner's route.
		return false
	}
	return t.isEntitled(p, d) || (LeadsToOwner(s, d.Name) && isOwnerMissing(d))
}

// offerWithheld offers the bridges the messages of a queue again, if Withholds has refused any.
func offerWithheld(d *dest.Destination) {
	if d.Temp.WasWithheld {
		d.Temp.WasWithheld = false
		offerToBridges(d)
	}
}

func offerToBridges(d *dest.Destination) {
	if d.Queue == nil {
		return
	}
	for _, c := range d.Queue.Cursors() {
		if c.Network {
			c.Rescan()
		}
	}
}

// requester is a connection whose requests have come from a peer.
type requester struct {
	connection message.ConnectionID
	peer       message.BrokerID
}

// rememberedRequesters is how many requesters a Table remembers at least.
const rememberedRequesters = 10_000

// NoteRequest is called for a peer's message whose ReplyTo is a temporary destination that may
// never be advertised. In a network without advisories, only the request shows that the owner is
// behind that peer.
func (t *Table) NoteRequest(replyTo message.Destination, from message.BrokerID) {
	if t.dests.BelongsToCreator(replyTo) {
		t.requesters.Put(requester{replyTo.TempOwner(), from}, struct{}{})
	}
}

// create creates the stand-in of a temporary destination that a peer has told of.
func (t *Table) create(name message.Destination, from peer, path []message.BrokerID,
	creator network.User) *dest.Destination {
	d := t.dests.CreateTemp(name, creator, from.route(path))
	t.learnCreator(d, from, creator)
	return d
}

// learnCreator applies what a peer says about the creator of a destination. An untrusted peer
// speaks only for that destination, and not for the later ones of the same connection.
func (t *Table) learnCreator(d *dest.Destination, from peer, creator network.User) {
	if creator == network.UnknownUser || !t.isEntitled(from, d) {
		return
	}
	d.LearnCreator(creator)
	if t.trusts(from) {
		d.RememberCreator()
	}
}

// OnCreator is called when a later consumer of a subscription has named the destination's creator.
func (t *Table) OnCreator(s *network.Subscription) {
	if d := t.dests.Find(s.Info.Destination); d != nil && d.Name.IsTemp() {
		t.learnCreator(d, subscriberOf(s), s.Creator)
	}
}
