package broker

import (
	"slices"
	"strconv"

	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
	"hopwire/internal/network"
)

// deadLetter puts a copy of the message where the destination's strategy says, with the cause. It
// does not remove the original.
func (b *Broker) deadLetter(d *destination, m *message.Message, cause string, expired bool) {
	b.deadLetterOf(nil, d, m, cause, expired)
}

// deadLetterOf is deadLetter for an arrival that never was in a queue: it is safe when its dead
// letter is. a is nil otherwise.
func (b *Broker) deadLetterOf(a *arrival, d *destination, m *message.Message, cause string,
	expired bool) {
	if target, ok := b.graveOf(d, m, expired); ok {
		b.bury(a, d, m, target, cause)
		return
	}
	reason := message.Poisoned
	if expired {
		reason = message.Expired
	}
	b.drop(d, reason, m)
}

// buryDuplicate makes a dead letter of what came to a queue a second time, if its policy wants that
// (sendDuplicateFromStoreToDLQ). To a topic several routes bring duplicates as a matter of course.
func (b *Broker) buryDuplicate(d *destination, m *message.Message) {
	if !d.policy.SendDuplicateFromStoreToDLQ || d.queue == nil {
		return
	}
	if grave, ok := b.graveOf(d, m, false); ok {
		m = m.Clone()
		m.BrokerInTime = b.env.Wall()
		b.bury(nil, d, m, grave, "java.lang.Throwable: duplicate from store for "+d.name.String())
	}
}

// graveOf gives where the destination's strategy puts a message that is dead, if anywhere.
func (b *Broker) graveOf(d *destination, m *message.Message, expired bool,
) (target message.Destination, ok bool) {
	strategy := &d.policy.DeadLetter
	source, durable := d.source(m), ""
	if d.sub != nil {
		durable = d.sub.key.clientID + ":" + d.sub.key.name
	}
	target = strategy.Target(source, durable)
	return target, !target.IsZero() && target != source && testName(target) == nil &&
		!b.goesRound(m, source, target) && !b.wasDead(d, source, target, m) &&
		(m.Persistent || strategy.ProcessNonPersistent) &&
		(!expired || strategy.ProcessExpired)
}

// goesRound reports whether a dead letter died where its virtual grave would put it again.
func (b *Broker) goesRound(m *message.Message, source, grave message.Destination) bool {
	if !b.virtual.Forwards(grave) {
		return false
	}
	_, dead := m.Property("dlqDeliveryFailureCause")
	return dead && slices.Contains(b.places(grave), source)
}

// bury puts a copy of a dead message into its grave.
func (b *Broker) bury(a *arrival, d *destination, m *message.Message, grave message.Destination,
	cause string) {
	var until int64
	if x := d.policy.DeadLetter.Expiration; x > 0 {
		until = b.env.Wall() + x.Milliseconds()
	}
	dead, err := deadCopy(d.source(m), m, grave, cause, until)
	if err != nil {
		b.drop(d, message.FrameTooBig, m)
		return
	}
	network.SetTargets(dead, nil) // it is under way no more
	t := b.destination(grave)
	b.counts.DeadLetters++
	b.tell(Event{Kind: MessageDead, Dest: d.name, Text: m.ID.String() + ": " + cause, Count: 1})
	b.sequence++
	dead.BrokerSequence = b.sequence
	targets := []target{{t, dead}}
	if t.fanOut != nil {
		targets = nil
		b.resolve(dead, b.nextDest, func(to target) { targets = append(targets, to) })
	}
	lost := len(targets) > 0 // else resolve has counted it
	for _, to := range targets {
		lost = lost && to.dest.name.IsTopic() && to.dest.nobodyTakes()
		to.m.OriginalDestination = dead.OriginalDestination // where it died tells it from its likes
		if d.name.IsQueue() {
			to.setOut(anyWay)
		}
		b.put(to.dest, to.m, a)
	}
	if lost {
		b.dropMany(t, message.NoConsumer, m.ID.String()+": this dead letter topic of "+
			d.name.String()+" has no subscriber", 1)
	}
	b.adviseMessage("MessageDLQd", d, m)
}

// nobodyTakes reports whether a topic's message is nobody's: there is no subscription, nor does the
// topic keep anything for later ones.
func (d *destination) nobodyTakes() bool {
	return len(d.consumers)+len(d.nets)+len(d.shares) == 0 && d.memory == nil
}

// wasDead reports whether a message lies where its own strategy put it when it was dead-lettered
// first, or would go back where it was before: it ends here, else dead letters that expire would
// make ever longer names, or go round.
func (b *Broker) wasDead(d *destination, source, target message.Destination,
	m *message.Message) bool {
	first := m.OriginalDestination
	if first.IsZero() || first.IsComposite() {
		return false
	}
	entry := b.opt.Policies.Find(first)
	return entry.DeadLetter.Puts(first, source) && (entry == d.policy || target == first)
}

// deadCopy makes the copy for a dead letter queue, with the properties that ActiveMQ gives it: the
// time of its end only if it has no end any more.
func deadCopy(source message.Destination, m *message.Message, target message.Destination,
	cause string, until int64) (*message.Message, error) {
	dead := m.Clone()
	set := []message.Property{{Name: "dlqDeliveryFailureCause", Value: cause}}
	if until == 0 {
		set = append(set, message.Property{Name: "originalExpiration", Value: m.Expiration})
	}
	if !m.Persistent {
		set = append(set, message.Property{Name: "originalDeliveryMode", Value: "NON_PERSISTENT"})
	}
	if err := dead.SetProperties(set...); err != nil {
		return nil, err
	}
	dead.Expiration, dead.Persistent, dead.RedeliveryCounter = until, true, 0
	dead.Transaction = message.TransactionID{}
	dead.OriginalDestination = source
	dead.Destination = target
	return dead, nil
}

// expire removes a copy whose time is over; it may go to the dead letter queue.
func (b *Broker) expire(d *destination, c *queue.Entry) {
	defer b.journal.leave(b.journal.enter())
	b.countExpired(d, c.Message)
	b.deadLetter(d, c.Message, expiredCause(c.Message), true)
	b.settle(d, c)
}

func (b *Broker) countExpired(d *destination, m *message.Message) {
	d.counts.Expired++
	b.counts.Expired++
	b.adviseExpired(d, m)
}

func (b *Broker) adviseExpired(d *destination, m *message.Message) {
	b.adviseMessage("Expired", d, m,
		message.Property{Name: "orignalMessageId", Value: m.ID.String()})
}

func expiredCause(m *message.Message) string {
	return "java.lang.Throwable: Message Expired. Expiration:" +
		strconv.FormatInt(m.Expiration, 10)
}
