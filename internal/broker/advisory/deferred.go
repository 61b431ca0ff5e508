package advisory

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Most brokers never have a reply for a request's temporary queue, and a write to a peer costs far
// more than the advisory in it. So in a full mesh, the advisory of a new temporary queue's first
// consumer is deferred. A peer is told of that consumer only when it needs to know:
//
//   - when a request with that queue as its JMSReplyTo is forwarded to the peer, in the same write;
//   - when the peer has a reply for the queue, and says so with a repliesCommand. That peer is then
//     told of the connection's later consumers at once;
//   - before a broadcast, when the links change, and at the latest after maxDeferral.
//
// Meanwhile the peer's stand-in keeps the replies. So a peer may hear of a consumer late, but it
// never sends a reply to a broker that has no consumer for it.
//
// If the consumer closes before a peer is told, that peer gets one advisory with
// network.ClosedProperty. It is only for the peer's clients that watch advisories, and may wait for
// the next write (ends.go).

// repliesCommand has the name of a temporary queue whose stand-in has a message and no subscriber.
const repliesCommand = "replies"

// maxDeferral counts from the creation of the queue. A reply waits that long only if a link stalls.
const maxDeferral = 150 * time.Millisecond

// deferrals has the advisories that are deferred.
type deferrals struct {
	byQueue map[*dest.Destination]*deferral
	// repliers has, for each connection, the peers that have sent a repliesCommand for its queues.
	repliers map[*conn.Conn][]message.BrokerID
	// answeredBy is when this broker's last repliesCommand has had its effect; monotonic.
	answeredBy time.Duration
	// closed counts the consumers of ConsumerHasClosed.
	closed int64
}

// deferral belongs to a new temporary queue.
type deferral struct {
	untold   []message.BrokerID
	consumer *consumer.Consumer // nil until it opens
	openedMs int64              // on the wall clock
	timer    loop.Timer
}

func newDeferrals() deferrals {
	return deferrals{
		byQueue:  map[*dest.Destination]*deferral{},
		repliers: map[*conn.Conn][]message.BrokerID{},
	}
}

func (p *Publisher) listenToDeferrals() {
	p.dests.Events.CreatedByOwner.Add(p.beginDeferral)
	p.dests.Events.DispatchEnded.Add(p.reportReplies)
	p.channels.Handle(repliesCommand, p.onReplies)
	p.conns.Closed.Add(func(c *conn.Conn) { delete(p.deferrals.repliers, c) })
}

func (p *Publisher) beginDeferral(d *dest.Destination) {
	if d.Name.Kind != message.TempQueue || !p.active() || !p.isInFullMesh() {
		return
	}
	if d.Temp.Owner.Info.FailoverReconnect {
		return // A peer may still send the replies to the owner's last broker, and report none.
	}
	peers := slices.Sorted(maps.Keys(p.neighbours.spared))
	p.deferrals.byQueue[d] = &deferral{
		untold: without(peers, p.deferrals.repliers[d.Temp.Owner]),
		timer:  p.rt.After(maxDeferral, func() { p.endDeferral(d) }),
	}
}

// isInFullMesh reports whether all other brokers of the network are spared peers that spare this
// broker too. No other broker would send a repliesCommand.
func (p *Publisher) isInFullMesh() bool {
	n := &p.neighbours
	if len(n.spared) == 0 || n.toActiveMQ > 0 || p.channels.SummarizesRoutes() {
		return false
	}
	isFurther := func(id message.BrokerID) bool { return !n.isSpared(id) }
	forwards := func(l *channels.Link) bool { return l.Forwards }
	for _, l := range p.channels.All() {
		if isFurther(l.Peer) || slices.ContainsFunc(n.received[l], isFurther) {
			return false
		}
		if (l.Forwards && !ignoresRepeats(l)) || !slices.ContainsFunc(p.channels.To(l.Peer), forwards) {
			return false
		}
	}
	return true
}

// deferralOf returns the deferral of a destination, or nil.
func (p *Publisher) deferralOf(name message.Destination) (*dest.Destination, *deferral) {
	if name.Kind != message.TempQueue || len(p.deferrals.byQueue) == 0 {
		return nil, nil
	}
	d := p.dests.Find(name)
	return d, p.deferrals.byQueue[d]
}

func (x *deferral) isUntold(peer message.BrokerID) bool { return slices.Contains(x.untold, peer) }

// deferOpened returns who is told of a new consumer now.
func (p *Publisher) deferOpened(c *consumer.Consumer) audience {
	d, x := p.deferralOf(c.Info().Destination)
	if x == nil {
		return audience{}
	}
	// A peer sends no repliesCommand while another subscriber takes the replies.
	isOnlySubscriber := x.consumer == nil && len(d.Consumers) == 1 && len(d.Bridges) == 0
	isPolling := c.Prefetch() == 0
	if c.Conn() != d.Temp.Owner || !isOnlySubscriber || isPolling || c.Info().Browser {
		p.endDeferral(d)
		return audience{}
	}
	x.consumer = c
	x.openedMs = p.rt.Wall()
	return audience{omits: x.isUntold}
}

// deferClosed returns who is told of the end of a consumer. It tells the other peers itself.
func (p *Publisher) deferClosed(c *consumer.Consumer) audience {
	d, x := p.deferralOf(c.Info().Destination)
	if x == nil || x.consumer != c {
		return audience{}
	}
	p.deferrals.remove(d, x)
	p.publishDeferred(x, x.untold, audience{mayWait: true}, network.ClosedProperty())
	return audience{omits: x.isUntold}
}

func (ds *deferrals) remove(d *dest.Destination, x *deferral) {
	delete(ds.byQueue, d)
	x.timer.Stop()
}

// publishDeferred sends the advisory of a deferral's consumer, if that has opened, to some peers.
func (p *Publisher) publishDeferred(x *deferral, peers []message.BrokerID, to audience,
	props ...message.Property) {
	if x.consumer == nil || len(peers) == 0 {
		return
	}
	to.omits = func(peer message.BrokerID) bool { return !slices.Contains(peers, peer) }
	// If the owner has moved, a peer sends the replies to the consumer that has opened last.
	to.dateMs = x.openedMs
	info := x.consumer.Info()
	p.publishTo(to, consumerTopic(info.Destination), info,
		slices.Concat(p.consumerProperties(info), x.consumer.Demand().Properties(), props))
}

// endDeferral tells all peers of a destination's deferred consumer, if there is one.
func (p *Publisher) endDeferral(d *dest.Destination) {
	if x := p.deferrals.byQueue[d]; x != nil {
		p.deferrals.remove(d, x)
		p.publishDeferred(x, x.untold, audience{})
	}
}

// endDeferrals is called before the spared peers change, and before a replay.
func (p *Publisher) endDeferrals() { p.endDeferralsIf(func(*deferral) bool { return true }) }

// endOpenDeferrals is called before a broadcast. That follows the creation of each temporary queue
// under roamingClients, so it must spare the deferrals whose consumers are still to come.
func (p *Publisher) endOpenDeferrals() {
	p.endDeferralsIf(func(x *deferral) bool { return x.consumer != nil })
}

func (p *Publisher) endDeferralsIf(ends func(*deferral) bool) {
	var queues []*dest.Destination
	for d, x := range p.deferrals.byQueue {
		if ends(x) {
			queues = append(queues, d)
		}
	}
	slices.SortFunc(queues, func(a, b *dest.Destination) int { return cmp.Compare(a.ID, b.ID) })
	for _, d := range queues {
		p.endDeferral(d)
	}
}

// tellDeferred ends a deferral for one peer.
func (p *Publisher) tellDeferred(x *deferral, peer message.BrokerID) {
	if x.isUntold(peer) {
		peers := []message.BrokerID{peer}
		x.untold = without(x.untold, peers)
		p.publishDeferred(x, peers, audience{})
	}
}

// reportReplies sends a repliesCommand if a stand-in has a reply and no subscriber, at most once.
func (p *Publisher) reportReplies(d *dest.Destination) {
	t := &d.Temp
	if d.Name.Kind != message.TempQueue || len(t.Path) != 1 || t.HasReportedReplies {
		return
	}
	if d.Queue.Len() == 0 || len(d.Consumers)+len(d.Bridges) > 0 || !p.neighbours.isSpared(t.Peer) {
		return
	}
	t.HasReportedReplies = true
	p.deferrals.answeredBy = p.rt.Mono() + maxDeferral
	p.channels.To(t.Peer)[0].Send(repliesCommand, d.Name.Name)
}

// AwaitsDeferred reports whether a reply may still be waiting here for a deferred advisory.
func (p *Publisher) AwaitsDeferred() bool { return p.rt.Mono() < p.deferrals.answeredBy }

// onReplies needs no trusted link, because it only sends early what the peer would get anyway.
func (p *Publisher) onReplies(l *channels.Link, name string) (valid bool) {
	d, x := p.deferralOf(message.Destination{Kind: message.TempQueue, Name: name})
	if x == nil || !x.isUntold(l.Peer) {
		return true
	}
	if owner, repliers := d.Temp.Owner, p.deferrals.repliers; owner != nil {
		repliers[owner] = lists.AppendOnce(repliers[owner], l.Peer)
	}
	p.tellDeferred(x, l.Peer)
	return true
}

// ConsumerHasClosed tells this broker's clients of a peer's consumer whose advisory has
// network.ClosedProperty. They see the beginning and the end of a bridge's subscription.
func (p *Publisher) ConsumerHasClosed(info *message.ConsumerInfo, peer message.BrokerID) {
	d := p.dests.Find(info.Destination)
	if d == nil || d.Temp.Peer != peer || !p.active() {
		return
	}
	// The consumer's own id may be in use here, if its client has failed over to this broker.
	p.deferrals.closed++
	id := message.ConsumerID{Connection: p.rt.ConnectionID() + "<closed", Value: p.deferrals.closed}
	seen := &message.ConsumerInfo{ID: id, Destination: d.Name, NetworkSubscription: true,
		BrokerPath: []message.BrokerID{peer}, NetworkConsumerPath: []message.ConsumerID{info.ID}}
	clients := audience{omits: func(id message.BrokerID) bool { return id != "" }}
	p.publishConsumer(clients, seen, false, nil)
	p.publishConsumer(clients, seen, true, nil)
}
