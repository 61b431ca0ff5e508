package check

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// stuckChecker asks idle brokers whether every waiting message has a reason and a retry trigger.
type stuckChecker struct {
	baseChecker
	asked map[*sim.Node]int // the iteration after which each broker was last asked
}

func (c stuckChecker) poll() {
	for _, n := range c.w.Nodes() {
		if !n.Idle() || c.asked[n] == n.Iterations() && !c.settling {
			continue
		}
		c.asked[n] = n.Iterations()
		if err := n.Core().Check(); err != nil {
			c.violate(Stuck, "%v", err)
		}
		if n.Iterations()%attentionEvery == 0 {
			n.Core().Attention(attentionLimit, func(a *inspect.Attention) { c.checkFindings(n, a) })
		}
	}
}

// A broker's findings are checked after one iteration in attentionEvery.
const (
	attentionEvery = 32
	attentionLimit = 10
)

// checkFindings requires each finding to have a reason, and messages that it applies to.
func (c stuckChecker) checkFindings(n *sim.Node, a *inspect.Attention) {
	for i := range a.Worst {
		if f := &a.Worst[i]; f.Row.Reason == "" || f.Row.Count <= 0 {
			c.violate(Stuck, "%s on %s needs attention for %d messages with the reason %q", f.Name,
				n.Name(), f.Row.Count, f.Row.Reason)
		}
	}
}

// notesChecker reports the world's notes, such as refused acknowledgements and invalid batches.
type notesChecker struct{ baseChecker }

func (c notesChecker) poll() {
	if notes := c.w.Notes(); len(notes) > 0 {
		c.violate(Misbehave, "%s", notes[0])
	}
}

// originChecker verifies that every delivered message was sent.
type originChecker struct{ baseChecker }

func (c originChecker) delivered(d *sim.Delivery) {
	switch h := d.History; {
	case h.Origin.At == nil && !h.Dest.IsAdvisory():
		c.violate(Invented, "nobody sent %s", h)
	case h.Origin.RolledBack:
		c.violate(Invented, "delivered although it was rolled back: %s", h)
	}
}

// duplicateChecker verifies that no message arrives again after it was consumed.
type duplicateChecker struct{ baseChecker }

func (c duplicateChecker) delivered(d *sim.Delivery) {
	if !d.Stale {
		c.check(d)
	}
}

func (c duplicateChecker) consumed(d *sim.Delivery) {
	if why := c.check(d); why != "" {
		c.allowed[why]++
	}
}

// check reports a delivery of a message that has been consumed, or returns why that may happen.
func (c duplicateChecker) check(d *sim.Delivery) (excuse Allowance) {
	repeats := c.countRepeats(d, func(other *sim.Delivery) bool { return other.Final })
	if repeats == 0 {
		return ""
	}
	if repeats <= c.countBridgedCopies(d) {
		return CopiesExpired
	}
	for _, earlier := range d.History.Deliveries {
		if !earlier.Final || !sameSink(earlier, d) {
			continue
		}
		if outlivedAudit(d.History.Origin) {
			return AuditTooSmall
		}
		if lostRecords(d.History.Origin) {
			return RecordsLost
		}
		excuse = cmp.Or(mayRepeat(d), c.mayRepeatReply(earlier, d), c.mesh.mayRepeat(earlier, d))
		if excuse == "" || sameBrokerAndPath(earlier, d) {
			c.violate(Twice, "%s", d.History)
			return ""
		}
	}
	return excuse
}

// countRepeats returns by how many a delivery, with the other deliveries that count, exceeds the
// copies that one broker would have. A queue or a subscription has one copy of a message, and a
// dead letter queue has one from each subscription of a topic.
func (m *Monitor) countRepeats(d *sim.Delivery, counts func(*sim.Delivery) bool) (n int) {
	for _, other := range d.History.Deliveries {
		if sameSink(other, d) && counts(other) {
			n++
		}
	}
	if d.DeadIn.IsTopic() {
		n -= max(0, m.w.Ledger().CountSubscriptions(d.DeadIn)-1)
	}
	return max(0, n)
}

// countBridgedCopies returns in how many network durable subscriptions a dead letter's message can
// have expired: each broker on its way keeps one copy for each link. A queue's message has no such
// copies, because it does not expire while it is in doubt.
func (m *Monitor) countBridgedCopies(d *sim.Delivery) (n int) {
	h := d.History.Origin
	if !d.DeadIn.IsTopic() || !h.Expires {
		return 0
	}
	for _, l := range m.w.Links() {
		if slices.Contains(h.Visited, l.From) {
			n++
		}
		if slices.Contains(h.Visited, l.To) && l.Options.Duplex {
			n++
		}
	}
	return n
}

// outlivedAudit reports whether a message was resent when it may have left its queue, to a broker
// that remembers fewer producers than by default. One that is still queued has no such excuse.
func outlivedAudit(h *sim.History) bool {
	return h.ResentLate && h.At.Policy(h.Dest).MaxProducersToAudit < defaultProducersToAudit
}

// lostRecords reports whether a message has come back from a backup, or was sent again after a
// broker on its way had lost the records by which it would have recognised the message.
func lostRecords(h *sim.History) bool {
	return h.Restored || slices.ContainsFunc(h.Visited, func(n *sim.Node) bool {
		if !n.LostDiskSince(h.Sent) {
			return false
		}
		isResent := (h.Resent && n == h.At) || h.Interruptions() > 0 || h.WasForwardedAgain(n)
		// Another broker may send a copy after the subscriber, whose acknowledgement was on that disk.
		wasConsumedThere := h.Forwarded && slices.ContainsFunc(h.Deliveries, func(d *sim.Delivery) bool {
			return d.Durable != "" && d.Node == n && n.LostDiskSince(d.Dispatched)
		})
		isRestoredJob := h.Delay > 0 && n.Schedules() && n.HasBackupSince(h.Sent)
		return isResent || wasConsumedThere || isRestoredJob
	})
}

var defaultProducersToAudit = policy.NewEntry().MaxProducersToAudit

// sameSink reports whether two deliveries of a message come from the same queue or subscription.
func sameSink(a, b *sim.Delivery) bool {
	if a == b || a.DeadIn != b.DeadIn { // the dead letters of two queues are two messages
		return false
	}
	return a.History.Dest.IsQueue() || a.Consumer == b.Consumer ||
		(a.Durable != "" && sinkOf(a) == sinkOf(b))
}

// exactlyOnce reports whether a message is guaranteed to arrive only once: it visited only Hopwire
// brokers, none released it while it was in doubt, and none ended while knowing of it only in
// memory.
func exactlyOnce(d *sim.Delivery) bool { return mayRepeat(d) == "" }

// mayRepeat returns why a message may arrive twice, or "".
func mayRepeat(d *sim.Delivery) Allowance {
	h := d.History.Origin
	switch {
	case h.Released:
		return ReleasedInDoubt
	case isResentRequest(h):
		return RequestResent
	}
	for _, n := range h.Visited {
		switch {
		case n.IsActiveMQ():
			return ResentByActiveMQ
		case forgot(n, d):
			return KnownInMemory
		case n.EndedSince(h.Sent) && anyBridge(n, forwardsAhead):
			return ForwardedAhead
		}
	}
	return ""
}

// forgot reports whether a broker ended while it knew of a message only in memory.
func forgot(n *sim.Node, d *sim.Delivery) bool {
	h := d.History.Origin
	stored := h.Persistent && (d.History.Dest.Kind == message.Queue || d.Durable != "")
	return n.EndedSince(h.Sent) && (!stored || !n.Stores())
}

// sameBrokerAndPath reports whether two deliveries of a queue message reached one Hopwire broker by
// the same path. That broker's dedup records must catch the second, whoever resent it, unless they
// were removed with the queue. A consumer that holds two multipath duplicates is exempt, because
// its acknowledgement by id may remove either.
func sameBrokerAndPath(a, b *sim.Delivery) bool {
	h, n := a.History, a.Node
	if slices.ContainsFunc(h.Deliveries, func(o *sim.Delivery) bool {
		return o.Consumer == a.Consumer && !slices.Equal(o.Path, a.Path)
	}) {
		return false
	}
	return h == h.Origin && h.Dest.Kind == message.Queue && n == b.Node && !n.IsActiveMQ() &&
		slices.Equal(a.Path, b.Path) && !forgot(n, a) && !n.Policy(h.Dest).GC.Inactive
}

// anyBridge reports whether is holds for any bridge that forwards from a broker, including its half
// of a peer's duplex bridge.
func anyBridge(n *sim.Node, is func(*options.Options) bool) bool {
	return slices.ContainsFunc(n.World().Links(), func(l sim.Link) bool {
		return is(l.Options) && (l.From == n || l.To == n && l.Options.Duplex)
	})
}

func forwardsAhead(o *options.Options) bool { return o.ForwardAhead }

func routes(o *options.Options) bool { return o.Routed }

// redeliveryChecker verifies that a message which an application may have seen before is marked as
// redelivered. There are two exceptions. To a restarted broker without a store, a producer's resend
// is a new message. A stale delivery was dispatched before the others.
type redeliveryChecker struct{ baseChecker }

func (c redeliveryChecker) delivered(d *sim.Delivery) {
	h := d.History
	if d.Redelivery > 0 || d.Stale || !h.Origin.Persistent {
		return
	}
	repeats := c.countRepeats(d, func(o *sim.Delivery) bool { return !isResentWithoutStore(o) })
	forgets := func(n *sim.Node) bool {
		return n.Policy(h.Dest).ForgetsDeliveries && n.EndedSince(h.Origin.Sent)
	}
	isExcusedBy := func(why Allowance) bool {
		return slices.ContainsFunc(h.Deliveries, func(o *sim.Delivery) bool {
			return sameSink(o, d) && c.mesh.mayRepeat(o, d) == why
		})
	}
	switch {
	case repeats <= c.countBridgedCopies(d) || !exactlyOnce(d):
	case lostRecords(h.Origin):
		c.allowed[RecordsLost]++
	case isExcusedBy(TwoInstances):
		c.allowed[TwoInstances]++
	case isExcusedBy(VisitUnheard):
		c.allowed[VisitUnheard]++
	case slices.ContainsFunc(h.Origin.Visited, forgets):
		c.allowed[MarkForgotten]++
	default:
		c.violate(Unmarked, "%s", h)
	}
}

// isResentWithoutStore reports whether a producer has resent a message to a broker without a store
// that has ended since a delivery. That broker cannot know of its earlier run.
func isResentWithoutStore(earlier *sim.Delivery) bool {
	h := earlier.History.Origin
	return h.Resent && !h.At.Stores() && h.At.EndedSince(earlier.Dispatched)
}

// countChecker verifies that a redelivery count is no higher than a message's history explains.
// All stops, crashes and broken links together add at most one to its failed deliveries, and a
// message that was never dispatched is not marked.
type countChecker struct{ baseChecker }

func (c countChecker) delivered(d *sim.Delivery) {
	h := d.History
	if d.Redelivery == 0 || h.Origin.At == nil {
		return
	}
	all, failed := h.Dispatches() // they include this delivery
	// The redelivered flag travels with a message, so any broker on its way may have set the flag.
	onItsWay := func(is func(*sim.Node) bool) bool { return slices.ContainsFunc(h.Origin.Visited, is) }
	sent := h.Origin.Sent
	switch {
	case int(d.Redelivery) > min(failed+1, all):
		c.violate(Overcounted, "after %d dispatches, of which a broker's end cut off %d: %s", all,
			all-failed, h)
	case all > 1:
	case onItsWay(func(n *sim.Node) bool { return n.CrashedWhileDispatching(h.Dest, sent) }):
		c.allowed[MarkedAhead]++
	case h.Interruptions() > 0:
		c.allowed[MarkedOnALink]++
	case onItsWay(func(n *sim.Node) bool { return n.EndedSince(sent) && n.HadDoubtSince(sent) }):
		// The stored high-water mark does not say which messages below it had been sent.
		c.allowed[MarkedInDoubt]++
	case c.marks.mayMark(d):
		c.allowed[MarkedAfterMove]++ // package compare judges these marks exactly
	case h.Origin.AfterFailover:
		c.allowed[MarkedAsResend]++
	case c.precedesSubscription(d):
		c.allowed[MarkedAsOlder]++
	default:
		c.violate(Overcounted, "it was never dispatched before: %s", h)
	}
}

// precedesSubscription reports whether a peer's message was sent before its durable subscriber
// first came to the broker. Without roamingClients, the broker may deliver it before it knows
// whether the subscriber has had it from a namesake.
func (c countChecker) precedesSubscription(d *sim.Delivery) bool {
	if d.Visit == nil || len(d.Path) == 0 || d.Node.Roams() {
		return false
	}
	for v := d.Visit.Previous; v != nil; v = v.Previous {
		if v.Node == d.Node {
			return false
		}
	}
	return d.History.Origin.Sent-c.w.ClockLead() <= d.Visit.Executed
}

// harmChecker verifies that a client with maximumRedeliveries=0 would show each message that no
// consumer has given back. Such a client makes a dead letter of any other redelivered message.
type harmChecker struct{ baseChecker }

func (c harmChecker) delivered(d *sim.Delivery) {
	if h := d.History; d.IsRejectable && h.Origin.At != nil && !h.MayHaveFailed() {
		c.violate(Rejectable, "%s", h)
	}
}

// loopChecker verifies that a message returns to a broker only by replay or a changed route, and at
// growing intervals unless a consumer has come or become free. Without a policy, only Hopwire
// brokers replay, and only among themselves.
type loopChecker struct{ baseChecker }

// replayStep is the first delay between returns. It doubles up to a minute.
const replayStep = 20 * time.Millisecond

func (c loopChecker) crossed(x sim.Crossing) {
	returns := message.Visits(x.Message.BrokerPath, x.To.ID())
	if returns == 0 {
		return
	}
	age := c.w.Now() - x.History.Sent
	most := 2 + int(math.Log2(1+float64(age/replayStep))) + int(age/time.Minute) +
		c.w.Ledger().RequestsSince(x.History, x.Message.Destination)
	queue := x.Message.Destination
	here, there := x.From.Policy(queue).Bridge, x.To.Policy(queue).Bridge
	replays := here.ReplayWhenNoConsumers ||
		!here.ForbidsReplay() && !there.ForbidsReplay() && !x.From.IsActiveMQ() && !x.To.IsActiveMQ()
	followsSubscriber := x.Message.Extras().TargetConsumer.Connection == ingress.SuccessorConnection
	mayReturn := replays || followsSubscriber || anyBridge(x.From, routes)
	if !mayReturn || returns > most {
		c.violate(Circling, "back at %s by %v: %s", x.To.Name(), x.Message.BrokerPath, x.History)
	}
}

// orderChecker verifies that a consumer receives each producer's messages in order. Where
// priorities may reorder them, that holds for each priority. It also holds for each delay.
type orderChecker struct {
	baseChecker
	last map[stream]int64
}

type stream struct {
	consumer message.ConsumerID
	producer message.ProducerID
	dest     message.Destination
	priority uint8
	delay    time.Duration
}

func (c orderChecker) delivered(d *sim.Delivery) {
	if c.settling || d.Redelivery > 0 || !orderedByDelay(d.History.Origin) {
		return
	}
	if c.hasRequesterMoved(d.History.Origin) {
		return
	}
	h := d.History
	k := stream{d.Consumer, h.ID.Producer, h.Dest, 0, h.Origin.Delay}
	if c.mayBePrioritized(d) {
		k.priority = h.Origin.Priority
	}
	if h.ID.Sequence < c.last[k] {
		c.violate(Disorder, "after number %d came %s", c.last[k], h)
	}
	c.last[k] = max(c.last[k], h.ID.Sequence)
}
