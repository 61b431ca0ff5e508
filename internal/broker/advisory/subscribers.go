package advisory

import (
	"slices"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/lists"
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// Bridge is a subscription to advisory topics by one of this broker's bridges: on behalf of a
// duplex peer, or for a static list.
type Bridge interface {
	Subscription() *network.Subscription
	// Hears reports whether the subscription receives the advisories of a topic; see Matches.
	Hears(topic message.Destination) bool
	PublishAdvisory(m *message.Message)
}

// subscribers indexes the subscribers of advisory topics.
type subscribers struct {
	exact     map[string][]*consumer.Consumer // by topic name
	wildcards []consumer.Subscribed
	hopwire   []*consumer.Consumer // the bridges of Hopwire peers among the above
	bridges   []Bridge
}

func (s *subscribers) empty() bool {
	return len(s.exact)+len(s.wildcards)+len(s.hopwire)+len(s.bridges) == 0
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

func (s *subscribers) bridgesOf(topic message.Destination) (out []Bridge) {
	for _, b := range s.bridges {
		if b.Hears(topic) {
			out = append(out, b)
		}
	}
	return out
}

// AddBridge subscribes a bridge.
func (p *Publisher) AddBridge(b Bridge) { p.subs.bridges = append(p.subs.bridges, b) }

// RemoveBridge undoes AddBridge.
func (p *Publisher) RemoveBridge(b Bridge) { lists.Remove(&p.subs.bridges, b) }

// Bridges returns the subscribed bridges.
func (p *Publisher) Bridges() []Bridge { return p.subs.bridges }

// Backlogged reports whether advisories wait to be sent to a Hopwire peer's bridge.
func (p *Publisher) Backlogged(peer message.BrokerID) bool {
	return slices.ContainsFunc(p.subs.hopwire, func(c *consumer.Consumer) bool {
		return c.Conn().Peer.ID == peer && c.Stats().Pending > 0
	})
}

// Consumers returns the consumers that receive an advisory topic, each once.
func (p *Publisher) Consumers(topic message.Destination) []*consumer.Consumer {
	s := &p.subs
	out := s.exact[topic.Name]
	for _, w := range s.wildcards {
		if policy.Matches(w.Topic, topic) && w.Consumer.Conn().Rights.Has(access.Read, topic) {
			out = lists.AppendOnce(slices.Clip(out), w.Consumer)
		}
	}
	if isWildcardDemand(topic) || isReplyDemand(topic) {
		for _, c := range s.hopwire {
			if consumerHears(c, topic) {
				out = lists.AppendOnce(slices.Clip(out), c)
			}
		}
	}
	return out
}

func consumerHears(c *consumer.Consumer, topic message.Destination) bool {
	return Matches(c.Members(), topic, c.Conn().IsHopwire(), c.Conn().Rights)
}

// Matches reports whether a subscription to the given names receives an advisory topic. hopwire
// says that the subscriber is a Hopwire peer, which receives more than ActiveMQ's matching gives.
func Matches(names []message.Destination, topic message.Destination, hopwire bool,
	rights *access.Rights) bool {
	for _, m := range names {
		if m == topic || m.IsPattern() && policy.Matches(m, topic) ||
			hopwire && isWildcardDemand(topic) && policy.Overlap(m, topic) ||
			hopwire && m.Name == network.TempQueueAdvisory && isReplyDemand(topic) {
			return m == topic || rights.Has(access.Read, topic)
		}
	}
	return false
}

// isWildcardDemand reports whether a topic advertises a wildcard consumer. A Hopwire peer hears of
// it if the wildcard overlaps its filter. ActiveMQ compares the names literally, so a bridge that
// includes "a.b" does not see a consumer of "a.>".
func isWildcardDemand(topic message.Destination) bool {
	return topic.IsPattern() && network.IsDemandAdvisory(topic)
}

// isReplyDemand reports whether a topic may advertise a consumer of a temporary destination. A
// Hopwire peer that bridges temporary destinations hears of it regardless of its filter. In
// ActiveMQ replies do not cross a connector with dynamicallyIncludedDestinations.
func isReplyDemand(topic message.Destination) bool {
	return strings.HasPrefix(topic.Name, network.ConsumerAdvisory+"Queue.ID:") ||
		strings.HasPrefix(topic.Name, network.ConsumerAdvisory+"Topic.ID:")
}
