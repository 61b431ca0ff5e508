package inspect

import (
	"iter"
	"time"

	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
	"hopwire/internal/policy"
)

// Gauges are the figures of a destination by which a list can be filtered and sorted. They are
// cheap to read for every destination.
type Gauges struct {
	Name                                  message.Destination
	Size, InFlight, Consumers, Producers  int64
	Enqueued, Dequeued, Forwarded, Memory int64
	// Subscribed is set if it has a consumer, a durable subscription or a bridge that subscribes.
	Subscribed bool
}

// Gauges iterates over the destinations. The value is valid until the next one.
func (in *Inspector) Gauges() iter.Seq[*Gauges] {
	return func(yield func(*Gauges) bool) {
		var g Gauges
		for d := range in.Dests.Named() {
			g = Gauges{Name: d.Name, Consumers: int64(len(d.Consumers)),
				Producers: int64(d.ProducerCount), Enqueued: d.Counts.Enqueued,
				Dequeued: d.Counts.Dequeued, Forwarded: d.Counts.Forwarded, Memory: d.Usage.Used(),
				Subscribed: subscribed(d)}
			if d.Queue != nil {
				g.Size, g.InFlight = d.Queue.Len(), int64(d.Queue.HeldCount())
			}
			if !yield(&g) {
				return
			}
		}
	}
}

func subscribed(d *dest.Destination) bool {
	return len(d.Consumers)+len(d.Bridges)+len(d.Shares) > 0
}

// DestinationDetail is a DestinationStatus with the figures that a Status leaves out.
type DestinationDetail struct {
	DestinationStatus
	MemoryBytes      int64
	MemoryLimitBytes int64 // its own, or else the broker's
	Durables         int
	Oldest           time.Duration // the age of the first pending entry in memory
	Subscriptions    int           // see dest.Destination.SubscriptionCount
	Unacknowledged   int64         // InFlight, but also of a topic
	Resident         int64         // messages of a queue that are in memory
	Policy           *policy.Entry // never changes
}

// Details returns the snapshots of those of the named destinations that exist, in the same order.
// It samples the reasons for waiting as Status does.
func (in *Inspector) Details(names []message.Destination) []DestinationDetail {
	out, budget := make([]DestinationDetail, 0, len(names)), sampleOverall
	for _, name := range names {
		d := in.Dests.Find(name)
		if d == nil {
			continue
		}
		x := DestinationDetail{DestinationStatus: in.statusWithWaits(d, &budget),
			MemoryBytes: d.Usage.Used(), MemoryLimitBytes: d.Usage.Limit(), Durables: len(d.Shares),
			Subscriptions: d.SubscriptionCount(), Unacknowledged: d.Unacknowledged(), Policy: d.Policy}
		if x.MemoryLimitBytes == 0 {
			x.MemoryLimitBytes = in.Dests.Memory.Limit()
		}
		if x.Size > 0 {
			x.Resident = d.Queue.Resident()
			d.Queue.Oldest(1, func(e *queue.Entry) { x.Oldest = in.Runtime.Mono() - e.Arrived })
		}
		out = append(out, x)
	}
	return out
}

// Sums are totals over a broker's destinations and connections, without the advisory topics.
type Sums struct {
	Queues, Topics, TempQueues, TempTopics int
	Durables, Consumers, Producers         int
	Messages, Scheduled                    int64
	Unconsumed                             int   // queues with messages and without a subscriber
	Advisories                             int   // topics
	Logins                                 int64 // connections since the start
	ScheduledBytes                         int64
	Sizes                                  core.Summary // of the enqueued messages
}

// Summary returns a Status without durable subscriptions, whose only destinations are those with
// unreadable messages, and the sums over all destinations.
func (in *Inspector) Summary() (Status, Sums) {
	s, sums := in.brokerStatus(), Sums{Durables: len(in.Dests.Durables()),
		Logins: in.Runtime.Counts.Connections, ScheduledBytes: in.Journal.JobBytes()}
	for d := range in.Dests.Named() {
		sums.add(d)
		if d.Queue != nil && d.Queue.Damage().Ranges > 0 {
			s.Destinations = append(s.Destinations,
				DestinationStatus{Name: d.Name, Waits: []message.Reason{message.Unreadable}})
		}
	}
	for _, name := range in.Journal.JobDestinations() {
		sums.Scheduled += in.Journal.JobCount(name)
	}
	for _, c := range in.Conns.All() {
		sums.Producers += len(in.Ingress.Producers(c))
		for _, k := range in.Consumers.Of(c) {
			if info := k.Info(); isListed(info) && (!c.IsBridge || !info.Destination.IsAdvisory()) {
				sums.Consumers++
			}
		}
	}
	return s, sums
}

func (s *Sums) add(d *dest.Destination) {
	switch {
	case d.Name.Kind == message.Queue:
		s.Queues++
	case d.Name.Kind == message.TempQueue:
		s.TempQueues++
	case d.Name.Kind == message.TempTopic:
		s.TempTopics++
	case d.Name.IsAdvisory():
		s.Advisories++
		return
	default:
		s.Topics++
	}
	s.Sizes.Merge(d.Counts.Sizes)
	if d.Queue == nil {
		return
	}
	size := d.Queue.Len()
	if s.Messages += size; size > 0 && !subscribed(d) {
		s.Unconsumed++
	}
}
