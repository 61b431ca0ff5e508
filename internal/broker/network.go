package broker

import (
	"slices"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// networks is what the broker knows of its bridges: their subscriptions and the peers.
type networks struct {
	netIndex
	began time.Duration                          // the broker's start; monotonic
	peers []network.Event                        // bridges that are up, in the order of their start
	names map[message.BrokerID]string            // of peers that were linked, some
	came  map[message.ConnectionID]time.Duration // when each of peers came, by its link; monotonic
	cand  candidate
	// loads are what waits for a page of a queue, or for its end.
	loads map[*destination][]func()
	pages map[message.BrokerID]pageEnd // of the rounds about copies in doubt
	// patience is how long copies may be in doubt toward peers that told it, as the store has it.
	patience map[message.BrokerID]time.Duration
	seen     map[message.BrokerID]*sighting
	runs     map[message.BrokerID]int64 // as the store has them

	stamp     int64 // the highest tick of the stamps of exclusive consumers
	mirrored  map[message.BrokerID]*mirrored
	actors    map[actor]*rights
	itinerary itinerary // what Broker.plan gave last
}

func (n *networks) init(now time.Duration) {
	n.began = now
	n.netIndex = newNetIndex()
	n.loads = map[*destination][]func(){}
	n.pages = map[message.BrokerID]pageEnd{}
	n.itinerary = itinerary{byPeer: map[message.BrokerID]int{}, byName: map[message.BrokerID]int{}}
	n.actors = map[actor]*rights{}
	n.names = map[message.BrokerID]string{}
	n.came = map[message.ConnectionID]time.Duration{}
	n.seen = map[message.BrokerID]*sighting{}
	n.runs = map[message.BrokerID]int64{}
	n.mirrored = map[message.BrokerID]*mirrored{}
	n.patience = map[message.BrokerID]time.Duration{}
}

// whenLoaded runs f when the next page of the queue was read, or one could not be read for a
// second, or the queue is gone: f looks at where things stand.
func (n *networks) whenLoaded(d *destination, f func()) { n.loads[d] = append(n.loads[d], f) }

func (n *networks) pageLoaded(d *destination) {
	waiting := n.loads[d]
	delete(n.loads, d)
	for _, f := range waiting {
		f()
	}
}

// netSub is a network subscription: a consumer whose deliveries cross a bridge.
type netSub struct {
	b       *Broker
	sub     *network.Subscription
	members []message.Destination
	rights  *rights
	number  uint64        // of its making
	proxy   *subscription // that it forwards; nil for most

	slots    []consumerSlot
	topics   []*destination
	since    int64 // the broker sequence when it began
	inFlight int
	window   int
	full     bool          // the sink wants no more before Settle or Ready
	settled  time.Duration // when something was answered last, or it got something; monotonic
	backlog  backlog
	early    []network.Delivery // in flight, but not with the bridge yet: see briefing

	refs      uint64                        // number of topic messages delivered
	topicsOut map[message.Destination]int64 // of topics, delivered and not settled
	lost      map[message.Destination]int64 // of topics, that may not have reached the peer
}

// Subscribe implements bridge.Local.
func (b *Broker) Subscribe(s *network.Subscription) error {
	if b.networks.subs[s.Info.ID] != nil {
		return message.Errorf(message.Duplicate, "network subscription %s already exists", s.Info.ID)
	}
	b.keepPatience(s)
	n := &netSub{b: b, sub: s, members: s.Info.Destination.Split(), window: b.windowOf(s.Info),
		since: b.sequence, rights: b.networks.rightsOf(b, s.As, s.Peer)}
	n.backlog = backlog{b: b, of: n}
	if err := n.mayBe(); err != nil {
		return err
	}
	n.backlog.mayBeSpooled(n.members)
	if s.Durable != nil {
		if err := n.takeProxy(); err != nil {
			return err
		}
	}
	if s.Successor != 0 {
		n.handOver()
	}
	b.networks.enter(n)
	for _, m := range n.members {
		switch {
		case m.IsAdvisory():
		case m.IsPattern():
			n.makeWildQueue()
			for _, d := range append([]*destination(nil), b.order...) {
				if d.sub == nil && n.matches(m, d.name) {
					n.attach(d)
				}
			}
		case m.IsTemp():
			n.attach(b.demandedBy(m, s))
		default:
			n.attach(b.destination(m))
		}
	}
	b.divert(s.Info.Destination)
	b.cacheSelectors(s.Info, s.Selectors)
	b.adviseSubscription(s.Info, false, s.Properties()...)
	if s.Info.Destination.IsAdvisory() {
		n.replay()
	}
	return nil
}

// mayBe refuses a subscription to what cannot be, or that the bridge's user has no right to.
func (n *netSub) mayBe() error {
	if err := testName(n.sub.Info.Destination); err != nil {
		return err
	}
	if err := n.rights.allow(reading, n.sub.Info.Destination); err != nil {
		return err
	}
	for _, m := range n.members {
		switch {
		case m.IsPattern():
		case m.IsTemp() && n.b.find(m) == nil:
			if err := n.rights.allow(making, m); err != nil {
				return err
			}
		default:
			if err := n.rights.allowMaking(m); err != nil {
				return err
			}
		}
	}
	return nil
}

// matches reports whether a pattern of the subscription takes a destination that it may read.
func (n *netSub) matches(pattern, name message.Destination) bool {
	return (n.sub.Static && policy.Matches(pattern, name) || n.b.takes(pattern, name)) &&
		n.rights.mayGet(name)
}

func (n *netSub) attach(d *destination) {
	if slices.Contains(d.nets, n) {
		return
	}
	d.stir()
	d.nets = append(d.nets, n)
	if d.queue == nil {
		n.topics = append(n.topics, d)
		n.recall(d)
		if d.deaf {
			n.b.env.Soon(func() { n.b.announced(d.name) }) // when the subscription is open
		}
		return
	}
	n.b.openExit(d, n.sub)
	slot := d.queue.Attach(n, queue.Traits{Priority: d.rank(n.sub.Info), Network: true,
		ForwardAhead: n.sub.ForwardAhead, UsesMark: n.sub.Hopwire, Link: n.sub.Info.ID.Connection,
		Exclusive: n.b.exclusiveTrait(d, n.sub.Info, n.sub.Since)})
	n.fit(consumerSlot{d, slot})
	n.slots = append(n.slots, consumerSlot{d, slot})
}

// joinNetworks attaches the network subscriptions that name a new destination or a pattern of it.
func (b *Broker) joinNetworks(d *destination) {
	for _, n := range b.networks.mayTake(d.name) {
		for _, m := range n.members {
			if m == d.name || m.IsPattern() && !m.IsAdvisory() && n.matches(m, d.name) {
				n.attach(d)
				break
			}
		}
	}
}

// Wake implements bridge.Local.
func (b *Broker) Wake(id message.ConsumerID) {
	if n := b.networks.subs[id]; n != nil {
		n.makeWildQueue()
		for _, cs := range n.slots {
			cs.slot.Rescan()
			if cs.slot.Exclusive.On {
				cs.dest.queue.ConsumersChanged() // others have left messages to it
			}
		}
		n.drainBacklog()
	}
}

// Unsubscribe implements bridge.Local.
func (b *Broker) Unsubscribe(id message.ConsumerID) {
	n := b.networks.subs[id]
	if n == nil {
		return
	}
	b.networks.leave(n)
	n.leaseGroups()
	for _, cs := range n.slots {
		n.giveBack(cs.dest)
		cs.dest.stir()
		drop(&cs.dest.nets, n)
		cs.dest.queue.Detach(cs.slot)
	}
	for _, d := range n.topics {
		d.stir()
		drop(&d.nets, n)
	}
	if n.proxy != nil {
		n.proxy.left()
	}
	b.divert(n.sub.Info.Destination)
	n.loseTopics()
	n.slots, n.topics, n.early = nil, nil, nil
	b.uncacheSelectors(n.sub.Info)
	b.adviseSubscription(n.sub.Info, true)
	b.relieve()
}

// giveBack puts what was delivered and not settled back in place.
func (n *netSub) giveBack(d *destination) {
	for _, c := range d.queue.HeldBy(n) {
		d.queue.Place(c)
	}
}

// orphan takes the subscription off a destination that goes.
func (n *netSub) orphan(d *destination) {
	drop(&d.nets, n)
	for _, cs := range n.slots {
		if cs.dest == d {
			n.inFlight -= len(d.queue.HeldBy(n))
			d.queue.Detach(cs.slot)
			drop(&n.slots, cs)
			n.b.env.Soon(n.resume)
			break
		}
	}
	drop(&n.topics, d)
}

// DecideEntry implements queue.Subscriber.
func (n *netSub) DecideEntry(c *queue.Entry, now time.Duration) message.Decision {
	if n.proxy != nil {
		if v := n.keptVerdict(c, now); v.Outcome == message.Refuse {
			return v
		}
		return message.Decision{} // Take ends what is discarded
	}
	var d *destination
	if len(n.slots) == 1 {
		d = n.slots[0].dest
	} else {
		d = n.b.find(c.Message.Destination)
	}
	if n.b.opt.Drains.keeps(d, c.Message) {
		return untilConsumersChange(message.Draining)
	}
	if n.b.opt.MonitorSplits && n.movedHere() {
		return untilConsumersChange(message.ConsumerMoved)
	}
	if c.Message.GroupID != "" && d.leasesGroups() && !d.exclusive(n.sub.Info) {
		if v, decided := n.groupVerdict(d, c, now); decided {
			return v
		}
	}
	if n.sub.Routed && len(c.Message.BrokerPath) > 0 {
		return n.steer(d, c, now)
	}
	return n.verdict(d, c.Message, c.RedeliveryCount(), c.Arrived, now)
}

// Take implements queue.Subscriber.
func (n *netSub) Take(c *queue.Entry) bool {
	n.b.see(n.sub.Peer)
	c.Owner = n
	if n.proxy != nil {
		n.takeKept(c)
		return n.room()
	}
	d := n.b.find(c.Message.Destination)
	n.carries()
	d.counts.Dispatched++
	n.b.counts.Dispatched++
	n.sub.Filter.Took(d.name, replayOf(d.policy), n.b.env.Mono())
	n.b.forwarded(d, c.Message, n.sub)
	n.hand(network.Delivery{Consumer: n.sub.Info.ID,
		Ref:     message.EntryRef{Destination: d.name, Seq: c.Seq},
		Message: c.Message, Redelivery: c.RedeliveryCount()})
	n.b.tellDispatched(d, n.sub.Info.ID, c.Message)
	return n.room()
}

// Settle implements bridge.Local.
func (b *Broker) Settle(id message.ConsumerID, refs []message.EntryRef, how network.Settlement) {
	n := b.networks.subs[id]
	if n == nil {
		return
	}
	n.settled = b.beat
	for _, r := range refs {
		if n.proxy != nil {
			n.settleKept(r, how)
			continue
		}
		if r.Destination.IsTopic() {
			n.settleTopic(r.Destination, how)
			continue
		}
		d := b.find(r.Destination)
		if d == nil {
			continue
		}
		if c := d.queue.HeldEntry(r.Seq); c != nil && c.Owner == any(n) {
			n.inFlight--
			b.settleForward(n, d, c, how)
		}
	}
	n.ready()
	b.relieve()
}

func (b *Broker) settleForward(n *netSub, d *destination, c *queue.Entry, how network.Settlement) {
	switch how {
	case network.Acked:
		d.counts.Forwarded++
		b.counts.Forwarded++
		b.consume(d, c)
	case network.Returned:
		d.queue.Place(c)
	case network.Redelivered:
		c.Redelivery++
		b.journal.redelivered(d, c)
		d.queue.Place(c)
	case network.InDoubt:
		c.Owner, c.InDoubtPeers = nil, append(c.InDoubtPeers, n.sub.Peer)
	case network.Poisoned:
		defer b.journal.leave(b.journal.enter())
		b.deadLetter(d, c.Message, "java.lang.Throwable: the peer "+
			string(n.sub.Peer)+" cannot take the message", false)
		b.settle(d, c)
	}
}

// Advise implements bridge.Local.
func (b *Broker) Advise(e network.Event) {
	if e.Failed != nil {
		b.advise("NetworkBridge.ForwardFailure", e.Failed, message.Property{Name: "cause",
			Value: e.Cause})
		return
	}
	kept := b.networks.peers[:0]
	for _, p := range b.networks.peers {
		if p.Link != e.Link {
			kept = append(kept, p)
		}
	}
	delete(b.networks.came, e.Link)
	if e.Started {
		if len(b.networks.names) >= namesMost {
			clear(b.networks.names)
		}
		b.networks.names[e.Peer.ID] = e.Peer.Name
		kept = append(kept, e)
		b.networks.came[e.Link] = b.env.Mono()
	}
	b.networks.peers = kept
	b.mirrorLink(e)
	b.clusterLink(e)
	info := e.Peer
	b.advise("NetworkBridge", &info, bridgeProps(e)...)
}

// announces reports whether a bridge tells of the peer's temporary destinations.
func announces(e network.Event) bool { return e.Temps }

func bridgeProps(e network.Event) []message.Property {
	return []message.Property{
		{Name: "started", Value: e.Started},
		{Name: "createdByDuplex", Value: e.CreatedByDuplex},
		{Name: "remoteIp", Value: e.RemoteIP},
	}
}

// existing tells a new listener of the bridges and their subscriptions.
func (n *networks) existing(b *Broker, tell func(string, message.Command, ...message.Property)) {
	for _, s := range n.all() {
		b.tellSubscription(tell, s.sub.Info, s.sub.Properties()...)
	}
	for _, p := range n.peers {
		info := p.Peer
		tell("NetworkBridge", &info, bridgeProps(p)...)
	}
}

// close ends the subscription from this side.
func (n *netSub) close(why string) {
	if c, ok := n.sub.Sink.(network.Closer); ok {
		c.Closed(why)
	}
	n.b.Unsubscribe(n.sub.Info.ID)
}
