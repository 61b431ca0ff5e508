package amqp

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
)

// producer is a link on which the client sends: to a destination, to the destinations that its
// messages name (anonymous relay), or to the transaction coordinator.
//
// Credit is replenished as messages are confirmed, so a client that is blocked by producer flow
// control runs out of credit.
type producer struct {
	*link
	id           message.ProducerID // zero until it is sent to the broker, and for a coordinator
	destination  message.Destination
	coordinator  bool
	settleSecond bool
	sequence     int64
}

// open implements role.
func (p *producer) open(a *codec.Attach) (err error) {
	c := p.s.c
	p.deliveryCount, p.settleSecond = a.InitialDeliveryCount, a.SettleSecond
	p.answer.MaxMessageSize = uint64(c.messageLimit)
	opened := func(err error) {
		if p.opened(err) {
			p.credit = c.producerCredit
			p.s.sendFlow(p.flowFrame())
		}
	}
	switch {
	case a.Target == nil:
		return codec.Errorf(codec.InvalidField, "a sending link needs a target; one without an address"+
			" sends each message to its own \"to\" address")
	case a.Target.Kind == codec.Coordinator:
		p.coordinator = true
		a.Target.Capabilities = []string{"amqp:local-transactions", "amqp:multi-txns-per-ssn",
			"amqp:multi-ssns-per-txn"}
		opened(nil)
		return nil
	}
	if p.destination, _, err = p.resolve(a.Target); err != nil || p.released {
		return err
	}
	p.answer.Offered = []string{delayedDelivery}
	p.id = c.client.NewProducerID()
	info := &message.ProducerInfo{ID: p.id, Destination: p.destination}
	c.client.Execute(info, p.await(func(err error) {
		if p.creating && err == nil { // the attach gives the client a name that other brokers must know
			p.onCreated = func() { opened(p.failure) }
			return
		}
		opened(err)
	}))
	return nil
}

// close implements role.
func (p *producer) close(bool) {
	if p.coordinator {
		p.s.c.rollBackAll(p)
	} else if p.id != (message.ProducerID{}) {
		// Ignore the error, which means that the broker had refused the producer.
		p.s.c.client.Execute(&message.RemoveInfo{Object: p.id}, p.await(func(error) {}))
	}
}

// flow implements role.
func (p *producer) flow(f *codec.Flow) {
	if f.Echo && p.answer == nil {
		p.s.sendFlow(p.flowFrame())
	}
}

// replenish tops up the credit when half of it is used and confirmed.
func (p *producer) replenish() {
	full, unconfirmed := p.s.c.producerCredit, uint32(p.pending.count)
	if !p.released && p.credit+unconfirmed <= full/2 {
		p.credit = full - unconfirmed
		p.s.sendFlow(p.flowFrame())
	}
}

func (p *producer) arrive(a *arrival) {
	if p.credit == 0 {
		p.s.c.discard(a)
		p.fail(codec.Errorf(codec.TransferLimitExceeded, "a transfer came without link credit"))
		return
	}
	p.credit--
	p.deliveryCount++
	p.pending.count++
	p.s.pending.count++
	switch tx := p.s.c.transactions[a.transaction]; {
	case a.message == nil && a.err == nil: // aborted
		p.done()
		p.replenish()
	case a.transaction != "" && tx == nil:
		p.finish(a, codec.State{}, unknownTransaction())
	case a.err == nil && p.coordinator:
		p.coordinate(a)
	default:
		p.send(a, tx)
	}
}

// send passes a message to the broker. tx may be nil.
func (p *producer) send(a *arrival, tx *transaction) {
	m, err := a.message, a.err
	a.message = nil
	if err == nil && !p.destination.IsZero() {
		m.Destination = p.destination
	}
	if err == nil && m.Destination.IsZero() {
		err = codec.Errorf(codec.InvalidField, "the link's target has no address, so the message needs"+
			" the property \"to\"")
	}
	if tx != nil {
		tx.sends.count++
	}
	if err != nil {
		p.sent(a, tx, err)
		return
	}
	if tx != nil {
		m.Transaction = tx.id
	}
	m.NeverResent = a.settled
	p.sequence++
	m.Producer, m.ID.Producer, m.ID.Sequence = p.id, p.id, p.sequence
	client := p.s.c.client
	if tx == nil || !m.Destination.IsTemp() {
		client.Execute(m, func(err *message.Throwable) { p.sent(a, tx, asError(err)) })
		return
	}
	to := m.Destination
	client.Execute(m, func(err *message.Throwable) {
		p.sent(a, tx, asError(client.DropUnreadReply(to, err)))
	})
}

func (p *producer) sent(a *arrival, tx *transaction, err error) {
	if tx != nil && tx.failure == nil {
		tx.failure = err
	}
	p.finish(a, codec.State{Outcome: codec.Accepted, Transaction: a.transaction}, err)
	if tx != nil {
		tx.sends.done()
	}
}

// finish gives a delivery its outcome: success, or rejected if there is an error. A delivery that
// was sent settled has no outcome. Its error is only logged, because detaching the link would also
// lose the messages behind it. A coordinator must report its errors in any case.
func (p *producer) finish(a *arrival, success codec.State, err error) {
	switch {
	case p.detachSent:
	case err != nil && (a.settled && p.coordinator ||
		amqpError(err).Condition == codec.MessageSizeExceeded):
		p.fail(err)
	case err != nil && a.settled:
		p.s.c.client.CountRefusal(err)
		p.s.c.client.LogRefusal(amqpError(err))
	case err != nil:
		p.s.c.client.CountRefusal(err)
		p.s.answer(a.id, !p.settleSecond, codec.State{Outcome: codec.Rejected, Error: amqpError(err),
			Transaction: success.Transaction})
	case !a.settled:
		p.s.answer(a.id, !p.settleSecond, success)
	}
	p.done()
	p.replenish()
}
