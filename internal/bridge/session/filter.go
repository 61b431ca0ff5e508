package session

import (
	"maps"
	"time"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// Limits of replay.
const (
	// replayStep is the base of the doubling replay delay when the policy sets no delay.
	replayStep = 20 * time.Millisecond
	// replayCap limits the delay, which grows with each return to the same broker.
	replayCap = time.Minute
	// returnWait is the least time before a message is replayed to an ActiveMQ broker, where a late
	// acknowledgement of the first crossing would delete it. returnCap is the wait if the peer answers
	// no keep-alive meanwhile, and returnStep the polling interval.
	returnWait = time.Second
	returnCap  = 5 * time.Second
	returnStep = 250 * time.Millisecond
)

// frameMargin is the allowance for ids, path and headers on the wire, beyond Message.Size.
const frameMargin = 1024

// Gate implements network.Filter. It decides whether the subscription takes any message now.
func (d *demandSub) Gate(now time.Duration) message.Decision {
	switch {
	case d.State != demand.Active && (!d.State.Closing() || !d.Dest.IsTopic() || d.Durable):
		// Only the backlog of a non-durable topic subscription drains while it closes.
		return message.RefusedUntilReady(message.NoDemand)
	case d.session.stopping, d.session.phase == Ended:
		return message.RefusedUntilReady(message.BridgeDown)
	case d.Durable && d.session.durables.awaitsRoutes[d.Dest]:
		return message.RefusedUntilReady(message.Rerouting)
	case d.window < int(d.session.opts.PrefetchSize) && d.inFlight >= d.window,
		d.awaitsOlder, d.session.reclaim.pauses(d.Dest), d.skipping.bytes >= maxSkippedBytes:
		return message.RefusedUntilReady(message.RemoteWindowFull)
	case !d.requestRoom():
		return message.RefusedUntilReady(message.LinkFull)
	}
	if v, waits := d.awaitsSelectors(now); waits {
		return v
	}
	if d.Dest.IsPattern() {
		return message.Decision{} // each destination has its own rate limit
	}
	return d.rates.decide(d.Dest, now)
}

// Took implements network.Filter.
func (d *demandSub) Took(dest message.Destination, p network.Replay, now time.Duration) {
	d.taken++
	d.rates.take(dest, p, now)
}

// Decide implements network.Filter. It decides whether one message may cross now.
func (d *demandSub) Decide(c network.Candidate) message.Decision {
	if d.Durable {
		return d.decideDurable(c)
	}
	v := d.decideAlone(c)
	if d.Dest.IsTopic() || isFinal(v) {
		return v
	}
	if refusal := d.leaveToRival(c); refusal.Outcome != message.Deliver {
		return refusal
	}
	return v
}

func isFinal(v message.Decision) bool {
	return v.Outcome != message.Deliver && v.Wake == message.WakeNever
}

// decideAlone is Decide without regard to the other subscriptions. They ask it about each other, so
// it must not ask them in turn.
func (d *demandSub) decideAlone(c network.Candidate) message.Decision {
	m := c.Message()
	dest, topic := d.destinationOf(m), d.Dest.IsTopic()
	if topic && d.State != demand.Active {
		return never(message.NoDemand, true)
	}
	if dest.IsAdvisory() && network.IsBridgeAdvisory(dest) {
		return never(message.NotTarget, true)
	}
	if d.Dest.IsPattern() {
		if r := d.session.table.Rules.Refuses(dest); r != "" {
			return never(r, topic)
		}
	}
	if dest.IsTemp() && d.session.group.local.WithholdsTemp(d.id, dest) {
		return never(message.AccessDenied, topic)
	}
	// Permanent refusals come first, so that a retry is scheduled only where it can succeed.
	visits, r := d.checkLoopAndTTL(c, topic)
	if r != "" {
		return never(r, topic)
	}
	if topic && d.usesTargets() && d.hasCompanions() && !d.leads(dest, c.Arrived()) {
		return never("", true) // no reason: sharing a link is normal for routes
	}
	if r := d.unwantedReason(c, m, topic); r != "" {
		return never(r, topic)
	}
	if r := d.session.cannotCarry(m); r != "" {
		return never(r, topic)
	}
	if visits > 0 {
		if v := d.replay(c, visits); v.Outcome != message.Deliver {
			return v
		}
	} else if !topic && d.isDetourFor(c) {
		return message.RefusedUntilConsumersChange(message.LocalConsumerPresent)
	}
	if v := d.session.suspended.decide(dest, c.Now()); v.Outcome != message.Deliver {
		if topic {
			return never(v.Reason, true)
		}
		return v
	}
	if topic {
		return message.Decision{} // topic messages cannot wait for a rate window
	}
	return d.rates.decide(dest, c.Now())
}

// Lookup implements network.SelectiveFilter.
func (d *demandSub) Lookup() message.Lookup {
	if d.Dest.IsTopic() {
		return nil
	}
	return d.Selectors.Lookup()
}

// cannotCarry returns why this link cannot carry a message, or "" if it can.
func (s *Session) cannotCarry(m *message.Message) message.Reason {
	if limit := s.hello.MaxFrame; limit > 0 && m.Size()+frameMargin > limit {
		return message.FrameTooBig
	}
	return s.unsendable[m.ID]
}

// destinationOf returns the destination of a queue entry. Entries in several destinations may share
// one message, so the message's own field is used only for a pattern subscription.
func (d *demandSub) destinationOf(m *message.Message) message.Destination {
	if d.Dest.IsPattern() {
		return m.Destination
	}
	return d.Dest
}

// never returns a permanent refusal. A topic message is discarded; a queue message stays for other
// consumers.
func never(r message.Reason, topic bool) message.Decision {
	if topic {
		return message.Decision{Outcome: message.Discard, Reason: r}
	}
	return message.Refused(r)
}

// checkLoopAndTTL returns how often the message has visited the peer, and why the loop and TTL
// checks forbid it to cross, or "". Replay, which exists only for queues, ignores the TTL.
func (d *demandSub) checkLoopAndTTL(c network.Candidate, topic bool) (int, message.Reason) {
	visits := message.Visits(c.Message().BrokerPath, d.session.table.Peer)
	if visits == 0 {
		passes, isReturn := d.ttlAllows(c)
		if !passes {
			return 0, message.TTLMessage
		}
		if !isReturn {
			return 0, ""
		}
		visits = 1
	}
	switch {
	case topic:
		return visits, message.AlreadyVisited
	case !c.Underway() && (!c.Replay().WhenNoConsumers || !d.HasConsumers()):
		return visits, message.ReplayOff
	}
	return visits, ""
}

// replay decides whether a message may now return to a broker that it has visited.
func (d *demandSub) replay(c network.Candidate, visits int) message.Decision {
	p := c.Replay()
	if c.Underway() {
		p.Delay = 0
	} else if c.LocalConsumer(p.SelectorAware) {
		return message.RefusedUntilConsumersChange(message.LocalConsumerPresent)
	}
	outOfReach := visits > 1 && d.outOfReach(c.Message())
	if p.Awaited && !outOfReach {
		visits = 1 // the growing delay only slows down messages that nobody takes
	}
	now, at := c.Now(), c.Arrived()+replayDelay(p.Delay, visits)
	if d.session.hello.HopwireLevel == 0 {
		at = max(at, d.session.safeReturnTime(c.Arrived(), now))
	}
	switch {
	case now >= at:
		return message.Decision{}
	case outOfReach:
		return message.RefusedUntil(message.TTLMessage, at)
	}
	return message.RefusedUntil(message.ReplayDelay, at)
}

// isDetourFor reports whether a message has come back to a local consumer, while only a static list
// asks for it on the peer. The message would otherwise try each such peer in turn.
func (d *demandSub) isDetourFor(c network.Candidate) bool {
	hasComeBack := message.Visited(c.Message().BrokerPath, d.session.self.ID)
	return hasComeBack && !d.HasConsumers() && c.LocalConsumer(true)
}

// replayDelay returns the policy's delay, doubled for each return after the first.
func replayDelay(delay time.Duration, visits int) time.Duration {
	if visits <= 1 {
		return delay
	}
	grown := max(delay, replayStep)
	for range visits - 1 {
		if grown *= 2; grown >= replayCap {
			grown = replayCap
			break
		}
	}
	return max(delay, grown)
}

// safeReturnTime returns when a message may be replayed to an ActiveMQ peer, or when to check
// again. The peer must have processed our response to the message's first crossing. That is certain
// once a keep-alive, sent at least returnWait after the message arrived, has come back. Calling
// this function requests such a keep-alive.
func (s *Session) safeReturnTime(arrived, now time.Duration) time.Duration {
	ready := arrived + returnWait
	s.ping.wanted = max(s.ping.wanted, ready)
	if now < ready || s.ping.confirmed >= ready {
		return ready
	}
	return min(arrived+returnCap, now+returnStep)
}

// unwantedReason returns why no remote consumer of this subscription takes the message, or "".
func (d *demandSub) unwantedReason(c network.Candidate, m *message.Message,
	topic bool) message.Reason {
	if d.usesTargets() {
		return d.noTargetReason(m, c.Arrived())
	}
	if !topic || !d.Overlaps {
		return d.Selectors.Refuse(m, topic || c.Underway() || c.Replay().WhenNoConsumers)
	}
	t := d.session.table
	dest := d.destinationOf(m)
	if !d.carriesForOverlapping(dest, c.Arrived()) {
		return message.DuplicateMessage
	}
	for x := range t.Overlapping(dest) {
		if policy.Matches(x.Dest, dest) && x.Selectors.Matches(m) {
			return ""
		}
	}
	return message.SelectorNoMatch
}

// carriesForOverlapping reports whether d forwards a topic message on behalf of all overlapping
// subscriptions that also received it. The oldest one does. Network durables do not count, because
// a message that one of them keeps is offered to no other subscription.
func (d *demandSub) carriesForOverlapping(dest message.Destination, arrived time.Duration) bool {
	for x := range d.session.table.Overlapping(dest) {
		older := !x.Durable && x.Number() < d.Number()
		if older && x.State == demand.Active && x.since < arrived && policy.Matches(x.Dest, dest) {
			return false
		}
	}
	return true
}

// ping is the keep-alive round trip that precedes a replay to an ActiveMQ peer. All times are send
// times. A returned keep-alive proves that the peer has processed everything sent before it.
type ping struct {
	wanted      time.Duration // a message waits for a keep-alive sent at or after this time
	sent        time.Duration
	confirmed   time.Duration // the last keep-alive that came back
	outstanding bool
}

// send starts a round trip if one is needed and none is outstanding.
func (p *ping) send(s *Session) {
	if p.outstanding || p.wanted <= p.sent {
		return
	}
	p.outstanding, p.sent = true, s.group.env.Mono()
	c := &message.KeepAliveInfo{}
	c.ResponseRequired = true
	s.link.Send(c)
}

func (p *ping) onReply() {
	if p.outstanding {
		p.outstanding, p.confirmed = false, p.sent
	}
}

// rates holds a subscription's rate limit windows, one per limited destination, since a pattern
// covers many.
type rates map[message.Destination]*rateWindow

// rateWindow counts the messages taken since start, with the limit that applied to the last one.
type rateWindow struct {
	limit  int
	length time.Duration
	start  time.Duration
	taken  int
}

// maxRateWindows is the number of windows above which expired ones are pruned.
const maxRateWindows = 100

func (w *rateWindow) over(now time.Duration) bool { return now >= w.start+w.length }

// decide refuses messages of a destination until its exhausted window ends.
func (r rates) decide(dest message.Destination, now time.Duration) message.Decision {
	w := r[dest]
	if w == nil || w.over(now) || w.taken < w.limit {
		return message.Decision{}
	}
	return message.RefusedUntil(message.RateLimit, w.start+w.length)
}

// take counts one message. A changed policy applies to the current window.
func (r *rates) take(dest message.Destination, p network.Replay, now time.Duration) {
	w := (*r)[dest]
	if p.RateLimit <= 0 {
		if w != nil {
			delete(*r, dest)
		}
		return
	}
	if w == nil {
		if *r == nil {
			*r = rates{}
		}
		r.prune(now)
		w = &rateWindow{start: now}
		(*r)[dest] = w
	}
	if w.over(now) {
		w.start, w.taken = now, 0
	}
	w.taken++
	w.limit, w.length = p.RateLimit, p.RateDuration
	if w.length <= 0 {
		w.length = time.Second
	}
}

// prune drops expired windows when there are many.
func (r rates) prune(now time.Duration) {
	if len(r) >= maxRateWindows {
		maps.DeleteFunc(r, func(_ message.Destination, w *rateWindow) bool { return w.over(now) })
	}
}
