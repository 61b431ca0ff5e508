// Package inspect answers hopwire status and hopwire explain. It reads the state of the other
// packages, and keeps only an index of names.
//
// An explanation asks the same subscribers for the same dispatch decisions that a dispatch pass
// obeys, so it cannot disagree with what the broker does. It works in slices and sees each entry as
// it is at that moment. Only the backlog of one topic subscriber is examined in a single event,
// which takes about 25 ms for 430,000 messages.
package inspect

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/network/peering"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/txn"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Inspector reads the parts of one broker.
type Inspector struct {
	Runtime      *core.Runtime
	Journal      *journal.Journal
	Access       *access.Control
	Conns        *conn.Table
	Peers        *peers.Directory
	Dests        *dest.Registry
	Ingress      *ingress.Ingress
	Consumers    *consumer.Manager
	Transactions *txn.Manager
	Peering      *peering.Peering
	Answers      *Answers

	OneHopPeers        func() []string // see retained.Table.OneHopPeers
	HasMQTTSessions    func() bool
	TransactionsOf     func(*conn.Conn) txn.Use
	DestinationCounter DestinationCounter

	names *nameIndex // see indexUnconsumed
}

// Status is a snapshot of a broker.
type Status struct {
	Name             string
	ID               message.BrokerID
	Connections      int
	Counts           core.Counts
	MemoryBytes      int64
	MemoryLimitBytes int64
	ReadBytes        int64 // see consumer.ReadBudget
	ReadersWaiting   int
	WatchBytes       int64
	StoreBytes       int64
	StoreLimitBytes  int64 // 0 for no limit
	StoreFreeBytes   int64 // on its disk; -1 if unknown
	StoreFull        bool
	StoreDamaged     bool
	StoreUnavailable string          // why, or ""
	Persistent       bool            // the broker has a store
	Spool            dest.TempStatus // the temp store; this name and Parked are in the released API
	Destinations     []DestinationStatus
	Subscriptions    []SubscriptionStatus // durable ones, oldest first
	Transactions     []txn.Status         // prepared XA branches, oldest first
	Incoming         []peering.IncomingStatus
}

// SubscriptionStatus is a snapshot of a durable subscription.
type SubscriptionStatus struct {
	ClientID    string
	Name        string
	Destination message.Destination
	Selector    string
	NoLocal     bool
	Consumer    string        // the consumer's address; "" while it is offline
	Peer        string        // for a network durable subscription, the peer's name
	Since       time.Duration // since the consumer came or left
	Size        int64         // messages, pending and in flight
	InFlight    int
	Counts      dest.Counts
	Reasons     map[message.Reason]int64
	Load        Load
	Attention   Severity

	// For a shared subscription; see dest.Durable.
	Members, RemoteMembers int
	Elsewhere              bool
}

// DestinationStatus is a snapshot of a destination.
type DestinationStatus struct {
	Name      message.Destination
	Size      int64 // messages, pending and in flight
	InFlight  int
	Consumers int // of clients
	Networks  int // subscriptions of bridges
	Producers int
	Parked    int // blocked sends
	// NonPersistent counts the messages of a queue that a stop would discard.
	NonPersistent int64
	Scheduled     int64 // jobs of the scheduler, which Size does not include
	Paused        bool
	Counts        dest.Counts
	Reasons       map[message.Reason]int64
	// Waits are the reasons for which the oldest messages wait, most frequent first. It is empty in
	// an Explanation.
	Waits     []message.Reason
	Attention Severity
}

// Status samples this many pending entries of one queue, and of all queues together, so that it
// takes a few milliseconds at most.
const (
	SamplePerQueue     = 50
	sampleOverall      = 5000
	decisionsPerSample = 1000 // of one queue, unless one message needs more
)

// brokerStatus returns a Status without destinations and durable subscriptions.
func (in *Inspector) brokerStatus() Status {
	rt, space := in.Runtime, in.Journal.Storage().Space()
	s := Status{Name: rt.Name, ID: rt.ID, Connections: len(in.Conns.All()), Counts: rt.Counts,
		MemoryBytes: in.Dests.Memory.Used(), MemoryLimitBytes: in.Dests.Memory.Limit(),
		ReadBytes:      in.Consumers.ReadBudget().Used(),
		ReadersWaiting: in.Consumers.ReadBudget().Waiting(),
		WatchBytes:     in.Consumers.WatchBytes(),
		Persistent:     rt.Persistent, StoreBytes: space.UsedBytes,
		StoreLimitBytes: in.Ingress.StoreLimitBytes(), StoreFreeBytes: space.FreeBytes,
		StoreFull: space.Full, StoreUnavailable: space.Unavailable, Spool: in.Dests.Temp.Status(),
		StoreDamaged: space.Damaged,
		Transactions: in.Transactions.Prepared(), Incoming: in.Peering.Incoming()}
	s.Counts.Reasons = cloneReasons(rt.Counts.Reasons)
	return s
}

// Status returns a snapshot that shares no memory with the broker.
func (in *Inspector) Status() Status {
	w := in.newStatusWalk()
	for w.readSlice() {
	}
	return w.end()
}

// StatusInSlices is Status for a broker that serves clients. It reads each destination as it is in
// its slice, and may call done before it returns.
func (in *Inspector) StatusInSlices(done func(Status)) {
	w := in.newStatusWalk()
	if !w.readSlice() {
		done(w.end())
		return
	}
	var step func()
	step = func() {
		if w.readSlice() {
			in.Runtime.Soon(step)
			return
		}
		s := w.end()
		in.Runtime.Soon(func() { done(s) }) // the caller has long work of its own
	}
	in.Runtime.Soon(step)
}

// statusWalk collects the destinations of a Status.
type statusWalk struct {
	*sample
	next store.DestID
	read []DestinationStatus
}

func (in *Inspector) newStatusWalk() *statusWalk {
	return &statusWalk{sample: in.newSample(), read: make([]DestinationStatus, 0, len(in.Dests.All()))}
}

// readSlice reports whether there is another slice.
func (w *statusWalk) readSlice() (more bool) {
	w.now = w.Runtime.Mono()
	work := 0
	for _, d := range w.Dests.From(w.next) {
		if work >= walkSlice {
			return true
		}
		w.next = d.ID + 1
		work += 1 + len(d.Consumers) + len(d.Bindings)
		isAwaited := d.Temp.AwaitsSubscriber && len(w.Ingress.WaitingReplies(d.Name)) > 0 // see end
		if d.Durable == nil && !isAwaited {
			w.read = append(w.read, w.statusOf(d))
		}
	}
	return false
}

func (w *statusWalk) end() Status {
	in := w.Inspector
	s := in.brokerStatus()
	s.Destinations = w.read
	s.Destinations = in.appendOnlyScheduled(s.Destinations)
	for _, name := range in.Ingress.AwaitedTemps() {
		s.Destinations = append(s.Destinations, DestinationStatus{Name: name,
			Parked: len(in.Ingress.WaitingReplies(name)), Waits: []message.Reason{message.TempUnseen}})
	}
	s.Subscriptions = in.Subscriptions()
	return s
}

// StatusAbout returns a Status that lists at most one destination, without its reasons for waiting,
// and one durable subscription. Its cost does not depend on how many others there are.
func (in *Inspector) StatusAbout(name message.Destination, clientID, subscription string) Status {
	s := in.brokerStatus()
	if d := in.Dests.Find(name); d != nil {
		s.Destinations = []DestinationStatus{in.destinationStatus(d)}
	} else if in.Journal.JobsOf(name) != nil {
		s.Destinations = []DestinationStatus{in.withJobs(DestinationStatus{Name: name})}
	}
	if sub := in.Dests.FindDurable(clientID, subscription); sub != nil {
		s.Subscriptions = []SubscriptionStatus{in.newJudge().subscriptionStatus(sub)}
	}
	return s
}

// Subscriptions returns the durable subscriptions, oldest first.
func (in *Inspector) Subscriptions() (out []SubscriptionStatus) {
	j := in.newJudge()
	for _, sub := range in.Dests.Durables() {
		out = append(out, j.subscriptionStatus(sub))
	}
	return out
}

func (j *judge) subscriptionStatus(sub *dest.Durable) SubscriptionStatus {
	d := sub.Dest
	return SubscriptionStatus{ClientID: sub.Key.ClientID,
		Name: sub.Key.Name, Destination: d.Name, Selector: d.Record.Selector,
		NoLocal: d.Record.NoLocal, Since: j.Runtime.Mono() - sub.Since, Size: d.Queue.Len(),
		InFlight: d.Queue.HeldCount(), Counts: d.Counts, Reasons: cloneReasons(sub.Reasons()),
		Consumer: sub.User(), Peer: sub.Metadata.PeerName, Load: j.loadOf(d),
		Members: sub.Members(), RemoteMembers: sub.RemoteMembers(), Elsewhere: sub.Elsewhere,
		Attention: j.verdictOn(d).severity}
}

// sample finds the reasons for waiting in one list of destinations.
type sample struct {
	*judge
	budget int // entries that may still be examined
}

func (in *Inspector) newSample() *sample { return &sample{in.newJudge(), sampleOverall} }

// statusOf returns a destination's status with its reasons for waiting, and its severity.
func (in *sample) statusOf(d *dest.Destination) DestinationStatus {
	s := in.destinationStatus(d)
	s.Waits = in.Ingress.AppendWaitReasons(in.reasonsOf(d), d)
	s.Waits = in.appendJobDelay(s.Waits, d.Name)
	v := in.worstVerdictOn(d)
	s.Attention = v.severity
	switch v.reason {
	case message.InFlight, message.RedeliveryLoop, message.Uncommitted, message.SimilarName,
		message.ClockSkew:
		s.Waits = slices.Insert(s.Waits, 0, v.reason) // the pending messages do not show these
	}
	return s
}

func (in *Inspector) destinationStatus(d *dest.Destination) DestinationStatus {
	s := DestinationStatus{Name: d.Name, Consumers: len(d.Consumers), Networks: len(d.Bridges),
		Producers: d.ProducerCount, Parked: in.Ingress.WaitingCount(d), Counts: d.Counts,
		NonPersistent: in.notStored(d),
		Reasons:       cloneReasons(d.Reasons)}
	for _, h := range d.Bindings {
		if h.Sub.Bridge != nil {
			s.Networks++
		}
	}
	if d.Queue != nil {
		s.Size, s.InFlight, s.Paused = d.Queue.Len(), d.Queue.HeldCount(), d.Queue.Suspended()
	}
	return in.withJobs(s)
}

func cloneReasons(m map[message.Reason]int64) map[message.Reason]int64 {
	if len(m) == 0 {
		return nil
	}
	return maps.Clone(m)
}

// reasonsOf returns why a queue's oldest messages wait, most frequent reason first.
func (in *sample) reasonsOf(d *dest.Destination) []message.Reason {
	q := d.Queue
	if q == nil || q.Len()+q.Withheld() == 0 && q.Damage().Ranges == 0 {
		return nil
	}
	counts := map[message.Reason]int{}
	if n := min(SamplePerQueue, in.budget); n > 0 {
		r := newRefusals(q)
		x := &explainer{judge: in.judge, d: d, rows: map[rowKey]*ExplainRow{}, refusals: r}
		q.Oldest(min(n, r.entriesFor(decisionsPerSample)), func(e *queue.Entry) {
			in.budget -= max(1, len(r.others))
			x.explainEntry(e)
		})
		for i := 0; i < len(r.busy) && r.count > 0; i++ {
			counts[r.busy[i].reason] += int(r.count)
		}
		for k, row := range x.rows {
			counts[k.reason] += int(row.Count)
		}
	}
	if len(counts) == 0 && q.Pending() > q.Damage().Count && len(q.Cursors()) == 0 {
		counts[message.NoConsumer]++
	}
	out := slices.SortedFunc(maps.Keys(counts), func(x, y message.Reason) int {
		return cmp.Or(counts[y]-counts[x], cmp.Compare(x, y))
	})
	if in.queueRates(d) != nil {
		out = slices.Insert(out, 0, message.ConsumersTooSlow)
	}
	if q.Damage().Ranges > 0 {
		out = append(out, message.Unreadable)
	}
	if q.Withheld() > 0 {
		out = append(out, message.InTransaction)
	}
	if q.HasInDoubt() {
		out = append(out, message.InDoubt)
	}
	return out
}
