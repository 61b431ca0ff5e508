package inspect

import (
	"cmp"
	"iter"
	"time"

	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Gauges gives the figures of a destination by which a list can be filtered and sorted. It is valid
// only on the loop. Each figure is read on demand, because a walk over many destinations spends its
// time on cache misses.
type Gauges struct {
	d   *dest.Destination
	now time.Duration
}

// Flow is how many messages a second have come to the broker and left it in the last seconds.
type Flow struct{ InPerSecond, OutPerSecond float64 }

// Flow returns the present rates.
func (g Gauges) Flow() Flow {
	return Flow{g.d.Traffic.In.ArrivalRate(g.now), g.d.Traffic.Out.ArrivalRate(g.now)}
}

// Waiting returns the number of messages and the age of the oldest, also for a topic.
func (g Gauges) Waiting() dest.Waiting { return g.d.Waiting() }

// StoredBytes returns the size of its messages in the store.
func (g Gauges) StoredBytes() int64 { return g.d.StoredBytes() }

// Load has the figures that tell whether a destination is busy, behind, or fills the store.
type Load struct {
	Flow
	dest.Waiting
	StoredBytes int64
}

func (in *Inspector) loadOf(d *dest.Destination) Load {
	g := Gauges{d, in.Runtime.Mono()}
	return Load{g.Flow(), g.Waiting(), g.StoredBytes()}
}

// Name returns the destination's name.
func (g Gauges) Name() message.Destination { return g.d.Name }

// Size returns the number of messages, pending and in flight.
func (g Gauges) Size() int64 {
	if g.d.Queue == nil {
		return 0
	}
	return g.d.Queue.Len()
}

// InFlight returns the number of messages that are delivered and not acknowledged.
func (g Gauges) InFlight() int64 {
	if g.d.Queue == nil {
		return 0
	}
	return int64(g.d.Queue.HeldCount())
}

// Consumers returns the number of clients' consumers.
func (g Gauges) Consumers() int64 { return int64(len(g.d.Consumers)) }

// Producers returns the number of producers.
func (g Gauges) Producers() int64 { return int64(g.d.ProducerCount) }

// Counts returns the counters, which must not be changed.
func (g Gauges) Counts() *dest.Counts { return &g.d.Counts }

// MemoryBytes returns the memory that its messages use.
func (g Gauges) MemoryBytes() int64 { return g.d.Usage.Used() }

// Paused reports whether an operator has paused the queue.
func (g Gauges) Paused() bool { return g.d.Queue != nil && g.d.Queue.Suspended() }

// Subscribed reports whether it has a consumer, a durable subscription or a bridge that subscribes.
func (g Gauges) Subscribed() bool { return g.d.HasSubscribers() }

// Gauges iterates over the destinations.
func (in *Inspector) Gauges() iter.Seq[Gauges] {
	return func(yield func(Gauges) bool) {
		now := in.Runtime.Mono()
		for d := range in.Dests.Named() {
			if !yield(Gauges{d, now}) {
				return
			}
		}
	}
}

// DestinationDetail is a DestinationStatus with the figures that a Status leaves out.
type DestinationDetail struct {
	DestinationStatus
	Load
	Cutoff           dest.Cutoff
	Kept             dest.KeptStatus
	KeptCutoff       dest.Cutoff
	DeadLetterQueues []message.Destination // those that get the dead letters of a queue
	MemoryBytes      int64
	MemoryLimitBytes int64 // its own, or else the broker's
	Durables         int
	Subscriptions    int           // see dest.Destination.SubscriptionCount
	Unacknowledged   int64         // InFlight, but also of a topic
	Resident         int64         // messages of a queue that are in memory
	Policy           *policy.Entry // never changes
	GetsDeadLetters  bool          // a dead letter strategy sends to it
}

// Details returns the snapshots of those of the named destinations that exist, in the same order.
// It samples the reasons for waiting as Status does, and begins to read the ages that it lacks.
func (in *Inspector) Details(names []message.Destination) []DestinationDetail {
	out, sample := make([]DestinationDetail, 0, len(names)), in.newSample()
	deadLetters := in.DeadLetterTargets()
	for _, name := range names {
		d := in.Dests.Find(name)
		if d == nil {
			continue
		}
		x := DestinationDetail{DestinationStatus: sample.statusOf(d),
			MemoryBytes: d.Usage.Used(), MemoryLimitBytes: d.Usage.Limit(), Durables: len(d.Bindings),
			Subscriptions: d.SubscriptionCount(), Unacknowledged: d.Unacknowledged(), Policy: d.Policy}
		x.MemoryLimitBytes = cmp.Or(x.MemoryLimitBytes, in.Dests.Memory.Limit())
		x.GetsDeadLetters = len(deadLetters.Sources(name)) > 0
		x.Load = in.loadOf(d)
		x.Cutoff = in.Dests.Cutoff(d)
		x.Kept = d.KeptStatus()
		x.KeptCutoff = d.KeptCutoff()
		x.DeadLetterQueues = in.deadLetterQueuesOf(d)
		if x.OldestAtLeast {
			d.ReadOldest()
		}
		if x.Size > 0 {
			x.Resident = d.Queue.Resident()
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
		sums.Producers += in.Ingress.ProducerCount(c)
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
	s.Messages += size
	if size > 0 && !d.HasSubscribers() {
		s.Unconsumed++
	}
}
