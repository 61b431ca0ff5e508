package inspect

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// TopicUse says how one broker takes part in a topic. A comparison of several brokers shows whether
// a subscriber misses messages, which no broker can see alone.
type TopicUse struct {
	Name          string `json:"name"` // a wildcard if a subscriber uses one
	HasSubscriber bool   `json:"hasSubscriber,omitempty"`
	// IsUnheard means that no subscriber and no bridge takes the topic's messages on this broker.
	IsUnheard bool `json:"unheard,omitempty"`
	// Published counts the messages of this broker's clients, and Received those of its peers.
	Published int64   `json:"published,omitempty"`
	Received  int64   `json:"received,omitempty"`
	PerSecond float64 `json:"perSecond,omitempty"` // of both
	IdleMs    int64   `json:"idleMs,omitempty"`    // since the last message of either kind
}

// IsPublished reports whether clients publish to the topic, and it has had a message lately. u may
// be nil.
func (u *TopicUse) IsPublished() bool {
	return u != nil && u.Published > 0 && u.IdleMs < (5*time.Minute).Milliseconds()
}

// Misses reports whether a broker seems to lack messages that a publisher's broker has had. The
// margins allow for messages in transit, and for reports that are made at different moments.
func (u *TopicUse) Misses(publisher *TopicUse) bool {
	const marginMs, leastShare = 5000, 0.6
	isBehind := u.IdleMs > publisher.IdleMs+marginMs
	isSlower := u.PerSecond > 0 && u.PerSecond < leastShare*publisher.PerSecond
	return u.Received == 0 || isBehind || isSlower
}

// maxTopicUses limits the topics with publishers in a list, and those with only subscribers.
const maxTopicUses = 50

// UseOfTopic describes one topic, which need not exist.
func (in *Inspector) UseOfTopic(name message.Destination) TopicUse {
	use := TopicUse{Name: name.String(), HasSubscriber: in.Consumers.HasWildcardFor(name)}
	if d := in.Dests.Find(name); d != nil {
		now := in.Runtime.Mono()
		use.HasSubscriber = use.HasSubscriber || len(d.Consumers) > 0
		use.IsUnheard = d.Unsubscribed()
		use.Published = d.Counts.Enqueued - d.Counts.Received
		use.Received = d.Counts.Received
		use.PerSecond = d.Traffic.In.ArrivalRate(now)
		use.IdleMs = d.Traffic.In.Silence(now).Milliseconds()
	}
	return use
}

// VirtualTopics lists the names and patterns of the first virtual topics and composite topics.
func (in *Inspector) VirtualTopics() (names []string) {
	all := in.Dests.Virtual().Topics()
	for _, name := range all[:min(len(all), maxTopicUses)] {
		names = append(names, name.String())
	}
	return names
}

// TopicUses lists the topics to which clients have published most recently, and the subscribed
// topics that have been idle longest.
func (in *Inspector) TopicUses() []TopicUse {
	var published, subscribed []TopicUse
	isListed := map[message.Destination]bool{}
	isOfClients := func(name message.Destination) bool {
		return name.Kind == message.Topic && !name.IsAdvisory() && !isListed[name]
	}
	for d := range in.Dests.Named() {
		if d.Counts.Enqueued == 0 || !isOfClients(d.Name) {
			continue
		}
		if use := in.UseOfTopic(d.Name); use.IsPublished() {
			isListed[d.Name] = true
			published = append(published, use)
		}
	}
	for _, c := range in.Conns.All() {
		for _, k := range in.Consumers.Of(c) {
			if name := k.Info().Destination; !c.IsBridge && isOfClients(name) {
				isListed[name] = true
				use := in.UseOfTopic(name)
				use.HasSubscriber = true
				subscribed = append(subscribed, use)
			}
		}
	}
	byIdleTime := func(x, y TopicUse) int { return cmp.Compare(x.IdleMs, y.IdleMs) }
	slices.SortStableFunc(published, byIdleTime)
	slices.SortStableFunc(subscribed, byIdleTime)
	return slices.Concat(published[:min(len(published), maxTopicUses)],
		subscribed[max(0, len(subscribed)-maxTopicUses):])
}
