package advisory

import (
	"cmp"
	"maps"
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Over links that route, only the neighbours hear of a temporary queue. A broker further away
// learns of the queue from the route to its consumer. A requester may send first and open its
// consumer later, and such a broker would then refuse the reply.
//
// So a request that leaves before its reply queue has a consumer is preceded by the advisory of a
// placeholder. That is a consumer whose selector matches nothing. Its route creates the stand-ins,
// and the replies wait in them. The placeholder ends when a real consumer opens.
//
// ActiveMQ's bridges ignore selectors, and would forward the replies to a broker that has no
// consumer. So ActiveMQ hears of no subscription that stands only for a placeholder.

// placeholderSelector is never true. hopwire explain shows it for a reply that waits.
const placeholderSelector = "'the requester has no consumer yet' = ''"

var onlyPlaceholder = network.JoinSelectors([]string{placeholderSelector})

// placeholderSession is the session in the id of a placeholder. Clients use -1 and above.
const placeholderSession = -2

// RequestLeaves is called before a message with a temporary JMSReplyTo leaves on a subscription.
func (p *Publisher) RequestLeaves(replyTo message.Destination, s *network.Subscription) {
	if _, x := p.deferralOf(replyTo); x != nil {
		p.tellDeferred(x, s.Peer)
	}
	if !s.Routed || replyTo.Kind != message.TempQueue {
		return
	}
	d := p.dests.Find(replyTo)
	if d == nil || d.Temp.Owner == nil || len(d.Consumers)+len(d.Bridges) > 0 {
		return
	}
	if p.placeholders[d] != nil || !p.active() || p.HasOnlyNeighbours() {
		return
	}
	id := message.ConsumerID{Connection: replyTo.TempOwner(), Session: placeholderSession,
		Value: int64(d.ID)}
	info := &message.ConsumerInfo{ID: id, Destination: replyTo, Selector: placeholderSelector,
		PrefetchSize: 1}
	p.placeholders[d] = info
	p.publishPlaceholder(info, false)
}

func (p *Publisher) publishPlaceholder(info *message.ConsumerInfo, closed bool) {
	p.publishTo(audience{hopwireOnly: true}, consumerTopic(info.Destination),
		consumerData(info, closed), p.consumerProperties(info))
}

// standsForPlaceholder reports whether a consumer is a subscription that has only a placeholder.
func (p *Publisher) standsForPlaceholder(info *message.ConsumerInfo) bool {
	a := p.demand.bySub[info.ID]
	return a != nil && a.isForPlaceholder
}

// reviewPlaceholder is called when a subscription's demand has changed. If a real consumer has
// joined a placeholder, ActiveMQ must now hear of the subscription. a may be nil.
func (p *Publisher) reviewPlaceholder(a *advertised, demand network.RemoteDemand) {
	if a == nil || !a.isForPlaceholder || demand.Selectors == onlyPlaceholder {
		return
	}
	a.isForPlaceholder = false
	isNoActiveMQ := func(peer message.BrokerID) bool { return peer == "" || p.channels.Has(peer) }
	info := a.sub.Info
	p.publishTo(audience{omits: isNoActiveMQ}, consumerTopic(info.Destination), info,
		p.consumerProperties(info))
}

// endPlaceholder is called after the advisory of a destination's real consumer, and before the
// destination loses its owner or is removed.
func (p *Publisher) endPlaceholder(d *dest.Destination) {
	if info := p.placeholders[d]; info != nil {
		delete(p.placeholders, d)
		p.publishPlaceholder(info, true)
	}
}

// endPlaceholderOf is endPlaceholder for the destination of a consumer or a subscription.
func (p *Publisher) endPlaceholderOf(info *message.ConsumerInfo) {
	if info.Destination.Kind == message.TempQueue && !info.Browser && len(p.placeholders) > 0 {
		p.endPlaceholder(p.dests.Find(info.Destination))
	}
}

// emitPlaceholders is part of the replay to a Hopwire peer.
func (p *Publisher) emitPlaceholders(emit emitter) {
	byID := func(a, b *dest.Destination) int { return cmp.Compare(a.ID, b.ID) }
	for _, d := range slices.SortedFunc(maps.Keys(p.placeholders), byID) {
		info := p.placeholders[d]
		emit(consumerTopic(info.Destination), info, p.consumerProperties(info)...)
	}
}
