// Package channels lets the parts of the core exchange commands with the same parts of neighbouring
// Hopwire brokers. It owns the list of the links to those brokers, and the rules by which
// a broker acts as a hub or as a spoke ([Neighbours]).
//
// A part calls [Table.Handle] for each kind of its commands, and listens to Opened and Closed.
// Commands go in both directions, also on a one-way bridge. They are lost only when their link
// closes, and arrive in order unless their message.Order differs. Each part applies the link's
// terms and permissions itself.
//
// The package also answers these questions for all parts, so that none needs a rule of its own:
//
//	wait.go      How long do I wait for a peer's answer? See [Link.Await].
//	clock.go     Which of two events came later? See [Clock].
//	start.go     Have the peers returned since this broker started? See [Table.AwaitPeers].
//	direct.go    Do two neighbours hear each other without me? See [Table.AreDirect].
//	flood.go     To whom do I pass on a command for all brokers? See [Table.LeftOut].
//	distance.go  Do the TTLs let a message reach a broker? See [Distances.Hops].
//	reach.go     Do the permissions too? See [Link.Reaches].
package channels

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// Link is one connection to a peer. There may be several to the same peer.
type Link struct {
	*network.Channel
	// Permissions are those of the bridge's user on this broker.
	Permissions *access.Permissions
	// Trusted means that the peer is known to be a broker, or could do no more harm as one than as a
	// client. Any user who can log in may claim to be a peer, unless the broker has peerGroups.
	Trusted bool

	table   *Table
	lists   directLists
	leftOut []message.BrokerID // the result of LeftOut, or nil if it has to be computed
	kept    keptFloods
	reach   linkReach
	// isAlive is set by testForLife. It reports whether a byte has arrived since.
	isAlive func() bool
	liveness
}

// Independent is the order of a command that does not concern the messages on its link.
var Independent = message.Order{IsIndependent: true}

// Send queues a command, which may pass a large message. It does nothing on a closed link.
func (l *Link) Send(kind, body string) { l.SendInOrder(kind, body, Independent) }

// SendInOrder is Send for a command that must not pass some messages or responses.
func (l *Link) SendInOrder(kind, body string, order message.Order) {
	if !l.Closed {
		l.Out.Send(&message.ControlCommand{Command: network.Level4(kind, body), Order: order})
	}
}

// Handler handles a peer's command, and reports whether it is valid.
type Handler func(from *Link, body string) (valid bool)

// Table has the open links of one broker.
type Table struct {
	Neighbours
	Opened, Closed core.Listeners[*Link]
	Clock          *Clock
	Distances      *Distances
	// ListChanged is notified of a neighbour for which the result of Lists may have changed, and
	// Unlisted of a neighbour that this broker has taken off its own list.
	ListChanged, Unlisted core.Listeners[message.BrokerID]

	start          start
	direct         directLinks
	floods         floods
	byPeer         map[message.BrokerID][]*Link
	peerGroups     bool
	connectorUsers []string
	all            []*Link
	byChannel      map[*network.Channel]*Link
	handlers       map[string]Handler
}

// Config configures a Table.
type Config struct {
	// PeerGroups means that only the users of those groups may connect as peers.
	PeerGroups bool
	// ConnectorUsers are the users of this broker's own network connectors.
	ConnectorUsers []string
	// HubLinks is the result of Neighbours.HubLinks. Default network.HubLinks.
	HubLinks int
}

// New creates a table without links.
func New(rt *core.Runtime, j *journal.Journal, directory *peers.Directory, c Config) *Table {
	t := &Table{
		directory: directory, hubLinks: cmp.Or(c.HubLinks, network.HubLinks),
		bridges: linkCounts{}, hopwire: linkCounts{}, dynamic: linkCounts{},
		rt: rt, journal: j,
		Clock:          newClock(rt, j),
		peerGroups:     c.PeerGroups,
		connectorUsers: c.ConnectorUsers,
		byChannel:      map[*network.Channel]*Link{},
		byPeer:         map[message.BrokerID][]*Link{},
		handlers:       map[string]Handler{},
		direct: directLinks{senders: map[message.BrokerID]bool{},
			own: map[message.BrokerID]bool{}},
	}
	directory.SetClock(t.Clock.Millis)
	directory.NameReused.Add(t.testForLife)
	t.spreadNews()
	t.Handle(directCommand, t.onList)
	t.handleFloods()
	t.Distances = newDistances(t)
	return t
}

// Restore reads what earlier runs have stored. It must precede every reading of the clock.
func (t *Table) Restore(records []store.Record) {
	t.Neighbours.Restore(records)
	if i := slices.IndexFunc(records, func(r store.Record) bool { return r.Key == leadKey }); i >= 0 {
		t.Clock.restoreLead(records[i].Value)
	}
}

// CountBridge is Neighbours.CountBridge. A second peer, of any kind, makes the distances matter.
func (t *Table) CountBridge(peer message.BrokerID, name string, by int) {
	t.Neighbours.CountBridge(peer, name, by)
	t.Distances.askIfNeeded()
	t.Distances.Review()
}

// Handle registers the handler of a kind of command. kind is one word.
func (t *Table) Handle(kind string, h Handler) {
	t.handlers[kind] = h
}

// All returns the open links, oldest first. Later changes do not affect the result.
func (t *Table) All() []*Link { return slices.Clip(t.all) }

// To returns those of All that lead to one peer.
func (t *Table) To(peer message.BrokerID) []*Link { return slices.Clip(t.byPeer[peer]) }

// Find returns the open link of a channel, or nil.
func (t *Table) Find(c *network.Channel) *Link { return t.byChannel[c] }

// Open adds a link.
func (t *Table) Open(c *network.Channel, perms *access.Permissions) {
	t.countChannel(c, 1)
	l := &Link{Channel: c, Permissions: perms, Trusted: t.trusts(c, perms), table: t}
	if out, ok := c.Out.(network.InputWatcher); ok {
		l.heardBytes = out.WatchInput()
	}
	t.directory.ChannelOpened(c.Peer, c.PeerName, l.Trusted)
	t.all = append(t.all, l)
	t.byChannel[c] = l
	t.byPeer[c.Peer] = append(t.byPeer[c.Peer], l)
	t.reviewSender(c.Peer)
	t.checkStart()
	t.Opened.Notify(l)
	t.offerList(l)
	t.Clock.countLink(1)
}

// testForLife asks a peer for a keep-alive, because a new broker has linked under its name. The
// answer tells two brokers with one name from a broker that has died unnoticed and was rebuilt.
func (t *Table) testForLife(peer message.BrokerID) {
	for _, l := range t.byPeer[peer] {
		if out, ok := l.Out.(network.InputWatcher); ok {
			l.isAlive = out.WatchInput()
			l.Out.Send(&message.KeepAliveInfo{ResponseRequired: true})
		}
	}
}

// trusts returns the value of Link.Trusted.
func (t *Table) trusts(c *network.Channel, perms *access.Permissions) bool {
	return c.Dialled || t.TrustsLogin(perms)
}

// TrustsLogin returns Link.Trusted for a peer that has logged in with these permissions.
func (t *Table) TrustsLogin(perms *access.Permissions) bool {
	if t.peerGroups {
		return true
	}
	// Brokers whose clients roam have the same users, so this is the login of their bridges. A guest
	// has its name without any credentials.
	as := perms.Principal()
	if t.rt.Roaming && as != nil && !as.Guest && slices.Contains(t.connectorUsers, as.User) {
		return true
	}
	all := []string{">"}
	return perms.HasAll(access.Read, all) && perms.HasAll(access.Write, all)
}

// Close removes a link, if it is in the table.
func (t *Table) Close(c *network.Channel) {
	l := t.byChannel[c]
	if l == nil {
		return
	}
	i := slices.Index(t.all, l)
	t.all = slices.Concat(t.all[:i], t.all[i+1:])
	delete(t.byChannel, c)
	t.byPeer[c.Peer] = slices.DeleteFunc(slices.Clone(t.byPeer[c.Peer]), func(x *Link) bool {
		return x == l
	})
	if len(t.byPeer[c.Peer]) == 0 {
		delete(t.byPeer, c.Peer)
	}
	t.countChannel(c, -1)
	t.reviewSender(c.Peer)
	t.directory.ChannelClosed(c.Peer, l.isAlive != nil && !l.isAlive())
	t.Clock.countLink(-1)
	t.Closed.Notify(l)
	t.rt.Soon(l.abandonAll)
}

// Receive passes a command to its handler, and reports whether it is valid. A command of an unknown
// kind is ignored, so that later releases can add kinds.
func (t *Table) Receive(c *network.Channel, text string) (valid bool) {
	kind, body, ok := network.ParseLevel4(text)
	l, h := t.byChannel[c], t.handlers[kind]
	if l != nil {
		l.NoteCommand()
	}
	return ok && (l == nil || h == nil || h(l, body))
}
