package session

import (
	"regexp"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// syncVersion is the first version of OpenWire that has BrokerSubscriptionInfo.
const syncVersion = 12

// maxReplayedTopics limits sessionDurables.replayed, which a peer could otherwise grow without
// bound.
const maxReplayedTopics = 4096

// unknownBroker is the path given to a network durable that an ActiveMQ peer lists without one. Its
// subscribers are at least one broker further away.
const unknownBroker message.BrokerID = "unknown"

// onDurableSubscriber handles a durable subscriber on the peer. A Hopwire peer advertises a network
// durable again when its path changes, after which it may no longer be demand here.
func (s *Session) onDurableSubscriber(c *message.ConsumerInfo, remote network.RemoteDemand) {
	var left []*demandSub
	if s.hello.HopwireLevel > 0 {
		left = s.table.RemoveDurable(c.ClientID, c.SubscriptionName)
	} else {
		c = s.withBridgeClientID(c)
	}
	remote = network.RemoteDemand{OwnVirtual: remote.OwnVirtual, Paths: remote.Paths}
	empty, why := s.table.Add(c, remote)
	if why != "" {
		s.reportNoDemand(c, why)
	}
	left = stillEmpty(left)
	key := network.DurableKey{ClientID: c.ClientID, Name: c.SubscriptionName}
	s.onMemberAdded(slices.Concat(left, empty, s.durables.accountFor(key)), c.ID)
}

// linkSuffix matches the part of a bridge's connection id that changes with each link:
// LOCAL->PEER-port-time-n.
var linkSuffix = regexp.MustCompile(`(->.*)-\d+-\d+-[\d:]+$`)

// withBridgeClientID gives a network durable of an ActiveMQ peer a client id that distinguishes it
// from those of the peer's other bridges. The advisory carries the client id of its first
// subscriber, or none.
func (s *Session) withBridgeClientID(c *message.ConsumerInfo) *message.ConsumerInfo {
	if !strings.HasPrefix(c.SubscriptionName, network.DurablePrefix) ||
		strings.HasSuffix(c.ClientID, s.opts.ClientIDToken+s.peer.Name) {
		return c
	}
	named := *c
	named.ClientID = linkSuffix.ReplaceAllString(string(c.ID.Connection), "$1")
	return &named
}

// onUnsubscribe handles the removal of a durable subscription on the peer. ActiveMQ reports the
// removal of a network durable under its real client id, CONNECTOR_PEER_inbound_LOCAL. Either name
// may contain the separator, so every split is tried.
func (s *Session) onUnsubscribe(k network.DurableKey) {
	s.durables.forgetRoutes(k)
	end := func() {
		s.onMembersRemoved(append(s.table.RemoveDurable(k.ClientID, k.Name), s.durables.accountFor(k)...))
	}
	end()
	t := s.opts.ClientIDToken
	rest, _, more := strings.Cut(k.ClientID, t+"inbound"+t)
	for more = more && k.IsProxy() && t != ""; more; {
		_, rest, more = strings.Cut(rest, t)
		k.ClientID = s.peer.Name + "->" + rest
		if len(s.durables.remembered[k]) > 0 || s.table.HasSubscriber(k) {
			end()
			return
		}
	}
}

// accountFor removes a subscriber from the placeholders that represent it, now that the peer has
// reported on it. It returns the subscriptions that become empty.
func (x *sessionDurables) accountFor(k network.DurableKey) (empty []*demandSub) {
	for _, d := range x.remembered[k] {
		p := d.stored
		i := slices.Index(p.remembered, k)
		if i < 0 {
			continue
		}
		if p.remembered = slices.Delete(p.remembered, i, i+1); len(p.remembered) == 0 {
			empty = append(empty, d.removePlaceholder()...)
		}
		d.updateDurableSoon()
	}
	delete(x.remembered, k)
	return empty
}

// sendSubscribers sends the local durable subscribers to an ActiveMQ peer. A Hopwire peer learns of
// them from advisories.
func (s *Session) sendSubscribers() {
	if s.opts.SyncDurableSubs && s.hello.HopwireLevel == 0 && s.hello.Version >= syncVersion {
		to := s.peerIdentity()
		to.Forces = len(s.opts.ForceDurable) > 0
		s.send(s.group.local.Subscribers(to))
	}
}

// onSubscriberList handles an ActiveMQ peer's list of durable subscribers (syncDurableSubs).
func (s *Session) onSubscriberList(list *message.BrokerSubscriptionInfo) {
	if !s.opts.SyncDurableSubs || s.opts.DynamicOnly || s.opts.StaticBridge || s.durables.synced {
		s.ignore(message.NotTarget)
		return
	}
	t := s.opts.ClientIDToken
	for _, c := range list.Subscriptions {
		switch {
		case c == nil, c.SubscriptionName == "" && !s.opts.ForcesDurable(c.Destination):
		case !strings.HasPrefix(c.SubscriptionName, network.DurablePrefix):
			s.onConsumer(c, network.RemoteDemand{})
		case !strings.Contains(c.ClientID, t+s.self.Name+t+"inbound"+t): // skip those that lead to us
			far := *c
			far.NetworkSubscription = true
			if len(far.BrokerPath) == 0 {
				far.BrokerPath = []message.BrokerID{unknownBroker}
			}
			s.onDurableSubscriber(&far, network.RemoteDemand{})
		}
	}
	s.durables.onSubscribersListed()
}

// onSubscribersListed is called when an ActiveMQ peer's list has been added to the table.
func (x *sessionDurables) onSubscribersListed() {
	x.synced = true
	x.removePlaceholders(x.knowsAllSubscribers)
}

// onReplayComplete handles a Hopwire peer's notice that it has replayed all consumers of an
// advisory topic. Permissions or a destinationFilter may hide other topics from this session.
func (x *sessionDurables) onReplayComplete(advisory message.Destination) {
	if len(x.replayed) < maxReplayedTopics {
		x.replayed = append(x.replayed, advisory)
	}
	x.removePlaceholders(func(topic message.Destination) bool { return coversTopic(advisory, topic) })
}

func coversTopic(advisory, topic message.Destination) bool {
	topic.Name = network.ConsumerAdvisory + "Topic." + topic.Name
	return policy.Overlap(advisory, topic)
}

// removePlaceholders removes the placeholders of the selected topics, whose subscribers the peer
// has listed completely.
func (x *sessionDurables) removePlaceholders(of func(topic message.Destination) bool) {
	var empty []*demandSub
	for _, d := range x.table.Ordered() {
		if d.stored != nil && !d.stored.closed && of(d.Dest) {
			if len(d.stored.routes) > 0 {
				x.group.updateRoutesSoon(d.Dest)
			}
			empty = append(empty, d.removePlaceholder()...)
		}
	}
	x.drain(empty)
}

// knowsAllSubscribers reports whether the peer has listed all subscribers of a topic. ActiveMQ
// lists only those of topics in dynamicallyIncludedDestinations.
func (x *sessionDurables) knowsAllSubscribers(topic message.Destination) bool {
	return x.synced && x.table.Rules.Dynamic.Covers(topic) ||
		slices.ContainsFunc(x.replayed, func(a message.Destination) bool { return coversTopic(a, topic) })
}
