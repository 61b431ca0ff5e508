package advisory

import (
	"cmp"
	"maps"
	"slices"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A request with a new temporary queue has four advisories, and a write to a peer costs far more
// than an advisory. So the creation of the queue implies a consumer of its owner. Peers are told of
// that consumer in the same write as the queue, and of its end in the same write as the removal
// (ends.go). They are not told of the owner's real consumers, which the implied consumer covers.
// To a peer, the implied consumer is like any other, and the peer advertises it onward.
//
// The replies therefore come to this broker even if another connection is to consume them on
// another broker. That is harmless only if this broker can pass them on. So a consumer is implied
// only if this broker has a bridge to every other broker, and such replies may exceed the
// messageTTL (dest.Ownership.WasImplied).
//
// When the links change, the owner leaves, or a peer has a consumer of the queue, the covered
// consumers are advertised after all, and the implied consumer ends.

// impliedSession is the session in the id of an implied consumer. Clients use -1 and above.
const impliedSession = -2

// impliedConsumer stands for the consumers of a temporary queue's owner.
type impliedConsumer struct {
	info    *message.ConsumerInfo
	covered []coveredConsumer // in opening order
}

type coveredConsumer struct {
	*consumer.Consumer
	openedMs int64 // on the wall clock
}

func (p *Publisher) listenToImplied() {
	p.dests.Events.CreatedByOwner.Add(p.imply)
	p.dests.Events.OwnerLeaving.Add(p.uncover)
}

// imply advertises the implied consumer of a new temporary queue, if that is harmless.
func (p *Publisher) imply(d *dest.Destination) {
	if d.Name.Kind != message.TempQueue || d.Policy.Bridge.ForbidsReplay() || !p.active() ||
		!p.forwardsRepliesToAll() {
		return
	}
	id := message.ConsumerID{Connection: d.Temp.Owner.ID, Session: impliedSession, Value: int64(d.ID)}
	x := &impliedConsumer{
		info: &message.ConsumerInfo{ID: id, Destination: d.Name, PrefetchSize: 1000},
	}
	p.implied[d] = x
	d.Temp.WasImplied = true
	p.publishImplied(audience{}, x.info, false, nil)
}

// forwardsRepliesToAll reports whether all brokers of the network are spared peers, and this broker
// can forward replies to each of them.
func (p *Publisher) forwardsRepliesToAll() bool {
	n := &p.neighbours
	if len(n.spared) == 0 || n.toActiveMQ > 0 || p.channels.SummarizesRoutes() {
		return false
	}
	isFurther := func(id message.BrokerID) bool { return !n.isSpared(id) }
	for _, l := range p.channels.All() {
		if isFurther(l.Peer) || slices.ContainsFunc(n.received[l], isFurther) {
			return false
		}
		bridgesTemps := func(x peers.Link) bool { return x.Peer.ID == l.Peer && x.Temps }
		forwardsNothing := l.Forwards && !l.Terms.Routed && l.Terms.MessageTTL == 0
		if forwardsNothing || !slices.ContainsFunc(p.peers.Links(), bridgesTemps) {
			return false
		}
	}
	return true
}

// publishImplied sends a consumer's advisory only to the peers that are told of implied consumers.
func (p *Publisher) publishImplied(to audience, info *message.ConsumerInfo, closed bool,
	props []message.Property) {
	to.omits = func(peer message.BrokerID) bool { return !p.neighbours.isSpared(peer) }
	p.publishTo(to, consumerTopic(info.Destination), consumerData(info, closed),
		append(p.consumerProperties(info), props...))
}

// impliedFor returns the implied consumer of a consumer's destination, or nil.
func (p *Publisher) impliedFor(c *consumer.Consumer) (*dest.Destination, *impliedConsumer) {
	name := c.Info().Destination
	if name.Kind != message.TempQueue || len(p.implied) == 0 {
		return nil, nil
	}
	d := p.dests.Find(name)
	return d, p.implied[d]
}

// coverOpened returns who must be told of a new consumer.
func (p *Publisher) coverOpened(c *consumer.Consumer) audience {
	d, x := p.impliedFor(c)
	info := c.Info()
	isPlain := info.Selector == "" && !info.Browser && !info.Exclusive && info.Priority == 0
	if x == nil || c.Conn() != d.Temp.Owner || !isPlain {
		return audience{}
	}
	x.covered = append(x.covered, coveredConsumer{c, p.rt.Wall()})
	return audience{omits: p.neighbours.isSpared}
}

// coverClosed returns who must be told of the end of a consumer.
func (p *Publisher) coverClosed(c *consumer.Consumer) audience {
	_, x := p.impliedFor(c)
	if x == nil {
		return audience{}
	}
	i := slices.IndexFunc(x.covered, func(y coveredConsumer) bool { return y.Consumer == c })
	if i < 0 {
		return audience{}
	}
	x.covered = slices.Delete(x.covered, i, i+1)
	return audience{omits: p.neighbours.isSpared}
}

// uncover replaces the implied consumer of a destination, if it has one, by the real consumers.
func (p *Publisher) uncover(d *dest.Destination) {
	x := p.implied[d]
	if x == nil {
		return
	}
	delete(p.implied, d)
	for _, c := range x.covered {
		// A peer sends the replies of an owner that has moved to the consumer that has opened last.
		p.publishImplied(audience{dateMs: c.openedMs}, c.Info(), false, c.Demand().Properties())
	}
	p.publishImplied(audience{}, x.info, true, nil)
}

// uncoverAll is called before the set of spared peers changes, or a peer gets a replay.
func (p *Publisher) uncoverAll() {
	byID := func(a, b *dest.Destination) int { return cmp.Compare(a.ID, b.ID) }
	for _, d := range slices.SortedFunc(maps.Keys(p.implied), byID) {
		p.uncover(d)
	}
}

// uncoverFor is called when a bridge's subscription opens. If the subscription is to a temporary
// queue, the queue's replies may be wanted on the peer.
func (p *Publisher) uncoverFor(s *network.Subscription) {
	if name := s.Info.Destination; name.Kind == message.TempQueue && len(p.implied) > 0 {
		p.uncover(p.dests.Find(name))
	}
}

// endImplied is called when a destination has been removed. No consumer can miss a reply any more,
// so the end may wait with the removal.
func (p *Publisher) endImplied(d *dest.Destination) {
	if x := p.implied[d]; x != nil {
		delete(p.implied, d)
		p.publishImplied(audience{mayWait: true}, x.info, true, nil)
	}
}
