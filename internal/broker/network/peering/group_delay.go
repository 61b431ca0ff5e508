package peering

import (
	"cmp"

	"hopwire/internal/domain/message"
)

// This file is rule 3 of group_order.go.

// delays has the earliest message that waits of each producer, connection and group.
type delays struct {
	delayed            map[message.ProducerID]producerDelay
	delayedConnections map[message.ConnectionID]connectionDelay
	delayedGroups      map[string]sendOrder
}

func newDelays() delays {
	return delays{delayed: map[message.ProducerID]producerDelay{},
		delayedConnections: map[message.ConnectionID]connectionDelay{},
		delayedGroups:      map[string]sendOrder{}}
}

// producerDelay describes the waiting messages of a producer. With priorities, the first in the
// queue's order need not have the lowest sequence number.
type producerDelay struct {
	first          sendOrder
	lowestSequence int64
}

// connectionDelay describes the waiting messages of a connection, which may have a new producer for
// each, as with Spring's JmsTemplate.
type connectionDelay struct {
	first             sendOrder
	producer          message.ProducerID // of that message
	hasOtherProducers bool
}

// precedes reports whether the first message is earlier than another. If their order is the same,
// the older producer decides.
func (c connectionDelay) precedes(order sendOrder, producer message.ProducerID) bool {
	return cmp.Or(c.first.compare(order), c.producer.Compare(producer)) < 0
}

func (d *delays) delayConnection(order sendOrder, producer message.ProducerID) {
	c, has := d.delayedConnections[producer.Connection]
	if has && c.producer != producer {
		c.hasOtherProducers = true
	}
	if !has || !c.precedes(order, producer) {
		c.first = order
		c.producer = producer
	}
	d.delayedConnections[producer.Connection] = c
}

// followsOtherProducer leaves a single producer to producerDelay, whose numbers are exact.
func (d *delays) followsOtherProducer(order sendOrder, producer message.ProducerID) bool {
	c, has := d.delayedConnections[producer.Connection]
	if !has || (!c.hasOtherProducers && c.producer == producer) {
		return false
	}
	// Within a millisecond, only the first messages of producers have a known order. A guess could
	// delay a message and let the next one of its group pass.
	isSimultaneous := order.Band == c.first.Band && order.Time == c.first.Time
	return c.precedes(order, producer) && (!isSimultaneous || order.Sequence == 1)
}

// delay makes the later messages of m's connection and group wait for it, until the next wake.
func (o *groupOrder) delay(m *message.Message) {
	if len(o.delayed) == 0 {
		o.p.consumers.CountDelays(1)
	}
	order := sendOrderOf(o.dest, m)
	x, has := o.delayed[m.ID.Producer]
	if !has || order.before(x.first) {
		x.first = order
	}
	if !has || m.ID.Sequence < x.lowestSequence {
		x.lowestSequence = m.ID.Sequence
	}
	o.delayed[m.ID.Producer] = x
	o.delayConnection(order, m.ID.Producer)
	if m.GroupID == "" {
		return
	}
	if first, has := o.delayedGroups[m.GroupID]; !has || order.before(first) {
		o.delayedGroups[m.GroupID] = order
	}
}

func (o *groupOrder) isDelayed(m *message.Message) bool {
	order := sendOrderOf(o.dest, m)
	if first, has := o.delayedGroups[m.GroupID]; has && first.before(order) {
		return true
	}
	if o.followsOtherProducer(order, m.ID.Producer) {
		return true
	}
	x, has := o.delayed[m.ID.Producer]
	return has && x.first.before(order) && x.lowestSequence < m.ID.Sequence
}

// admitsUngrouped reports whether a message without a group may leave. o may be nil.
func (o *groupOrder) admitsUngrouped(m *message.Message) bool {
	if o == nil || !o.isDelayed(m) {
		return true
	}
	o.delay(m) // its own producer may have nothing waiting yet
	return false
}

func (o *groupOrder) endDelays() {
	if len(o.delayed) > 0 {
		o.p.consumers.CountDelays(-1)
		clear(o.delayed)
		clear(o.delayedConnections)
		clear(o.delayedGroups)
	}
}
