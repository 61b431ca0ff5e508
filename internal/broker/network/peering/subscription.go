package peering

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/groups"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// subscription is a bridge's subscription: a consumer whose deliveries go to a peer. It implements
// queue.Subscriber, queue.Claimer, dest.Bridge and advisory.Bridge.
type subscription struct {
	p       *Peering
	sub     *network.Subscription
	members []message.Destination
	perms   *access.Permissions
	number  uint64        // in creation order
	durable *dest.Durable // the durable subscription whose messages it forwards, or nil
	cursors []cursor

	congestible network.Congestible // sub.Sink, if that reports congestion; otherwise nil

	// One window of messages in flight covers all destinations of the subscription.
	inFlight    int                // forwarded, or reserved to be forwarded
	lastSettled time.Duration      // the last settlement, or the first forward after an empty window
	delayed     []network.Delivery // in flight, but held until ActiveMQ knows a reply consumer
	// The next fields share two words, because a broker can have very many subscriptions.
	windowSize    int32
	forwards      uint32 // counts the forwarded queue messages, and wraps around
	answers       uint32 // counts the settled messages, and wraps around
	awaitsRelease bool   // Gate has refused because dest.Durable.Hold pauses the subscription
	linkFull      bool   // the bridge takes no more until Settle or Ready
	isHeldByTTL   bool   // a TTL has held a message back; distancesChanged then wakes n
	awaitsLocal   bool   // a message past its TTL was left to a local consumer without a selector
	// byQueue counts inFlight for each queue. It is nil unless the subscription has SeveralQueues.
	byQueue map[message.Destination]int
	// suppliers are the neighbours whose queue messages n has passed on since TakeSuppliers.
	suppliers map[message.BrokerID]bool

	topics        []*dest.Destination
	backlog       dest.Backlog
	startSequence int64                         // the broker sequence when n was created
	topicRefs     uint64                        // numbers the forwarded topic messages
	topicInFlight map[message.Destination]int64 // unconfirmed messages, by topic
	topicLost     map[message.Destination]int64 // messages that may not have reached the peer
}

type cursor struct {
	dest *dest.Destination
	*queue.Cursor
}

// Number implements lists.Numbered.
func (n *subscription) Number() uint64 { return n.number }

// Label implements dest.Subscriber.
func (n *subscription) Label() string { return "bridge to " + n.p.peers.Label(n.sub.Peer) }

// Subscription implements dest.Bridge.
func (n *subscription) Subscription() *network.Subscription { return n.sub }

func (n *subscription) origin() message.BrokerID { return dest.RouteOrigin(n.sub) }

// Subscribe implements bridge.Local.
func (p *Peering) Subscribe(s *network.Subscription) error {
	if p.Subscribed(s.Info.ID) {
		return message.Errorf(message.Duplicate, "network subscription %s already exists", s.Info.ID)
	}
	p.doubts.SaveTimeout(s)
	n := &subscription{p: p, sub: s, members: s.Info.Destination.Split(),
		windowSize:    int32(p.windowOf(s)),
		startSequence: p.rt.Sequence(), perms: p.ingress.BridgePermissions(s.As, s.Peer)}
	n.backlog = p.dests.NewBacklog(n.drainBacklog)
	n.congestible, _ = s.Sink.(network.Congestible)
	if s.SeveralQueues {
		n.byQueue = map[message.Destination]int{}
	}
	if err := n.check(); err != nil {
		return err
	}
	if err := n.checkOwner(); err != nil {
		return err
	}
	n.backlog.AllowSpill(n.members)
	if s.Durable != nil {
		if err := n.attachNetworkDurable(); err != nil {
			return err
		}
	}
	if s.Successor != 0 {
		n.attachDurable(p.dests.FindDurable(s.Info.ClientID, s.Info.SubscriptionName))
	}
	p.subs.add(n)
	if s.Info.Destination.IsAdvisory() {
		p.advisories.AddBridge(n)
	}
	n.attachMembers()
	p.topics.RoutesChanged(s.Info.Destination)
	p.rerouteRefusing(s.Info.Destination)
	if s.Offloads {
		return nil
	}
	p.dests.CacheSelectors(s.Info, s.Selectors)
	p.advisories.SubscriptionOpened(s)
	if s.Info.Destination.IsAdvisory() {
		for _, marker := range p.advisories.ReplayToBridge(n, n.members) {
			p.rt.Soon(func() { n.publishLast(marker) })
		}
	}
	return nil
}

// windowOf returns the window of a subscription. A policy's queuePrefetch can only lower it,
// because the peer sizes its duplicate detection by the connector's prefetchSize.
func (p *Peering) windowOf(s *network.Subscription) int {
	asked, d := int(s.Info.PrefetchSize), dest.First(s.Info.Destination)
	if !d.IsQueue() {
		return asked
	}
	least := 1
	if s.Hopwire {
		// The peer knows only prefetchSize, and delays the confirmation of a single message if that
		// allows a second one. See journal.LingerForPeer.
		least = 2
	}
	return min(asked, max(least, p.dests.Policies().Find(d).Window(d, asked, false, false)))
}

func (n *subscription) check() error {
	if err := dest.CheckName(n.sub.Info.Destination); err != nil {
		return err
	}
	if err := n.perms.Check(access.Consume, n.sub.Info.Destination); err != nil {
		return err
	}
	for _, m := range n.members {
		var err error
		switch {
		case m.IsPattern():
		case m.IsTemp() && !n.p.dests.Exists(m):
			err = n.perms.Check(access.Create, m)
		default:
			err = n.perms.CheckAutoCreate(m)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (n *subscription) attachMembers() {
	p := n.p
	for _, m := range n.members {
		switch {
		case m.IsAdvisory():
		case m.IsPattern():
			n.createWildcardQueue()
			for _, d := range p.dests.Candidates(m) {
				if n.wildcardMatches(m, d.Name) {
					n.attach(d)
				}
			}
		case m.IsTemp():
			n.attach(p.temps.StandInFor(m, n.sub))
		default:
			n.attach(p.dests.Get(m))
		}
	}
}

// createWildcardQueue creates the wildcard queue of a virtual topic if a remote consumer names it.
func (n *subscription) createWildcardQueue() {
	name, dests := n.sub.Info.Destination, n.p.dests
	if s, ok := n.sub.Sink.(network.Namer); ok && dests.IsWildcardQueue(name) && s.Named() &&
		n.perms.CheckAutoCreate(name) == nil {
		dests.Get(name)
	}
}

// wildcardMatches reports whether a wildcard matches a destination that the bridge may read.
func (n *subscription) wildcardMatches(pattern, name message.Destination) bool {
	if n.sub.Offloads { // the pattern is the name of one queue
		return pattern == name && n.perms.MayReceive(name)
	}
	return (n.sub.Static && policy.Matches(pattern, name) ||
		n.p.dests.WildcardMatches(pattern, name)) &&
		n.perms.MayReceive(name)
}

func (n *subscription) attach(d *dest.Destination) {
	if !d.AddBridge(n) {
		return
	}
	p, s := n.p, n.sub
	if d.Queue == nil {
		lists.Insert(&n.topics, d)
		n.recover(d)
		if d.Temp.AwaitsSubscriber {
			p.rt.Soon(func() { p.ingress.TempReady(d.Name) }) // after Subscribe has returned
		}
		return
	}
	p.recordExit(d, s)
	p.temps.CheckOwner(d, s)
	c := cursor{d, d.Queue.Attach(n, queue.Traits{Priority: n.priorityIn(d), Network: true,
		ForwardAhead: s.ForwardAhead, UsesMark: s.Hopwire, Link: s.Info.ID.Connection,
		Exclusive: d.ExclusiveTrait(s.Info, s.Since)})}
	c.Gate = n.queueGate(d)
	n.applyDemand(c)
	n.cursors = append(n.cursors, c)
	d.CursorAttached(c.Cursor)
}

// applyDemand updates a queue's cursor from the subscription's RemoteDemand.
func (n *subscription) applyDemand(c cursor) {
	n.UpdateGrouping(c.dest, c.Cursor)
	if n.sub.Routed && len(n.sub.Info.BrokerPath) > 1 {
		c.Origin = n.origin()
	}
	if prefersLocal(c.dest) {
		n.p.addChooser(c.dest)
	}
	if n.sub.Weighted || prefersLocal(c.dest) {
		c.SetWeight(1 + n.sub.Others)
	}
	n.updatePool(c)
}

// Describe implements bridge.Local.
func (p *Peering) Describe(id message.ConsumerID, demand network.RemoteDemand) {
	n := p.subs.byID[id]
	if n == nil || n.sub.Offloads {
		return
	}
	old := n.sub.RemoteDemand
	if demand.Selectors != old.Selectors {
		if old.Selectors == "" {
			p.dests.UncacheSelectors(n.sub.Info)
		}
		p.dests.CacheSelectors(n.sub.Info, demand.Selectors)
	}
	n.sub.RemoteDemand = demand
	if demand.Creator != old.Creator {
		p.temps.OnCreator(n.sub)
	}
	for _, c := range n.cursors {
		ledToOwners := c.Ungrouped
		n.applyDemand(c)
		if ledToOwners && !c.Ungrouped {
			p.groups.RouteWithdrawn(c.dest, c.Cursor, old.Groups)
		}
		if demand.Selectors != old.Selectors {
			groups.RouteChanged(c.dest, c.Cursor)
		}
		pooled := (demand.Prefetch > 0) != (old.Prefetch > 0)
		if demand.Routed && !old.Routed || pooled {
			c.Rescan()
		}
		isRival := demand.Selectors != old.Selectors || demand.Paths != old.Paths
		if demand.Routed || old.Routed || pooled || demand.Prefetch > 0 || isRival {
			c.dest.Queue.ConsumersChanged() // other subscribers may have left messages to this one
		}
	}
	if demand.Routed != old.Routed {
		p.topics.RoutesChanged(n.sub.Info.Destination)
	}
	if !p.channels.RelaysRoutes() { // This broker has one peer, which has no use for new paths.
		old.Paths = demand.Paths
	}
	old.Creator = demand.Creator // Peers learn it from the stand-in, and not from this subscription.
	if demand != old {
		p.advisories.DemandChanged(n.sub.Info, demand)
	}
}

// Wake implements bridge.Local.
func (p *Peering) Wake(id message.ConsumerID) {
	n := p.subs.byID[id]
	if n == nil {
		return
	}
	n.createWildcardQueue()
	p.temps.Restore(n.sub, n.perms)
	for _, c := range n.cursors {
		p.temps.CheckOwner(c.dest, n.sub)
		c.Rescan()
		groups.RouteChanged(c.dest, c.Cursor)
		if c.Exclusive.On {
			c.dest.Queue.ConsumersChanged() // other subscribers have left messages to this one
		}
	}
	n.drainBacklog()
}

// Unsubscribe implements bridge.Local.
func (p *Peering) Unsubscribe(id message.ConsumerID) {
	n := p.subs.byID[id]
	if n == nil {
		return
	}
	p.subs.remove(n)
	p.advisories.RemoveBridge(n)
	for _, c := range n.cursors {
		d := c.dest
		for _, e := range d.Queue.HeldBy(n) {
			d.Queue.Place(e)
		}
		p.state.Get(d).lastBridge = n.sub.Info.ClientID
		d.RemoveBridge(n)
		d.DetachCursor(c.Cursor)
		n.leavePool(c)
	}
	for _, d := range n.topics {
		d.RemoveBridge(n)
	}
	if n.durable != nil {
		n.durable.Detach()
	}
	p.topics.RoutesChanged(n.sub.Info.Destination)
	n.reportLostTopicMessages()
	n.cursors, n.topics, n.delayed = nil, nil, nil
	if !n.sub.Offloads {
		p.dests.UncacheSelectors(n.sub.Info)
		p.advisories.SubscriptionClosed(n.sub)
	}
	p.temps.RemoveWithdrawn(n.members)
	p.ingress.SpaceFreed()
}

// Close implements dest.Bridge.
func (n *subscription) Close(why string) {
	if c, ok := n.sub.Sink.(network.Closer); ok {
		c.Closed(why)
	}
	n.p.Unsubscribe(n.sub.Info.ID)
}

func (n *subscription) isOpen() bool { return n.p.subs.byID[n.sub.Info.ID] == n }

// Detach implements dest.Subscriber.
func (n *subscription) Detach(d *dest.Destination) {
	d.RemoveBridge(n)
	if i := slices.IndexFunc(n.cursors, func(c cursor) bool { return c.dest == d }); i >= 0 {
		held := len(d.Queue.HeldBy(n))
		n.inFlight -= held
		n.answers += uint32(held)
		d.DetachCursor(n.cursors[i].Cursor)
		delete(n.byQueue, d.Name)
		n.leavePool(n.cursors[i])
		n.cursors = slices.Delete(n.cursors, i, i+1)
		n.p.rt.Soon(n.resume)
	}
	lists.Delete(&n.topics, d)
	if n.topicInFlight[d.Name] == 0 {
		delete(n.topicInFlight, d.Name)
	}
}

// CloseSlow applies a policy's slowConsumerStrategy to bridges' subscriptions. It calls report
// before it closes one.
func (p *Peering) CloseSlow(e *policy.Entry, report func(d *dest.Destination, text string)) {
	for _, n := range p.subs.all() {
		if d, why := n.checkSlow(e); why != "" && n.isOpen() {
			why += " (slowConsumerStrategy, ignoreNetworkConsumers=false)"
			report(d, n.Label()+" was closed: "+why)
			n.Close(why)
		}
	}
}

// checkSlow returns a destination with policy e, and why its slowConsumerStrategy closes n, or "".
func (n *subscription) checkSlow(e *policy.Entry) (d *dest.Destination, why string) {
	pending := n.backlog.Len() > 0
	for _, c := range n.cursors {
		if c.dest.Policy.Written() != e {
			continue
		}
		d = c.dest
		if some, pagedOut := c.HasPending(consumer.PendingScan); some || pagedOut {
			pending = true
			break
		}
	}
	for _, t := range n.topics {
		if t.Policy.Written() == e {
			d = t
		}
	}
	if d == nil || n.inFlight == 0 {
		return d, ""
	}
	strategy, silent := &e.SlowConsumer, n.p.rt.Mono()-n.lastSettled
	slow := silent
	switch {
	case strategy.Kind == policy.AbortSlowAck && strategy.MaxTimeSinceLastAck >= 0:
		slow -= strategy.MaxTimeSinceLastAck
	case strategy.Kind == policy.AbortSlow && pending &&
		(!n.hasCapacity() || n.inFlight >= n.window()):
	default:
		return d, ""
	}
	if strategy.MaxSlowDuration <= 0 || slow < strategy.MaxSlowDuration {
		return d, ""
	}
	return d, fmt.Sprintf("the peer has not responded for %v, with %s unconfirmed",
		silent.Round(time.Second/10), plural.Of(n.inFlight, "message"))
}

// recordExit stores that a bridge may take messages from a queue; see journal.Exit.
func (p *Peering) recordExit(d *dest.Destination, to *network.Subscription) {
	exit := journal.ExitWhenDurable
	if to.ForwardAhead {
		exit = journal.ExitAhead
	}
	if d.IsPlainQueue() {
		p.journal.RaiseExit(&d.State, exit)
	}
}
