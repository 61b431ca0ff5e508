package amqp

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/front/converter"
)

// maxKeptBytes limits the size of a connection's unsettled messages from non-durable topic
// subscriptions. The broker keeps no copy of those, so they are kept here in case the client
// releases them. At the limit, consumers that hold any such message get no more deliveries.
const maxKeptBytes = 128 << 20

// delivery is a message that was sent to the client and whose outcome has not been applied yet.
type delivery struct {
	converter.Receipt
	to        *consumer
	id        uint32
	published *message.Message // set only for a non-durable topic message; see maxKeptBytes
	oversize  uint64           // its size if that exceeds the link's max-message-size, else 0

	// While it is part of a transaction:
	tx      *transaction
	outcome codec.State
	settled bool // by the client
}

func (k *consumer) track(from *converter.Delivery, oversize uint64) *delivery {
	d := &delivery{Receipt: from.Receipt(), to: k, oversize: oversize}
	k.unsettled++
	if from.From.IsTopic() && k.info.SubscriptionName == "" {
		d.published = from.Message
		k.keep(int(d.published.Size()))
	}
	return d
}

// keep adds bytes, which may be negative, to the kept bytes of the consumer and its connection. It
// stops or resumes deliveries when the total crosses maxKeptBytes.
func (k *consumer) keep(bytes int) {
	c := k.s.c
	wasFull, hadAny := c.keptBytes >= maxKeptBytes, k.keptBytes > 0
	k.keptBytes += bytes
	c.keptBytes += bytes
	if full := c.keptBytes >= maxKeptBytes; full != wasFull {
		for _, other := range c.consumers {
			other.grant()
		}
	} else if full && hadAny != (k.keptBytes > 0) {
		k.grant()
	}
}

// forget ends the tracking of a delivery.
func (d *delivery) forget() {
	k := d.to
	if k.s.unsettled.Get(uint64(d.id)) == d {
		k.s.unsettled.Delete(uint64(d.id))
	}
	if !k.released && d.published != nil {
		k.keep(-int(d.published.Size()))
	}
	k.unsettled--
}

// dispose executes a disposition frame for the broker's deliveries.
func (s *amqpSession) dispose(p *codec.Disposition) {
	if p.State.Outcome == 0 && !p.Settled {
		return
	}
	tx := s.c.transactions[p.State.Transaction]
	if p.State.Transaction != "" && tx == nil &&
		slices.ContainsFunc(s.inRange(p), func(d *delivery) bool { return d.tx == nil }) {
		s.refuse(unknownTransaction())
		return
	}
	if p.First == p.Last { // the usual case needs no list
		if d := s.unsettled.Get(uint64(p.First)); d != nil {
			d.dispose(p, tx)
			return
		}
	}
	found := s.inRange(p)
	for _, d := range found {
		d.dispose(p, tx)
	}
	if tx != nil && tx.failure == nil && len(found) == 0 {
		// The message is back in its queue, so a commit would let it be processed twice.
		tx.failure = codec.Errorf(codec.IllegalState, "no attached link holds delivery %d", p.First)
	}
}

// inRange returns the unsettled deliveries that a disposition names, in order. Ids wrap around.
func (s *amqpSession) inRange(p *codec.Disposition) (found []*delivery) {
	span := p.Last - p.First
	switch {
	case int32(span) < 0:
	case int(span) < s.unsettled.Len():
		found = make([]*delivery, 0, span+1)
		for i := range span + 1 {
			if d := s.unsettled.Get(uint64(p.First + i)); d != nil {
				found = append(found, d)
			}
		}
	default:
		for d := range s.unsettled.All() {
			if d.id-p.First <= span {
				found = append(found, d)
			}
		}
		slices.SortFunc(found, func(a, b *delivery) int {
			return cmp.Compare(a.id-p.First, b.id-p.First)
		})
	}
	return found
}

func (d *delivery) dispose(p *codec.Disposition, tx *transaction) {
	outcome := p.State
	undecided := outcome.Outcome == 0 || outcome.Outcome == codec.Declared
	if undecided {
		outcome = defaultOutcome
	}
	switch {
	case d.tx != nil:
		d.settled = d.settled || p.Settled
	case tx != nil:
		d.settled = p.Settled
		tx.enlist(d, outcome)
		if !p.Settled {
			d.to.s.send(&codec.Disposition{First: d.id, Last: d.id, State: p.State})
		}
	case undecided && p.Settled && (d.published != nil || d.to.info.Browser):
		d.apply(codec.State{Outcome: codec.Accepted}, nil) // there is no queue to return it to
	case undecided && p.Settled:
		// As in ActiveMQ, it stays in flight until the link ends. Released now, it would come back at
		// once, and a client that only settles would get it without end.
		d.forget()
	default:
		d.settle(outcome, p.Settled)
	}
}

// settle applies an outcome. If the client has not settled the delivery, the broker settles it once
// the effect is durable.
func (d *delivery) settle(outcome codec.State, settled bool) {
	if settled {
		d.apply(outcome, nil)
		return
	}
	d.apply(outcome, d.to.await(func(err error) {
		if err != nil {
			d.to.fail(err)
		} else {
			d.sendSettled(outcome)
		}
	}))
}

func (d *delivery) sendSettled(outcome codec.State) {
	outcome.Transaction, outcome.Error = "", nil
	if !d.to.detachSent {
		d.to.s.send(&codec.Disposition{First: d.id, Last: d.id, Settled: true, State: outcome})
	}
}

// apply passes an outcome to the broker. done may be nil.
func (d *delivery) apply(outcome codec.State, done func(*message.Throwable)) {
	switch {
	case outcome.Outcome == codec.Accepted:
		d.to.s.c.client.Acknowledge(d.Receipt, done)
		d.forget()
	case outcome.Outcome == codec.Rejected:
		cause := "AMQP outcome rejected"
		if outcome.Error != nil {
			cause += strings.ToValidUTF8(fmt.Sprintf(": %.1000s", outcome.Error), "\uFFFD")
		}
		d.reject(cause, done)
	case outcome.UndeliverableHere:
		d.reject("AMQP outcome modified, with undeliverable-here", done)
	case outcome.DeliveryFailed && d.isRejectedIfFailed():
		d.reject("AMQP outcome modified, with delivery-failed", done)
	default:
		d.giveBack(outcome.DeliveryFailed, done)
	}
}

// isRejectedIfFailed reports whether rejectFailedDeliveries applies. A message of a non-durable
// topic subscription is exempt: the broker has no copy to deliver later, so it would be lost.
func (d *delivery) isRejectedIfFailed() bool {
	return d.to.s.c.rejectFailed && d.published == nil && !d.to.info.Browser
}

// reject gives up on the message, which the redeliveryPlugin or the dead letter strategy then
// takes. done may be nil.
func (d *delivery) reject(cause string, done func(*message.Throwable)) {
	ack := d.Ack(message.PoisonAck)
	ack.PoisonCause = &message.Throwable{Class: "java.lang.Throwable", Message: cause}
	d.to.s.c.client.Execute(ack, done)
	d.forget()
}

// giveBack returns the message to the broker for redelivery. done may be nil.
func (d *delivery) giveBack(failed bool, done func(*message.Throwable)) {
	d.to.s.c.client.Execute(&message.MessageRelease{Consumer: d.Consumer, Destination: d.From,
		ID: d.ID, Failed: failed, Published: d.published}, done)
	d.forget()
}
