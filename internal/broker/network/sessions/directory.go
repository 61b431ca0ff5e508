package sessions

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

const (
	recordVersion = 1
	// maxListings limits the directory. Devices beyond it get their backlog when their broker returns.
	maxListings = 4 * MaxSessions
	// A broker sends its neighbours the listings of at most listSlice sessions in all per listPause,
	// so that its links and its loop stay responsive.
	listSlice = 500
	listPause = 20 * time.Millisecond
)

// directory has the listings of the neighbours' sessions. When a neighbour is absent, they say for
// which subscribers this broker keeps messages.
type directory struct {
	t          *table
	peers      map[message.BrokerID]*peerEntry
	byClientID map[string]map[listingKey]*listing
	count      int
	lists      []unsentList
	listsBegun uint64 // the number of lists of sessions that this run has begun to send
	sliceUsed  int    // the sessions that have been listed since the current listPause began
	// active is set once this broker or a neighbour has had a persistent session. Until then the
	// directory costs a network nothing.
	active bool
	relays bool // this broker has had two neighbours at the same time
	// toldPeers is the listMark.Peers that the neighbours have been sent.
	toldPeers []peerHash
	review    spareReview
	// sibling is the directory of Subscribers for that of Devices, and the reverse. The same network
	// durable subscriptions keep messages for both.
	sibling *directory

	// These fields let neighbours detect that this broker's store was restored from a backup.
	run       uint64              // random; identifies this run of the broker
	stored    roaming.ConnectTime // the highest connect time in the store at the start
	erased    roaming.ConnectTime // the highest connect time that noteErased has stored
	synced    roaming.ConnectTime // in MQTT: the highest connect time known to be on disk
	isSyncing bool
	// wasEmptied means that the store has known no peer, as after deleteAllMessagesOnStartup.
	wasEmptied bool
}

func newDirectory(t *table) directory {
	return directory{t: t, peers: map[message.BrokerID]*peerEntry{},
		byClientID: map[string]map[listingKey]*listing{},
		review: spareReview{due: map[message.BrokerID]bool{},
			withSpares: map[message.BrokerID]bool{}}}
}

// unsentList is the sessions that are still to be listed to a neighbour.
type unsentList struct {
	peer      message.BrokerID
	clientIDs []string
}

// peerEntry is what the directory stores about a neighbour.
type peerEntry struct {
	Relays bool `json:"relays,omitempty"` // it has had two neighbours at the same time
	// Lost is when its last link ended, in ms since the epoch, or 0 while it has one.
	Lost int64 `json:"lost,omitempty"`
	// Name is the neighbour's name. By it, this broker finds the network durable subscriptions that a
	// replacement of the neighbour, with the same name, has taken over.
	Name string `json:"name,omitempty"`
	// Outdated means that the neighbour may have subscriptions that it has not listed (kept_spare.go).
	Outdated bool `json:"outdated,omitempty"`

	// Peers, in the scope Failover, has the neighbour's own peers (tellPeers). IsOneHop means
	// that a TTL of 1 applies to its link.
	Peers    []peerHash `json:"peers,omitempty"`
	IsOneHop bool       `json:"oneHop,omitempty"`

	// Run identifies the run of the neighbour that has sent the last list of sessions.
	Run uint64 `json:"run,omitempty"`
	// Synced is the highest connect time that the neighbour has reported to be on its disk.
	Synced roaming.ConnectTime `json:"synced,omitempty"`

	hash      peerHash          // of its own id
	spare     []*dest.Durable   // the network durables toward it whose subscribers have all moved
	release   func()            // releases its kept messages, if they wait for its list; or nil
	isListing bool              // its list of sessions has begun, and not ended
	heard     bool              // the neighbour has listed its sessions since this broker started
	listings  map[*listing]bool // false until the current list of sessions repeats the listing

	// lastReached is when the neighbour could last receive a message before its latest absence, in ms
	// since the epoch. It is set from the neighbour's return to the end of its list, and else 0.
	lastReached int64

	listNumber uint64         // the serial number of the current list
	listLink   *channels.Link // the link of the current list, until that list ends
}

// listing is the record of one subscription on a neighbour.
type listing struct {
	ClientID string `json:"clientId"`
	Login    string `json:"login,omitempty"`
	holds
	// After is this broker's message sequence when it heard of the subscription. Only kept messages
	// with later sequences belong to the subscription.
	After int64 `json:"after"`
	// Listed is a connect time that the neighbour's store has reached, unless the store was restored
	// from a backup that lacks the subscription.
	Listed roaming.ConnectTime `json:"listed,omitempty"`
	// Taken means that the subscriber's later broker gets all messages that are kept for it.
	Taken bool `json:"taken,omitempty"`
	// Fed means that the kept messages have been copied into the shared subscription Group here.
	Fed bool `json:"fed,omitempty"`
	// lastReached is the neighbour's lastReached at the return that has made the listing Forgotten.
	lastReached int64
	// Forgotten means that the neighbour has returned with an older store, which lacks the
	// subscription.
	Forgotten bool `json:"forgotten,omitempty"`

	peer message.BrokerID
	// heardAt is when this broker first heard of the subscription, on its monotonic clock. It is 0 if
	// that was in an earlier run.
	heardAt time.Duration
	// leftAt is when this broker heard that the session had left the neighbour, in ms since the epoch.
	// It is 0 if that was in an earlier run, or in the first listing of the subscription.
	leftAt int64
	copy   *dest.Durable // the durable subscription that the kept messages are copied into, or nil
	use    listedUse
	// claimedLogin, in the scope Failover, is the login of the latest claim since the listing, or "".
	// A new process that resumes the subscription changes the login, but causes no new listing.
	claimedLogin string
}

type listingKey struct {
	peer  message.BrokerID
	topic string
	group string
}

// directoryRecord is a stored record of the directory. One of Entry, Listing and Erased is set.
type directoryRecord struct {
	Version int                 `json:"version"`
	Peer    message.BrokerID    `json:"peer"`
	Entry   *peerEntry          `json:"entry,omitempty"`
	Listing *listing            `json:"listing,omitempty"`
	Erased  roaming.ConnectTime `json:"erased,omitempty"`
	// IsOfFailover marks the records of the scope Failover, which has other neighbours and logins.
	IsOfFailover bool `json:"failover,omitempty"`
}

// holds is the content of a listing: one durable subscription of a session, as its broker sends it.
type holds struct {
	Topic       string              `json:"topic"`
	Group       string              `json:"group,omitempty"` // the name of a shared subscription
	ConnectTime roaming.ConnectTime `json:"stamp,omitempty"` // of the session
	Left        bool                `json:"left,omitempty"`
	Gone        bool                `json:"gone,omitempty"`

	// The remaining fields let the neighbour continue the subscription.
	Subscribed roaming.ConnectTime `json:"subscribed,omitempty"` // Subscription.ConnectTime; never 0
	Selector   string              `json:"selector,omitempty"`
	NoLocal    bool                `json:"noLocal,omitempty"`
	User       string              `json:"user,omitempty"`  // the session's user
	Owner      string              `json:"owner,omitempty"` // the encoded access.Owner
	Device     deviceHolds         `json:"device,omitzero"`
	// Announced, in Subscribers, is the connect time at which the subscription was last announced. It
	// reveals a restored backup. ConnectTime cannot, because a mere crash can lose its latest value.
	Announced roaming.ConnectTime `json:"announced,omitempty"`
}

// listMark begins or ends the list of all sessions that a broker sends to a neighbour.
type listMark struct {
	// Begins comes before the listings, and Ends after them.
	Begins bool `json:"begins,omitempty"`
	Ends   bool `json:"ends,omitempty"`
	Relays bool `json:"relays,omitempty"`
	// Peers is that of the sender's peerEntry.
	Peers []peerHash `json:"peers,omitempty"`
	// Run identifies the sender's run. Stored is the highest connect time in its store at its start,
	// and Synced the highest that is on its disk now. They come with Begins.
	Run    uint64              `json:"run,omitempty"`
	Stored roaming.ConnectTime `json:"stored,omitempty"`
	Synced roaming.ConnectTime `json:"synced,omitempty"`
	// Number orders the lists of one Run. It comes with Run.
	Number uint64 `json:"number,omitempty"`
}

// announce tells the neighbours of a subscription that is new, has left, has returned or has gone.
func (s *session) announce(sub *Subscription) {
	if sub.Durable == "" || s.header.Pinned {
		return
	}
	s.announced = s.header.ConnectTime
	if d := &s.t.directory; !d.active {
		d.activate()
	} else if s.t.network.Joined() {
		s.t.network.TellAll(s.holdsMessage(sub), sub.Topic)
	}
}

func (d *directory) activate() {
	d.active = true
	for _, peer := range d.t.network.Peers() {
		d.t.LinksChanged(peer)
	}
}

func (s *session) announceAll() {
	for _, sub := range s.Subscriptions() {
		s.announce(sub)
	}
}

// announceChange lists the subscriptions again after a change of the header, if listings contain
// such fields.
func (s *session) announceChange() {
	if s.t.listsInFull() {
		s.announceAll()
	}
}

func (s *session) holdsMessage(sub *Subscription) []byte {
	h := &s.header
	x := &holds{Topic: sub.Topic, Group: sub.group(), ConnectTime: h.ConnectTime, Left: h.left(),
		Gone: s.subscriptions[sub.Filter] == nil}
	mayContinue := h.Expiry > 0 && !h.Provisional
	if s.t.listsInFull() && !x.Gone && mayContinue {
		x.Subscribed = max(sub.ConnectTime, someTime)
		x.Selector = sub.Selector
		x.NoLocal = sub.NoLocal
		x.User = h.User
		x.Owner = s.encodedOwner(sub)
		s.client.completeListing(x, sub)
	}
	return sessionMessage{ClientID: h.ClientID, Login: s.claim().Login, Holds: x}.encode()
}

// group returns the name of a shared subscription, and "" for any other.
func (s *Subscription) group() string {
	if s.Shared {
		return s.Durable
	}
	return ""
}

// LinksChanged implements roaming.Sessions.
func (t *table) LinksChanged(peer message.BrokerID) {
	d := &t.directory
	t.relinked = t.rt.Mono()
	if t.rt.Stopping() || !d.active {
		return
	}
	d.holdDrops()
	d.reviewSoon(peer)
	if !t.network.IsNeighbour(peer) {
		d.lose(peer)
		return
	}
	d.holdUntilListed(peer)
	for _, id := range d.retiredPeers() { // peer may replace a retired broker, and get its messages
		t.adoptFrom(id)
	}
	if !d.relays && t.network.Neighbours() > 1 {
		d.relays = true
		t.network.TellAll(sessionMessage{List: &listMark{Relays: true}}.encode())
	}
	d.tellPeers()
	for _, l := range d.listingsOf(peer) { // before the neighbour delivers what was kept for it
		d.introduce(l)
	}
	// A link that ends may lose session messages, so the list is repeated on any parallel link.
	t.network.Tell(peer, sessionMessage{List: d.firstMark()}.encode())
	d.beginList(unsentList{peer, t.ClientIDs()})
}

func (d *directory) lose(peer message.BrokerID) {
	p := d.peers[peer]
	if p == nil {
		return
	}
	p.Lost = d.t.rt.Wall()
	d.putPeer(peer)
	p.endHold()
	if !d.t.outlivesBrokers() {
		return
	}
	d.t.rt.Soon(func() { // by then the peer's bridge has taken back the unconfirmed messages
		if d.isAbsent(peer) && !d.t.rt.Stopping() {
			d.t.seekSuccessors(peer)
		}
	})
}

// forget removes the listings of a neighbour whose subscriptions no longer move.
func (d *directory) forget(peer message.BrokerID) {
	if d.t.network.IsNeighbour(peer) { // it is still a neighbour over another link
		return
	}
	for _, l := range d.listingsOf(peer) {
		d.remove(l)
	}
}

func (d *directory) isAbsent(peer message.BrokerID) bool { return !d.t.network.IsNeighbour(peer) }

// retiredPeers returns the neighbours that will not return with their listed subscriptions.
func (d *directory) retiredPeers() (all []message.BrokerID) {
	for id, p := range d.peers {
		if len(p.listings) > 0 && d.isAbsent(id) && !d.t.network.IsKnown(id) {
			all = append(all, id)
		}
	}
	slices.Sort(all)
	return all
}

func (d *directory) listingsOf(peer message.BrokerID) []*listing {
	if d.peers[peer] == nil {
		return nil
	}
	return slices.SortedFunc(maps.Keys(d.peers[peer].listings), compareListings)
}

func compareListings(a, b *listing) int {
	return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Topic, b.Topic),
		cmp.Compare(a.Group, b.Group), cmp.Compare(a.peer, b.peer))
}

// keptClientIDs returns the sessions that absent neighbours have listed, with roamingClients.
func (d *directory) keptClientIDs() (all []string) {
	for id, p := range d.peers {
		if d.t.outlivesBrokers() && d.isAbsent(id) {
			for l := range p.listings {
				all = append(all, l.ClientID)
			}
		}
	}
	return all
}

func (d *directory) beginList(l unsentList) {
	i := slices.IndexFunc(d.lists, func(old unsentList) bool { return old.peer == l.peer })
	if i >= 0 {
		d.lists[i] = l
		return
	}
	d.lists = append(d.lists, l)
	d.sendSlice()
}

// sendSlice sends the listings of as many sessions as listSlice still allows. A short list must not
// wait for the pause after another neighbour's list: a broker's first subscription reaches the
// neighbours in these lists, and they need its name by the time that it is confirmed.
func (d *directory) sendSlice() {
	t := d.t
	isPausing := d.sliceUsed > 0
	for d.sliceUsed < listSlice && len(d.lists) > 0 {
		l := &d.lists[0]
		if !t.network.IsNeighbour(l.peer) {
			d.lists = slices.Delete(d.lists, 0, 1)
			continue
		}
		n := min(len(l.clientIDs), listSlice-d.sliceUsed)
		for _, id := range l.clientIDs[:n] {
			d.listSession(l.peer, t.byClientID[id])
		}
		d.sliceUsed += n
		l.clientIDs = l.clientIDs[n:]
		if len(l.clientIDs) == 0 {
			t.network.Tell(l.peer, sessionMessage{List: &listMark{Ends: true}}.encode())
			d.lists = slices.Delete(d.lists, 0, 1)
		}
	}
	if !isPausing && d.sliceUsed > 0 {
		t.rt.After(listPause, func() {
			d.sliceUsed = 0
			d.sendSlice()
		})
	}
}

// listSession sends a session's listings to a peer. s is nil if the session has ended meanwhile.
func (d *directory) listSession(peer message.BrokerID, s *session) {
	if s == nil || s.header.Pinned {
		return
	}
	for _, sub := range s.Subscriptions() {
		if sub.Durable != "" {
			d.t.network.Tell(peer, s.holdsMessage(sub), sub.Topic)
		}
	}
}

func (d *directory) peer(id message.BrokerID) *peerEntry {
	if d.peers[id] == nil {
		d.peers[id] = &peerEntry{hash: hashOfPeer(id), listings: map[*listing]bool{}}
	}
	return d.peers[id]
}

// onMessage handles a message with Holds, List or Synced, and reports whether it is valid.
func (d *directory) onMessage(m *sessionMessage, from roaming.Route) (valid bool) {
	switch {
	case len(from.Path) != 1:
		return false
	case d.t.rt.Stopping(): // the neighbour lists its sessions again after the start
	case m.List != nil:
		d.peer(from.Broker()).IsOneHop = !from.Allows(1)
		d.onMark(from.Broker(), from.Link, m.List)
	case m.Synced != 0:
		d.onSynced(from.Broker(), m.Synced)
	case !m.Holds.valid():
		return false
	default:
		d.onHolds(from.Broker(), m)
	}
	return true
}

// stripRun clears the fields of a list that only a broker with roamingClients uses.
func (m *sessionMessage) stripRun() {
	if m.List != nil {
		m.List.Run = 0
		m.List.Number = 0
	}
}

func (h *holds) valid() bool {
	return dest.CheckName(message.Destination{Kind: message.Topic, Name: h.Topic}) == nil &&
		h.ConnectTime.Valid() && h.Subscribed.Valid() && h.validForDevice()
}

func (h *holds) listed() roaming.ConnectTime {
	if h.Device.Filter != "" {
		return h.Device.Made
	}
	return cmp.Or(h.Announced, h.ConnectTime)
}

// isOfOtherList reports whether m begins or ends a list of sessions that a newer list has replaced.
// A neighbour begins a list on each new link, while the old list may still be on a parallel link.
func (p *peerEntry) isOfOtherList(m *listMark, link *channels.Link) bool {
	if m.Begins {
		// After an absence no list is current, so any list that begins is accepted.
		return p.Lost == 0 && m.Run == p.Run && m.Number < p.listNumber
	}
	return m.Ends && link != p.listLink
}

func (d *directory) onMark(peer message.BrokerID, link *channels.Link, m *listMark) {
	if !d.active {
		d.activate()
	}
	p := d.peer(peer)
	// Ignore a replaced list. Its end would remove listings that are valid, and their kept messages.
	if p.isOfOtherList(m, link) {
		if m.Begins { // the current list has already shown what the neighbour has forgotten
			p.endHold()
		}
		return
	}
	if p.Lost != 0 && !m.Ends { // any mark ends the absence, even one that precedes the list
		p.lastReached = d.t.rt.Wall() - d.sinceLost(p).Milliseconds()
	}
	if m.Begins {
		p.listNumber = m.Number
		p.listLink = link
		d.resetTaken(peer)
		d.adoptForgotten(peer, m)
	} else if m.Ends {
		p.listLink = nil
		p.lastReached = 0
	}
	p.isListing = m.Begins || (p.isListing && !m.Ends)
	if !m.Ends {
		p.Relays = p.Relays || m.Relays
		p.Lost = 0
		p.Name = d.t.network.Directory().Peer(peer).Name
		p.Outdated = false
		p.heard = true
		if m.Peers != nil && len(m.Peers) <= network.HubLinks {
			p.Peers = m.Peers
		}
		d.putPeer(peer)
	}
	var outdated []*listing
	for l, repeated := range p.listings {
		if m.Begins {
			p.listings[l] = false
		} else if m.Ends && !repeated && l.copy == nil && !d.isUndeliverable(l) {
			outdated = append(outdated, l)
		}
	}
	if m.Begins {
		outdated = d.ofReplacedPeers()
	}
	slices.SortFunc(outdated, compareListings)
	for _, l := range outdated {
		d.remove(l)
	}
}

// ofReplacedPeers returns the listings of neighbours that have returned with a new store, unless
// messages are kept for the listings. A neighbour without a store returns like that at each start.
func (d *directory) ofReplacedPeers() (all []*listing) {
	for _, id := range d.retiredPeers() {
		for l := range d.peers[id].listings {
			if len(d.keptFor(l)) == 0 {
				all = append(all, l)
			}
		}
	}
	return all
}

func (d *directory) onHolds(peer message.BrokerID, m *sessionMessage) {
	l := d.byClientID[m.ClientID][listingKey{peer, m.Holds.Topic, m.Holds.Group}]
	if l != nil && m.Holds.Gone && d.isUndeliverable(l) {
		return
	}
	if l != nil && (m.Holds.Gone || l.Login != m.Login) {
		d.remove(l)
		l = nil
	}
	// A subscription in a neighbour's full list predates the link, so any kept message may be for it.
	isOlder := d.peer(peer).isListing && m.Holds.Subscribed != 0 && (l == nil || l.Subscribed == 0)
	if l == nil {
		if m.Holds.Gone || d.count >= maxListings {
			return
		}
		l = &listing{ClientID: m.ClientID, Login: m.Login, holds: *m.Holds, After: d.t.rt.Sequence(),
			Listed: m.Holds.listed(), peer: peer, heardAt: d.t.rt.Mono()}
		d.add(l)
		d.putListing(l)
		defer d.introduceAll(l)
	}
	d.peer(peer).listings[l] = true
	l.claimedLogin = ""
	if isOlder {
		l.After = 0
	}
	if m.Holds.Left && !l.Left {
		l.leftAt = d.t.rt.Wall()
	}
	if l.holds != *m.Holds || l.Forgotten || isOlder {
		l.holds = *m.Holds
		l.Listed = l.listed()
		l.Forgotten = false
		l.Taken = false
		d.putListing(l)
	}
}

// isUndeliverable reports whether this broker keeps messages for a session that has left a
// neighbour, and has no link that forwards to that neighbour. That happens during a hand-over if
// connectors are one-way. The listing must then outlast its session, so that the successor gets the
// messages and the network durable subscription ends with the neighbour.
func (d *directory) isUndeliverable(l *listing) bool {
	return d.t.outlivesBrokers() && l.Left && !d.t.network.Forwards(l.peer) && len(d.keptFor(l)) > 0
}

func (d *directory) add(l *listing) {
	if d.byClientID[l.ClientID] == nil {
		d.byClientID[l.ClientID] = map[listingKey]*listing{}
	}
	d.byClientID[l.ClientID][l.key()] = l
	d.peer(l.peer).listings[l] = true
	d.count++
}

func (d *directory) remove(l *listing) {
	delete(d.byClientID[l.ClientID], l.key())
	if len(d.byClientID[l.ClientID]) == 0 {
		delete(d.byClientID, l.ClientID)
	}
	delete(d.peers[l.peer].listings, l)
	d.count--
	if d.t.rt.Persistent {
		d.t.journal.DeleteRecord(d.keyOf(l))
	}
}

func (d *directory) isListed(l *listing) bool { return d.byClientID[l.ClientID][l.key()] == l }

func (d *directory) knows(peer message.BrokerID) bool { return d.peers[peer] != nil }

// keptFor returns the network durable subscriptions that have the messages of a listing.
func (d *directory) keptFor(l *listing) (all []*dest.Durable) {
	name := d.peer(l.peer).Name
	mayBeReplaced := name != "" && d.mayContinue(l.peer) && !d.t.network.IsKnown(l.peer)
	for _, s := range d.t.networkDurablesOn(l.Topic) {
		if s.Metadata.Peer == l.peer || (mayBeReplaced && s.Metadata.PeerName == name) {
			all = append(all, s)
		}
	}
	return all
}

// absentHolds reports whether a neighbour that is away has a session.
func (d *directory) absentHolds(clientID, login string) bool {
	return len(d.absentListings(clientID, login)) > 0
}

// absentListings returns a session's listings from the neighbours that are away. A neighbour for
// which nothing is kept any more does not count: the operator has given it up.
func (d *directory) absentListings(clientID, login string) (all []*listing) {
	for _, l := range d.byClientID[clientID] {
		isAway := d.isAbsent(l.peer) && d.t.network.IsKnown(l.peer)
		if l.Login == login && isAway && len(d.keptFor(l)) > 0 {
			all = append(all, l)
		}
	}
	return all
}

// lostRelayWithin reports whether a neighbour that passes messages on has gone away within a time,
// and may return. A long absence does not count as retirement, because it proves nothing.
func (d *directory) lostRelayWithin(age time.Duration) bool {
	since := d.t.rt.Wall() - age.Milliseconds()
	for id, p := range d.peers {
		if p.Relays && p.Lost != 0 && p.Lost >= since && d.mayReturn(id) {
			return true
		}
	}
	return false
}

func (d *directory) mayReturn(peer message.BrokerID) bool {
	return d.t.network.IsKnown(peer) || d.t.network.Directory().Peer(peer).Cause == network.LongAway
}

// latest returns the listing of a session's latest subscription to a topic, or nil.
func (d *directory) latest(clientID, login, topic string) (found *listing) {
	if d.byClientID[clientID] == nil {
		return nil
	}
	for peer := range d.peers {
		l := d.byClientID[clientID][listingKey{peer, topic, ""}]
		if l == nil || l.Login != login {
			continue
		}
		// A stand-in has the connect time of the real session, so in a tie prefer one that has not left.
		if found == nil || l.ConnectTime > found.ConnectTime ||
			(l.ConnectTime == found.ConnectTime && found.Left) {
			found = l
		}
	}
	return found
}

func (d *directory) key(parts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return fmt.Sprintf("%s%x", d.t.records.directory, sum[:16])
}

func (l *listing) key() listingKey { return listingKey{l.peer, l.Topic, l.Group} }

func (d *directory) keyOf(l *listing) string {
	return d.key(string(l.peer), l.ClientID, l.Topic, l.Group)
}

func (d *directory) putListing(l *listing) {
	d.put(d.keyOf(l), directoryRecord{Peer: l.peer, Listing: l})
}

func (d *directory) putPeer(id message.BrokerID) {
	d.put(d.key(string(id)), directoryRecord{Peer: id, Entry: d.peers[id]})
}

func (d *directory) put(key string, r directoryRecord) {
	if d.t.rt.Persistent {
		r.Version = recordVersion
		r.IsOfFailover = d.t.needsProof()
		text, _ := json.Marshal(r) // these structs have only strings and numbers
		d.t.journal.PutRecord(key, text, nil)
	}
}

// restore reads the directory from a store's records. It drops what it cannot read, because the
// neighbours list their sessions again.
func (d *directory) restore(records []store.Record) {
	d.wasEmptied = !d.t.network.Directory().AnyCounts()
	for _, stored := range records {
		if !strings.HasPrefix(stored.Key, d.t.records.directory) {
			continue
		}
		var r directoryRecord
		switch {
		case json.Unmarshal(stored.Value, &r) != nil || r.Version != recordVersion,
			r.IsOfFailover != d.t.needsProof():
			d.t.journal.DeleteRecord(stored.Key)
		case r.Entry != nil:
			p := d.peer(r.Peer)
			p.Relays = r.Entry.Relays
			p.Name = r.Entry.Name
			p.Peers = r.Entry.Peers
			p.IsOneHop = r.Entry.IsOneHop
			p.Run = r.Entry.Run
			p.Synced = r.Entry.Synced
			p.Outdated = r.Entry.Outdated
			p.Lost = cmp.Or(r.Entry.Lost, d.t.rt.Wall())
		case r.Listing != nil:
			r.Listing.peer = r.Peer
			d.add(r.Listing)
		default:
			d.erased = r.Erased
			d.stored = r.Erased
			d.synced = r.Erased
		}
	}
	for _, id := range slices.Sorted(maps.Keys(d.peers)) {
		d.putPeer(id)
		d.active = true
		d.holdDrops()
		d.reviewSoon(id)
	}
}
