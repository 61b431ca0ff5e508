package drain

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
)

// ActiveMQ keeps no record by which it would recognise a resent message, and its audit drops or
// dead-letters some messages whose id it has seen. So nothing is ever resent to it. Each batch goes
// in one transaction with a receipt, which is the only message of a queue on ActiveMQ and replaces
// the previous receipt. A repeated drain reads there what has arrived.

const (
	// receiptPrefix is followed by the name of the Hopwire broker.
	receiptPrefix = "Hopwire.Drain."
	// batchBytes limits a transaction of several messages. ActiveMQ holds them in memory, and would
	// block the drain for good beyond the 30 % that its cursor leaves of a memoryLimit="1mb".
	batchBytes = 256 << 10
	// messageOverhead is the least size that ActiveMQ counts for a message.
	messageOverhead = 1 << 10
	// answerTimeout limits the wait for a message that a broker should send at once.
	answerTimeout = 90 * time.Second
	// silence is how long a batch may go unanswered before that is reported.
	silence = 10 * time.Second
	// loginRetries is how often a client id is tried while a killed drain's connection still has it.
	loginRetries = 20
)

// receipt lists the messages that ActiveMQ has received and Hopwire may still have.
type receipt struct {
	Broker message.BrokerID    `json:"broker"`
	Queues map[string][]string `json:"queues"` // the keys of messages, by queue
	Topics *topicProgress      `json:"topics"`
}

// back is the state of a drain into ActiveMQ.
type back struct {
	receipt
	queue    message.Destination      // of the receipt
	consumer message.ConsumerID       // on that queue
	stored   *message.MessageDispatch // the receipt on ActiveMQ, or nil
	opened   bool

	copies  map[idKey]int // of the ids that the current queue has more than once
	renamed int           // messages that got a new id

	fromJobs, toJobs *scheduler // nil if there is none, or no job to move
}

// idKey is the part of a message id by which ActiveMQ's stores tell messages apart.
type idKey struct {
	producer message.ProducerID
	sequence int64
}

func keyOf(id message.MessageID) idKey { return idKey{id.Producer, id.Sequence} }

// ToActiveMQ reports whether the drain empties a Hopwire broker into ActiveMQ.
func (d *Drain) ToActiveMQ() bool { return d.back != nil }

// Renamed returns how many messages got a new id, because ActiveMQ might have had theirs.
func (d *Drain) Renamed() int { return d.back.renamed }

// WhenSilent calls f, on another goroutine, whenever the new broker is slow to take a batch.
func (d *Drain) WhenSilent(f func(broker string)) { d.to.silent = f }

// openBack logs in to ActiveMQ. The client id keeps a second drain of the same broker out.
func (d *Drain) openBack(ctx context.Context) (err error) {
	d.back = &back{Broker: d.from.info.ID, Queues: map[string][]string{},
		queue: message.Destination{Kind: message.Queue, Name: receiptPrefix + d.from.info.Name}}
	d.to.shutDown()
	c, err := d.dialAs(ctx, d.to.login, d.back.queue.Name)
	if err == nil {
		d.to = c
		err = d.from.openProducer(ctx)
	}
	if err == nil {
		err = d.to.openProducer(ctx)
	}
	return err
}

// dialAs connects with a client id.
func (d *Drain) dialAs(ctx context.Context, l Login, clientID string) (*conn, error) {
	for try := 0; ; try++ {
		c, err := d.dial(ctx, l)
		if err != nil {
			return nil, err
		}
		err = c.logInAs(ctx, clientID)
		if err == nil {
			return c, nil
		}
		c.shutDown()
		if !isClientIDInUse(err) || try == loginRetries {
			return nil, err
		}
		if err := rungroup.Sleep(ctx, quiet); err != nil {
			return nil, err
		}
	}
}

// readReceipt fetches the receipt of an interrupted drain, once.
func (d *Drain) readReceipt(ctx context.Context) (err error) {
	b := d.back
	if b.opened {
		return nil
	}
	exists, err := d.to.holds(ctx, b.queue)
	if err != nil {
		return fmt.Errorf("the drain needs %s for its receipts: %w", b.queue, err)
	}
	b.consumer, err = d.to.consume(ctx, &message.ConsumerInfo{Destination: b.queue, PrefetchSize: 2})
	if err == nil && exists {
		err = d.awaitReceipt(ctx)
	}
	if err == nil && exists && (json.Unmarshal(b.stored.Message.Content, &b.receipt) != nil ||
		b.Broker != d.from.info.ID || b.Queues == nil) {
		err = fmt.Errorf("%s on %s has no receipt for this broker's store; finish the drain that has"+
			" left it, or delete that queue", b.queue, d.to.info.Name)
	}
	b.opened = err == nil
	return err
}

func (d *Drain) awaitReceipt(ctx context.Context) error {
	got, err := d.to.dispatchesWithin(ctx, d.back.consumer, answerTimeout)
	if len(got) == 0 {
		return cmp.Or(err, fmt.Errorf("no receipt comes from %s: close its other consumers",
			d.back.queue))
	}
	d.back.stored = got[0]
	return nil
}

// commit sends messages to ActiveMQ, and stores the receipt in the same transaction.
func (d *Drain) commit(ctx context.Context, batch []*message.Message) error {
	b := d.back
	text, _ := json.Marshal(b.receipt) // strings and numbers cannot fail
	r := d.to.newMessage(b.queue)
	r.Persistent, r.Body, r.Content = true, message.BytesBody, text
	tx := d.to.begin()
	for _, m := range batch {
		tx.send(m)
	}
	tx.send(r)
	if b.stored != nil {
		tx.ack(b.stored)
	}
	if err := tx.commit(ctx); err != nil {
		return err
	}
	return d.awaitReceipt(ctx)
}

// Finish removes the receipt and its queue from ActiveMQ, unless a repeated drain needs them.
func (d *Drain) Finish(ctx context.Context) error {
	b := d.back
	if !b.opened || len(b.Queues) > 0 || b.Topics != nil {
		return nil
	}
	d.to.unconsume(b.consumer)
	_, err := d.to.ask(ctx, &message.DestinationInfo{Connection: d.to.id, Destination: b.queue,
		Op: message.RemoveDestination})
	return err
}

// batcher divides messages into transactions.
type batcher struct {
	messages []*message.Message
	bytes    int
}

func sizeOf(m *message.Message) int { return messageOverhead + len(m.Properties) + len(m.Content) }

func (b *batcher) fits(m *message.Message) bool {
	return len(b.messages) == 0 || b.bytes+sizeOf(m) <= batchBytes
}

func (b *batcher) add(m *message.Message) {
	b.messages, b.bytes = append(b.messages, m), b.bytes+sizeOf(m)
}

// IsRefusal reports whether an error is a broker's refusal of one request, after which the drain
// can go on with other destinations.
func IsRefusal(err error) bool {
	_, refused := errors.AsType[*RefusedError](err)
	return refused
}
