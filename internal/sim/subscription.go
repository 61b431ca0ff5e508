package sim

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Subscription is the ledger's record of one durable subscription. A change of its topic or
// selector ends it, and begins another.
type Subscription struct {
	Node         *Node
	Client, Name string
	Topic        message.Destination
	Selector     string
	Retroactive  bool
	Began        time.Duration // when the broker created it
	Stored       time.Duration // when that was durable; 0 until then
	Ended        bool          // its client has removed or changed it
	Consumers    []message.ConsumerID
}

// Subscriptions returns the durable subscriptions that clients have made, oldest first.
func (l *Ledger) Subscriptions() []*Subscription { return l.subscriptions }

// Opening is a consumer whose application has received the broker's confirmation.
type Opening struct {
	Node             *Node
	From             message.Destination
	Client, Durable  string
	Asked, Confirmed time.Duration
}

// Openings returns the confirmed consumers among those with a ConsumerSpec.Refused, oldest first.
func (l *Ledger) Openings() []Opening { return l.openings }

// LastDeletion returns when an application last asked to delete a destination, or 0.
func (l *Ledger) LastDeletion(d message.Destination) time.Duration { return l.deletions[d] }

// OnlyDurable reports whether a topic has never had a subscriber that is not durable.
func (l *Ledger) OnlyDurable(topic message.Destination) bool { return !l.nonDurable.Matches(topic) }

// CountSubscriptions returns how many subscriptions a topic has ever had, durable or not.
func (l *Ledger) CountSubscriptions(topic message.Destination) (n int) {
	for _, s := range l.subscriptions {
		if policy.Matches(s.Topic, topic) {
			n++
		}
	}
	for _, pattern := range l.nonDurable {
		if policy.Matches(pattern, topic) {
			n++
		}
	}
	return n
}

// watchSubscription records what a client's command with the given id does to its subscriptions.
func (c *Client) watchSubscription(id int32, cmd message.Command) {
	ledger, client := c.w.ledger, c.clientID()
	switch cmd := cmd.(type) {
	case *message.ConsumerInfo:
		if cmd.SubscriptionName != "" {
			c.end.onExecuted[id] = func(p *process) { ledger.subscribed(p, client, cmd) }
		} else if cmd.Destination.IsTopic() {
			ledger.nonDurable = append(ledger.nonDurable, cmd.Destination)
		}
	case *message.RemoveSubscriptionInfo:
		c.end.onExecuted[id] = func(p *process) {
			s := ledger.subscription(p.node, client, cmd.SubscriptionName)
			if s != nil && !p.has(s) {
				s.Ended = true
			}
		}
	}
}

// subscription returns the latest record of a subscription, or nil.
func (l *Ledger) subscription(n *Node, client, name string) *Subscription {
	for _, s := range slices.Backward(l.subscriptions) {
		if s.Node == n && s.Client == client && s.Name == name {
			return s
		}
	}
	return nil
}

// subscribed records that a broker has handled the consumer of a durable subscription.
func (l *Ledger) subscribed(p *process, client string, info *message.ConsumerInfo) {
	wanted := &Subscription{Node: p.node, Client: client, Name: info.SubscriptionName,
		Topic: info.Destination, Selector: info.Selector, Began: l.w.now}
	if !p.has(wanted) {
		return // the connection or the consumer was refused
	}
	s := l.subscription(p.node, client, info.SubscriptionName)
	if s != nil && (s.Topic != wanted.Topic || s.Selector != wanted.Selector) {
		s.Ended = true
	}
	if s == nil || s.Ended {
		s = wanted
		l.subscriptions = append(l.subscriptions, s)
	}
	s.Retroactive = s.Retroactive || info.Retroactive
	s.Consumers = append(s.Consumers, info.ID)
	p.storage.whenDurable(func() {
		s.Stored = cmp.Or(s.Stored, l.w.now)
	})
}

// has reports whether the broker has a subscription, with that topic and selector.
func (p *process) has(s *Subscription) bool {
	return slices.ContainsFunc(p.core.Subscriptions(), func(x inspect.SubscriptionStatus) bool {
		return x.ClientID == s.Client && x.Name == s.Name && x.Destination == s.Topic &&
			x.Selector == s.Selector
	})
}
