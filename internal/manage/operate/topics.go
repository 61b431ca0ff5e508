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
// connected subscriber. The brokers' figures raise the suspicion, and their bridges confirm it.

// maxWildcards limits the wildcards that each published topic of a map is compared with.
const maxWildcards = 100

// SuspectTopics returns the topics of a map whose subscribers seem to miss messages. Nothing is
// known of the messages that a wildcard has matched, so its topics are always suspect.
func SuspectTopics(m *Map) []string {
	subscribers := map[string][]*inspect.TopicUse{} // by topic
	var publishers, wildcards []*inspect.TopicUse
	for _, b := range m.Brokers {
		for i := 0; b.Report != nil && i < len(b.Report.Topics); i++ {
			u := &b.Report.Topics[i]
			if u.IsPublished() {
				publishers = append(publishers, u)
			}
			if ParseListed(u.Name).IsPattern() {
				wildcards = append(wildcards, u)
			} else if u.HasSubscriber {
				subscribers[u.Name] = append(subscribers[u.Name], u)
			}
		}
	}
	suspects := map[string]bool{}
	for _, p := range publishers {
		misses := func(u *inspect.TopicUse) bool { return u != p && u.Misses(p) }
		matches := func(u *inspect.TopicUse) bool {
			return policy.Matches(ParseListed(u.Name), ParseListed(p.Name))
		}
		if slices.ContainsFunc(subscribers[p.Name], misses) ||
			slices.ContainsFunc(firstOf(wildcards, maxWildcards), matches) {
			suspects[p.Name] = true
		}
	}
	return slices.Sorted(maps.Keys(suspects))
}

// DiagnoseTopic returns why a subscriber misses the messages of a topic, or nil. It takes the state
// of the topic on each broker, also on those that do not have it.
func DiagnoseTopic(brokers []Whereabouts) *Cause {
	for i := range brokers {
		if publisher := &brokers[i]; publisher.Topic.IsPublished() && publisher.Explanation != nil {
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
		case w.Broker == publisher.Broker || !w.Topic.Misses(publisher.Topic):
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
