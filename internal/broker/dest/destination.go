package dest

import (
	"slices"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/recovery"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/broker/usage"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Destination is a queue, a topic, or the queue of a durable subscription.
type Destination struct {
	journal.State // ID, Name, Queue, Gone and the stored header

	Policy  *policy.Entry
	Usage   *usage.Usage
	Counts  Counts
	Reasons map[message.Reason]int64
	Traffic traffic.Record
	Durable *Durable  // set if this is the queue of a durable subscription
	Temp    Ownership // of a temporary destination
	// Dedup has the duplicate-detection records of messages from peers. It is nil until package
	// ingress has loaded them.
	Dedup *audit.Records

	// The subscribers, each in the order of their arrival.
	Consumers    []Consumer
	Bridges      []Bridge
	Bindings     []*Binding // a topic's durable subscriptions
	PeerBindings []*Binding // those of Bindings that are named like a bridge's
	Shared       []*Binding // those of Bindings that are shared subscriptions

	ProducerCount int
	BrowserCount  int
	// Expected means that the configuration or a subscriber has named it, and not only senders.
	Expected bool
	// IsKnown means that the other brokers have confirmed since the start that they know this durable
	// subscription, or this queue of a virtual topic with its cached selectors. For a temporary
	// destination, it means that they have confirmed its creation, and that no link has opened since.
	IsKnown bool
	// IsSharedCopy marks a virtual topic's queue that collects for a consumer of another broker.
	// IsOrphanedCopy marks one that did so until the queue was deleted on that broker.
	IsSharedCopy, IsOrphanedCopy bool
	// WildcardUses is like Uses, for the subscribers that it is not KeptBy.
	WildcardUses uint32
	// RemovedFor is the reason for the removal, once the destination is Gone.
	RemovedFor message.Reason
	// Repeats, if not nil, says whether a consumer already has a peer's message as a retained one.
	Repeats func(Consumer, *message.Message) Repeat

	r                *Registry
	pins             int    // see Pin
	durableConsumers int    // how many of Consumers are those of durable subscriptions
	uses             uint64 // see MarkUsed
	admittedBefore   int64  // see Admitted
	dirty            bool   // in Registry.dirty
	awaitsDate       bool   // in Registry.undated
	pageWaits        []func()
	emptyReads       int // in a row, that should have found messages
	spilled          spilled
	quotas           quotas
	archive          *Archive // nil until a consumed message is kept or looked for
	attached         []any    // see Attachment

	bySelector  selectorIndexes
	fanOut      *fanOut          // nil unless it is a virtual destination
	fedByPeer   bool             // a virtual topic has given it a copy of a peer's message
	fedByClient bool             // see NoteClientCopy
	warnedFed   bool             // see warnFedTwice
	recovery    *recovery.Buffer // messages for retroactive consumers, or nil
	trimming    bool             // a timer will trim recovery
	retaining   bool             // recovery has a retained message
	deadLetter  *audit.Producers // topic messages that have expired and been dead-lettered
}

// Repeat is the result of Destination.Repeats.
type Repeat uint8

// The results.
const (
	NoRepeat      Repeat = iota
	SkippedRepeat        // the consumer does not get the message again
	// FlaggedRepeat means that the consumer gets the message again, with the redelivered flag, because
	// it has received an older message of the topic since.
	FlaggedRepeat
)

// RepeatFor calls Repeats. c may be nil.
func (d *Destination) RepeatFor(c Consumer, m *message.Message) Repeat {
	if d.Repeats == nil || c == nil {
		return NoRepeat
	}
	return d.Repeats(c, m)
}

// Flagged returns a clone of a message with the redelivered flag.
func Flagged(m *message.Message) *message.Message {
	m = m.Clone()
	m.RedeliveryCounter = max(m.RedeliveryCounter, 1)
	return m
}

// Counts are a destination's totals since the broker's start.
type Counts struct {
	Enqueued, Dequeued, Dispatched, Expired, Forwarded, Duplicates int64

	Sizes     core.Summary // of the enqueued messages, in bytes
	EnqueueMs core.Summary // how long messages had been on the broker when they were dispatched
	// BlockedSends counts the sends that flow control has blocked, and BlockedMs is how long those
	// that are no longer blocked have waited.
	BlockedSends, BlockedMs int64

	Bytes    int64 // Sizes.Sum; this name is in the released API
	Received int64 // from peers
	// OverLimit is the part of Enqueued that was staged with Staged.OverLimit.
	OverLimit int64
}

// Number implements lists.Numbered.
func (d *Destination) Number() uint64 { return uint64(d.ID) }

// SetPolicy replaces the policy. A limit that an operator has set stays unless memoryLimit changes.
func (d *Destination) SetPolicy(e *policy.Entry) {
	old := d.Policy
	d.Policy, d.spilled.next = e, 0
	if e.Memory.LimitBytes != old.Memory.LimitBytes {
		d.Usage.SetLimit(e.Memory.LimitBytes)
	}
	if e.Memory.StoreLimitBytes != old.Memory.StoreLimitBytes {
		d.applyStoreLimit()
	}
	if d.Queue != nil {
		d.Queue.ChangePolicy(old, e)
	}
}

// IsPlainQueue reports whether the destination is a queue that is not temporary. Only such a
// destination stores messages under its own name.
func (d *Destination) IsPlainQueue() bool { return d.Name.Kind == message.Queue }

// Stores reports whether a message that is sent to the destination goes to the store.
func (d *Destination) Stores(m *message.Message) bool {
	return m.Persistent && d.r.rt.Persistent &&
		(d.IsPlainQueue() || len(d.Bindings) > 0 || d.fansOutToStore() || d.retains(m))
}

// Source returns the destination that a message in d was sent to. It differs from d.Name for a
// durable subscription, which may have several topics.
func (d *Destination) Source(m *message.Message) message.Destination {
	if d.Durable != nil {
		return m.Destination
	}
	return d.Name
}

// MarkUsed records that a client or a bridge has come or gone, for gcInactiveDestinations.
func (d *Destination) MarkUsed() { d.uses++ }

func (d *Destination) markUsedBy(subscriber *message.ConsumerInfo) {
	if d.KeptBy(subscriber.Destination) {
		d.MarkUsed()
		d.Expected = true
	} else {
		d.WildcardUses++
	}
}

// KeptBy reports whether an attached subscriber of some destination counts as a user of d. A
// wildcard does not keep a topic, because it finds the topic again when a message creates it.
// With gcWithOnlyWildcardConsumers it does not keep a queue either.
func (d *Destination) KeptBy(subscribed message.Destination) bool {
	wildcardsKeep := d.Name.Kind != message.Topic && !d.Policy.GC.WithWildcardConsumers
	return wildcardsKeep || subscribed == d.Name ||
		(subscribed.IsComposite() && slices.Contains(subscribed.Split(), d.Name))
}

// OwesSubscribers reports whether a subscriber needs a topic for a message that waits in a backlog
// or in the topic's log. A durable subscription has the messages that are not stored to itself.
func (d *Destination) OwesSubscribers() bool {
	if d.Name.Kind != message.Topic {
		return false
	}
	if d.Usage.Used() > 0 || d.LogNeeded() {
		return true
	}
	spilled := func(s Subscriber) bool { return s.Backlog().SpilledOf(d.Name) > 0 }
	unsettled := func(h *Binding) bool { return h.Sub.hasUnsettled() }
	return slices.ContainsFunc(d.Subscribers(), spilled) || slices.ContainsFunc(d.Bindings, unsettled)
}

// Uses returns how often MarkUsed has been called.
func (d *Destination) Uses() uint64 { return d.uses }

// Pin keeps the destination from being removed as unused until Unpin, for a commit or a purge.
func (d *Destination) Pin() { d.pins++ }

// Unpin undoes one Pin.
func (d *Destination) Unpin() { d.pins-- }

// Pinned reports whether any Pin is in effect.
func (d *Destination) Pinned() bool { return d.pins > 0 }

// CountProducer records that a producer has come (1) or gone (-1).
func (d *Destination) CountProducer(change int) {
	d.ProducerCount += change
	d.MarkUsed()
}

// CountBrowser records that a browser has come (1) or gone (-1).
func (d *Destination) CountBrowser(change int) {
	d.BrowserCount += change
	d.MarkUsed()
}

// AddBridge adds a bridge's subscription and reports whether it is new to the destination.
func (d *Destination) AddBridge(b Bridge) bool {
	if slices.Contains(d.Bridges, b) {
		return false
	}
	d.markUsedBy(b.Subscription().Info)
	d.Bridges = append(d.Bridges, b)
	return true
}

// RemoveBridge undoes AddBridge.
func (d *Destination) RemoveBridge(b Bridge) {
	d.markUsedBy(b.Subscription().Info)
	lists.Remove(&d.Bridges, b)
}

// AddConsumer adds a consumer and reports whether it is new to the destination.
func (d *Destination) AddConsumer(c Consumer, durable bool) bool {
	if !lists.Insert(&d.Consumers, c) {
		return false
	}
	d.markUsedBy(c.Info())
	if durable {
		d.durableConsumers++
	} else {
		d.bySelector.indexConsumer(c, true)
	}
	return true
}

// RemoveConsumer undoes AddConsumer.
func (d *Destination) RemoveConsumer(c Consumer, durable bool) {
	d.markUsedBy(c.Info())
	switch removed := lists.Delete(&d.Consumers, c); {
	case !removed:
	case durable:
		d.durableConsumers--
	default:
		d.bySelector.indexConsumer(c, false)
	}
}

// Subscribers returns the destination's consumers and then its bridges.
func (d *Destination) Subscribers() []Subscriber {
	all := make([]Subscriber, 0, len(d.Consumers)+len(d.Bridges))
	for _, c := range d.Consumers {
		all = append(all, c)
	}
	for _, b := range d.Bridges {
		all = append(all, b)
	}
	return all
}

// SubscriptionCount is ActiveMQ's consumerCount. It includes bridges, browsers and offline durable
// subscriptions.
func (d *Destination) SubscriptionCount() int {
	return len(d.Consumers) - d.durableConsumers + len(d.Bindings) + len(d.Bridges) + d.BrowserCount
}

// HasSubscribers reports whether the destination has a consumer, a durable subscription or a
// bridge.
func (d *Destination) HasSubscribers() bool {
	return len(d.Consumers)+len(d.Bridges)+len(d.Bindings) > 0
}

// Unsubscribed reports whether a message published to the topic would reach nobody, now or later.
func (d *Destination) Unsubscribed() bool { return !d.HasSubscribers() && d.recovery == nil }

// MemoryFull reports whether memory limits the destination. Without producerFlowControl only the
// broker's limit counts.
func (d *Destination) MemoryFull() bool { return d.MemoryBeyond(0) }

// MemoryBeyond is like MemoryFull with limits that are higher by some bytes.
func (d *Destination) MemoryBeyond(bytes int64) bool {
	if !d.Policy.Memory.ProducerFlowControl {
		return d.r.Memory.Beyond(bytes)
	}
	return d.Usage.Beyond(bytes)
}

// CountReason adds n to a reason's totals for the destination and the broker.
func (d *Destination) CountReason(r message.Reason, n int64) {
	if n > 0 {
		d.r.rt.Counts.Reasons[r] += n
		d.Reasons[r] += n
	}
}

// CountDequeued adds n to the dequeue totals of the destination and the broker.
func (d *Destination) CountDequeued(n int64) {
	d.Counts.Dequeued += n
	d.Traffic.Out.Add(d.r.rt.Mono(), n)
	d.r.rt.Counts.Dequeued += n
}

// CountDispatched adds one to the dispatch totals of the destination and the broker.
func (d *Destination) CountDispatched() {
	d.Counts.Dispatched++
	d.r.rt.Counts.Dispatched++
}

// NotifyDispatched notifies Events.Dispatched that a message has gone to a consumer or a bridge.
func (d *Destination) NotifyDispatched(m *message.Message, to message.ConsumerID) {
	d.r.Events.Dispatched.Notify(Dispatched{Target{d, m}, to})
}

// ReportDrop counts and logs a message that is dropped without having been consumed.
func (d *Destination) ReportDrop(r message.Reason, m *message.Message) {
	d.Trace(trace.Dropped, r, m)
	d.ReportDrops(r, m.ID.String(), 1)
}

// Trace records a step with which a message leaves for no client or peer, if it is being traced.
func (d *Destination) Trace(kind trace.Kind, r message.Reason, m *message.Message) {
	if t := d.r.rt.Trace; t.Follows(m) {
		t.Finish(m, d.step(kind, r, m))
	}
}

// traceArrival is small enough to be inlined, because every message passes it.
func (d *Destination) traceArrival(m *message.Message) {
	if d.r.rt.Trace != nil {
		d.recordArrival(m)
	}
}

func (d *Destination) recordArrival(m *message.Message) {
	if t := d.r.rt.Trace; t.Wants(m) {
		t.Record(m, d.step(trace.Enqueued, "", m))
	}
}

func (d *Destination) step(kind trace.Kind, r message.Reason, m *message.Message) trace.Step {
	s := trace.Step{Kind: kind, Dest: d.Source(m), Reason: r, Subscription: d.TracedSubscription()}
	if d.Durable != nil {
		s.Party = "durable subscription " + d.Durable.String()
	}
	return s
}

// TracedSubscription returns the durable subscription whose queue d is, or the zero value.
func (d *Destination) TracedSubscription() trace.Subscription {
	if d.Durable == nil {
		return trace.Subscription{}
	}
	return trace.Subscription(d.Durable.Key)
}

// TraceRefusal records that a subscriber does not take a message that is being traced.
func (d *Destination) TraceRefusal(s Subscriber, r message.Reason, m *message.Message) {
	if t := d.r.rt.Trace; t.Wants(m) && r != "" {
		t.Record(m, trace.Step{Kind: trace.Refused, Dest: d.Source(m), Party: s.Label(), Reason: r})
	}
}

// ReportDrops counts and logs n dropped messages, which text describes.
func (d *Destination) ReportDrops(r message.Reason, text string, n int64) {
	if n > 0 {
		d.CountReason(r, n)
		d.CountDeparture(traffic.DroppedFor(r), n)
		d.r.rt.Emit(event.Event{Kind: event.MessageDropped, Reason: r, Dest: d.Name, Text: text,
			Count: n})
	}
}

// ReportStoreProblem counts and logs n things that the store cannot return.
func (d *Destination) ReportStoreProblem(r message.Reason, n int64, text string) {
	d.CountReason(r, n)
	d.r.rt.Emit(event.Event{Kind: event.StoreProblem, Reason: r, Dest: d.Name, Text: text, Count: n})
}
