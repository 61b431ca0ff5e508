package consumer

import (
	"strings"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/inflight"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
)

// Transactions gives access to the transactions that one connection's commands may name. Package
// txn implements it.
type Transactions interface {
	// Find returns a transaction, or nil.
	Find(id message.TransactionID) Transaction
	// NotStarted returns the error for a command that names an unknown transaction.
	NotStarted(id message.TransactionID) error
	// AckAfterPrepare returns the result of an acknowledgement in a prepared XA transaction.
	AckAfterPrepare(id message.TransactionID) error
}

// Transaction is a transaction as consumers see it.
type Transaction interface {
	ID() message.TransactionID
	// IsOpen reports whether the transaction still accepts acknowledgements.
	IsOpen() bool
	// Enlist records that a consumer has acknowledged queue messages in the transaction.
	Enlist(c *Consumer)
	// NoteTopicAck records an acknowledgement of topic messages, which leaves nothing to commit.
	NoteTopicAck()
	// MarkRollbackOnly records that a command of a connection in the transaction has failed.
	MarkRollbackOnly(by *conn.Conn, err error)
}

func (s *Set) transaction(id message.TransactionID) Transaction {
	if id.IsZero() {
		return nil
	}
	return s.txs.Find(id)
}

// Acknowledge executes a MessageAck. Outside a transaction, a requested response is sent when the
// acknowledgement is durable.
func (s *Set) Acknowledge(a *message.MessageAck) {
	err := s.acknowledge(a)
	if err != nil || !a.ResponseRequired || !a.Transaction.IsZero() {
		s.conn.Answer(a, err)
		return
	}
	id := a.CommandID
	s.m.journal.WhenDurable(func() { s.conn.Out.Respond(id) })
}

func (s *Set) acknowledge(a *message.MessageAck) error {
	c := s.lastAcked
	if c == nil || c.closed || c.info.ID != a.Consumer {
		if c = s.byID[a.Consumer]; c == nil {
			return s.ackWithoutConsumer(a)
		}
		s.lastAcked = c
	}
	if err := checkAckType(a); err != nil {
		return s.failAck(a, err)
	}
	if c.browser != nil {
		c.countTopicAck(a)
		c.browser.run()
		return nil
	}
	c.slow.lastAck = s.m.rt.Tick
	if c.onlyCounts(a) {
		if tx := s.transaction(a.Transaction); tx != nil {
			tx.NoteTopicAck()
		}
		c.ackTopic(a)
		return nil
	}
	return c.ackWindow(a)
}

// OnlyCounts reports whether an acknowledgement is for non-durable topic messages, which are only
// counted, so that its message ids are ignored.
func (s *Set) OnlyCounts(a *message.MessageAck) bool {
	c := s.byID[a.Consumer]
	return c != nil && c.onlyCounts(a)
}

func (c *Consumer) onlyCounts(a *message.MessageAck) bool {
	return a.Destination.IsTopic() && c.durable == nil && !c.mixed
}

func (c *Consumer) ackWindow(a *message.MessageAck) error {
	s, transacted := c.set, !a.Transaction.IsZero()
	if transacted && a.Type == message.PoisonAck {
		return message.Errorf(message.Protocol,
			"Poison ack cannot be transacted: %s on %s", a.Last, a.Destination)
	}
	if !a.HasLast {
		return message.Errorf(message.Protocol, "the acknowledgement on %s has no last message id",
			a.Destination)
	}
	tx := s.transaction(a.Transaction)
	if Consumes(a) && tx != nil && !tx.IsOpen() {
		return s.txs.AckAfterPrepare(a.Transaction)
	}
	r, err := c.window.Find(a)
	if err != nil {
		if c.dispatched == 0 && !transacted {
			return nil // the client has failed over, and got the message on its previous connection
		}
		return s.failAck(a, err)
	}
	if Consumes(a) {
		c.measure(min(r.Len(), max(1, int(a.Count)))) // the range can include acknowledged messages
	}
	if !transacted || !Consumes(a) {
		c.apply(a, r)
		return nil
	}
	if tx == nil {
		return s.txs.NotStarted(a.Transaction)
	}
	c.window.Hold(r, a.Transaction, func(x *delivery) {
		if x.Ref != nil {
			x.Ref.Tx = tx
		}
	})
	tx.Enlist(c)
	c.resume()
	return nil
}

// ackWithoutConsumer handles an acknowledgement for a watcher, or for a closed consumer, such as an
// aborted one. The messages of a closed consumer have been returned, so a transaction that
// processed them must not commit.
func (s *Set) ackWithoutConsumer(a *message.MessageAck) error {
	if w := s.watches[a.Consumer]; w != nil {
		w.acknowledge(a)
		return nil
	}
	if !Consumes(a) || a.Transaction.IsZero() {
		return nil
	}
	return s.failAck(a, message.Errorf(message.NotFound, "The subscription does not exist: %s",
		a.Consumer))
}

// failAck marks the acknowledgement's transaction rollback-only and returns err.
func (s *Set) failAck(a *message.MessageAck, err error) error {
	if tx := s.transaction(a.Transaction); tx != nil && Consumes(a) {
		tx.MarkRollbackOnly(s.conn, err)
	}
	return err
}

func checkAckType(a *message.MessageAck) error {
	switch a.Type {
	case message.DeliveredAck, message.PoisonAck, message.StandardAck, message.RedeliveredAck,
		message.IndividualAck, message.ExpiredAck:
		return nil
	}
	return message.Errorf(message.Protocol, "unknown acknowledgement type %d on %s: the supported"+
		" types are 0 to 4 and 6", a.Type, a.Destination)
}

// Consumes reports whether an acknowledgement says that the client is done with the messages.
func Consumes(a *message.MessageAck) bool {
	return a.Type != message.DeliveredAck && a.Type != message.RedeliveredAck
}

// checkClock counts a failure if the client has discarded as expired a message that is still valid.
func (c *Consumer) checkClock(d *dest.Destination, m *message.Message) {
	const minSkew = 5 * time.Second
	if left := time.Duration(m.Expiration-c.m.rt.Wall()) * time.Millisecond; left >= minSkew {
		c.conn.Fail(failure.Failure{Reason: message.ClockSkew, Dest: d.Name,
			Summary: "a consumer discards messages that have not expired",
			Text:    "its clock is at least " + left.Round(time.Second).String() + " ahead",
			Fix:     "synchronise the clock of that client's machine with the broker's"})
	}
}

func (c *Consumer) apply(a *message.MessageAck, r inflight.Range) {
	switch a.Type {
	case message.DeliveredAck:
		c.window.MarkDelivered(r, int(a.Count))
	case message.RedeliveredAck:
		c.countRedelivery(a)
		return
	case message.PoisonAck:
		cause := poisonCause(a)
		how := rejected
		how.Text = strings.TrimPrefix(listenersException(cause), "java.lang.Throwable: ")
		c.window.Take(r, func(x *delivery) {
			c.countReturn(how, x)
			if d := c.settle(x); x.Ref == nil {
				c.dropPoisoned(x.Destination, a, 1)
			} else if d != nil {
				d.Reject(x.Ref, cause)
			}
		})
	case message.ExpiredAck:
		c.window.Take(r, func(x *delivery) {
			if d := c.settle(x); d != nil {
				c.checkClock(d, x.Ref.Message)
				d.Expire(x.Ref)
			}
		})
	case message.StandardAck, message.IndividualAck:
		c.window.Take(r, func(x *delivery) {
			c.acknowledged(x)
			if d := c.settle(x); d != nil {
				d.CountDeparture(traffic.Exit{How: traffic.Consumed}, 1)
				c.keep(d, x.Ref)
				d.Acknowledge(x.Ref)
			}
		})
	}
	c.resume()
	c.m.dests.SpaceFreed()
}

func (c *Consumer) acknowledged(x *delivery) {
	c.acked++
	if t := c.m.rt.Trace; t.Wants(x.Message) {
		t.Record(x.Message, trace.Step{Kind: trace.Acknowledged, Dest: x.Destination, Party: c.Label()})
	}
}

// keep stores a copy of an entry that the consumer has acknowledged, if its queue asks for that.
func (c *Consumer) keep(d *dest.Destination, e *queue.Entry) {
	if d.KeepsConsumed() && !c.forwards() {
		d.Keep(e.Message, e.RedeliveryCount(), c.conn.ClientID)
	}
}

// forwards reports whether the consumer only takes messages to another broker.
func (c *Consumer) forwards() bool {
	return c.conn.IsBridge || c.info.NetworkSubscription || isDrain(c.conn)
}

// settle handles a delivery that leaves the window for good. It counts a topic message as dequeued,
// and returns the queue from which the caller must remove any other message.
func (c *Consumer) settle(x *delivery) *dest.Destination {
	now := c.m.rt.Mono()
	c.finished.Add(now, 1)
	c.milestones.note(now, c.furthest.number)
	if x.Number > c.furthest.number {
		c.furthest = settled{x.Number, x.Message.BrokerSequence}
	}
	if x.Ref != nil {
		return c.queueHolding(x)
	}
	if topic := c.m.dests.Find(x.Destination); topic != nil {
		topic.CountDequeued(1)
		topic.CountDeparture(traffic.Exit{How: traffic.Consumed}, 1)
	}
	return nil
}

func poisonCause(a *message.MessageAck) string {
	if a.PoisonCause == nil {
		return "java.lang.Throwable: poison message"
	}
	return a.PoisonCause.Class + ": " + a.PoisonCause.Message
}

// dropPoisoned reports rejected topic messages. As in ActiveMQ, they are not dead-lettered.
func (c *Consumer) dropPoisoned(topic message.Destination, a *message.MessageAck, n int64) {
	if d := c.m.dests.Find(topic); d != nil {
		d.ReportDrops(message.Poisoned, a.Last.String()+": "+poisonCause(a), n)
	}
}

// EachAcked calls f for each queue entry that the consumer has acknowledged in a transaction.
func (c *Consumer) EachAcked(tx Transaction, f func(dest.Ref)) {
	c.window.Each(func(x *delivery) {
		if x.Ref == nil || x.Ref.Tx != any(tx) {
			return
		}
		if d := c.queueHolding(x); d != nil {
			f(dest.Ref{Dest: d, Entry: x.Ref})
		}
	})
}

// Commit takes a transaction's acknowledgements out of the window and calls f for each queue entry.
// The transaction owns the entries afterwards, so they are not returned if the consumer closes
// before the commit is durable.
func (c *Consumer) Commit(tx Transaction, f func(dest.Ref)) {
	c.window.Commit(tx.ID(), func(x *delivery) {
		c.acknowledged(x)
		if d := c.settle(x); d != nil && c.ownedBySelfOr(tx, x.Ref) {
			x.Ref.HandTo(tx)
			c.keep(d, x.Ref)
			f(dest.Ref{Dest: d, Entry: x.Ref})
		}
	})
	c.resume()
}

func (c *Consumer) ownedBySelfOr(tx Transaction, e *queue.Entry) bool {
	return e.Owner == any(c) || e.Owner == any(tx)
}

// Rollback undoes a transaction's acknowledgements. The messages stay in the window, because the
// client redelivers them itself.
func (c *Consumer) Rollback(tx Transaction) {
	c.rollsBack = true
	isCounted := false
	c.window.Rollback(tx.ID(), func(x *delivery) {
		if !isCounted {
			isCounted = true
			c.countRetry(rolledBack, x)
		}
		if x.Ref != nil {
			x.Ref.Tx = nil
		}
	})
}

// RollbackAndReturn is Rollback for a consumer that is closed or whose client does not know of the
// rollback. Queue messages go back to their queues; topic messages are not redelivered.
func (c *Consumer) RollbackAndReturn(tx Transaction) {
	var back dest.ByQueue
	isCounted := false
	c.window.Commit(tx.ID(), func(x *delivery) {
		if d := c.queueHolding(x); d != nil && c.ownedBySelfOr(tx, x.Ref) {
			if !isCounted {
				isCounted = true
				c.countReturn(rolledBack, x)
			}
			d.Redeliver(x.Ref)
			back.Add(d, x.Ref)
		}
	})
	back.Return()
	if !c.closed {
		c.resume()
	}
}
