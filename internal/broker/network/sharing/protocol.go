package sharing

import (
	"encoding/json"
	"slices"
	"unicode/utf8"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/selector"
	"hopwire/internal/store"
)

// The side of a link that forwards messages sends the first three commands, and receives the
// others.
const (
	// kindHello carries the sender's role: roleSpoke, or roleOther, which asks for the routes of every
	// group. Even a spoke is sent all JMS groups, because its clients may unsubscribe any of them.
	kindHello = "share-hello"
	// kindAsk carries the name of a group. It is answered with kindRoutes, even if there is no route,
	// and subscribes to later changes of the group's routes until kindForget.
	kindAsk    = "share-ask"
	kindForget = "share-forget"
	// kindRoutes carries a routesCommand, which replaces the previous routes of its group.
	kindRoutes = "share-offer"
	// kindEnd carries an endCommand, which unsubscribes a durable JMS group.
	kindEnd = "share-end"

	roleSpoke, roleOther = "spoke", "other"
)

const (
	maxGroupsPerLink = 10_000
	maxNameBytes     = 4096
	// maxCommandBytes fits a ControlCommand in any encoding. Routes that exceed it are left out.
	maxCommandBytes = 40_000
)

type routesCommand struct {
	Group    string            `json:"group"`
	Topic    string            `json:"topic,omitempty"`
	Selector string            `json:"selector,omitempty"`
	Routes   []json.RawMessage `json:"routes,omitempty"`
}

// link is a channel to a peer that is not a static bridge.
type link struct {
	*channels.Link
	asked  int // the number of groups that the peer has requested with kindAsk
	groups int // the number of groups for which the peer has advertised routes
	// hasSpoken means that the peer has sent a command of this package, and so has accepted the link.
	hasSpoken bool
	direct    []message.BrokerID // the other neighbours with which the peer is directly linked

	batches []*batch // queries and answers about loans that are not sent yet
	settle  string   // the number of the peer's kindSettle that waits for the disk, or ""
}

func (t *Table) findLink(match func(*link) bool) *link {
	for _, c := range t.Channels.All() {
		if l := t.links[c]; l != nil && match(l) {
			return l
		}
	}
	return nil
}

func (t *Table) listenToLinks() {
	t.Channels.Opened.Add(t.linkOpened)
	t.Channels.Closed.Add(t.linkClosed)
	t.Channels.ListChanged.Add(t.reviewRoutes)
	handle := func(kind string, h func(*link, string) bool) {
		t.Channels.Handle(kind, func(from *channels.Link, body string) bool {
			l := t.links[from]
			if l == nil { // a static bridge
				return true
			}
			l.hasSpoken = true
			return len(body) <= maxCommandBytes && h(l, body)
		})
	}
	handle(kindHello, t.onHello)
	handle(kindAsk, t.onAsk)
	handle(kindForget, t.onForget)
	handle(kindRoutes, t.onRoutes)
	handle(kindEnd, t.onEnd)
	handle(kindQuery, t.onQuery)
	handle(kindConsumed, func(l *link, body string) bool { return t.onReply(l, body, true) })
	handle(kindReturned, func(l *link, body string) bool { return t.onReply(l, body, false) })
	handle(kindSettle, t.onSettle)
	handle(kindSettled, t.onSettled)
}

// notePeer tells the first peer that this broker is no spoke any more, when a second peer appears.
func (t *Table) notePeer(id message.BrokerID) {
	if t.Channels.NoteGroupPeer(id) {
		t.sendToFeeders(kindHello, roleOther)
	}
}

// sendToFeeders sends a command on each link over which this broker forwards.
func (t *Table) sendToFeeders(kind, body string) {
	for _, c := range t.Channels.All() {
		if l := t.links[c]; l != nil && l.Forwards && (kind == kindHello || validName(body)) {
			c.Send(kind, body)
		}
	}
}

// askAgain makes the peers send their member routes for the group again.
func (g *group) askAgain() { g.t.sendToFeeders(kindAsk, g.name) }

func (t *Table) linkOpened(c *channels.Link) {
	if c.Terms.StaticBridge {
		return
	}
	t.notePeer(c.Peer)
	l := &link{Link: c}
	t.links[c] = l
	if c.Receives {
		t.doubtAnswers(c.Peer) // the new link may replace one that has broken unnoticed
	}
	if !c.Forwards {
		return
	}
	if t.Channels.NeedsAllGroups() {
		c.Send(kindHello, roleOther)
	} else {
		c.Send(kindHello, roleSpoke)
	}
	// Only the answer to kindAsk shows that a group has ended while the link was down.
	fromPeer := func(mr *memberRoutes) bool { return mr.PeerName == c.PeerName }
	for _, g := range t.groups {
		if g.sub == nil || !validName(g.name) {
			continue
		}
		g.askReturningPeer(l)
		if g.needsAsking() || slices.ContainsFunc(g.advertised, fromPeer) {
			c.Send(kindAsk, g.name)
		}
	}
}

func (t *Table) linkClosed(c *channels.Link) {
	l := t.links[c]
	if l == nil {
		return
	}
	delete(t.links, c)
	if !t.Channels.HasDynamic(c.Peer) {
		delete(t.spokes, c.Peer)
	}
	if c.Receives {
		t.doubtAnswers(c.Peer)
	}
	lists.Remove(&t.greeted, l)
	lists.Remove(&t.askAll, l)
	for _, g := range slices.Clone(t.groups) {
		delete(g.sentRoutes, l)
		lists.Remove(&g.askers, l)
		g.abandonLoans(l)
		for _, mr := range g.advertised {
			if mr.link == l {
				mr.link = nil
				g.updateSoon()
			}
		}
		g.dropIfUnused()
	}
}

func validName(group string) bool {
	return len(group) <= maxNameBytes && utf8.ValidString(group) &&
		network.IsGroup(network.DurableKey{ClientID: message.SharedClientID, Name: group})
}

func (t *Table) onHello(l *link, role string) bool {
	isSpoke := role == roleSpoke
	if !l.Receives || (!isSpoke && role != roleOther) {
		return false
	}
	l.NotePeerRole(isSpoke)
	if isSpoke {
		t.spokes[l.Peer] = true
	} else {
		delete(t.spokes, l.Peer)
	}
	// A spoke that gets a second peer sends kindHello again.
	isNew := !slices.Contains(t.greeted, l)
	if isNew {
		t.greeted = append(t.greeted, l)
	}
	wantsAll := !isSpoke && !slices.Contains(t.askAll, l)
	if wantsAll {
		t.askAll = append(t.askAll, l)
	}
	for _, g := range t.groups {
		switch {
		case wantsAll:
			g.sendRoutes(l, new(g.outlook()), false)
		case isNew && g.jms != "":
			g.answer(l)
		}
	}
	return true
}

func (t *Table) onAsk(l *link, name string) bool {
	if !l.Receives || !validName(name) {
		return false
	}
	g := t.group(name)
	defer g.dropIfUnused()
	hearsOfIt := g.jms != "" || slices.Contains(t.askAll, l) || slices.Contains(g.askers, l)
	if !hearsOfIt {
		if l.asked == maxGroupsPerLink {
			return false
		}
		l.asked++
		g.askers = append(g.askers, l)
	}
	g.answer(l)
	return true
}

// answer sends the group's member routes on a link, even if they are empty or unchanged.
func (g *group) answer(l *link) {
	if len(g.routes) <= manyRoutes {
		g.sendRoutes(l, new(g.outlook()), true)
		return
	}
	// Let the next update answer all spokes together. "?" differs from every command, so it will send.
	g.sentRoutes[l] = "?"
	g.updateSoon()
}

// manyRoutes is the number of routes above which a kindAsk waits for the group's next update.
const manyRoutes = 16

func (t *Table) onForget(l *link, name string) bool {
	if g := t.byName[name]; g != nil && slices.Contains(g.askers, l) {
		l.asked--
		lists.Remove(&g.askers, l)
		delete(g.sentRoutes, l)
		g.dropIfUnused()
	}
	return true
}

// sendChangedRoutes sends the member routes, where they have changed, to the peers that want them.
func (g *group) sendChangedRoutes() {
	audience := g.t.greeted
	if g.jms == "" {
		audience = slices.Concat(g.t.askAll, g.askers)
	}
	if len(audience) == 0 {
		return
	}
	o := g.outlook()
	for _, l := range audience {
		g.sendRoutes(l, &o, false)
	}
}

// isVisibleOn reports whether a peer may hear of the group: its user may read the advisories of the
// group's consumers, and send the group's messages.
func (g *group) isVisibleOn(l *link) bool {
	if g.sub == nil || l.Terms.Excluded.Covers(g.topic()) {
		return false
	}
	return l.Permissions.Has(access.Write, g.topic()) &&
		l.Permissions.Has(access.Read, dest.ConsumerAdvisory(g.topic()))
}

// sendRoutes sends the member routes on a link if they have changed, or if always is set.
func (g *group) sendRoutes(l *link, o *outlook, always bool) {
	if !validName(g.name) {
		return
	}
	last, text := g.sentRoutes[l], g.commandFor(l, o, always)
	changed := text != last
	if text == "" {
		delete(g.sentRoutes, l)
		text = string(encode(routesCommand{Group: g.name}))
	} else {
		g.sentRoutes[l] = text
	}
	if always || changed {
		l.Send(kindRoutes, text)
	}
}

// commandFor returns the encoded routesCommand for a link, or "" if it would have no route.
func (g *group) commandFor(l *link, o *outlook, isAsked bool) string {
	if !g.isVisibleOn(l) {
		return ""
	}
	c := routesCommand{Group: g.name, Topic: g.topic().Name, Selector: g.sub.Dest.Record.Selector}
	size := len(encode(c)) + len(`,"routes":[]`)
	for _, r := range g.withoutDetours(l, o.routesFor(l.Peer, g.t.spokes[l.Peer]), isAsked) {
		text := encode(r)
		size += len(text) + 1
		if size > maxCommandBytes {
			break
		}
		c.Routes = append(c.Routes, text)
	}
	if len(c.Routes) == 0 {
		return ""
	}
	return string(encode(c))
}

// withoutDetours leaves out the routes that a link's peer gets directly from their next broker, or
// would not admit.
func (g *group) withoutDetours(l *link, routes []route, isAsked bool) []route {
	if !l.Terms.Routed && l.Terms.ConsumerTTL == 1 {
		return slices.DeleteFunc(routes, func(r route) bool { return len(r.Path) > 1 })
	}
	isDetour := func(r route) bool {
		return len(r.Path) > 1 && slices.Contains(l.direct, r.Path[len(r.Path)-2])
	}
	needed := slices.DeleteFunc(slices.Clone(routes), isDetour)
	mayHaveRoutes := isAsked || g.sentRoutes[l] != ""
	if len(needed) > 0 || !mayHaveRoutes {
		return needed
	}
	// An empty list could arrive before the direct routes, and the peer would then delete the group's
	// messages. Sending the routes without windows prevents that, and they seldom change.
	for i := range routes {
		routes[i].dropWindow()
	}
	return routes
}

// reviewRoutes is called when a neighbour's direct links may have changed. If the neighbour has
// lost a link, it is sent the member routes at once. They then precede any broadcast (package
// roaming) that is repeated around the lost link.
func (t *Table) reviewRoutes(message.BrokerID) {
	// Without roamingClients a new member does not wait for a stalled link, so no route is left out.
	if !t.Runtime.Roaming {
		return
	}
	for _, l := range t.askAll {
		before := l.direct
		l.direct = t.Channels.LeftOut(l.Link)
		hasLost := slices.ContainsFunc(before, func(peer message.BrokerID) bool {
			return !slices.Contains(l.direct, peer)
		})
		if !hasLost || t.Runtime.Stopping() {
			continue
		}
		for _, g := range t.groups {
			if len(g.routes) > 0 {
				g.sendRoutes(l, new(g.outlook()), false)
			}
		}
	}
}

type encodable interface {
	routesCommand | endCommand | keysCommand | route | record | consumedRecord
}

func encode[T encodable](v T) []byte {
	text, _ := json.Marshal(v) // strings and numbers cannot fail
	return text
}

func (t *Table) onRoutes(l *link, body string) bool {
	var c routesCommand
	if !l.Forwards || json.Unmarshal([]byte(body), &c) != nil || !validName(c.Group) {
		return false
	}
	routes, valid := l.admitAll(&c, t.Runtime.ID)
	if !valid {
		return false
	}
	g := t.group(c.Group)
	defer g.dropIfUnused()
	if g.sub == nil {
		if len(routes) == 0 {
			return true
		}
		if l.groups >= maxGroupsPerLink {
			return false
		}
		if !g.createFor(&c) {
			return true
		}
	}
	// In MQTT, one name has two topics if only one of the brokers makes them virtual. These are
	// different groups.
	if g.topic() != topicNamed(c.Topic) || g.sub.Dest.Record.Selector != c.Selector {
		routes = nil
	}
	g.setRoutes(l, routes)
	g.changed()
	return true
}

// admitAll returns the routes in a command that the link may carry.
func (l *link) admitAll(c *routesCommand, here message.BrokerID) (routes []route, valid bool) {
	if len(c.Routes) == 0 {
		return nil, true
	}
	topic := topicNamed(c.Topic)
	if dest.CheckName(topic) != nil || topic.IsComposite() || topic.IsAdvisory() {
		return nil, false
	}
	// A peer must not give a group of JMS a selector that its members have not asked for.
	id := network.JMSSubscriptionOf(c.Group)
	if id != "" && c.Group != id.GroupName(topic, c.Selector) {
		return nil, false
	}
	for _, text := range c.Routes {
		var sent route
		if json.Unmarshal(text, &sent) != nil || !sent.valid(l.Peer) {
			return nil, false
		}
		if r, ok := l.admit(sent, topic, here); ok && l.Lender.Follows(topic) {
			routes = append(routes, r)
		}
	}
	return routes, id != "" || c.Selector == ""
}

// createFor creates the group's subscription for members on other brokers. It fails if this release
// cannot parse the selector. The messages then reach those brokers by network durables.
func (g *group) createFor(c *routesCommand) bool {
	sel, err := selector.Parse(c.Selector)
	if err != nil {
		return false
	}
	record := store.Subscription{ClientID: message.SharedClientID, Name: g.name, Selector: c.Selector}
	g.adopt(g.t.Dests.CreateSelective(topicNamed(c.Topic), record, sel))
	g.setRemote(true)
	return true
}
