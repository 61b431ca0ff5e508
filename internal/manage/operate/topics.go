package operate

import (
	"maps"
	"slices"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/manage"
)

// This file finds the topics whose messages a TTL, a list or a one-way bridge keeps from a
// connected subscriber. The brokers' figures raise the suspicion, and their bridges must confirm it.

// TopicUse says how one broker takes part in a topic.
type TopicUse struct {
	Name          string `json:"name"` // a wildcard if a subscriber uses one
	HasSubscriber bool   `json:"hasSubscriber,omitempty"`
	// Published counts the messages of the broker's clients, and Received those of its peers.
	Published int64   `json:"published,omitempty"`
	Received  int64   `json:"received,omitempty"`
	PerSecond float64 `json:"perSecond,omitempty"` // of both
	IdleMs    int64   `json:"idleMs,omitempty"`    // since the last message of either kind
}

// FromTopicUse converts the core's figures.
func FromTopicUse(u inspect.TopicUse) TopicUse {
	return TopicUse{Name: u.Name.String(), HasSubscriber: u.HasSubscriber, Published: u.Published,
		Received: u.Received, PerSecond: u.PerSecond, IdleMs: u.Idle.Milliseconds()}
}

func (u *TopicUse) isPublished() bool {
	return u != nil && u.Published > 0 && u.IdleMs < inspect.RecentTopicTime.Milliseconds()
}

// misses reports whether a broker seems to lack messages that a publisher's broker has had. The
// margins allow for messages in transit, and for reports that are made at different moments.
func (u *TopicUse) misses(publisher *TopicUse) bool {
	const marginMs, leastShare = 5000, 0.6
	isBehind := u.IdleMs > publisher.IdleMs+marginMs
	isSlower := u.PerSecond > 0 && u.PerSecond < leastShare*publisher.PerSecond
	return u.Received == 0 || isBehind || isSlower
}

// SuspectTopics returns the topics of a map whose subscribers seem to miss messages.
func SuspectTopics(m *Map) []string {
	type brokerUse struct {
		broker string
		*TopicUse
	}
	uses := map[string][]brokerUse{} // by topic
	var wildcards []brokerUse
	for _, b := range m.Brokers {
		if b.Report == nil {
			continue
		}
		for i := range b.Report.Topics {
			u := brokerUse{b.Name, &b.Report.Topics[i]}
			uses[u.Name] = append(uses[u.Name], u)
			if ParseListed(u.Name).IsPattern() {
				wildcards = append(wildcards, u)
			}
		}
	}
	// Nothing is known of the messages that a wildcard has matched, so it is always suspect.
	const maxWildcards = 100
	suspects := map[string]bool{}
	for name, all := range uses {
		at := slices.IndexFunc(all, func(u brokerUse) bool { return u.isPublished() })
		if at < 0 {
			continue
		}
		for _, u := range firstOf(wildcards, maxWildcards) {
			if policy.Matches(ParseListed(u.Name), ParseListed(name)) {
				all = append(all, u)
			}
		}
		for _, u := range all {
			isMissed := func(p brokerUse) bool {
				return p.broker != u.broker && p.isPublished() && u.misses(p.TopicUse)
			}
			if u.HasSubscriber && slices.ContainsFunc(all, isMissed) {
				suspects[name] = true
				break
			}
		}
	}
	return slices.Sorted(maps.Keys(suspects))
}

// DiagnoseTopic returns why a subscriber misses the messages of a topic, or nil. It takes the state
// of the topic on each broker, also on those that do not have it.
func DiagnoseTopic(brokers []Whereabouts) *Cause {
	for i := range brokers {
		if publisher := &brokers[i]; publisher.Topic.isPublished() && publisher.Explanation != nil {
			if c := diagnosePublisher(brokers, publisher); c != nil {
				return c
			}
		}
	}
	return nil
}

func diagnosePublisher(brokers []Whereabouts, publisher *Whereabouts) *Cause {
	d := diagnosis{byName: map[string]*Whereabouts{}, at: publisher}
	var holders []*Whereabouts // the brokers that do get the messages
	for i := range brokers {
		w := new(brokers[i])
		d.byName[w.Broker] = w
		w.ConsumerCount = 0 // Only the subscribers that miss messages are looked for.
		switch {
		case w.Topic == nil || w.Explanation == nil:
		case w.Broker == publisher.Broker || !w.Topic.misses(publisher.Topic):
			holders = append(holders, w)
		case w.Topic.HasSubscriber:
			w.ConsumerCount = 1
			d.consuming = append(d.consuming, w.Broker)
		}
	}
	at, way, _ := d.obstacle(holders...)
	isOfFile := way != nil && (isListed(way) || way.Reason == string(message.TTLConsumer) ||
		way.Reason == string(message.OneWay))
	// A peer whose list leaves the topic out does not say whether it has a subscriber.
	mayHideSubscriber := isOfFile && isListed(way) && d.byName[way.Peer] == nil
	c := &Cause{Broker: publisher.Broker, Withheld: true}
	const subject = "subscribers"
	switch {
	case isOfFile && (len(d.consuming) > 0 || mayHideSubscriber):
		d.blameWay(c, at, way, subject)
	case len(d.consuming) > 0 && slices.ContainsFunc(holders, dropsAtMessageTTL):
		c.Reason = string(message.TTLMessage)
		c.Fix = message.TTLMessage.Releases()
		c.summarize(d.whereAre(subject) + message.TTLMessage.Words())
	default:
		return nil
	}
	return c
}

func dropsAtMessageTTL(w *Whereabouts) bool {
	return slices.ContainsFunc(w.Explanation.Destination.Reasons,
		func(r manage.ReasonCount) bool { return r.Reason == string(message.TTLMessage) })
}

// WithheldTopic is the notice about a cause that is Withheld. The owner may intend that cause.
func WithheldTopic(topic string, c *Cause) Finding {
	f := Finding{Severity: manage.Notice, Broker: c.Broker, Part: DestinationPart, Subject: topic,
		Withheld: true}
	f.SetCause(c)
	return f
}
