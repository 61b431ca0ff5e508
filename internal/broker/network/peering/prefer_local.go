package peering

import (
	"math"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file chooses who gets a message of a queue with preferLocalConsumers. The credit of
// balance.go still limits each bridge, but with large prefetches it is never used up.
//
// A local consumer that keeps up gets the message, and no other broker is asked. Otherwise the
// message goes to the broker with the lowest level, which is the number of unfinished messages for
// each of its consumers. That can be this broker, so equally busy brokers forward little.
//
// A message cannot be taken back from a prefetch. A backlog is therefore handed out in rounds. A
// round begins with a capacity query to each broker, and fills the brokers up to a ceiling just
// above the lowest level. Consumers that finish their messages keep the ceiling low, and so a slow
// consumer gets few. If nobody finishes anything, the ceiling rises with each round until the
// prefetches are full, as on one broker. So a consumer that acknowledges in batches, or works on
// many messages at once, gets what it needs.
//
// A consumer whose messages are acknowledged on delivery always looks idle, and would get them all.
// If such a consumer wants a message, the subscribers take turns, as on one broker.

const (
	// roundTime is the least time between the reports of one round of load queries and the next round.
	roundTime = 20 * time.Millisecond
	// maxReportWait is how long a round waits for load reports, before it estimates the missing loads.
	maxReportWait = time.Second
	// A round fills brokers to the lowest load per consumer, plus this fraction of it, plus 1.
	ceilingStep = 1.0 / 8
	// localBonus is the fraction of the local load that is ignored, because forwarding has a cost.
	localBonus = 1.0 / 16
	// slowRise is the time between two rises of round.ceiling while the backlog is better kept for
	// fast consumers, or for a less busy broker whose link is full.
	slowRise = 250 * time.Millisecond
)

// chooser implements queue.Chooser for one queue.
type chooser struct {
	p     *Peering
	dest  *dest.Destination
	state *destState

	round    round
	raisedAt time.Duration // when setCeiling last let the ceiling rise after slowRise
	wakeAt   time.Duration // when the last timer of postpone fires
	choice   choice        // reused for each entry
}

type round struct {
	began    time.Duration
	awaited  int           // the number of load reports that have not arrived
	reported time.Duration // when the last report came, or when the wait for it ends
	ceiling  float64       // the load per consumer to fill brokers to; 0 until the reports are in
	// rivals counts the brokers whose load is above the ceiling. They may be forwarding to the same
	// consumers as this broker, so each message forwarded in this round counts once more per rival.
	rivals int
	placed int // the number of messages assigned in this round
}

// remoteLoad is what a creditPool knows about the unfinished messages of its consumers.
type remoteLoad struct {
	reported int32
	own      int32 // the part of the reported load that this broker may have sent
	charged  int32 // the value of creditPool.charged that the report accounts for
	// stock is the number of unfinished messages up to which the consumers keep up, estimated from
	// what they have finished between the last two reports.
	stock  int32
	asking bool
	at     time.Duration // when the report arrived
}

// choice describes the subscribers that want an entry.
type choice struct {
	takers []*queue.Cursor // the subscribers that can take the entry now
	best   *queue.Cursor   // of these, the one whose broker has the least load per consumer
	level  float64         // the load per consumer on the broker of best
	// stocked is the least loaded bridge among those whose consumers keep up, or nil.
	stocked *queue.Cursor
	// hasFast means that some consumers, here or elsewhere, hold only what they will soon finish.
	hasFast bool
	// hidesLoad means that a remote consumer acknowledges on delivery, so its real load is unknown.
	hidesLoad bool

	brokers      brokers       // the brokers that want the entry, even if they cannot take it now
	blockedLevel float64       // the least load per consumer of the bridges that cannot take it now
	startsUntil  time.Duration // until then, a new local consumer may yet prove to keep up
}

func prefersLocal(d *dest.Destination) bool {
	return d.Policy.PreferLocalConsumers && d.IsPlainQueue()
}

// priorityIn returns the subscription's priority in a queue. preferLocalConsumers overrides
// decreaseNetworkConsumerPriority, under which local consumers would fill their prefetch first. A
// path of several links with a TTL keeps its lower priority, because it may be a detour.
func (n *subscription) priorityIn(d *dest.Destination) int {
	isShortest := n.sub.Routed || len(n.sub.Info.BrokerPath) == 1
	if n.sub.Decreased && isShortest && prefersLocal(d) {
		return 0
	}
	return d.Priority(n.sub.Info)
}

func (p *Peering) addChooser(d *dest.Destination) {
	if st := p.state.Get(d); !st.hasChooser {
		st.hasChooser = true
		d.Queue.SetChooser(&chooser{p: p, dest: d, state: st})
	}
}

// Choose implements queue.Chooser.
func (h *chooser) Choose(ready []*queue.Cursor, e *queue.Entry, now time.Duration) *queue.Cursor {
	if len(h.dest.Bridges) == 0 || !prefersLocal(h.dest) || h.p.rt.Stopping() {
		return nil
	}
	local, keepsUp := chooseLocal(ready, e, now)
	if local != nil && local.Sub.(*consumer.Consumer).HidesLoad() {
		return nil
	}
	if keepsUp {
		return local
	}
	if c := h.routeToTarget(e, now); c != nil { // the broker that set the target compared the loads
		return c
	}
	h.state.update(h.p, h.dest)
	if !h.state.balanced || h.state.summarized { // some load is unknown, so use round robin
		return nil
	}
	k := h.compare(ready, local, e, now)
	if k.hidesLoad {
		return nil
	}
	// If only one broker's consumers want the entry, there is nothing to wait for. That is usual for a
	// forwarded message, which leaves its target only by the rules of share.go.
	if k.best == nil || !k.brokers.others {
		return k.best
	}
	c, retryAt := h.placeSurplus(k, now)
	if c == nil {
		h.postpone(k.takers, retryAt, now)
		return nil
	}
	h.round.placed++
	return c
}

// chooseLocal returns the next local consumer that keeps up or acknowledges on delivery, or else
// the least loaded one. It returns nil if no local consumer can take the entry, or if a bridge with
// a higher priority can.
func chooseLocal(ready []*queue.Cursor, e *queue.Entry,
	now time.Duration) (best *queue.Cursor, keepsUp bool) {
	least := math.MaxInt
	for _, c := range ready {
		if best != nil && c.Priority < best.Priority {
			break
		}
		x, isLocal := c.Sub.(*consumer.Consumer)
		if !isLocal || !c.IsAt(e) || !c.Wants(e, now) {
			continue
		}
		if best == nil && isOutranked(c, ready, e, now) {
			break
		}
		if x.HidesLoad() {
			return c, false
		}
		if x.KeepsUp(now) {
			return c, true
		}
		if x.Load() < least {
			best = c
			least = x.Load()
		}
	}
	return best, false
}

func isOutranked(c *queue.Cursor, ready []*queue.Cursor, e *queue.Entry, now time.Duration) bool {
	for i := 0; ready[i].Priority > c.Priority; i++ {
		if ready[i].IsAt(e) && ready[i].Wants(e, now) {
			return true
		}
	}
	return false
}

// routeToTarget returns a bridge that can pass an entry on to its target broker now, or nil.
func (h *chooser) routeToTarget(e *queue.Entry, now time.Duration) *queue.Cursor {
	to := network.Targets(e.Message)
	if len(to) == 0 || h.state.pools[to[0]] == nil {
		return nil
	}
	for _, x := range h.state.pools[to[0]].subs {
		if x.cursor.IsAt(e) && x.cursor.Wants(e, now) {
			return x.cursor
		}
	}
	return nil
}

func (h *chooser) compare(ready []*queue.Cursor, local *queue.Cursor, e *queue.Entry,
	now time.Duration) *choice {
	k := &h.choice
	*k = choice{takers: k.takers[:0], level: math.Inf(1), blockedLevel: math.Inf(1)}
	if local != nil {
		k.best = local
		k.level = float64(heldBy(h.dest)) / float64(len(h.dest.Consumers))
		k.level -= math.Floor(localBonus * k.level)
	}
	stockedLevel := math.Inf(1)
	for _, c := range ready {
		if !c.IsAt(e) || !c.Wants(e, now) {
			continue
		}
		k.takers = append(k.takers, c)
		s, isBridge := c.Pacer().(*creditPool)
		if !isBridge || c.Priority < k.takers[0].Priority {
			continue
		}
		k.brokers = k.brokers.with(s.broker)
		k.hidesLoad = k.hidesLoad || s.hidesLoad
		level := h.levelOf(s)
		if level < k.level {
			k.best = c
			k.level = level
		}
		if level < stockedLevel && s.unfinished() < s.load.stock {
			k.stocked = c
			k.hasFast = true
			stockedLevel = level
		}
	}
	if k.best != nil {
		h.compareOthers(k, e, now)
	}
	return k
}

// compareOthers updates k with the local consumers, and the bridges that cannot take the entry now.
func (h *chooser) compareOthers(k *choice, e *queue.Entry, now time.Duration) {
	for _, c := range h.dest.Queue.Cursors() {
		if c.Priority != k.best.Priority || (c.Network && c.IsAt(e)) || !c.Wants(e, now) {
			continue
		}
		if x, isLocal := c.Sub.(*consumer.Consumer); isLocal {
			k.brokers = k.brokers.with(thisBroker)
			k.startsUntil = max(k.startsUntil, x.StartsUntil())
			k.hasFast = k.hasFast || x.IsFast(now)
		}
		// Do not wait for remote consumers whose prefetch is full, unless they are in slow start and so
		// may soon have more credit.
		if s, isBridge := c.Pacer().(*creditPool); isBridge && (s.credit > 0 || s.slowStart) {
			k.brokers = k.brokers.with(s.broker)
			k.blockedLevel = min(k.blockedLevel, h.levelOf(s))
		}
	}
}

// placeSurplus returns who gets an entry that no local consumer keeps up with, or nil and the time
// at which to try again.
func (h *chooser) placeSurplus(k *choice, now time.Duration) (*queue.Cursor, time.Duration) {
	if now < k.startsUntil { // a fast local consumer may finish a small burst sooner than a remote one
		return nil, k.startsUntil
	}
	if k.level < 1 && k.best.Network { // a remote consumer is idle, so no new query is needed
		return k.best, 0
	}
	if now >= h.roundEnd() {
		h.beginRound(now)
	}
	r := &h.round
	if now < r.reported {
		return nil, r.reported
	}
	if r.ceiling == 0 {
		h.setCeiling(k, now)
	}
	if k.level < r.ceiling {
		return k.best, 0
	}
	return k.stocked, h.roundEnd()
}

// roundEnd returns when the next round of load queries may begin. A round lasts longer if it has
// assigned fewer messages than there are pools, so that many pools query no more often than one.
func (h *chooser) roundEnd() time.Duration {
	unpaid := len(h.state.pools) - h.round.placed
	return h.round.reported + max(roundTime, minQueryPause*time.Duration(unpaid))
}

// beginRound asks each broker for its load. A broker that has not answered the last query is not
// asked again, so an unresponsive link does not delay each round.
func (h *chooser) beginRound(now time.Duration) {
	r := &h.round
	longestTrip := r.reported - r.began
	*r = round{began: now, reported: now}
	for _, c := range h.dest.Queue.Cursors() { // not over the pools, whose order is random
		s, isBridge := c.Pacer().(*creditPool)
		if !isBridge || s.load.asking {
			continue
		}
		r.awaited++
		r.reported = now + maxReportWait
		s.askLoad(longestTrip, func() { h.countReport(now) })
	}
}

func (h *chooser) countReport(began time.Duration) {
	r := &h.round
	if r.began != began || h.dest.Gone {
		return
	}
	r.awaited--
	if r.awaited == 0 {
		r.reported = min(r.reported, h.p.rt.Mono())
		h.dest.Queue.ChooseAgain()
	}
}

// setCeiling sets the load per consumer up to which this round fills the brokers. It is called for
// the first entry after the round's reports.
func (h *chooser) setCeiling(k *choice, now time.Duration) {
	lowest := k.level
	switch {
	case now >= h.raisedAt+slowRise:
		h.raisedAt = now
	case k.hasFast: // a slow consumer must not get as many messages as a fast one holds
		lowest = 0
	default:
		lowest = min(lowest, k.blockedLevel)
	}
	r := &h.round
	r.ceiling = ceilingOver(lowest)
	for _, s := range h.state.pools {
		if float64(s.load.reported-s.load.stock) > (ceilingOver(k.level)+1)*float64(s.consumers) {
			r.rivals++
		}
	}
}

func ceilingOver(level float64) float64 { return 1 + (1+ceilingStep)*level }

// postpone keeps the entry pending, until the given time at the latest.
func (h *chooser) postpone(takers []*queue.Cursor, until, now time.Duration) {
	for _, c := range takers {
		if x, isLocal := c.Sub.(*consumer.Consumer); isLocal {
			c.Postpone(x.CapacityReason())
		} else {
			c.Postpone(message.RemoteBusy)
		}
	}
	if h.wakeAt > now && h.wakeAt <= until {
		return
	}
	h.wakeAt = until
	h.p.rt.After(until-now, func() {
		if !h.dest.Gone {
			h.dest.Queue.ChooseAgain()
		}
	})
}

// levelOf estimates the number of unfinished messages for each consumer of a pool.
func (h *chooser) levelOf(s *creditPool) float64 {
	fromRivals := float64(h.round.rivals) * float64(s.charged-s.load.charged)
	return (float64(s.unfinished()) + fromRivals) / float64(s.consumers)
}

// unfinished returns the reported load, and the messages that have been forwarded since.
func (s *creditPool) unfinished() int32 { return s.load.reported + (s.charged - s.load.charged) }

// askLoad renews the pool's remoteLoad, and then calls done, never from within the dispatch.
// longestTrip is how long the last round waited for its reports.
func (s *creditPool) askLoad(longestTrip time.Duration, done func()) {
	s.load.asking = true
	ask := func() {
		if len(s.subs) == 0 || s.dest.Gone {
			done()
			return
		}
		asked := s.p.rt.Mono()
		charged := s.charged - int32(s.claims()) // the report will not count claimed entries
		s.ask(network.CapacityQuery{}, func(r network.CapacityReport, answered bool) {
			s.load.asking = false
			s.load.stock = 0
			if answered {
				now := s.p.rt.Mono()
				lasts := creditTime(max(longestTrip, now-asked))
				s.load.update(int32(s.loadIn(r)), charged, r.PerHour, lasts, now)
			}
			done()
		})
	}
	// A claimed message could arrive just before the report is made, and would then count twice.
	s.p.rt.Soon(func() { s.p.waitFor(func() bool { return s.claims() == 0 }, settleSteps, ask) })
}

// loadIn returns the load in a report. A hub does not state that of its spokes, so it is derived
// from the room. The room of consumers in slow start only says whether they want a message.
func (s *creditPool) loadIn(r network.CapacityReport) int {
	switch {
	case r.HasLoad:
		return r.Load
	case r.SlowStart:
		return max(0, int(s.consumers)-r.Room)
	}
	return max(0, s.prefetch+spareCredit*int(s.consumers)-r.Room)
}

// update applies a load report. It sets l.stock to enough messages to keep the consumers busy for
// the duration lasts.
func (l *remoteLoad) update(load, charged int32, perHour int64, lasts, now time.Duration) {
	sent := charged - l.charged
	finished := float64(max(0, l.reported+sent-load))
	if elapsed := now - l.at; elapsed > lasts {
		finished *= float64(lasts) / float64(elapsed)
	}
	// A load also falls when its broker hands its own backlog to others. So the consumers' speed must
	// confirm a fall that this broker's messages cannot explain.
	finished = min(finished, max(float64(perHour)*lasts.Hours(), float64(l.own+sent)))
	// A query closely follows the last round's messages, so the reported load can include all of them.
	// A factor of 2 would therefore only maintain the rate of forwarding, and never raise it.
	stock := 3 * finished
	if load == 0 { // the consumers ran out of messages, and could have finished more
		stock *= 2
	}
	*l = remoteLoad{reported: load, charged: charged, stock: int32(min(stock, network.MaxRoom)),
		own: min(l.own+sent, load), at: now}
}

// heldBy returns the load of all local consumers of a queue.
func heldBy(d *dest.Destination) (n int) {
	for _, c := range d.Consumers {
		n += c.(*consumer.Consumer).Load()
	}
	return n
}
