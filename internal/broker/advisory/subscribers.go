package advisory

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// Bridge is a subscription to advisory topics by one of this broker's bridges: on behalf of a
// duplex peer, or for a static list.
type Bridge interface {
	Subscription() *network.Subscription
	// ReceivesAdvisories reports whether the subscription receives the advisories of a topic; see
	// Matches.
	ReceivesAdvisories(topic message.Destination) bool
	PublishAdvisory(m *message.Message)
	// Backlog has the advisories that wait for the link.
	Backlog() *dest.Backlog
}

// subscribers indexes the subscribers of advisory topics.
type subscribers struct {
	exact     map[string][]*consumer.Consumer // by topic name
	wildcards []consumer.Subscribed
	hopwire   []*consumer.Consumer // the bridges of Hopwire peers among the above

	// This broker's bridges. Those with network.Subscription.OneHop are indexed apart, and so are
	// those of filtered spokes.
	bridges, oneHop, spokes nameindex.Index[*listener]
	byPeer                  map[message.BrokerID][]*listener
	added                   uint64
}

func newSubscribers() subscribers {
	return subscribers{exact: map[string][]*consumer.Consumer{},
		byPeer: map[message.BrokerID][]*listener{}}
}

func (s *subscribers) empty() bool {
	return len(s.exact)+len(s.wildcards)+len(s.hopwire)+len(s.byPeer) == 0
}

func (s *subscribers) add(x consumer.Subscribed) {
	if x.Consumer.Conn().IsHopwire() {
		s.hopwire = lists.AppendOnce(s.hopwire, x.Consumer)
	}
	if x.Topic.IsPattern() {
		s.wildcards = append(s.wildcards, x)
		return
	}
	s.exact[x.Topic.Name] = append(s.exact[x.Topic.Name], x.Consumer)
}

func (s *subscribers) remove(c *consumer.Consumer) {
	for _, m := range c.Members() {
		if !m.IsAdvisory() || m.IsPattern() {
			continue
		}
		if left := lists.Without(s.exact[m.Name], c); len(left) > 0 {
			s.exact[m.Name] = left
		} else {
			delete(s.exact, m.Name)
		}
	}
	s.wildcards = slices.DeleteFunc(s.wildcards, func(x consumer.Subscribed) bool {
		return x.Consumer == c
	})
	s.hopwire = lists.Without(s.hopwire, c)
}

// listener is a subscribed Bridge.
type listener struct {
	Bridge
	number  uint64 // in subscription order
	ofSpoke bool   // its peer is a filtered spoke
}

// Number implements lists.Numbered.
func (l *listener) Number() uint64 { return l.number }

func (s *subscribers) bridgesOf(topic message.Destination, to audience) (out []Bridge) {
	topics := []message.Destination{topic}
	if isReplyDemand(topic) {
		topics = append(topics, tempQueueTopic)
	}
	found := nameindex.Overlapping(&s.bridges, topics...)
	if !to.notOneHop {
		found = append(found, nameindex.Overlapping(&s.oneHop, topics...)...)
	}
	if to.visible == (visibility{}) {
		found = append(found, nameindex.Overlapping(&s.spokes, topics...)...)
	}
	for _, x := range to.among {
		found = append(found, s.byPeer[x.id]...)
	}
	slices.SortFunc(found, func(a, b *listener) int { return cmp.Compare(a.number, b.number) })
	for _, l := range found {
		if !to.excludesPeer(l.Subscription().Peer) && s.receives(l.Bridge, topic) {
			out = append(out, l.Bridge)
		}
	}
	return out
}

// receives reports whether a bridge's subscription gets the advisories of a topic. A duplex link
// has a subscription for each topic that the peer has named. The one for temporary queues leaves
// their consumers to any other that matches them, so that the link carries each advisory once.
func (s *subscribers) receives(b Bridge, topic message.Destination) bool {
	if !b.ReceivesAdvisories(topic) {
		return false
	}
	sub := b.Subscription()
	if sub.Static || sub.Info.Destination != tempQueueTopic || !isReplyDemand(topic) {
		return true
	}
	return !slices.ContainsFunc(s.byPeer[sub.Peer], func(l *listener) bool {
		other := l.Subscription()
		isOnSameLink := other != sub && other.Info.ID.Connection == sub.Info.ID.Connection
		return isOnSameLink && !other.Static && other.Info.Destination != tempQueueTopic &&
			l.ReceivesAdvisories(topic)
	})
}

// filing returns where a bridge is indexed, and under which topics.
func (s *subscribers) filing(l *listener) (*nameindex.Index[*listener], []message.Destination) {
	sub := l.Subscription()
	switch topics := sub.Info.Destination.Split(); {
	case isProbe(topics, sub.Hopwire && !sub.Static):
		return &s.bridges, nil
	case l.ofSpoke:
		return &s.spokes, topics
	case sub.OneHop:
		return &s.oneHop, topics
	default:
		return &s.bridges, topics
	}
}

// AddBridge subscribes a bridge.
func (p *Publisher) AddBridge(b Bridge) {
	s, peer := &p.subs, b.Subscription().Peer
	s.added++
	x := p.hub.spokes[peer]
	l := &listener{Bridge: b, number: s.added, ofSpoke: x != nil && x.filtered}
	s.byPeer[peer] = append(s.byPeer[peer], l)
	s.file(l)
}

func (s *subscribers) file(l *listener) {
	x, topics := s.filing(l)
	for _, topic := range topics {
		nameindex.Add(x, topic, l)
	}
}

func (s *subscribers) unfile(l *listener) {
	x, topics := s.filing(l)
	for _, topic := range topics {
		nameindex.Remove(x, topic, l)
	}
}

// setSpoke indexes the bridges of a peer anew, when it starts or ceases to be filtered.
func (s *subscribers) setSpoke(peer message.BrokerID, filtered bool) {
	for _, l := range s.byPeer[peer] {
		s.unfile(l)
		l.ofSpoke = filtered
		s.file(l)
	}
}

// RemoveBridge undoes AddBridge. It does nothing if b is not subscribed.
func (p *Publisher) RemoveBridge(b Bridge) {
	s, peer := &p.subs, b.Subscription().Peer
	i := slices.IndexFunc(s.byPeer[peer], func(l *listener) bool { return l.Bridge == b })
	if i < 0 {
		return
	}
	p.ends.forget(peer, nil, b)
	s.unfile(s.byPeer[peer][i])
	if s.byPeer[peer] = slices.Delete(s.byPeer[peer], i, i+1); len(s.byPeer[peer]) == 0 {
		delete(s.byPeer, peer)
	}
}

// AnyBridgeTo reports whether a subscribed bridge to a peer matches.
func (p *Publisher) AnyBridgeTo(peer message.BrokerID, match func(Bridge) bool) bool {
	return slices.ContainsFunc(p.subs.byPeer[peer], func(l *listener) bool { return match(l.Bridge) })
}

// Backlogged reports whether advisories wait to be sent to a Hopwire peer's bridge.
func (p *Publisher) Backlogged(peer message.BrokerID) bool {
	return slices.ContainsFunc(p.subs.hopwireOf(peer), func(c *consumer.Consumer) bool {
		return c.Stats().Pending > 0
	})
}

// hopwireOf returns the advisory consumers of a Hopwire peer.
func (s *subscribers) hopwireOf(peer message.BrokerID) (out []*consumer.Consumer) {
	for _, c := range s.hopwire {
		if c.Conn().Peer.ID == peer {
			out = append(out, c)
		}
	}
	return out
}

// Consumers returns the consumers that receive an advisory topic, each once.
func (p *Publisher) Consumers(topic message.Destination) []*consumer.Consumer {
	return p.subs.consumersOf(topic, audience{})
}

func (s *subscribers) consumersOf(topic message.Destination, to audience) []*consumer.Consumer {
	out := slices.Clip(s.exact[topic.Name])
	exact := len(out)
	for _, w := range s.wildcards {
		if !to.excludes(w.Consumer) && policy.Matches(w.Topic, topic) &&
			w.Consumer.Conn().Permissions.Has(access.Read, topic) {
			out = append(out, w.Consumer)
		}
	}
	if isWildcardDemand(topic) || isReplyDemand(topic) {
		for _, c := range s.hopwire {
			if !to.excludes(c) && consumerReceives(c, topic) {
				out = append(out, c)
			}
		}
	}
	if len(out) == exact && to.isAll() {
		return out
	}
	var once []*consumer.Consumer
	seen := map[*consumer.Consumer]bool{}
	for _, c := range out {
		if !to.excludes(c) && !seen[c] {
			seen[c], once = true, append(once, c)
		}
	}
	return once
}

func consumerReceives(c *consumer.Consumer, topic message.Destination) bool {
	return Matches(c.Members(), topic, c.Conn().IsHopwire(), c.Conn().Permissions)
}

// Matches reports whether a subscription to the given names receives an advisory topic. hopwire
// says that the subscriber is a Hopwire peer, which receives more than ActiveMQ's matching gives.
func Matches(names []message.Destination, topic message.Destination, hopwire bool,
	perms *access.Permissions) bool {
	for _, m := range names {
		if m == topic || m.IsPattern() && policy.Matches(m, topic) ||
			hopwire && isWildcardDemand(topic) && policy.Overlap(m, topic) ||
			hopwire && m.Name == network.TempQueueAdvisory && isReplyDemand(topic) {
			return m == topic || perms.Has(access.Read, topic)
		}
	}
	return false
}

// isWildcardDemand reports whether a topic advertises a wildcard consumer. A Hopwire peer gets
// advisories of it if the wildcard overlaps its filter. ActiveMQ compares the names literally, so a
// bridge that includes "a.b" does not see a consumer of "a.>".
func isWildcardDemand(topic message.Destination) bool {
	return topic.IsPattern() && network.IsDemandAdvisory(topic)
}

// isReplyDemand reports whether a topic may advertise a consumer of a temporary destination. A
// Hopwire peer that bridges temporary destinations gets it regardless of its filter. In
// ActiveMQ replies do not cross a connector with dynamicallyIncludedDestinations.
func isReplyDemand(topic message.Destination) bool {
	return strings.HasPrefix(topic.Name, network.ConsumerAdvisory+"Queue.ID:") ||
		strings.HasPrefix(topic.Name, network.ConsumerAdvisory+"Topic.ID:")
}
