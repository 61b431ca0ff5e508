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
	Name message.Destination // a wildcard if a subscriber uses one
	// HasSubscriber means that a client is connected and subscribes.
	HasSubscriber bool
	// Published counts the messages of this broker's clients, and Received those of its peers.
	Published, Received int64
	PerSecond           float64       // of both
	Idle                time.Duration // since the last message of either kind
}

// RecentTopicTime is how long after its last message a topic counts as having traffic.
const RecentTopicTime = 5 * time.Minute

// maxTopicUses limits the topics with publishers in a list, and those with only subscribers.
const maxTopicUses = 50

// UseOfTopic describes one topic, which need not exist.
func (in *Inspector) UseOfTopic(name message.Destination) TopicUse {
	use := TopicUse{Name: name, HasSubscriber: in.Consumers.HasWildcardFor(name)}
	if d := in.Dests.Find(name); d != nil {
		now := in.Runtime.Mono()
		use.HasSubscriber = use.HasSubscriber || len(d.Consumers) > 0
		use.Published = d.Counts.Enqueued - d.Counts.Received
		use.Received = d.Counts.Received
		use.PerSecond = d.Traffic.In.ArrivalRate(now)
		use.Idle = d.Traffic.In.Silence(now)
	}
	return use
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
		isRecent := d.Traffic.In.Silence(in.Runtime.Mono()) < RecentTopicTime
		if d.Counts.Enqueued > d.Counts.Received && isRecent && isOfClients(d.Name) {
			isListed[d.Name] = true
			published = append(published, in.UseOfTopic(d.Name))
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
	slices.SortStableFunc(published, func(x, y TopicUse) int { return cmp.Compare(x.Idle, y.Idle) })
	slices.SortStableFunc(subscribed, func(x, y TopicUse) int { return cmp.Compare(y.Idle, x.Idle) })
	return slices.Concat(published[:min(len(published), maxTopicUses)],
		subscribed[:min(len(subscribed), maxTopicUses)])
}
