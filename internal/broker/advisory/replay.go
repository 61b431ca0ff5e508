package advisory

import (
	"slices"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// replayToConsumer sends a new subscriber of advisory topics what exists already.
func (p *Publisher) replayToConsumer(c *consumer.Consumer) {
	if !p.cfg.Enabled || c.Info().Browser ||
		!slices.ContainsFunc(c.Members(), message.Destination.IsAdvisory) {
		return
	}
	emit := func(name string, data message.Command, props ...message.Property) {
		if topic := dest.AdvisoryTopic(name); consumerReceives(c, topic) {
			m := p.newMessage(topic, data, props)
			m.SetExtra(message.Extra{TargetConsumer: c.Info().ID})
			p.toConsumer(c, m)
		}
	}
	hopwire := c.Conn().IsHopwire()
	p.replay(emit, reader{topics: c.Members(), peer: c.Conn().Peer.ID, hopwire: hopwire,
		oneHop: c.Conn().Peer.OneHop})
	if hopwire {
		for _, m := range p.endOfReplay(c.Members()) {
			p.toConsumer(c, m)
		}
	}
}

// ReplayToBridge sends a bridge's new subscription to the given topics what exists already. For a
// Hopwire peer it returns the end-of-replay markers, which the caller must send last.
func (p *Publisher) ReplayToBridge(b Bridge, topics []message.Destination) []*message.Message {
	if !p.cfg.Enabled {
		return nil
	}
	emit := func(name string, data message.Command, props ...message.Property) {
		if topic := dest.AdvisoryTopic(name); p.subs.receives(b, topic) {
			p.toBridge(b, p.newMessage(topic, data, props))
		}
	}
	s := b.Subscription()
	p.replay(emit, reader{topics: topics, peer: s.Peer, hopwire: s.Hopwire, static: s.Static,
		oneHop: s.OneHop})
	if !s.Hopwire {
		return nil
	}
	return p.endOfReplay(topics)
}

// reader describes a new subscriber of advisory topics.
type reader struct {
	topics  []message.Destination
	peer    message.BrokerID // "" for a client
	hopwire bool             // the peer is a Hopwire broker
	static  bool             // the subscription comes from a connector's static list
	oneHop  bool             // see network.Subscription.OneHop
	spoke   *spoke           // set if the peer is a filtered spoke
}

// replayedTopics are the advisory topics on which what exists is replayed, apart from MasterBroker.
var replayedTopics = func() (all policy.List) {
	for _, name := range []string{"Connection", "Queue", "Topic", "TempQueue", "TempTopic",
		"Producer.>", "Consumer.>", "VirtualDestination.>", "NetworkBridge"} {
		all = append(all, dest.AdvisoryTopic(name))
	}
	return all
}()

// mayWatchClients is false for a reader of events only, such as those of one queue's expired
// messages. Its replay need not look at everything that the broker has.
func (r reader) mayWatchClients() bool {
	return r.topics == nil || slices.ContainsFunc(r.topics, replayedTopics.Overlaps)
}

// isProbe reports whether a subscription only tests if advisories work. A Hopwire peer does that by
// looking for its own connection, and has no use for the others.
func isProbe(topics []message.Destination, byHopwirePeer bool) bool {
	return byHopwirePeer && len(topics) == 1 && topics[0].Name == message.AdvisoryPrefix+"Connection"
}

// aboutDemand reports whether all topics are about consumers or temporary destinations, as those of
// bridges and of JMS connections are.
func aboutDemand(topics []message.Destination) bool {
	return !slices.ContainsFunc(topics, func(d message.Destination) bool {
		return !strings.HasPrefix(d.Name, network.ConsumerAdvisory) && !isAboutTemps(d)
	})
}

func isAboutTemps(topic message.Destination) bool {
	return topic.Name == network.TempQueueAdvisory || topic.Name == network.TempTopicAdvisory
}

// replay emits at least those advisories about existing objects that a reader receives.
func (p *Publisher) replay(emit emitter, r reader) {
	if r.hopwire {
		p.endDeferrals() // The replay has all consumers, so the peer must hear of their ends.
	}
	emit = p.withoutHidden(r.peer, emit)
	if s := p.hub.spokes[r.peer]; s != nil && s.filtered {
		emit, r.spoke = p.filterFor(s, emit), s
		p.emitSummaries(emit, r.topics)
	}
	switch {
	case isProbe(r.topics, r.hopwire && !r.static):
		for _, c := range p.conns.All() {
			if c.Peer.ID == r.peer {
				emit("Connection", c.Info)
			}
		}
		return
	case aboutDemand(r.topics):
		p.emitDemand(emit, r)
	default:
		p.emitExistingTo(emit, r)
	}
	if r.hopwire {
		p.emitPlaceholders(emit)
	}
	if r.hopwire && slices.ContainsFunc(r.topics, mayAdvertiseDurables) {
		p.emitOffline(emit, func(s *dest.Durable) bool {
			return (!r.oneHop || !p.withholdsSubscriptions()) &&
				(r.spoke == nil || !p.hub.coversKey(memberKey{durable: s.Key}))
		})
	}
}

func mayAdvertiseDurables(topic message.Destination) bool {
	return !isAboutTemps(topic) && !strings.HasPrefix(topic.Name, network.ConsumerAdvisory+"Queue.")
}

// emitDemand is emitExisting for topics that are aboutDemand.
func (p *Publisher) emitDemand(emit emitter, r reader) {
	if slices.ContainsFunc(r.topics, isAboutTemps) {
		for _, d := range p.dests.Temps() {
			p.emitDestination(emit, d, message.AddDestination)
		}
	}
	if r.spoke == nil {
		p.emitConsumers(emit, r.topics, r.oneHop)
		return
	}
	topics := r.spoke.narrow(r.topics)
	if r.spoke.guarded {
		p.emitClients(emit, r.topics)
	} else {
		p.emitClients(emit, topics)
	}
	p.emitRoutes(emit, topics)
}

// emitConsumers advertises the consumers and subscriptions whose advisories may be on the topics.
func (p *Publisher) emitConsumers(emit emitter, topics []message.Destination, oneHop bool) {
	p.emitClients(emit, topics)
	p.emitSubscriptions(emit, topics, oneHop)
}

func (p *Publisher) emitClients(emit emitter, topics []message.Destination) {
	for _, a := range p.demand.consumersOf(topics) {
		c := a.consumer
		p.emitConsumer(emit, c.Info(), false, c.Demand().Properties())
	}
}

// emitSubscriptions advertises the bridges' subscriptions whose advisories may be on one of the
// topics. It leaves out those whose end would not be advertised to a one-hop peer; see isHub.
func (p *Publisher) emitSubscriptions(emit emitter, topics []message.Destination, oneHop bool) {
	if oneHop && p.withholdsSubscriptions() {
		return
	}
	for _, a := range nameindex.Overlapping(&p.demand.subs, topics...) {
		if !oneHop || !a.withheld {
			p.emitConsumer(emit, a.sub.Info, false, a.sub.Properties())
		}
	}
}

// emitExisting advertises that the broker is a master, and then every connection, destination,
// producer, consumer and bridge.
func (p *Publisher) emitExisting(emit emitter) { p.emitExistingTo(emit, reader{}) }

// emitExistingTo is emitExisting without the subscriptions that are withheld from r.
func (p *Publisher) emitExistingTo(emit emitter, r reader) {
	emit("MasterBroker", nil)
	if !r.mayWatchClients() {
		return
	}
	for _, c := range p.conns.All() {
		emit("Connection", c.Info)
	}
	for d := range p.dests.Named() {
		p.emitDestination(emit, d, message.AddDestination)
	}
	for _, c := range p.conns.All() {
		for _, x := range p.ingress.Producers(c) {
			p.emitProducer(emit, x, x.Info)
		}
		for _, x := range p.consumers.Of(c) {
			p.emitConsumer(emit, x.Info(), false, x.Demand().Properties())
		}
	}
	p.emitSubscriptions(emit, []message.Destination{dest.AdvisoryTopic(">")}, r.oneHop)
	for _, l := range p.peers.Links() {
		emitLink(emit, l.Event)
	}
}

// emitOffline advertises the offline durable subscriptions, which are demand too. ActiveMQ does not
// do this, so only Hopwire peers get them. include selects among the network durables; nil
// is all.
func (p *Publisher) emitOffline(emit emitter, include func(*dest.Durable) bool) {
	for _, s := range p.dests.Durables() {
		if !s.InUse() && !s.Remote && (s.Metadata.Peer == "" || include == nil || include(s)) {
			p.noteUntoldDurable(s.ConsumerInfo(), nil)
			p.emitConsumer(emit, s.ConsumerInfo(), false, nil)
		}
	}
}

// endOfReplay returns a marker for each subscribed topic that covers topic consumers. From it a
// Hopwire peer concludes that durable subscriptions which were not replayed no longer exist.
func (p *Publisher) endOfReplay(topics []message.Destination) (markers []*message.Message) {
	for _, d := range topics {
		if policy.Overlap(d, dest.AdvisoryTopic("Consumer.Topic.>")) {
			markers = append(markers, p.newMessage(d, &message.BrokerSubscriptionInfo{Name: p.rt.Name}, nil))
		}
	}
	return markers
}

// DurableSubscribers returns the list for a peer's bridge with syncDurableSubs. It has only the
// subscriptions whose advisories the bridge may read.
func (p *Publisher) DurableSubscribers(to network.Peer,
	perms *access.Permissions) *message.BrokerSubscriptionInfo {
	list := &message.BrokerSubscriptionInfo{Name: p.rt.Name}
	add := func(c *message.ConsumerInfo) {
		if perms.Has(access.Read, dest.ConsumerAdvisory(c.Destination)) {
			list.Subscriptions = append(list.Subscriptions, c)
		}
	}
	for _, s := range p.dests.Durables() {
		// Compare names, because an ActiveMQ peer has a new id after each restart.
		if s.Remote || s.Metadata.Peer != "" && s.Metadata.PeerName == to.Name {
			continue
		}
		add(s.ConsumerInfo())
		for _, info := range p.virtualConsumers(s.ConsumerInfo()) {
			if info.SubscriptionName != "" {
				add(info)
			}
		}
	}
	if to.Forces { // with forceDurable, non-durable topic consumers count too
		p.emitExisting(func(_ string, data message.Command, _ ...message.Property) {
			if c, ok := data.(*message.ConsumerInfo); ok && c.SubscriptionName == "" &&
				c.Destination.Kind == message.Topic {
				add(c)
			}
		})
	}
	return list
}
