package sessions

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"

	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// With a TTL of 1, two spokes both get the messages of their hub, but neither hears the other's
// claims. Their subscriptions are then distant namesakes. No backlog is copied between them, but a
// message that the client may have consumed on the other spoke needs the redelivered flag.
//
// The hub has the listings of both. It answers each connect with the time at which any distant
// namesake was last used. A spoke that has had such an answer repeats its claim whenever the
// consumer closes, so that the hub knows that time. In doubt, the hub answers with the present.

// distantUse is a hub's answer for all distant namesakes of a subscription.
type distantUse struct {
	Topic string              `json:"topic"`
	Until roaming.ConnectTime `json:"until,omitempty"`
}

// listedUse is what a hub knows of the use of a listed subscription, in memory.
type listedUse struct {
	// namesake is that of the subscription's latest claim, or nil.
	namesake *roaming.Namesake
	isClosed bool
	// isIntroduced means that the neighbour knows that the subscription has a distant namesake.
	isIntroduced bool
}

func (t *table) hasNamesakes() bool { return t.needsProof() && !t.rt.SeparateSites }

// peerHash stands for a broker's id. An id can contain a host name, and any user can claim to be a
// neighbour, so a neighbour can only recognise the ids that it knows already.
type peerHash string

func hashOfPeer(id message.BrokerID) peerHash {
	sum := sha256.Sum256([]byte(id))
	return peerHash(hex.EncodeToString(sum[:8]))
}

// tellPeers tells the neighbours which brokers hear this broker's claims directly. Of a hub's many
// peers it names only some, which costs needless answers about the others.
func (d *directory) tellPeers() {
	if !d.t.hasNamesakes() || len(d.toldPeers) == network.HubLinks {
		return
	}
	var peers []peerHash
	for _, p := range d.t.network.Directory().Peers(network.PeerLinked, network.PeerAway) {
		peers = append(peers, hashOfPeer(p.ID))
	}
	peers = peers[:min(len(peers), network.HubLinks)]
	if !slices.Equal(peers, d.toldPeers) {
		d.toldPeers = peers
		d.t.network.TellAll(sessionMessage{List: &listMark{Peers: peers}}.encode())
	}
}

// isDistant reports whether another listing is that of a namesake which l's claims do not reach.
func (d *directory) isDistant(l, other *listing) bool {
	own, others := d.peers[l.peer], d.peers[other.peer]
	isReached := other.peer == l.peer || slices.Contains(own.Peers, others.hash) ||
		(!own.IsOneHop && !others.IsOneHop)
	if isReached || other.Left || other.Topic != l.Topic || !d.t.network.IsKnown(other.peer) {
		return false
	}
	x, y := l.use.namesake, other.use.namesake
	return x == nil || y == nil || x.Matches(y)
}

// introduce tells the neighbour of a listing when its distant namesakes were last used, if any.
func (d *directory) introduce(l *listing) {
	l.use.isIntroduced = false
	if p := d.peers[l.peer]; !d.t.hasNamesakes() || p == nil || p.Peers == nil || l.Left {
		return
	}
	use := &distantUse{Topic: l.Topic}
	for _, other := range d.byClientID[l.ClientID] {
		if !d.isDistant(l, other) {
			continue
		}
		l.use.isIntroduced = true
		if !other.use.isClosed || d.isAbsent(other.peer) {
			use.Until = d.t.network.NextConnectTime(0)
			break
		}
		use.Until = max(use.Until, other.use.namesake.Used)
	}
	if l.use.isIntroduced {
		d.t.network.Tell(l.peer, sessionMessage{ClientID: l.ClientID, DistantUse: use}.encode(), l.Topic)
	}
}

// introduceAll is called for a new listing. Its namesakes must wait for the hub's answer from now.
func (d *directory) introduceAll(added *listing) {
	all := d.byClientID[added.ClientID]
	if !d.t.hasNamesakes() || len(all) < 2 {
		return
	}
	hasNoNews := func(l *listing) bool {
		return l != added && (l.use.isIntroduced || !d.isDistant(l, added))
	}
	concerned := slices.DeleteFunc(slices.Collect(maps.Values(all)), hasNoNews)
	slices.SortFunc(concerned, compareListings)
	for _, l := range concerned {
		d.introduce(l)
	}
}

// noteUse records a neighbour's claim in its listing, and answers the claim of a connect.
func (d *directory) noteUse(c *roaming.Claim, from roaming.Route) {
	if len(from.Path) != 1 || len(d.byClientID[c.ClientID]) == 0 {
		return
	}
	l := d.byClientID[c.ClientID][listingKey{peer: from.Broker(), topic: c.Namesake.Topic}]
	if l == nil { // the subscription is new, and its listing follows the claim
		l = &listing{ClientID: c.ClientID, Topic: c.Namesake.Topic, peer: from.Broker()}
	}
	l.use.namesake = c.Namesake
	l.use.isClosed = c.State == roaming.Offline
	if c.State == roaming.Connecting {
		d.introduce(l)
	}
}

// onDistantUse handles a hub's answer on a spoke.
func (t *Subscribers) onDistantUse(clientID string, use *distantUse, from roaming.Route) {
	s, cl := asSubscriber(t.byClientID[clientID]), t.claims[clientID]
	if s == nil || !t.hasNamesakes() || !use.Until.Valid() || t.takesNoPart() {
		return
	}
	h, r := &s.header, s.header.Failover
	if r == nil || r.Topic != use.Topic || t.sessionFor(clientID, h.Login, from) == nil {
		return
	}
	s.namesakes.hasHeardOfDistant = true
	if cl != nil {
		cl.hasHeardOfDistant = true
	}
	if s.conn != nil { // the client cannot have consumed elsewhere since it has connected here
		s.shareUntil(min(use.Until, h.ConnectTime))
	} else {
		s.shareUntil(min(use.Until, t.network.NextConnectTime(0)))
	}
	if !r.HasDistantNamesake {
		r.HasDistantNamesake = true
		r.noteNamesake()
		s.save()
		if s.conn == nil && cl == nil {
			s.reportUse()
		}
	}
}

// shareIfDistant is called when a subscription moves here. If it has a distant namesake, its broker
// would have learned that namesake's last use only at the next connect there.
func (s *subscriber) shareIfDistant(st *sessionState, connect roaming.ConnectTime) {
	if s.header.Failover != nil && st.Failover != nil && st.Failover.HasDistantNamesake {
		s.shareUntil(connect)
	}
}

// reportUse lets the hubs know that the consumer has closed, or has opened without a new claim.
func (s *subscriber) reportUse() {
	if s.header.Failover.HasDistantNamesake && !s.t.rt.Stopping() {
		s.t.network.Flood(s.claim(), nil)
	}
}
