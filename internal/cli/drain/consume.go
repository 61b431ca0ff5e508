package drain

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"hopwire/internal/domain/message"
)

func (c *conn) consume(ctx context.Context, x *message.ConsumerInfo) (message.ConsumerID, error) {
	x.ID = message.ConsumerID{Connection: c.id, Session: 1, Value: int64(c.last)}
	c.mu.Lock()
	c.open[x.ID] = x.Browser || x.PrefetchSize == 0
	c.mu.Unlock()
	_, err := c.ask(ctx, x)
	return x.ID, err
}

func (c *conn) unconsume(id message.ConsumerID) {
	c.mu.Lock()
	delete(c.open, id)
	c.mu.Unlock()
	// the broker redelivers them
	_, _ = take(c, func(x *message.MessageDispatch) bool { return x.Consumer == id })
	c.send(&message.RemoveInfo{Object: id, LastDelivered: message.LastDeliveredUnset})
}

func (c *conn) dispatches(ctx context.Context, id message.ConsumerID,
) ([]*message.MessageDispatch, error) {
	return await(ctx, c, func(x *message.MessageDispatch) bool { return x.Consumer == id })
}

// dispatchesWithin is dispatches, but returns none after a time.
func (c *conn) dispatchesWithin(ctx context.Context, id message.ConsumerID, wait time.Duration,
) ([]*message.MessageDispatch, error) {
	soon, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	batch, err := c.dispatches(soon, id)
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, ctx.Err()
	}
	return batch, err
}

// dispatchesSoon is dispatches for messages that the broker should send at once.
func (c *conn) dispatchesSoon(ctx context.Context, id message.ConsumerID,
) ([]*message.MessageDispatch, error) {
	batch, err := c.dispatchesWithin(ctx, id, answerTimeout)
	if len(batch) == 0 && err == nil {
		err = fmt.Errorf("broker %s has sent nothing for %v", c.info.Name, answerTimeout)
	}
	return batch, err
}

// pull returns the next message of a consumer without prefetch, or nil if there is none.
func (c *conn) pull(ctx context.Context, id message.ConsumerID, from message.Destination,
) (*message.MessageDispatch, error) {
	if _, err := c.ask(ctx, &message.MessagePull{Consumer: id, Destination: from,
		Timeout: -1}); err != nil {
		return nil, err
	}
	got, err := c.dispatchesSoon(ctx, id)
	if err != nil || got[0].Message == nil {
		return nil, err
	}
	return got[0], nil
}

// holds reports whether a queue has a message.
func (c *conn) holds(ctx context.Context, queue message.Destination) (bool, error) {
	id, err := c.consume(ctx, &message.ConsumerInfo{Destination: queue, PrefetchSize: 1,
		Browser: true})
	if err != nil {
		return false, err
	}
	defer c.unconsume(id)
	seen, err := c.dispatches(ctx, id)
	return err == nil && seen[0].Message != nil, err
}

// browse passes each message of a queue or a subscription to each.
func (c *conn) browse(ctx context.Context, of *message.ConsumerInfo,
	each func(*message.Message) error) error {
	of.Browser, of.PrefetchSize = true, window
	id, err := c.consume(ctx, of)
	if err != nil {
		return err
	}
	defer c.unconsume(id)
	for {
		batch, err := c.dispatches(ctx, id)
		if err != nil {
			return err
		}
		for _, x := range batch {
			if x.Message == nil {
				return nil
			}
			c.send(ackOf(x))
			if err := each(x.Message); err != nil {
				return err
			}
		}
	}
}

func ackOf(x *message.MessageDispatch) *message.MessageAck {
	return &message.MessageAck{Consumer: x.Consumer, Destination: x.Destination,
		Type: message.IndividualAck, Count: 1, First: x.Message.ID, HasFirst: true,
		Last: x.Message.ID, HasLast: true}
}

// deliveredAckOf makes room for another message, and leaves this one on the broker.
func deliveredAckOf(x *message.MessageDispatch) *message.MessageAck {
	ack := ackOf(x)
	ack.Type = message.DeliveredAck
	return ack
}

// acknowledge removes messages durably.
func (c *conn) acknowledge(ctx context.Context, batch []*message.MessageDispatch) error {
	tx := c.begin()
	for _, x := range batch {
		tx.ack(x)
	}
	return tx.commit(ctx)
}

// transaction is a local transaction. Its commands are sent without waiting.
type transaction struct {
	c        *conn
	id       message.TransactionID
	requests []int32
}

func (c *conn) begin() *transaction {
	tx := &transaction{c: c, id: message.TransactionID{Connection: c.id, Value: int64(c.last)}}
	tx.requests = []int32{c.request(tx.command(message.Begin))}
	return tx
}

func (tx *transaction) command(t message.TransactionType) *message.TransactionInfo {
	return &message.TransactionInfo{Connection: tx.c.id, ID: tx.id, Type: t}
}

func (tx *transaction) send(m *message.Message) {
	m.Transaction = tx.id
	tx.requests = append(tx.requests, tx.c.request(m))
}

func (tx *transaction) ack(x *message.MessageDispatch) {
	ack := ackOf(x)
	ack.Transaction = tx.id
	tx.requests = append(tx.requests, tx.c.request(ack))
}

// commit commits if the broker has accepted every command, and otherwise rolls back. Only after a
// rollback is the error a refusal, because only then is it certain that nothing has changed.
func (tx *transaction) commit(ctx context.Context) error {
	end, refusal := message.CommitOnePhase, tx.c.answers(ctx, tx.requests...)
	if refusal != nil {
		end = message.Rollback
	}
	_, err := tx.c.ask(ctx, tx.command(end))
	if IsRefusal(err) {
		return errors.New("a transaction has not ended as asked: " + err.Error())
	}
	return cmp.Or(err, refusal)
}
