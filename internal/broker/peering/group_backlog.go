package peering

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file is rule 1 of group_order.go. A broker's backlog are the messages of groups that wait on
// it for consumers elsewhere, except those that a connected producer has sent to it: that
// producer's later messages queue up behind them. It travels with a capacity query to each broker
// that has consumers, and lapses there unless it is repeated. So a broker that cannot be reached
// holds up nobody.

const (
	// The pause between two reviews of a queue doubles up to maxBacklogPause while nothing changes.
	maxBacklogPause = time.Second
	// backlogCost, for each message in memory, is the least time between two reviews.
	backlogCost = 5 * time.Microsecond
	// backlogLife is how long a peer's backlog counts.
	backlogLife = 3 * maxBacklogPause
	// maxBacklogs limits the brokers whose backlogs a queue keeps.
	maxBacklogs = 1000
)

// backlogs is the part of a groupOrder for rule 1.
type backlogs struct {
	told   network.GroupBacklog
	toldAt time.Duration
	heard  map[message.BrokerID]heardBacklog
	// stalled is how long a consumer has been idle beside a backlog from which nothing has arrived.
	stalled time.Duration

	timer      loop.Timer
	dueAt      time.Duration
	reviewedAt time.Duration
	notBefore  time.Duration // see backlogCost
	pause      time.Duration
}

type heardBacklog struct {
	network.GroupBacklog
	at time.Duration
	// summarized means that it is for the consumers behind this hub, which do not hear of it.
	summarized bool
}

// hearBacklog records the backlog in a query for this broker.
func (p *Peering) hearBacklog(d *dest.Destination, q network.CapacityQuery) {
	b, valid := network.ParseGroupBacklog(q.Backlog)
	if !valid || b.Broker == p.rt.ID {
		return
	}
	o := p.orderOf(d)
	if o == nil {
		return
	}
	old, known := o.heard[b.Broker]
	if b.Number < old.Number || (!known && len(o.heard) >= maxBacklogs) {
		return
	}
	if o.heard == nil {
		o.heard = map[message.BrokerID]heardBacklog{}
	}
	summarized := q.Broker == p.beyond || old.summarized
	o.heard[b.Broker] = heardBacklog{GroupBacklog: b, at: p.rt.Mono(), summarized: summarized}
	if len(old.Oldest) > 0 && !maps.Equal(old.Oldest, b.Oldest) {
		d.ConsumersChanged()
	}
	o.reviewAfter(maxBacklogPause)
}

// followsBacklog reports whether another broker has an earlier message in the bucket of m.
func (o *groupOrder) followsBacklog(m *message.Message, local bool) bool {
	if len(o.heard) == 0 || o.stalled >= orderPatience {
		return false
	}
	bucket := network.BucketOf(m.GroupID)
	for _, b := range o.heard {
		oldest, has := b.Oldest[bucket]
		if has && (local || b.summarized) && oldest.Compare(network.SendOrderOf(m)) < 0 {
			return true
		}
	}
	return false
}

// reviewSoon is called when the backlog may have changed.
func (o *groupOrder) reviewSoon() {
	o.pause = 0
	o.reviewAfter(max(0, o.notBefore-o.p.rt.Mono()))
}

// reviewAfter schedules a review, unless an earlier one is due.
func (o *groupOrder) reviewAfter(pause time.Duration) {
	at := o.p.rt.Mono() + pause
	if o.timer != nil && o.dueAt <= at {
		return
	}
	if o.timer == nil {
		o.reviewedAt = o.p.rt.Mono()
		o.p.reviewed = append(o.p.reviewed, o)
	}
	loop.Stop(&o.timer)
	o.dueAt = at
	o.timer = o.p.rt.After(pause, o.review)
}

// reviewBacklogs is called when a connection ends, whose producers may go on elsewhere.
func (p *Peering) reviewBacklogs(*conn.Conn) {
	for _, o := range p.reviewed {
		o.reviewSoon()
	}
}

// review runs for as long as the queue has messages or backlogs.
func (o *groupOrder) review() {
	p, d := o.p, o.dest
	o.timer = nil
	p.reviewed = slices.DeleteFunc(p.reviewed, func(x *groupOrder) bool { return x == o })
	if d.Gone {
		return
	}
	o.expireHeard()
	p.endWaits(d)
	o.giveUpLate()
	o.pause = min(max(2*o.pause, minQueryPause), maxBacklogPause)
	o.tell()
	if d.Queue.Len() > 0 || len(o.heard) > 0 {
		o.reviewAfter(max(o.pause, o.notBefore-p.rt.Mono()))
	}
}

// expireHeard ends the wait for backlogs that are not repeated, or that do not come.
func (o *groupOrder) expireHeard() {
	now := o.p.rt.Mono()
	waiting := false
	for broker, b := range o.heard {
		if now-b.at < backlogLife {
			waiting = waiting || len(b.Oldest) > 0
			continue
		}
		delete(o.heard, broker)
		if len(b.Oldest) > 0 {
			o.dest.ConsumersChanged()
		}
	}
	isBusy := func(c dest.Consumer) bool { return !c.Capacity(o.dest).Starved }
	switch {
	case !waiting:
		o.stalled = 0
	case o.stalled < orderPatience && !slices.ContainsFunc(o.dest.Consumers, isBusy):
		if o.stalled += now - o.reviewedAt; o.stalled >= orderPatience {
			o.dest.ConsumersChanged()
		}
	}
}

// tell sends the backlog to the consumers' brokers, if it has changed or is about to lapse.
func (o *groupOrder) tell() {
	p, d := o.p, o.dest
	pools := len(p.state.Get(d).pools)
	if pools == 0 {
		o.told.Oldest = nil
		return
	}
	now := p.rt.Mono()
	oldest := o.findBacklog()
	o.notBefore = now + time.Duration(d.Queue.Resident())*backlogCost
	if len(oldest) > 0 {
		o.notBefore = max(o.notBefore, now+minQueryPause*time.Duration(1+pools/network.HubLinks))
	}
	lapses := len(oldest) > 0 && now-o.toldAt >= maxBacklogPause/2
	if maps.Equal(oldest, o.told.Oldest) && !lapses {
		return
	}
	o.told = network.GroupBacklog{Broker: p.rt.ID, Number: max(o.told.Number+1, p.rt.Wall()),
		Oldest: oldest}
	o.toldAt = now
	text := o.told.Encode()
	for _, c := range d.Queue.Cursors() {
		if s, ok := c.Pacer().(*creditPool); ok && s.subs[0].cursor == c {
			s.sendBacklog(text)
		}
	}
}

func (s *creditPool) sendBacklog(text string) {
	s.ask(network.CapacityQuery{Backlog: text}, func(network.CapacityReport, bool) {})
}

// tellNewPool is called when a broker's first consumer becomes known. That consumer waits only for
// as long as this news takes; see rule 2.
func (o *groupOrder) tellNewPool(s *creditPool) {
	o.p.rt.Soon(func() {
		if len(s.subs) == 0 || o.dest.Gone {
			return
		}
		number := o.told.Number
		if o.p.rt.Mono() >= o.notBefore || len(o.p.state.Get(o.dest).pools) == 1 {
			o.tell()
		}
		// That broker may still know an earlier backlog, whose end found no route to it.
		isCurrent := number > 0 && o.p.rt.Mono()-o.toldAt < backlogLife
		if o.told.Number == number && isCurrent {
			s.sendBacklog(o.told.Encode())
		}
		o.reviewSoon()
	})
}

// findBacklog returns the oldest message of the backlog in each bucket.
func (o *groupOrder) findBacklog() map[network.Bucket]network.SendOrder {
	d := o.dest
	// Without leases, messages of groups leave a broker only if it has no consumer.
	stays := !d.LeasesGroups() && len(d.Consumers) > 0
	if stays || d.Queue.Suspended() || o.isSelective() {
		return nil
	}
	oldest := map[network.Bucket]network.SendOrder{}
	note := func(e *queue.Entry) bool {
		m := e.Message
		if m.GroupID == "" {
			return true
		}
		bucket, order := network.BucketOf(m.GroupID), network.SendOrderOf(m)
		old, has := oldest[bucket]
		if (!has || order.Compare(old) < 0) && o.isLeftBehind(e) {
			oldest[bucket] = order
		}
		return true
	}
	// A message that the peers are waiting for counts until it has been confirmed.
	d.Queue.EachHeld(func(e *queue.Entry) {
		_, local := e.Owner.(*consumer.Consumer)
		_, awaited := o.told.Oldest[network.BucketOf(e.Message.GroupID)]
		if awaited && !local && e.Tx == nil && !e.InDoubt() {
			note(e)
		}
	})
	d.Queue.EachPending(note)
	return o.withPagedOut(oldest)
}

// withPagedOut extends a backlog by the messages that are only in the store, and still to be
// forwarded. They may be in any bucket, and are younger than the oldest in memory.
func (o *groupOrder) withPagedOut(
	oldest map[network.Bucket]network.SendOrder) map[network.Bucket]network.SendOrder {
	q := o.dest.Queue
	if q.PagedOut() == 0 || !slices.ContainsFunc(q.Cursors(), func(c *queue.Cursor) bool {
		found, pagedOut := c.HasPending(relayScan)
		return c.Network && (found || pagedOut)
	}) {
		return oldest
	}
	if len(oldest) == 0 && q.Pending() == q.PagedOut() { // between two pages
		return o.told.Oldest
	}
	if len(oldest) == 0 {
		return oldest
	}
	youngest := slices.MaxFunc(slices.Collect(maps.Values(oldest)), network.SendOrder.Compare)
	for i := range network.BucketCount {
		if _, has := oldest[network.Bucket(i)]; !has {
			oldest[network.Bucket(i)] = youngest
		}
	}
	return oldest
}

// isLeftBehind reports whether an entry belongs to the backlog.
func (o *groupOrder) isLeftBehind(e *queue.Entry) bool {
	p, d, m := o.p, o.dest, e.Message
	forwarded := len(m.BrokerPath) > 0
	if !forwarded && (!d.LeasesGroups() || p.conns.ByID(m.ID.Producer.Connection) != nil) {
		return false
	}
	if o.keepsHere(m) || m.Expired(p.rt.Wall()) {
		return false
	}
	return slices.ContainsFunc(d.Queue.Cursors(), func(c *queue.Cursor) bool {
		if c.Pacer() == nil {
			return false
		}
		v := c.Sub.DecideEntry(e, p.rt.Mono())
		return v.Outcome == message.Deliver || slices.Contains(passingRefusals, v.Reason)
	})
}

// passingRefusals are the reasons for which a bridge refuses a message that it will take later.
var passingRefusals = []message.Reason{message.GroupElsewhere, message.LocalConsumerPresent,
	message.RemoteBusy, message.RemoteSilent, message.ReplayDelay, message.RateLimit}

// keepsHere reports whether a local consumer has the group of a message.
func (o *groupOrder) keepsHere(m *message.Message) bool {
	if !o.dest.LeasesGroups() {
		return len(o.dest.Consumers) > 0
	}
	bucket := network.BucketOf(m.GroupID)
	return slices.ContainsFunc(o.dest.Consumers, func(c dest.Consumer) bool {
		return c.(*consumer.Consumer).Groups().Has(bucket)
	})
}
