package broker

import (
	"time"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
	"hopwire/internal/store"
)

// arrival is one message on its way into the broker, and who waits to hear that it is safe.
type arrival struct {
	b    *Broker
	m    *message.Message
	wire message.Destination // as it came, before names were resolved

	conn     *Connection // nil when a bridge received it
	header   message.Header
	producer *producer
	again    bool          // without conn: it may be sent again (numbers.go)
	resent   bool          // without conn: its client has failed over
	peer     *network.Peer // set when it came over a bridge
	done     func(error)   // a bridge's answer

	key      message.DedupKey
	way      uint32 // by which a peer brought it to a queue
	keyed    bool
	step     int
	unsafe   int // stored copies that are neither durable nor consumed
	answered bool
	internal bool // the broker's own: no limits, no duplicates
	wait     *parking
	tx       *transaction // it waits for its commit
	part     bool         // of who had a part in tx when it came
	before   store.DestID // in a transaction: the destinations below it were there when it was sent
	charged  *destination // whose usage it is in meanwhile
}

// outcome is what a step says of an arrival.
type outcome uint8

const (
	proceed    outcome = iota
	parkedHere         // it comes back to this step
	finished           // refused, or nothing more to do
)

// step is one named step of a send.
type step struct {
	name string
	run  func(*Broker, *arrival) outcome
}

// authorizeStep names the step that is there only when there is an authorizer.
const authorizeStep = "authorize"

// sendSteps are what happens to every message sent, in this order. Steps that can wait come first;
// from the receipt on everything is one event.
func sendSteps() []step {
	return []step{
		{"names", (*Broker).testNames},
		{authorizeStep, (*Broker).authorize},
		{"receipts", (*Broker).loadReceipts},
		{"space", (*Broker).awaitSpace},
		{"receipt", (*Broker).testReceipt},
		{"stamp", (*Broker).stamp},
		{"deliver", (*Broker).deliverSend},
	}
}

// transactedSteps are what happens to a message sent in a transaction before that commits.
func transactedSteps() []step {
	return []step{
		{"names", (*Broker).testNames},
		{authorizeStep, (*Broker).authorize},
		{"receipts", (*Broker).loadReceipts},
		{"space", (*Broker).awaitSpace},
		{"keep", (*Broker).keep},
	}
}

// SendSteps names the steps of a send in their order.
func SendSteps() []string {
	var names []string
	for _, s := range sendSteps() {
		names = append(names, s.name)
	}
	return names
}

// run takes the arrival through its steps from where it stands.
func (b *Broker) run(a *arrival) {
	defer b.journal.leave(b.journal.enter())
	steps := b.steps
	if a.tx != nil {
		steps = b.transactedSteps
	}
	for a.step < len(steps) {
		switch steps[a.step].run(b, a) {
		case proceed:
			a.step++
		default:
			return
		}
	}
}

// send takes a message from a client or a peer's bridge.
func (c *Connection) send(m *message.Message) {
	a := c.b.arrive(m)
	a.conn, a.header = c, m.Header
	if c.last == nil || c.last.info.ID != m.Producer {
		c.last = c.producers[m.Producer]
	}
	a.producer = c.last
	if c.network {
		if c.sendsAs == nil || *c.sendsAs != c.peer {
			c.sendsAs = new(c.peer)
		}
		a.peer = c.sendsAs
	}
	if !c.opened {
		a.refuse(message.Errorf(message.IllegalState,
			"Cannot send: the connection had not been registered"))
		return
	}
	if a.producer == nil {
		a.refuse(message.Errorf(message.IllegalState,
			"Cannot send: producer %s had not been registered", m.Producer))
		return
	}
	if !c.network && isHanded(m) {
		a.refuse(message.Errorf(message.Protocol,
			"Cannot send: only a bridge may set the target consumer %s", successorConnection))
		return
	}
	a.doubtFed()
	c.b.onOurClock(a)
	if c.b.opt.PopulateUserID && (!c.network || m.UserID == "") {
		m.UserID = c.principal.User
	}
	if !m.Transaction.IsZero() {
		if c.network {
			a.refuse(message.Errorf(message.Protocol,
				"message %s from peer %s is part of a transaction, which bridges cannot use",
				m.ID, c.peer.Name))
			return
		}
		c.sendIn(a)
		return
	}
	c.b.admit(a)
}

// arrive begins an arrival.
func (b *Broker) arrive(m *message.Message) *arrival {
	a := b.spare
	if b.spare = nil; a == nil {
		a = new(arrival)
	}
	a.b, a.m, a.wire = b, m, m.Destination
	return a
}

// admit runs a new arrival that is in no transaction. Nobody keeps one that came to its last step
// and was answered at once: its memory is for the next.
func (b *Broker) admit(a *arrival) {
	if b.run(a); a.answered && a.step == len(b.steps)-1 {
		*a = arrival{}
		b.spare = a
	}
}

// testNames refuses what cannot be sent to: bad names, and temporary destinations that are gone;
// one that may come soon is waited for.
func (b *Broker) testNames(a *arrival) outcome {
	if d := b.find(a.m.Destination); d != nil {
		if d.deaf && b.awaitTemp(a) {
			return parkedHere
		}
		return proceed
	}
	a.conn.makeTemps(a.m.Destination)
	b.relayTemp(a)
	if err := b.maySend(a.m.Destination); err != nil {
		if b.awaitTemp(a) {
			return parkedHere
		}
		b.counts.Reasons[message.NoConsumer]++
		a.refuse(err)
		return finished
	}
	return proceed
}

func (b *Broker) maySend(to message.Destination) error {
	if err := testName(to); err != nil {
		return err
	}
	for _, d := range to.Split() {
		if d.IsAdvisory() != to.IsAdvisory() {
			return message.Errorf(message.InvalidDestination,
				"%.80s mixes advisory topics with other destinations", to.Name)
		}
		if err := b.mayReach(d); err != nil {
			return err
		}
	}
	return nil
}

// mayReach refuses what cannot be made by naming it: temporary destinations that are gone. A bridge
// of ActiveMQ drops a message that is answered so, and only when the text is the bare name.
func (b *Broker) mayReach(d message.Destination) error {
	if d.IsTemp() && b.find(d) == nil {
		return message.Errorf(message.NoTempDestination, "%s", d)
	}
	return nil
}

// reach gives a destination that a connection names, made if it may be.
func (b *Broker) reach(c *Connection, name message.Destination) (*destination, error) {
	if err := b.mayMake(c, name); err != nil {
		return nil, err
	}
	fresh := b.find(name) == nil
	d := b.destination(name)
	if fresh && name.IsTemp() {
		c.own(d)
	}
	return d, nil
}

// mayMake refuses what a connection may not make by naming it, unless it is there.
func (b *Broker) mayMake(c *Connection, name message.Destination) error {
	switch {
	case !name.IsTemp() || b.find(name) != nil:
		return c.rights.allowMaking(name)
	case name.TempOwner() != c.id:
		return b.mayReach(name)
	}
	return c.rights.allow(making, name)
}

// testReceipt recognises an arrival that was here before, and claims it otherwise.
func (b *Broker) testReceipt(a *arrival) outcome {
	if a.internal || a.m.Destination.IsAdvisory() {
		return proceed
	}
	d := b.find(a.wire)
	if d == nil {
		// A temporary destination that went while its transaction was open is not made again.
		if b.mayReach(firstOf(a.wire)) != nil {
			return proceed
		}
		d = b.wireDestination(a.wire)
	}
	if a.peer != nil {
		return b.claimFromPeer(d, a)
	}
	if b.knownOfClient(d, a, b.seen(d, a)) {
		b.duplicate(d, a)
		b.buryDuplicate(d, a.m)
		// The first copy may not be durable yet.
		b.journal.whenDurableOf(b.keepersOf(a.wire), func() { a.answer(nil) })
		return finished
	}
	return proceed
}

// knownOfClient reports whether what a client sends was here before; was says that its number was
// used.
// What one that failed over sends again is recognised whatever the policy says.
func (b *Broker) knownOfClient(d *destination, a *arrival, was bool) bool {
	again := a.resent || a.conn != nil && a.conn.info.FailoverReconnect
	if was && (again || d.policy.EnableAudit && d.name.IsQueue()) {
		return true
	}
	return again && d.receipts != nil && d.receipts.Lookup(message.NewDedupKey(a.m, a.wire,
		a.m.BrokerPath, b.opt.ID)) != audit.Unknown
}

// needsNoRoom reports whether an arrival was here before, as testReceipt will find.
func (b *Broker) needsNoRoom(d *destination, a *arrival) bool {
	switch {
	case a.tx != nil: // it is tested at the commit
		return false
	case a.peer != nil:
		return b.knownOfPeer(d, a) != audit.Unknown
	}
	return b.knownOfClient(d, a, d.producers != nil && d.producers.Has(a.m.ID))
}

// keepersOf gives the destinations of which the store has some when it has what was sent to a name:
// the copy, a number or a receipt.
func (b *Broker) keepersOf(wire message.Destination) (of []store.DestID) {
	for _, name := range append(b.places(wire), firstOf(wire)) {
		if d := b.find(name); d != nil {
			of = append(of, d.id)
		}
	}
	return of
}

// wireDestination gives the destination that keeps the receipts for a name on the wire: the first
// member of a composite. It makes it.
func (b *Broker) wireDestination(wire message.Destination) *destination {
	if d := b.find(wire); d != nil {
		return d
	}
	return b.destination(firstOf(wire))
}

// firstOf gives the first member of a composite. One without members, which no name may be, is its
// own.
func firstOf(wire message.Destination) message.Destination {
	if !wire.IsComposite() {
		return wire
	}
	if members := wire.Split(); len(members) > 0 {
		return members[0]
	}
	return wire
}

// duplicate counts a message that was here before; d is nil when its destination is gone.
func (b *Broker) duplicate(d *destination, a *arrival) {
	b.counts.Duplicates++
	b.counts.Reasons[message.DuplicateMessage]++
	if d != nil {
		d.counts.Duplicates++
		d.reasons[message.DuplicateMessage]++
	}
	b.tell(Event{Kind: DuplicateKnown, Reason: message.DuplicateMessage, Dest: firstOf(a.wire),
		Text: a.m.ID.String(), Count: 1})
}

// stamp sets what each broker sets on arrival.
func (b *Broker) stamp(a *arrival) outcome {
	m := a.m
	b.sequence++
	m.BrokerSequence = b.sequence
	m.BrokerInTime = b.env.Wall()
	m.CommandID, m.ResponseRequired = 0, false
	if m.Priority > 9 {
		m.Priority = 9
	}
	m.Transaction = message.TransactionID{}
	unconsign(m)
	b.expectReply(a)
	return proceed
}

// deliverSend resolves the names and puts a copy everywhere, in one batch.
func (b *Broker) deliverSend(a *arrival) outcome {
	if topic := a.wire; a.peer != nil && topic.IsAdvisory() && !topic.IsComposite() &&
		!topic.IsPattern() && !network.IsBridgeAdvisory(topic) {
		b.spread(topic, b.listeners(topic), b.networks.advisory(topic), a.m)
		a.settle()
		return finished
	}
	before := b.journal.puts
	first := true
	b.resolve(a.m, b.nextDest, func(t target) {
		if first {
			b.countScheduled(t.dest, a)
		}
		b.put(t.dest, t.m, a)
		first = false
	})
	if b.journal.puts > before {
		b.keepNumber(a)
		b.journal.stores(a)
	}
	a.settle()
	return finished
}

// put enqueues or publishes one copy.
func (b *Broker) put(d *destination, m *message.Message, a *arrival) {
	if b.late(d, m, a) {
		return
	}
	if b.answerStatistics(d, m) {
		return
	}
	if d.queue == nil {
		b.retain(d, unmarked(m), a, b.addLogged)
		b.publish(d, m)
		return
	}
	d.reserve(b)
	c := d.queue.Add(m, b.env.Mono())
	b.enqueued(d, c, a)
	b.tellDelivered(d, m, false)
}

// late ends a copy whose time was over before it got anywhere, and reports whether that is so.
func (b *Broker) late(d *destination, m *message.Message, a *arrival) bool {
	if m.Expiration == 0 || !m.Expired(b.env.Wall()) {
		return false
	}
	b.countExpired(d, m)
	b.deadLetterOf(a, d, m, b.lateCause(m), true)
	return true
}

// enqueued counts a new copy and stores it.
func (b *Broker) enqueued(d *destination, c *queue.Entry, a *arrival) {
	size := c.Message.Size()
	d.usage.Add(size)
	d.counts.Enqueued++
	d.counts.Bytes += size
	b.counts.Enqueued++
	if c.Message.Persistent && b.opt.Persistent && d.stores() {
		b.journal.put(d, c)
		a.awaits(c)
	} else {
		b.spool.added(d)
	}
}

// settle answers an arrival all of whose copies are safe; others answer when they are.
func (a *arrival) settle() {
	if a.unsafe == 0 && !a.keyed {
		a.answer(nil)
	}
}

// safe tells that a stored copy is durable, or was consumed.
func (a *arrival) safe(c *queue.Entry) {
	if c.Arrival != any(a) {
		return
	}
	c.Arrival = nil
	if a.unsafe--; a.unsafe == 0 && !a.keyed {
		a.answer(nil)
	}
}

// answer tells whoever sent the message that it is safe, or what is wrong.
func (a *arrival) answer(err error) {
	if a.answered {
		return
	}
	a.answered = true
	if err == nil && a.peer != nil {
		a.countReceived()
	}
	if a.done != nil {
		a.done(err)
	}
	if a.conn == nil || a.conn.closed {
		return
	}
	switch {
	case err != nil:
		a.conn.refuse(&a.header, err)
	case a.header.ResponseRequired:
		a.conn.out.Respond(a.header.CommandID)
	}
	// What was sent without asking is in the producer's window, also when it is refused.
	if !a.header.ResponseRequired && a.producer != nil && a.producer.info.WindowSize > 0 {
		a.conn.out.Send(&message.ProducerAck{Producer: a.producer.info.ID,
			Size: int32(a.m.Size())})
	}
}

// refuse ends an arrival with an error.
func (a *arrival) refuse(err error) {
	a.step = len(a.b.steps)
	a.answer(err)
	if a.tx != nil {
		a.tx.refused(a, err)
	}
}

// arrivedBefore puts the moment a stored message arrived on the monotonic clock: now minus its age,
// which a clock that jumped cannot make negative.
func (b *Broker) arrivedBefore(m *message.Message) time.Duration {
	age := max(0, b.env.Wall()-m.BrokerInTime)
	return b.env.Mono() - time.Duration(age)*time.Millisecond
}

// replayOf is what the destination's policy says about replay and rates.
func replayOf(p *policy.Entry) network.Replay {
	f := p.Bridge
	if !f.Conditional {
		return network.Replay{}
	}
	return network.Replay{WhenNoConsumers: f.ReplayWhenNoConsumers, SelectorAware: f.SelectorAware,
		Delay: f.ReplayDelay, RateLimit: f.RateLimit, RateDuration: f.RateDuration}
}
