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

// outlivedAudit reports whether a message was resent when it may have left its queue, to a broker
// that remembers fewer producers than by default. One that is still queued has no such excuse.
func outlivedAudit(h *sim.History) bool {
	return h.ResentLate && h.At.Policy(h.Dest).MaxProducersToAudit < defaultProducersToAudit
}

// lostRecords reports whether a broker has lost what it knew of a message, or has got it back from
// a backup.
func lostRecords(h *sim.History) bool {
	return slices.ContainsFunc(h.Visited, func(n *sim.Node) bool { return n.LostDiskSince(h.Sent) })
}

var defaultProducersToAudit = policy.NewEntry().MaxProducersToAudit

// sameSink reports whether two deliveries of a message come from the same queue or subscription.
func sameSink(a, b *sim.Delivery) bool {
	return a != b && (a.History.Dest.IsQueue() || a.Consumer == b.Consumer ||
		a.Durable != "" && sinkOf(a) == sinkOf(b))
}

// exactlyOnce reports whether a message is guaranteed to arrive only once: it visited only Hopwire
// brokers, none released it while it was in doubt, and none ended while knowing of it only in
// memory.
func exactlyOnce(d *sim.Delivery) bool { return mayRepeat(d) == "" }

// mayRepeat returns why a message may arrive twice, or "".
func mayRepeat(d *sim.Delivery) Allowance {
	h := d.History.Origin
	switch {
	case h.Expires && d.History != h:
		return CopiesExpired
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
// redelivered. There are two exceptions. To a restarted broker, a producer's resend is a new
// message. A stale delivery was dispatched before the others.
type redeliveryChecker struct{ baseChecker }

func (c redeliveryChecker) delivered(d *sim.Delivery) {
	h := d.History
	if d.Redelivery > 0 || d.Stale || !h.Origin.Persistent || h.Origin.Resent {
		return
	}
	isRepeated := slices.ContainsFunc(h.Deliveries,
		func(o *sim.Delivery) bool { return sameSink(o, d) })
	forgets := func(n *sim.Node) bool {
		return n.Policy(h.Dest).ForgetsDeliveries && n.EndedSince(h.Origin.Sent)
	}
	isExcusedBy := func(why Allowance) bool {
		return slices.ContainsFunc(h.Deliveries, func(o *sim.Delivery) bool {
			return sameSink(o, d) && c.mesh.mayRepeat(o, d) == why
		})
	}
	switch {
	case !isRepeated || !exactlyOnce(d):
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
	switch {
	case int(d.Redelivery) > min(failed+1, all):
		c.violate(Overcounted, "after %d dispatches, of which a broker's end cut off %d: %s", all,
			all-failed, h)
	case all > 1:
	case d.Node.CrashedWhileDispatching(h.Dest, h.Origin.Sent):
		c.allowed[MarkedAhead]++
	case h.Origin.Forwarded:
		c.allowed[MarkedOnALink]++
	case d.Node.EndedSince(h.Origin.Sent) && d.Node.HadDoubtSince(h.Origin.Sent):
		// The stored high-water mark does not say which messages below it had been sent.
		c.allowed[MarkedInDoubt]++
	case h.Origin.Expires && d.Node.HasWrongClock() && d.Node.EndedSince(h.Origin.Sent):
		// The same mark may pass an expired message, which a full disk keeps in the store.
		c.allowed[MarkedExpired]++
	case d.Durable != "" && c.mesh.wasDisturbed(h):
		c.allowed[MarkedAfterMove]++ // package compare judges these marks exactly
	case h.Origin.AfterFailover:
		c.allowed[MarkedAsResend]++
	default:
		c.violate(Overcounted, "it was never dispatched before: %s", h)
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
