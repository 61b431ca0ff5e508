package sharing

import (
	"encoding/json"
	"slices"
	"unicode/utf8"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/channels"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// The side of a link that forwards messages sends the first three commands, and gets the last.
const (
	// kindHello has roleSpoke, or roleOther, which asks for every group.
	kindHello = "share-hello"
	// kindAsk has the name of a group. It is answered with an offer, even an empty one, and asks for
	// all later changes until kindForget.
	kindAsk    = "share-ask"
	kindForget = "share-forget"
	// kindOffer has an offerCommand, which replaces the last one for its group.
	kindOffer = "share-offer"

	roleSpoke, roleOther = "spoke", "other"
)

// Limits of what a peer may send.
const (
	maxGroupsPerLink = 10_000
	maxNameBytes     = 4096
	// maxOfferBytes fits a ControlCommand whatever its characters. The farthest routes are left out.
	maxOfferBytes = 40_000
)

type offerCommand struct {
	Group  string            `json:"group"`
	Topic  string            `json:"topic,omitempty"`
	Routes []json.RawMessage `json:"routes,omitempty"`
}

// link is a channel to a peer that is not a static bridge.
type link struct {
	*channels.Link
	asked   int // the number of groups of which it is an asker
	offered int // the number of groups for which it has an offer
}

func (t *Table) listenToLinks() {
	t.Channels.Opened.Add(t.linkOpened)
	t.Channels.Closed.Add(t.linkClosed)
	handle := func(kind string, h func(*link, string) bool) {
		t.Channels.Handle(kind, func(from *channels.Link, body string) bool {
			l := t.links[from]
			return l == nil || len(body) <= maxOfferBytes && h(l, body)
		})
	}
	handle(kindHello, t.onHello)
	handle(kindAsk, t.onAsk)
	handle(kindForget, t.onForget)
	handle(kindOffer, t.onOffer)
}

// notePeer tells the first peer when the broker gets a second one.
func (t *Table) notePeer(id message.BrokerID) {
	if t.Channels.NoteGroupPeer(id) {
		t.sendToFeeders(kindHello, roleOther)
	}
}

// sendToFeeders sends a command on each link over which this broker forwards.
func (t *Table) sendToFeeders(kind, body string) {
	for _, c := range t.Channels.All() {
		if t.links[c] != nil && c.Forwards && (kind == kindHello || validName(body)) {
			c.Send(kind, body)
		}
	}
}

// askAgain makes the peers repeat their offers for the group.
func (g *group) askAgain() { g.t.sendToFeeders(kindAsk, g.name) }

func (t *Table) linkOpened(c *channels.Link) {
	if c.Terms.StaticBridge {
		return
	}
	t.notePeer(c.Peer)
	t.links[c] = &link{Link: c}
	if !c.Forwards {
		return
	}
	needsAll := t.Channels.NeedsAllGroups()
	if needsAll {
		c.Send(kindHello, roleOther)
	} else {
		c.Send(kindHello, roleSpoke)
	}
	// Only an answer shows that a group has ended while the link was down.
	fromPeer := func(o *offer) bool { return o.PeerName == c.PeerName }
	for _, g := range t.groups {
		if g.sub != nil && validName(g.name) && (!needsAll || slices.ContainsFunc(g.offers, fromPeer)) {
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
	lists.Remove(&t.askAll, l)
	for _, g := range slices.Clone(t.groups) {
		delete(g.told, l)
		lists.Remove(&g.askers, l)
		g.abandonLoans(l)
		for _, o := range g.offers {
			if o.link == l {
				o.link = nil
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
	if !l.Receives || role != roleSpoke && role != roleOther {
		return false
	}
	if role == roleSpoke {
		t.spokes[l.Peer] = true
		return true
	}
	delete(t.spokes, l.Peer)
	if !slices.Contains(t.askAll, l) {
		t.askAll = append(t.askAll, l)
		for _, g := range t.groups {
			g.tellLink(l, new(g.outlook()), false)
		}
	}
	return true
}

func (t *Table) onAsk(l *link, name string) bool {
	if !l.Receives || !validName(name) {
		return false
	}
	g := t.group(name)
	if !slices.Contains(t.askAll, l) && !slices.Contains(g.askers, l) {
		if l.asked == maxGroupsPerLink {
			g.dropIfUnused()
			return false
		}
		l.asked++
		g.askers = append(g.askers, l)
	}
	if len(g.routes) > manyRoutes { // a hub answers its spokes together
		g.told[l] = "?"
		g.updateSoon()
		return true
	}
	g.tellLink(l, new(g.outlook()), true)
	g.dropIfUnused()
	return true
}

// manyRoutes is the number of routes above which a question waits for the group's next update.
const manyRoutes = 16

func (t *Table) onForget(l *link, name string) bool {
	if g := t.byName[name]; g != nil && slices.Contains(g.askers, l) {
		l.asked--
		lists.Remove(&g.askers, l)
		delete(g.told, l)
		g.dropIfUnused()
	}
	return true
}

// tell sends the changed offers.
func (g *group) tell() {
	if len(g.askers)+len(g.t.askAll) == 0 {
		return
	}
	o := g.outlook()
	for _, l := range slices.Concat(g.t.askAll, g.askers) {
		g.tellLink(l, &o, false)
	}
}

// tellLink sends an offer if it has changed, or always. The peer hears only of a group whose
// consumer advisories it may read and whose messages it may send.
func (g *group) tellLink(l *link, o *outlook, always bool) {
	if !validName(g.name) {
		return
	}
	c := offerCommand{Group: g.name}
	if g.sub != nil && !l.Terms.Excluded.Covers(g.topic()) && l.Rights.Has(access.Write, g.topic()) &&
		l.Rights.Has(access.Read, dest.ConsumerAdvisory(g.topic())) {
		c.Topic = g.topic().Name
		size := len(encode(c)) + len(`,"routes":[]`)
		for _, r := range o.routesFor(l.Peer, g.t.spokes[l.Peer]) {
			text := encode(r)
			size += len(text) + 1
			if size > maxOfferBytes {
				break
			}
			c.Routes = append(c.Routes, text)
		}
	}
	last, text := g.told[l], ""
	delete(g.told, l)
	if len(c.Routes) > 0 {
		text = string(encode(c))
		g.told[l] = text
	} else if always || last != "" {
		l.Send(kindOffer, string(encode(offerCommand{Group: g.name})))
	}
	if text != "" && (always || text != last) {
		l.Send(kindOffer, text)
	}
}

func encode[T offerCommand | route | record](v T) []byte {
	text, _ := json.Marshal(v) // strings and numbers cannot fail
	return text
}

func (t *Table) onOffer(l *link, body string) bool {
	var c offerCommand
	if !l.Forwards || json.Unmarshal([]byte(body), &c) != nil || !validName(c.Group) {
		return false
	}
	topic := topicNamed(c.Topic)
	if len(c.Routes) > 0 && (dest.CheckName(topic) != nil || topic.IsComposite() ||
		topic.IsAdvisory()) {
		return false
	}
	var routes []route
	for _, text := range c.Routes {
		var offered route
		if json.Unmarshal(text, &offered) != nil || !offered.valid(l.Peer) {
			return false
		}
		if r, ok := l.admit(offered, topic, t.Runtime.ID); ok && l.Lender.Follows(topic) {
			routes = append(routes, r)
		}
	}
	g := t.group(c.Group)
	defer g.dropIfUnused()
	if g.sub == nil && len(routes) > 0 && l.offered < maxGroupsPerLink {
		g.adopt(t.Dests.CreateDurable(topic,
			store.Subscription{ClientID: message.SharedClientID, Name: g.name}))
		g.setRemote(true)
	}
	if g.sub == nil {
		return len(routes) == 0
	}
	if g.topic() != topic {
		routes = nil // one of the two is a virtual topic, so these are different groups
	}
	g.setOffer(l, routes)
	g.changed()
	return true
}
