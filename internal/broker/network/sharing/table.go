package sharing

import (
	"slices"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/sessions"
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
	Sessions  *sessions.Devices
	Channels  *channels.Table
}

// Table holds the groups of one broker.
type Table struct {
	Deps
	// advertises is false without advisorySupport. Peers then see no demand here, and no group.
	advertises bool

	byName  map[string]*group
	groups  []*group                // in creation order
	byTopic nameindex.Index[*group] // the groups that have a subscription
	// byJMS has the JMS groups that have a subscription. One name has several groups only while
	// brokers disagree about its topic or selector.
	byJMS    map[network.JMSSubscription][]*group
	created  uint64
	endsSeen map[string]bool // the ids of the unsubscribes that this broker has executed

	links   map[*channels.Link]*link
	greeted []*link                   // the links whose peers have sent kindHello, oldest first
	askAll  []*link                   // the greeted links whose peers want all groups: not spokes
	spokes  map[message.BrokerID]bool // the peers that are spokes

	started  time.Duration // when this broker started; monotonic
	answers  map[message.BrokerID]*answers
	rounds   uint64 // numbers the kindSettle commands that this broker sends
	consumed consumedSet
}

// New creates an empty table. Call it before the advisories listen to the consumers, so that a peer
// hears of a new group before it has demand for the group's topic.
func New(d Deps, advisorySupport bool) *Table {
	t := &Table{Deps: d, advertises: advisorySupport, byName: map[string]*group{},
		byJMS: map[network.JMSSubscription][]*group{},
		links: map[*channels.Link]*link{}, spokes: map[message.BrokerID]bool{},
		started: d.Runtime.Mono(), answers: map[message.BrokerID]*answers{}}
	d.Consumers.Events.Opened.Add(t.memberConnected)
	d.Consumers.Events.Closed.Add(t.memberDisconnected)
	d.Consumers.Events.MemberCredited.Add(t.memberCredited)
	d.Dests.Events.Unsubscribed.Add(t.subscriptionRemoved)
	d.Channels.Directory().Retired.Add(t.peerRetired)
	d.Channels.Directory().Forgotten.Add(t.peerRetired)
	d.Sessions.GroupChanged.Add(func(name string) {
		if g := t.byName[name]; g != nil && g.sub != nil {
			g.changed()
		}
	})
	d.Sessions.MemberAdopted.Add(t.memberAdopted)
	if advisorySupport {
		t.listenToLinks()
	} else {
		t.answerQueriesOnly()
	}
	return t
}

func (t *Table) group(name string) *group {
	g := t.byName[name]
	if g == nil {
		t.created++
		g = &group{t: t, name: name, jms: network.JMSSubscriptionOf(name), number: t.created,
			sentRoutes: map[*link]string{}}
		t.byName[name] = g
		t.groups = append(t.groups, g)
	}
	return g
}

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
	g.replaceOthers(c.Conn().Permissions)
	g.changed()
}

// memberAdopted handles a member of MQTT whose session has come here without its client.
func (t *Table) memberAdopted(sub *sessions.Subscription) {
	g := t.group(sub.Durable)
	if g.sub == nil {
		g.createFor(&routesCommand{Topic: sub.Topic}) // only a selector can make it fail
	}
	g.setRemote(false)
	g.changed()
}

// memberCredited widens the window of an AMQP member. The member's credit does not depend on
// acknowledgements, so it may hold many more messages than it asks for at a time.
func (t *Table) memberCredited(c *consumer.Consumer) {
	g := t.groupOf(c.Durable())
	if g != nil && g.members.widen(c, int(c.Stats().InFlight)+c.FreeSlots()) {
		g.changed()
	}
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
			g.sendChangedRoutes()
			g.askAgain()
			g.dropIfUnused()
		})
	}
	if s.Metadata.Peer == "" {
		return
	}
	// The peer's network durable subscription is gone, so the peer's members are not expected back.
	for _, g := range nameindex.Overlapping(&t.byTopic, s.Dest.Name.Split()...) {
		if !policy.Overlap(g.topic(), s.Dest.Name) {
			continue
		}
		dropped := g.dropRoutes(func(mr *memberRoutes) bool {
			return mr.link == nil && mr.PeerName == s.Metadata.PeerName
		})
		if dropped {
			g.updateSoon()
		}
	}
}

// group is one shared subscription. sub is nil if the group exists only because a spoke asked.
type group struct {
	t      *Table
	name   string
	jms    network.JMSSubscription // "" for a group of MQTT
	number uint64
	sub    *dest.Durable

	members    members
	advertised []*memberRoutes // the routes that each peer has advertised, oldest first
	routes     []path          // the best advertised route to each broker, best first
	shorter    []route         // shorter but worse routes, which are only advertised onward
	lenders    []*lender
	loans      borrowed
	doubts     doubts
	// cautiousUntil is when the lenders' limits after a returned loan end. A new lender inherits it.
	cautiousUntil time.Duration

	askers     []*link          // the links that have asked for this group by name
	sentRoutes map[*link]string // the last routesCommand on each link, unless that was empty
	pending    bool             // an update is scheduled
}

// Number implements lists.Numbered.
func (g *group) Number() uint64 { return g.number }

func (g *group) topic() message.Destination { return g.sub.Dest.Name }

// setSubscription sets sub, which may be nil, and keeps the table's indexes up to date.
func (g *group) setSubscription(s *dest.Durable) {
	if g.sub != nil {
		for _, name := range g.topic().Split() {
			nameindex.Remove(&g.t.byTopic, name, g)
		}
		g.t.byJMS[g.jms] = lists.Without(g.t.byJMS[g.jms], g)
		if len(g.t.byJMS[g.jms]) == 0 {
			delete(g.t.byJMS, g.jms)
		}
	}
	g.sub = s
	if s != nil {
		for _, name := range g.topic().Split() {
			nameindex.Add(&g.t.byTopic, name, g)
		}
		if g.jms != "" {
			g.t.byJMS[g.jms] = append(g.t.byJMS[g.jms], g)
		}
	}
}

func (g *group) adopt(s *dest.Durable) {
	g.setSubscription(s)
	if g.needsAsking() {
		g.askAgain()
	}
}

// needsAsking reports whether this is a spoke, which gets the group's routes only on request.
func (g *group) needsAsking() bool { return g.jms == "" && !g.t.Channels.NeedsAllGroups() }

// isHere reports whether the group has a member on this broker, connected or not. For a durable
// group of JMS, a member that has left counts until the group is unsubscribed.
func (g *group) isHere() bool {
	if g.sub.Remote {
		return false
	}
	return g.sub.Consumer != nil || g.jms.IsDurable() || g.t.Sessions.HasGroup(g.name)
}

// hasEnded reports whether the group has no member on any broker that this one knows of.
func (g *group) hasEnded() bool { return len(g.advertised) == 0 && !g.isHere() }

// changed updates the group's routes at once if the group begins or ends, and otherwise soon.
func (g *group) changed() {
	alone := len(g.t.links) == 0 && len(g.advertised) == 0
	begins := len(g.routes) == 0 && len(g.sentRoutes) == 0
	switch {
	case alone && g.isHere(): // there is nobody to lend to or to inform
	case begins || g.hasEnded():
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

// update applies the member routes and the local members to the lenders, and informs the peers.
func (g *group) update() {
	if g.sub == nil || g.t.Runtime.Stopping() {
		return
	}
	if s := g.sub; g.hasEnded() {
		g.release()
		s.Remove(message.Unsubscribed, "has ended with the last of its members")
		g.t.Dests.SpaceFreed()
	} else {
		g.chooseRoutes()
		g.updateLenders()
		g.returnUnwanted()
	}
	g.sendChangedRoutes()
	g.dropIfUnused()
}

// release detaches the group from its durable subscription, which is removed or about to be.
func (g *group) release() {
	if g.sub == nil {
		return
	}
	g.returnAll()
	g.dropDoubts()
	g.dropRoutes(func(*memberRoutes) bool { return true })
	g.chooseRoutes()
	g.updateLenders()
	if g.sub.Remote && g.t.Runtime.Persistent { // Remote stays set, so no removal is advertised
		g.t.Journal.DeleteRecord(g.key())
	}
	g.setSubscription(nil)
	g.members = members{}
	if g.needsAsking() {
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
	m := member{window: max(1, c.Prefetch()), reads: c.Conn().Permissions.Readable(topic)}
	x.all[c] = m
	x.window += m.window
	for _, name := range m.reads {
		x.reads[name]++
	}
}

// widen raises a member's window to at least n, and reports whether that changes it. It adds a
// quarter, so that a growing window is seldom advertised.
func (x *members) widen(c *consumer.Consumer, n int) bool {
	m, ok := x.all[c]
	if !ok || min(n, maxWindow) <= m.window {
		return false
	}
	wider := min(n+n/4, maxWindow)
	x.window += wider - m.window
	m.window = wider
	x.all[c] = m
	return true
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

// dropRoutes removes the member routes that match, and reports whether there were any.
func (g *group) dropRoutes(match func(*memberRoutes) bool) bool {
	before := len(g.advertised)
	g.advertised = slices.DeleteFunc(g.advertised, func(mr *memberRoutes) bool {
		if !match(mr) {
			return false
		}
		g.erase(mr)
		return true
	})
	return len(g.advertised) < before
}
