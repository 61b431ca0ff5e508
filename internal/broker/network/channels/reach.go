package channels

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// The connectors of distance.go say nothing of permissions, and a network that is limited to one
// hop does not share them. So a broker that has a queue's message without a consumer, and whose
// messageTTL is spent, asks the consumer's broker: could the message's origin have reached you?
// That broker judges its own side of each link that leads to it. It then asks the sender on that
// link, which does the same, until a query arrives at the origin or has used up the TTLs.
//
// A query stands for as long as it is needed (reach_standing.go). It counts as denied until it is
// answered, and it is answered again whenever the result changes. Nothing is sent before a message
// needs it. As with the distances, a link that has closed still counts (reach_removed.go).

// The kinds of command.
const (
	askReachCommand = "reach?"    // has a reachQuery
	reachCommand    = "reach"     // has a reachAnswer
	endReachCommand = "reach-end" // has a reachQuery that the sender no longer needs
	// carriesCommand says whether only the link's lists keep a queue's messages on the sender. The
	// receiver can then answer for the sender while that is away.
	carriesCommand = "carries-all"
)

const (
	maxReachBytes = 64 << 10 // of one query
	// roleWait is how long the peer of a one-way link is given to say on a link of its own that it is
	// a spoke. The wait only spares a spoke the carriesCommand.
	roleWait     = 5 * time.Second
	maxReachHops = 64
	// answerTime is how long a message waits for the first answer before it goes to another consumer
	// than its message group's.
	answerTime = 3 * time.Second
)

// Origin is the broker to which a message was sent.
type Origin struct {
	ID message.BrokerID `json:"id"`
	// Name is set if the broker with that id is gone. Its successor has the same name.
	Name string `json:"name,omitempty"`
	// Since is the origin's last sinceCommand to the first asker, or 0.
	Since int64 `json:"since,omitempty"`
}

// Is reports whether a broker is the origin or its successor.
func (o Origin) Is(id message.BrokerID, name string) bool {
	return o.ID == id || (o.Name != "" && o.Name == name)
}

// reachQuery asks whether the messages of an origin can get to the receiver of the query.
type reachQuery struct {
	Origin Origin `json:"origin"`
	Queue  string `json:"queue"`
	// MaxHops is how many hops they may take to get there.
	MaxHops int `json:"maxHops"`
	// Distance is the number of links from the receiver to the consumer. Unless it is 0, the messages
	// must then be able to cross the query's own link.
	Distance int `json:"distance,omitempty"`
	// IsRouted means that those links route. The two numbers then no longer change.
	IsRouted bool `json:"routed,omitempty"`
	// IsUnproven means that the query has crossed a link that is not trusted, so the name of the
	// origin counts for this query alone.
	IsUnproven bool `json:"unproven,omitempty"`
}

type reachAnswer struct {
	Query     reachQuery `json:"query"`
	IsReached bool       `json:"reached"`
}

func (q reachQuery) queue() message.Destination {
	return message.Destination{Kind: message.Queue, Name: q.Queue}
}

// before returns the query for the sender on a link. ok is false if the link's TTLs rule it out.
func (q reachQuery) before(link *network.LinkTerms) (next reachQuery, ok bool) {
	if q.IsRouted {
		return q, link.Routed
	}
	q.Distance++
	if link.Routed {
		q.IsRouted = true
		return q, q.Distance == 1
	}
	q.MaxHops = min(q.MaxHops-1, int(network.MaxHopsOf(link.MessageTTL)))
	passesDemand := link.ConsumerTTL < 0 || q.Distance <= int(link.ConsumerTTL)
	return q, q.MaxHops >= 0 && passesDemand
}

// Span describes the path from a broker to a consumer's broker, as far as the TTLs limit how it may
// be extended backwards. Its fields are those of a reachQuery.
type Span struct {
	MaxHops  int  `json:"maxHops"`
	Distance int  `json:"distance,omitempty"`
	IsRouted bool `json:"routed,omitempty"`
}

// NoSpan is the Span of the consumer's own broker.
var NoSpan = Span{MaxHops: maxReachHops}

// IsValid reports whether a peer's Span can be used.
func (s Span) IsValid() bool {
	return min(s.MaxHops, s.Distance) >= 0 && max(s.MaxHops, s.Distance) <= maxReachHops
}

// Before returns the Span of the sender on a link. ok is false if the link's TTLs keep that
// broker's messages from the consumer.
func (s Span) Before(link *network.LinkTerms) (next Span, ok bool) {
	q, ok := reachQuery{MaxHops: s.MaxHops, Distance: s.Distance, IsRouted: s.IsRouted}.before(link)
	return Span{MaxHops: q.MaxHops, Distance: q.Distance, IsRouted: q.IsRouted}, ok
}

// Covers reports whether every link that extends other also extends s.
func (s Span) Covers(other Span) bool {
	return s.IsRouted == other.IsRouted && s.MaxHops >= other.MaxHops && s.Distance <= other.Distance
}

// linkReach is the part of a Link that belongs to this file.
type linkReach struct {
	standingQueries
	// peerIsSpoke is what the peer has said on this link; see Link.NotePeerRole. knowsRole means that
	// it has said its role, or has had the time to say it on another link.
	peerIsSpoke, knowsRole bool
	// carriesAll and peerCarriesAll are the last carriesCommand in each direction.
	carriesAll, peerCarriesAll bool
	peerSince                  int64 // the peer's last sinceCommand on this link, or 0
}

// NotePeerRole records whether the peer has no other peer than this broker. A peer says so only on
// the links over which it forwards.
func (l *Link) NotePeerRole(isSpoke bool) {
	d := l.table.Distances
	d.hasChanged = d.hasChanged || (l.reach.peerIsSpoke && !isSpoke)
	l.reach.peerIsSpoke = isSpoke
	l.reach.knowsRole = true
	d.Review()
}

// LeadsToSpoke reports whether the peer is known to have no other peer. It need not be asked about
// the messages of a third broker.
func (l *Link) LeadsToSpoke() bool {
	saysSo := func(x *Link) bool { return x.reach.peerIsSpoke }
	return slices.ContainsFunc(l.table.byPeer[l.Peer], saysSo)
}

func (d *Distances) handleReach() {
	d.t.Handle(askReachCommand, d.onReachQuery)
	d.t.Handle(reachCommand, d.onReachAnswer)
	d.t.Handle(endReachCommand, d.onReachEnd)
	d.t.Handle(carriesCommand, func(l *Link, body string) bool {
		l.reach.peerCarriesAll = body == "true"
		return true
	})
	d.handleRemovals()
	d.t.Opened.Add(d.addSource)
	d.t.Closed.Add(d.keepSource)
}

// addSource records a link on which messages arrive. It replaces the closed links of its peer, and
// those of peers that are retired.
func (d *Distances) addSource(l *Link) {
	if l.Receives {
		d.sources = slices.DeleteFunc(d.sources, func(x *Link) bool {
			return x.Closed && (x.Peer == l.Peer || !d.t.directory.Counts(x.Peer))
		})
		d.sources = append(d.sources, l)
	} else if !l.Terms.Routed {
		d.t.rt.After(roleWait, func() {
			l.reach.knowsRole = true
			d.Review()
		})
	}
	d.Review()
}

// keepSource replaces a link that has closed by a copy of what queries need, so that its
// connection's memory is freed.
func (d *Distances) keepSource(l *Link) {
	if i := slices.Index(d.sources, l); i >= 0 {
		d.sources[i] = &Link{Permissions: l.Permissions, table: d.t,
			Channel: &network.Channel{Peer: l.Peer, PeerName: l.PeerName, Terms: l.Terms, Receives: true,
				Dialled: l.Dialled, Closed: true},
			reach: linkReach{standingQueries: standingQueries{asked: l.reach.asked},
				peerCarriesAll: l.reach.peerCarriesAll, peerSince: l.reach.peerSince}}
	}
	d.dropQueriesOf(l)
	// The peer's other links no longer count as leading to a spoke.
	d.hasChanged = d.hasChanged || (l.reach.peerIsSpoke && len(d.t.byPeer[l.Peer]) > 0)
	d.Review()
}

// Reaches reports whether the TTLs, lists and permissions let an origin's messages of a queue reach
// the consumers on the link's peer. It is false until the peer has answered, which notifies
// Distances.Answered.
func (l *Link) Reaches(origin Origin, queue message.Destination) bool {
	return l.askReach(l.firstQuery(origin, queue))
}

// AwaitsReach is like Reaches, but reports whether the answer may still be on its way. A denial is
// never sent, so that ends after answerTime, which notifies Distances.Answered.
func (l *Link) AwaitsReach(origin Origin, queue message.Destination) bool {
	q := l.firstQuery(origin, queue)
	isReached := l.askReach(q)
	asked, rt := l.reach.asked[q], l.table.rt
	if isReached || asked == nil {
		return false
	}
	if !asked.wasAwaited {
		asked.wasAwaited = true
		rt.After(answerTime, func() {
			asked.isOverdue = true
			l.table.Distances.Answered.Notify(queue)
		})
	}
	return !asked.isOverdue
}

// MayReach is Reaches without a query. It is true if the peer has not been asked yet.
func (l *Link) MayReach(origin Origin, queue message.Destination) bool {
	asked := l.reach.asked[l.firstQuery(origin, queue)]
	return asked == nil || asked.isReached
}

func (l *Link) firstQuery(origin Origin, queue message.Destination) reachQuery {
	origin.Since = l.table.Distances.sinceOfAll[origin.ID]
	return reachQuery{Origin: origin, Queue: queue.Name, MaxHops: maxReachHops}
}

// answer sends the result of a peer's query, if that has changed.
func (d *Distances) answer(a *peerQuery) {
	l, q := a.link, a.Query
	q.IsUnproven = q.IsUnproven || !l.Trusted
	// A peer learns nothing about a queue whose messages may not cross its link.
	mayCross := l.accepts(q.queue())
	if q.Distance > 0 {
		mayCross = l.carries(q.queue())
	}
	if isReached := mayCross && d.isReached(q, l); isReached != a.IsReached {
		a.IsReached = isReached
		body, _ := json.Marshal(a.reachAnswer) // It cannot fail for these types.
		l.Send(reachCommand, string(body))
	}
}

// accepts reports whether this broker would take a queue's messages from the peer.
func (l *Link) accepts(queue message.Destination) bool {
	return l.Receives && l.Terms.Permits(queue) && l.Permissions.Has(access.Write, queue)
}

// carries reports whether this broker would forward a queue's messages to a consumer on the peer.
func (l *Link) carries(queue message.Destination) bool {
	if !l.Forwards || !l.Terms.Permits(queue) || !l.Permissions.Has(access.Read, queue) {
		return false
	}
	return l.Terms.Static.Matches(queue) || l.SeesConsumersOf(queue)
}

// isReached reports whether the messages that a peer has asked about can get to this broker.
func (d *Distances) isReached(q reachQuery, asker *Link) bool {
	if q.Origin.Is(d.t.rt.ID, d.t.rt.Name) {
		return true
	}
	var others []*Link
	for _, l := range d.sources {
		next, ok := q.before(&l.Terms)
		isOrigin := q.Origin.Is(l.Peer, l.PeerName)
		// No shortest path comes from the broker to which it is about to lead.
		turnsBack := q.Distance > 0 && l.Peer == asker.Peer
		switch {
		case !ok, turnsBack, !isOrigin && next.MaxHops == 0, !l.accepts(q.queue()):
		case !isOrigin && l.LeadsToSpoke():
		case !isOrigin:
			others = append(others, l)
		case l.mayBeRemoved(q.Origin):
		case l.askReach(next), l.Closed && l.reach.peerCarriesAll:
			return true
		}
	}
	return slices.ContainsFunc(others, func(l *Link) bool {
		next, _ := q.before(&l.Terms)
		return l.askReach(next)
	})
}

// Review soon answers the peers' queries again. Call it when permissions have changed.
func (d *Distances) Review() {
	if d.isReviewDue {
		return
	}
	d.isReviewDue = true
	d.t.rt.Soon(func() {
		d.isReviewDue = false
		for _, l := range d.t.all {
			d.announceCarriage(l)
		}
		for _, queue := range slices.Sorted(maps.Keys(d.queries)) {
			d.answerAbout(queue)
		}
		if d.hasChanged {
			d.hasChanged = false
			d.Changed.Notify(struct{}{})
		}
	})
}

// announceCarriage sends a carriesCommand if it has changed. Only a link with a TTL in a loop needs
// one, so both of its brokers must have further peers.
func (d *Distances) announceCarriage(l *Link) {
	mayBeSpoke := l.LeadsToSpoke() || !l.reach.knowsRole
	if !l.Forwards || l.Terms.Routed || mayBeSpoke || !d.t.RelaysRoutes() {
		return
	}
	if all := l.SeesAllConsumers && l.Permissions.HasEverything(); all != l.reach.carriesAll {
		l.reach.carriesAll = all
		l.Send(carriesCommand, strconv.FormatBool(all))
	}
}
