package amqp

import (
	"encoding/binary"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
)

// transaction is a local transaction. Any session of the connection may use it.
type transaction struct {
	c           *connection
	id          message.TransactionID
	name        string // the txn-id
	coordinator *producer
	sends       outstanding
	deliveries  []*delivery // deliveries whose outcome is part of the transaction
	failure     error       // error of a send or an outcome; it makes the commit fail
}

func unknownTransaction() *codec.Error {
	return codec.Errorf(codec.UnknownTransaction, "the transaction was not declared on this"+
		" connection, or has been discharged")
}

// discard drops a delivery that no link can accept. It fails the delivery's transaction, if any,
// which must not commit without the message.
func (c *connection) discard(a *arrival) {
	if tx := c.transactions[a.transaction]; tx != nil && tx.failure == nil {
		tx.failure = codec.Errorf(codec.IllegalState, "delivery %d was discarded, because its link was"+
			" detached or had no credit", a.id)
	}
}

// coordinate executes a declare or discharge message. Its Content is the original AMQP encoding,
// whichever transformer is configured.
func (p *producer) coordinate(a *arrival) {
	s, err := codec.SplitMessage(a.message.Content)
	action, list := s.Body.Described()
	f := codec.FieldsOf(action, list)
	switch {
	case err != nil || s.BodyKind != codec.ValueSection ||
		action != codec.Declare && action != codec.Discharge:
		err = codec.Errorf(codec.DecodeError, "a message to the coordinator must be a declare or a"+
			" discharge")
	case action == codec.Declare && !f.Value().IsNull():
		err = codec.Errorf(codec.NotImplemented, "distributed transactions are not supported over AMQP")
	case action == codec.Declare && f.Err() == nil:
		p.declare(a)
		return
	default:
		tx, fail := p.s.c.transactions[string(f.Bytes("txn-id", codec.Binary))], f.Bool("fail")
		if err = f.Err(); err == nil && tx == nil {
			err = unknownTransaction()
		}
		if err == nil {
			tx.discharge(fail, func(err error) { p.finish(a, codec.State{Outcome: codec.Accepted}, err) })
			return
		}
	}
	p.finish(a, codec.State{}, err)
}

func (p *producer) declare(a *arrival) {
	c := p.s.c
	id := c.client.NewTransactionID()
	tx := &transaction{c: c, id: id, coordinator: p,
		name: string(binary.BigEndian.AppendUint64(nil, uint64(id.Value)))}
	tx.execute(message.Begin, func(err error) {
		if err != nil {
			p.finish(a, codec.State{}, err)
			return
		}
		c.transactions[tx.name] = tx
		p.finish(a, codec.State{Outcome: codec.Declared, Transaction: tx.name}, nil)
	})
}

func (tx *transaction) execute(step message.TransactionType, done func(error)) {
	tx.c.client.Execute(&message.TransactionInfo{Connection: tx.id.Connection, ID: tx.id, Type: step},
		func(err *message.Throwable) { done(asError(err)) })
}

// isStored reports whether the delivery's outcome is part of the broker's own transaction. That is
// only possible for an accepted message that is neither browsed nor from a non-durable topic
// subscription. All other outcomes are applied after the commit has succeeded.
func (d *delivery) isStored() bool {
	return d.outcome.Outcome == codec.Accepted && d.published == nil && !d.to.info.Browser
}

// enlist gives a delivery an outcome that takes effect with the commit.
func (tx *transaction) enlist(d *delivery, outcome codec.State) {
	d.tx, d.outcome = tx, outcome
	tx.deliveries = append(tx.deliveries, d)
	if d.isStored() {
		ack := d.Ack(message.IndividualAck)
		ack.Transaction = tx.id
		tx.c.client.Execute(ack, nil)
	}
}

// discharge commits the transaction, or rolls it back if fail is set. A commit first waits for the
// results of the transaction's sends, because the broker would otherwise commit without a message
// that it has refused.
func (tx *transaction) discharge(fail bool, done func(error)) {
	delete(tx.c.transactions, tx.name)
	if fail {
		tx.rollBack(done)
		return
	}
	tx.sends.whenDone(func() {
		if cause := tx.failure; cause != nil {
			tx.rollBack(func(error) { done(rolledBack(cause)) })
			return
		}
		tx.execute(message.CommitOnePhase, func(err error) {
			if err != nil {
				tx.undoOutcomes()
				done(rolledBack(err))
				return
			}
			tx.applyOutcomes()
			done(nil)
		})
	})
}

func rolledBack(cause error) error {
	return codec.Errorf(codec.TransactionRollback, "the commit has failed: %v", cause)
}

func (tx *transaction) rollBack(done func(error)) {
	tx.execute(message.Rollback, func(error) { // fails only if the broker has already rolled back
		tx.undoOutcomes()
		done(nil)
	})
}

// rollBackAll rolls back the transactions that a coordinator link has declared.
func (c *connection) rollBackAll(of *producer) {
	for _, tx := range inOrder(c.transactions) {
		if tx.coordinator == of {
			tx.discharge(true, func(error) {})
		}
	}
}

func (tx *transaction) applyOutcomes() {
	for _, d := range tx.deliveries {
		d.tx = nil
		if !d.isStored() {
			d.settle(d.outcome, d.settled)
			continue
		}
		d.forget()
		if !d.settled {
			d.sendSettled(d.outcome)
		}
	}
}

// undoOutcomes discards the outcomes after a rollback. The client keeps its unsettled deliveries,
// and may give them another outcome. Settled deliveries are redelivered.
func (tx *transaction) undoOutcomes() {
	for _, d := range tx.deliveries {
		d.tx = nil
		switch {
		case !d.settled:
		case d.isRejectedIfFailed():
			// This fails only if the link has ended, which has returned the message already.
			d.reject("AMQP transaction rolled back", func(*message.Throwable) {})
		default:
			d.giveBack(true, nil)
		}
	}
}
