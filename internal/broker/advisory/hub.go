package advisory

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// A hub that advertised every route to every spoke would do work in the square of their number. A
// spoke is a broker with a single peer, so it has no choice among paths and needs less:
//
//   - Of the consumers of a queue, it hears only if it has that queue. A new queue dispatches
//     nothing until the routes have arrived. Topics are not filtered: their messages cannot wait.
//   - Many like routes to one destination are advertised as one summary (summary.go).
//
// Both are decided here, by leaving advisories out. The spoke's bridge treats the rest as always.

// Limits of what a hub remembers of one spoke. Beyond them, the spoke hears of all queues.
const (
	maxSpokeQueueBytes = 4 << 20
	queueOverhead      = 100 // bytes for each queue, besides its name
	maxSpokePatterns   = 100
)

// Limits of the syncCommands of one spoke.
const (
	maxSyncs     = 1000 // unanswered at once
	maxSyncBytes = 20
	syncPoll     = 10 * time.Millisecond
)

// spoke is a Hopwire peer that has links.
type spoke struct {
	id     message.BrokerID
	number uint64
	links  []spokeLink

	advisories uint64 // sent to it so far

	filtered bool // advisories are left out for it
	guarded  bool // see roleGuarded
	queues   map[string]bool
	bytes    int // of queues
	patterns policy.List
	syncs    int // unanswered
}

// Number implements lists.Numbered.
func (s *spoke) Number() uint64 { return s.number }

// SpokeQueue is a queue that a spoke has reported over a link.
type SpokeQueue struct {
	Link *channels.Link
	Name string
}

type spokeLink struct {
	*channels.Link
	role string // "" until the peer has sent it
}

// hub is the state of this broker as a hub.
type hub struct {
	spokes map[message.BrokerID]*spoke
	on     bool // this broker has had many peers; it stays a hub until it stops
	// The filtered spokes, by their queues and patterns. The guarded ones are also in guarded.
	byQueue nameindex.Index[*spoke]
	guarded []*spoke
	summaries
}

// mayHear returns at least the filtered spokes that get an advisory which not all of them get.
func (h *hub) mayHear(v visibility) []*spoke {
	if v.queue.IsZero() {
		return nil
	}
	found := nameindex.Overlapping(&h.byQueue, v.queue)
	if v.own {
		found = append(slices.DeleteFunc(found, func(s *spoke) bool { return s.guarded }), h.guarded...)
	}
	return found
}

func (p *Publisher) listenAsHub() {
	p.channels.Opened.Add(p.addSpokeLink)
	p.channels.Closed.Add(p.removeSpokeLink)
	p.channels.Handle(roleCommand, p.onRole)
	p.channels.Handle(queuesCommand, p.onQueues)
	p.channels.Handle(syncCommand, p.onSync)
	p.channels.Handle(goneCommand, p.onGone)
}

func (p *Publisher) addSpokeLink(l *channels.Link) {
	s := p.hub.spokes[l.Peer]
	if s == nil {
		p.hub.counter++
		s = &spoke{id: l.Peer, number: p.hub.counter}
		p.hub.spokes[l.Peer] = s
	}
	s.links = append(s.links, spokeLink{Link: l})
	if len(p.hub.spokes) > network.HubLinks && !l.Dialled {
		l.Send(roleCommand, roleHub)
	}
	if !l.Terms.Routed {
		s.links[len(s.links)-1].role = roleRelay
		p.review(s)
	}
}

func (p *Publisher) removeSpokeLink(l *channels.Link) {
	s := p.hub.spokes[l.Peer]
	s.links = slices.DeleteFunc(s.links, func(x spokeLink) bool { return x.Link == l })
	if len(s.links) == 0 {
		p.resetFilter(s)
		delete(p.hub.spokes, l.Peer)
		return
	}
	p.review(s)
}

func (p *Publisher) onRole(l *channels.Link, role string) (valid bool) {
	if role == roleHub {
		l.PeerIsHub = true
		return true
	}
	if role != roleRelay && role != roleSpoke && role != roleGuarded {
		return false
	}
	s := p.hub.spokes[l.Peer]
	if l.Terms.Routed {
		s.links[slices.IndexFunc(s.links, func(x spokeLink) bool { return x.Link == l })].role = role
	}
	if role != roleRelay {
		p.becomeHub()
	}
	was := s.filtered
	p.review(s)
	if was && s.filtered {
		l.Send(askCommand, "")
	}
	return true
}

// IsSpoke reports whether a peer has said on each of its links that it has no other peer.
func (p *Publisher) IsSpoke(peer message.BrokerID) bool {
	s := p.hub.spokes[peer]
	return s != nil && !slices.ContainsFunc(s.links, func(l spokeLink) bool {
		return l.role != roleSpoke && l.role != roleGuarded
	})
}

// becomeHub starts to filter once there are many peers. Virtual consumers are derived from single
// consumers, and rule it out.
func (p *Publisher) becomeHub() {
	if p.hub.on || !p.cfg.Enabled || p.cfg.VirtualDemand || !p.channels.SummarizesRoutes() {
		return
	}
	p.hub.on = true
	p.summarizeExisting()
	for _, l := range p.channels.All() {
		p.review(p.hub.spokes[l.Peer])
	}
}

// review starts or ends the filtering for a peer. Every link must agree to it, so that another
// connection under the peer's id cannot take routes from it.
func (p *Publisher) review(s *spoke) {
	has := func(role string) bool {
		return slices.ContainsFunc(s.links, func(l spokeLink) bool { return l.role == role })
	}
	filtered := p.hub.on && !has(roleRelay) && (has(roleSpoke) || has(roleGuarded))
	guarded := has(roleGuarded)
	if s.filtered && (!filtered || guarded && !s.guarded) {
		p.endFilter(s)
	}
	if filtered && !s.filtered {
		s.guarded = guarded
		p.startFilter(s)
	}
}

// startFilter replaces the routes that have a summary. A spoke that reads advisories already has
// created the queues of all consumers, and goes on hearing of them.
func (p *Publisher) startFilter(s *spoke) {
	s.filtered, s.queues = true, map[string]bool{}
	p.subs.setSpoke(s.id, true)
	if s.guarded {
		p.hub.guarded = append(p.hub.guarded, s)
	}
	if len(p.subs.byPeer[s.id])+len(p.subs.hopwireOf(s.id)) > 0 {
		for d := range p.dests.Named() {
			if d.Name.Kind == message.Queue && len(d.Consumers)+len(d.Bridges) > 0 && !s.has(d.Name) {
				p.hub.add(s, d.Name)
			}
		}
		for _, x := range p.hub.active {
			p.replaceMembers(x, p.emitterTo(s.id))
		}
	}
	for _, l := range s.links {
		l.Send(askCommand, "")
	}
}

// endFilter advertises everything, and then withdraws the summaries, so that there is no gap.
func (p *Publisher) endFilter(s *spoke) {
	p.resetFilter(s)
	emit := p.emitterTo(s.id)
	p.emitConsumers(emit, []message.Destination{dest.AdvisoryTopic("Consumer.>")}, false)
	p.emitOffline(emit, nil)
	for _, x := range p.hub.active {
		p.withdraw(x.info, emit)
	}
}

func (p *Publisher) resetFilter(s *spoke) {
	p.hub.forgetQueues(s)
	if s.guarded {
		lists.Remove(&p.hub.guarded, s)
	}
	s.filtered, s.guarded = false, false
	p.subs.setSpoke(s.id, false)
}

func (p *Publisher) onQueues(l *channels.Link, body string) (valid bool) {
	var names []string
	if json.Unmarshal([]byte(body), &names) != nil || len(names) > queuesPerCommand {
		return false
	}
	s := p.hub.spokes[l.Peer]
	if !s.filtered {
		return true
	}
	var topics []message.Destination
	for _, name := range names {
		p.SpokeQueues.Notify(SpokeQueue{Link: l, Name: name})
		if d := (message.Destination{Kind: message.Queue, Name: name}); !s.has(d) {
			topics = append(topics, dest.ConsumerAdvisory(p.hub.add(s, d)))
		}
	}
	if len(topics) > 0 {
		emit := p.filterFor(s, p.emitterTo(s.id))
		p.emitClients(emit, topics)
		p.emitRoutes(emit, topics)
		p.emitSummaries(emit, topics)
	}
	return true
}

// onSync answers when no advisory waits for the spoke any more. Beyond maxSyncs it answers at
// once, so that a flood takes no memory.
func (p *Publisher) onSync(l *channels.Link, number string) (valid bool) {
	s := p.hub.spokes[l.Peer]
	if len(number) > maxSyncBytes {
		return false
	}
	if s.syncs >= maxSyncs {
		if l.Out.Room() {
			l.Send(syncedCommand, number)
		}
		return true
	}
	s.syncs++
	p.WhenAdvertised(s.id, func() {
		s.syncs--
		p.SpokeSyncs.Notify(l)
		l.Send(syncedCommand, number)
	})
	return true
}

// onGone forgets a spoke's queue, unless the spoke still has to hear of the end of its consumers.
func (p *Publisher) onGone(l *channels.Link, name string) (valid bool) {
	s, d := p.hub.spokes[l.Peer], message.Destination{Kind: message.Queue, Name: name}
	if q := p.dests.Find(d); s.queues[name] && (q == nil || len(q.Consumers)+len(q.Bridges) == 0) {
		nameindex.Remove(&p.hub.byQueue, d, s)
		delete(s.queues, name)
		s.bytes -= len(name) + queueOverhead
	}
	return true
}

// has reports whether the spoke has reported a queue or a pattern.
func (s *spoke) has(d message.Destination) bool { return s.queues[d.Name] || s.patterns.Covers(d) }

// add records a spoke's queue or pattern, and returns it, or the wider one that it records instead.
func (h *hub) add(s *spoke, d message.Destination) message.Destination {
	s.bytes += len(d.Name) + queueOverhead
	if s.bytes > maxSpokeQueueBytes || len(s.patterns) >= maxSpokePatterns {
		h.forgetQueues(s)
		d.Name = ">"
	}
	if d.IsPattern() {
		s.patterns = append(s.patterns, d)
	} else {
		s.queues[d.Name] = true
	}
	nameindex.Add(&h.byQueue, d, s)
	return d
}

func (h *hub) forgetQueues(s *spoke) {
	for _, d := range s.reported() {
		nameindex.Remove(&h.byQueue, d, s)
	}
	clear(s.queues)
	s.patterns, s.bytes = nil, 0
}

// reported returns the spoke's patterns and queues, in no particular order.
func (s *spoke) reported() []message.Destination {
	all := slices.Clone(s.patterns)
	for name := range s.queues {
		all = append(all, message.Destination{Kind: message.Queue, Name: name})
	}
	return all
}

// isFiltered reports whether only the spokes that have a destination hear of its consumers.
func isFiltered(d message.Destination) bool {
	return d.Kind == message.Queue && !d.IsPattern() && !d.IsComposite()
}

// visibility says which filtered spokes get the advisories of a consumer. The zero value is all.
type visibility struct {
	none  bool
	queue message.Destination // if set, those that have this queue
	own   bool                // and the guarded ones
}

func (p *Publisher) visibilityOf(info *message.ConsumerInfo) visibility {
	switch {
	case !p.hub.on:
	case p.hub.covers(info):
		return visibility{none: true}
	case isFiltered(info.Destination):
		return visibility{queue: info.Destination, own: !info.NetworkSubscription}
	}
	return visibility{}
}

// hides reports whether a peer, which may be nil, must not get the advisory.
func (v visibility) hides(s *spoke) bool {
	return s != nil && s.filtered &&
		(v.none || !v.queue.IsZero() && (!v.own || !s.guarded) && !s.has(v.queue))
}

// filterFor leaves out of a replay the consumers that a spoke does not hear of.
func (p *Publisher) filterFor(s *spoke, emit emitter) emitter {
	return func(name string, data message.Command, props ...message.Property) {
		if info, ok := data.(*message.ConsumerInfo); !ok || !p.visibilityOf(info).hides(s) {
			emit(name, data, props...)
		}
	}
}

// emitRoutes is emitSubscriptions for a filtered spoke. It saves building the advisories that the
// filter would drop.
func (p *Publisher) emitRoutes(emit emitter, topics []message.Destination) {
	covered := func(a *advertised) bool { return a.member != nil && a.member.isCovered() }
	for _, a := range nameindex.OverlappingExcept(&p.demand.subs, covered, topics...) {
		p.emitConsumer(emit, a.sub.Info, false, a.sub.Properties())
	}
}

// emitterTo publishes to the bridges of one peer.
func (p *Publisher) emitterTo(peer message.BrokerID) emitter {
	consumers, bridges := p.subs.hopwireOf(peer), slices.Clone(p.subs.byPeer[peer])
	return p.withoutHidden(peer, func(name string, data message.Command, props ...message.Property) {
		topic := dest.AdvisoryTopic(name)
		for _, c := range consumers {
			if consumerReceives(c, topic) {
				p.toConsumer(c, p.newMessage(topic, data, props))
			}
		}
		for _, b := range bridges {
			if p.subs.receives(b, topic) {
				p.toBridge(b, p.newMessage(topic, data, props))
			}
		}
	})
}

// unfilteredTopic files, in the index of demand, the consumers of queues that all spokes hear of.
var unfilteredTopic = dest.AdvisoryTopic("Consumer.Unfiltered")

// narrow returns advisory topics under which everything is filed that a filtered spoke with the
// given subscription hears of. A replay then need not look at the queues of all other spokes.
func (s *spoke) narrow(topics []message.Destination) []message.Destination {
	if !slices.ContainsFunc(topics, func(d message.Destination) bool {
		return d.IsPattern() && !strings.HasPrefix(d.Name, network.ConsumerAdvisory+"Topic.")
	}) {
		return topics
	}
	topics = []message.Destination{dest.AdvisoryTopic("Consumer.Topic.>"), tempQueueTopic,
		unfilteredTopic}
	for _, d := range s.reported() { // the index sorts its results
		topics = append(topics, dest.ConsumerAdvisory(d))
	}
	return topics
}
