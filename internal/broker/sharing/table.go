package sharing

import (
	"slices"
	"time"

	"hopwire/internal/broker/channels"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/mqttsession"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// Deps are the parts of the core that a Table uses.
type Deps struct {
	Runtime   *core.Runtime
	Journal   *journal.Journal
	Dests     *dest.Registry
	Consumers *consumer.Manager
	Ingress   *ingress.Ingress
	Sessions  *mqttsession.Table
	Channels  *channels.Table
}

// Table holds the groups of one broker.
type Table struct {
	Deps
	// advertises is false without advisorySupport. Peers then see no demand here, and no group.
	advertises bool

	byName  map[string]*group
	groups  []*group                // in creation order
	byTopic nameindex.Index[*group] // those that have a subscription
	created uint64

	links  map[*channels.Link]*link
	askAll []*link                   // those whose peers have asked for every group, oldest first
	spokes map[message.BrokerID]bool // the peers that are spokes
}

// New creates an empty table. Call it before the advisories listen to the consumers, so that a peer
// hears of a new group before it has demand for the group's topic.
func New(d Deps, advisorySupport bool) *Table {
	t := &Table{Deps: d, advertises: advisorySupport, byName: map[string]*group{},
		links: map[*channels.Link]*link{}, spokes: map[message.BrokerID]bool{}}
	d.Consumers.Events.Opened.Add(t.memberConnected)
	d.Consumers.Events.Closed.Add(t.memberDisconnected)
	d.Dests.Events.Unsubscribed.Add(t.subscriptionRemoved)
	d.Sessions.GroupChanged.Add(func(name string) {
		if g := t.byName[name]; g != nil && g.sub != nil {
			g.changed()
		}
	})
	if advisorySupport {
		t.listenToLinks()
	}
	return t
}

// group returns the state for a name, and creates it if necessary.
func (t *Table) group(name string) *group {
	g := t.byName[name]
	if g == nil {
		t.created++
		g = &group{t: t, name: name, number: t.created, told: map[*link]string{}}
		t.byName[name], t.groups = g, append(t.groups, g)
	}
	return g
}

// groupOf returns the group that a durable subscription belongs to, or nil.
func (t *Table) groupOf(s *dest.Durable) *group {
	if g := t.byName[s.Key.Name]; g != nil && g.sub == s {
		return g
	}
	return nil
}

func (t *Table) memberConnected(c *consumer.Consumer) {
	s := c.Durable()
	if s == nil || !network.IsGroup(s.Key) {
		return
	}
	g := t.group(s.Key.Name)
	if g.sub != s {
		g.release() // the member has replaced a subscription to another topic
		g.adopt(s)
	}
	g.setRemote(false)
	g.members.add(c, s.Dest.Name)
	g.changed()
}

func (t *Table) memberDisconnected(c *consumer.Consumer) {
	if c.Durable() == nil {
		return
	}
	if g := t.groupOf(c.Durable()); g != nil {
		g.members.remove(c)
		g.returnUnwanted()
		g.changed()
	}
}

// subscriptionRemoved handles a removal by an operator or by offlineDurableSubscriberTimeout.
func (t *Table) subscriptionRemoved(s *dest.Durable) {
	if g := t.groupOf(s); g != nil {
		g.release()
		t.Runtime.Soon(func() { // the caller may be iterating over the subscriptions
			g.tell()
			g.askAgain()
			g.dropIfUnused()
		})
	}
	if s.Metadata.Peer == "" {
		return
	}
	// A peer for which nothing is kept any more is not expected back with its members.
	for _, g := range t.byTopic.Overlapping(s.Dest.Name.Split()...) {
		if policy.Overlap(g.topic(), s.Dest.Name) && g.dropOffers(func(o *offer) bool {
			return o.link == nil && o.PeerName == s.Metadata.PeerName
		}) {
			g.updateSoon()
		}
	}
}

// group is one shared subscription. It exists without sub while a spoke has asked for it.
type group struct {
	t      *Table
	name   string
	number uint64
	sub    *dest.Durable

	members members
	offers  []*offer // oldest first
	routes  []path   // the best of the offers, nearest first
	lenders []*lender
	loans   borrowed

	askers  []*link          // the links that have asked for this group by name
	told    map[*link]string // the last offer on each link, unless that was empty
	pending bool             // an update is scheduled
}

// Number implements lists.Numbered.
func (g *group) Number() uint64 { return g.number }

func (g *group) topic() message.Destination { return g.sub.Dest.Name }

// setSubscription sets sub, which may be nil, and keeps Table.byTopic up to date.
func (g *group) setSubscription(s *dest.Durable) {
	if g.sub != nil {
		for _, name := range g.topic().Split() {
			g.t.byTopic.Remove(name, g)
		}
	}
	g.sub = s
	if s != nil {
		for _, name := range g.topic().Split() {
			g.t.byTopic.Add(name, g)
		}
	}
}

func (g *group) adopt(s *dest.Durable) {
	g.setSubscription(s)
	if !g.t.Channels.NeedsAllGroups() {
		g.askAgain()
	}
}

// isHere reports whether the group has a member on this broker, connected or not.
func (g *group) isHere() bool {
	return !g.sub.Remote && (g.sub.Consumer != nil || g.t.Sessions.HasGroup(g.name))
}

// changed updates the group at once if it begins or ends, and otherwise soon.
func (g *group) changed() {
	switch {
	case len(g.t.links) == 0 && len(g.offers) == 0 && g.isHere():
	case len(g.routes) == 0 && len(g.told) == 0, len(g.offers) == 0 && !g.isHere():
		g.update()
	default:
		g.updateSoon()
	}
}

// An update examines all routes of a group, so a hub collects changes for longer.
const (
	updateDelay        = 2 * time.Millisecond
	updateDelayPerLink = 100 * time.Microsecond
)

func (g *group) updateSoon() {
	if g.pending {
		return
	}
	g.pending = true
	g.t.Runtime.After(updateDelay+updateDelayPerLink*time.Duration(len(g.t.links)), func() {
		g.pending = false
		g.update()
	})
}

// update applies the offers and the members to the lenders and to this broker's own offers.
func (g *group) update() {
	if g.sub == nil || g.t.Runtime.Stopping() {
		return
	}
	if s := g.sub; len(g.offers) == 0 && !g.isHere() {
		g.release()
		s.Remove(message.Unsubscribed, "has ended with the last of its MQTT sessions")
		g.t.Dests.SpaceFreed()
	} else {
		g.chooseRoutes()
		g.updateLenders()
		g.returnUnwanted()
	}
	g.tell()
	g.dropIfUnused()
}

// release forgets the subscription, which is removed or about to be.
func (g *group) release() {
	if g.sub == nil {
		return
	}
	g.returnAll()
	g.dropOffers(func(*offer) bool { return true })
	g.routes = nil
	g.updateLenders()
	g.setRemote(false)
	g.setSubscription(nil)
	g.members = members{}
	if !g.t.Channels.NeedsAllGroups() {
		g.t.sendToFeeders(kindForget, g.name)
	}
}

func (g *group) dropIfUnused() {
	if g.sub == nil && len(g.askers) == 0 && g.t.byName[g.name] == g {
		delete(g.t.byName, g.name)
		lists.Delete(&g.t.groups, g)
	}
}

// members are the connected members of a group on this broker.
type members struct {
	all    map[*consumer.Consumer]member
	window int
	reads  map[string]int // counts the members by the names and patterns that they may read
}

type member struct {
	window int
	reads  []string
}

func (x *members) add(c *consumer.Consumer, topic message.Destination) {
	if x.all == nil {
		x.all, x.reads = map[*consumer.Consumer]member{}, map[string]int{}
	}
	m := member{window: max(1, c.Prefetch()), reads: c.Conn().Rights.Readable(topic)}
	x.all[c] = m
	x.window += m.window
	for _, name := range m.reads {
		x.reads[name]++
	}
}

func (x *members) remove(c *consumer.Consumer) {
	m := x.all[c]
	delete(x.all, c)
	x.window -= m.window
	for _, name := range m.reads {
		x.reads[name]--
		if x.reads[name] == 0 {
			delete(x.reads, name)
		}
	}
}

// dropOffers removes the offers that match, and reports whether there were any.
func (g *group) dropOffers(match func(*offer) bool) bool {
	before := len(g.offers)
	g.offers = slices.DeleteFunc(g.offers, func(o *offer) bool {
		if !match(o) {
			return false
		}
		g.erase(o)
		return true
	})
	return len(g.offers) < before
}
