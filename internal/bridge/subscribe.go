package bridge

import (
	"slices"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// demanded opens what a remote consumer's arrival brought, keeps what was about to go, and lets go
// of what it is not behind any more.
func (b *Bridge) demanded(empty []*demand, id message.ConsumerID) {
	for _, d := range slices.Clone(b.table.where[id]) {
		switch d.state {
		case draining:
			b.revive(d)
		case waiting, suppressed, refused: // another bridge may not serve this consumer
			b.open(d)
		default:
			d.wider = d.wider || d.overlaps
			b.widened(d)
		}
	}
	if len(empty) > 0 {
		b.removed(empty)
		return
	}
	b.tellChanges()
	b.straighten(b.table.where[id])
}

// straighten gives demand a new subscription when its path or its consumer options have changed.
// The old one drains.
func (b *Bridge) straighten(demands []*demand) {
	if b.phase != running || b.stopping {
		return
	}
	for _, d := range slices.Clone(demands) {
		if d.durable || !d.strayed() && !b.table.outdated(d) {
			continue
		}
		b.open(b.table.renew(d))
		b.drain(d)
	}
}

// removed lets go of demand that nobody is behind any more.
func (b *Bridge) removed(empty []*demand) {
	for _, d := range empty {
		b.drain(d)
	}
	b.straighten(b.table.touched)
	for _, d := range b.table.touched {
		b.home.reconsider(d.dest)
	}
	b.tellChanges()
}

// openWaiting subscribes to all demand that waits, in the order it came.
func (b *Bridge) openWaiting() {
	if b.phase != running || b.stopping {
		return
	}
	for _, d := range b.table.ordered() {
		b.open(d)
	}
}

// open subscribes to one demand that has no subscription, when it may.
func (b *Bridge) open(d *demand) {
	if b.phase != running || b.stopping || d.durable && b.dormant(d) {
		return
	}
	now := b.home.env.Mono()
	switch d.state {
	case waiting, suppressed:
		b.subscribe(d, now)
	case refused:
		if now >= d.refusal.again {
			b.subscribe(d, now)
		}
	}
}

func (b *Bridge) subscribe(d *demand, now time.Duration) {
	d.bridge = b
	if !b.home.offer(d) {
		if d.state != suppressed {
			b.count.pass(d.passedOver())
		}
		d.state, d.refusal = suppressed, refusal{}
		return
	}
	if b.home.redundant(d, b.table.optionsOf(d).priority, false) {
		if d.state != suppressed {
			b.count.pass(message.DuplicateMessage) // of a subscription; no message is one
		}
		d.state, d.refusal = suppressed, refusal{}
		return
	}
	b.consumers++
	d.id = message.ConsumerID{Connection: b.local, Session: 1, Value: b.consumers}
	d.options = b.table.optionsOf(d)
	info := b.table.subscription(d, d.id, b.localClientID())
	d.priority, d.path = info.Priority, d.shortest()
	d.told = d.description()
	d.window = min(rampStart, int(b.opts.PrefetchSize))
	d.state, d.since, d.wider = active, now, false
	s := &network.Subscription{Info: info, Peer: b.peer.ID, Filter: d, Sink: d, Behind: d.told,
		Hopwire: b.hello.HopwireLevel > 0, Ahead: b.opts.ForwardAhead, Renewed: d.renewed, As: b.as,
		Static: d.isStatic(), Weighted: d.weighted(), Run: b.home.absences.soleRun(b)}
	if d.addresses() {
		s.Addresser = d
	}
	if d.durable {
		b.asProxy(d, s)
	}
	if b.accepted || b.opts.Discovered { // the next start has no connector that could tell it
		s.Patience = b.opts.InDoubtTimeout
	}
	err := b.home.local.Subscribe(s)
	if err != nil {
		b.notTaken(d, err, now)
		return
	}
	d.refusal, d.recalls = refusal{}, false
	b.event(Event{Kind: DemandOpened, Destination: d.dest})
	if d.overlaps {
		b.rouse(d)
	}
	d.route.review()
	d.survey()
	b.home.outdone(d)
}

// demandRefused tells that the home broker refused what the peer asks for, and gives the reason.
func (b *Bridge) demandRefused(d message.Destination, err error) message.Reason {
	why := message.DemandRefused
	if message.KindOf(err) == message.Denied {
		why = message.AccessDenied
	}
	b.count.add(why)
	b.event(Event{Kind: DemandRefused, Destination: d, Reason: why, Text: err.Error()})
	return why
}

// drain ends demand that nobody wants any more, a subscription after the answers that are
// outstanding.
func (b *Bridge) drain(d *demand) {
	if d.proxy != nil && b.lingers(d) {
		return
	}
	switch d.state {
	case waiting, suppressed, refused:
		b.forget(d)
	case active:
		b.windUp(d, draining)
	}
}

// windUp ends a subscription after the answers that are outstanding; how is draining or yielding.
func (b *Bridge) windUp(d *demand, how demandState) {
	d.state = how
	defer b.retire(d)
	if d.inFlight == 0 {
		b.drained(d)
		return
	}
	if b.hello.HopwireLevel > 0 {
		if d.dest.IsQueue() {
			b.recallLater(d)
		}
		return // it answers each copy, or can be asked
	}
	d.drainTimer = b.home.env.After(drainTimeout, func() {
		d.drainTimer = nil
		b.giveUp(d)
	})
}

// retire tells that a demand is no route any more, however long its answers take.
func (b *Bridge) retire(d *demand) {
	if now := d.told; now.Routed && d.state.ending() {
		now.Routed = false
		b.describe(d, now)
	}
	d.route.review()
}

// giveUp takes back the copies a draining demand waits for.
func (b *Bridge) giveUp(d *demand) {
	var ids []int32
	for id, p := range b.pending {
		if p.demand == d {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	for _, id := range ids {
		p := b.pending[id]
		delete(b.pending, id)
		b.parked.unprobe(p.destination())
		b.settle(d, p.ref, network.Redelivered)
		b.count.add(message.RemoteSilent)
	}
	d.inFlight = 0
	b.flush()
	b.finish(d)
}

// drained ends a subscription without outstanding answers. Telling the home broker of the last
// ones may bring copies of a topic that waited for room: they go out, too.
func (b *Bridge) drained(d *demand) {
	for d.dirty {
		b.flush()
	}
	if d.inFlight == 0 && d.state.ending() {
		b.finish(d)
	}
}

func (b *Bridge) finish(d *demand) {
	yields := d.state == yielding
	b.unsubscribe(d)
	if yields && len(d.members) > 0 {
		d.state = suppressed
		return
	}
	b.forget(d)
}

// revive keeps a draining demand: a new consumer is there.
func (b *Bridge) revive(d *demand) {
	d.stopDrain()
	d.state = active
	d.survey()
	b.home.local.Wake(d.id)
	b.table.touched = append(b.table.touched, d)
}

func (d *demand) stopDrain() {
	if d.drainTimer != nil {
		d.drainTimer.Stop()
		d.drainTimer = nil
	}
}

func (b *Bridge) unsubscribe(d *demand) {
	d.stopDrain()
	d.state = gone
	d.survey()
	b.home.local.Unsubscribe(d.id)
	b.home.reconsider(d.dest)
}

// forget takes a demand out of the table.
func (b *Bridge) forget(d *demand) {
	d.state = gone
	b.table.drop(d)
	if d.proxy != nil {
		b.home.local.EndProxy(d.proxy.key, "no subscriber is left behind "+b.peer.Name)
	}
	d.withdraw()
	b.event(Event{Kind: DemandClosed, Destination: d.dest})
}
