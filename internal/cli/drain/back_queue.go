package drain

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// Count returns the number of messages in a queue of the Hopwire broker.
func (d *Drain) Count(ctx context.Context, queue message.Destination) (n int, err error) {
	err = d.from.browse(ctx, &message.ConsumerInfo{Destination: queue},
		func(*message.Message) error {
			n++
			return nil
		})
	return n, err
}

// moveBack is Move into ActiveMQ.
func (d *Drain) moveBack(ctx context.Context, queue message.Destination, timeout time.Duration,
	moved func(n int)) error {
	if err := d.readReceipt(ctx); err != nil {
		return err
	}
	// A dead letter queue may have a message once for each subscriber, and KahaDB would keep one.
	copies := map[idKey]int{}
	err := d.from.browse(ctx, &message.ConsumerInfo{Destination: queue},
		func(m *message.Message) error {
			copies[keyOf(m.ID)]++
			return nil
		})
	if err != nil {
		return err
	}
	maps.DeleteFunc(copies, func(_ idKey, n int) bool { return n == 1 })
	d.back.copies = copies
	if err := d.empty(ctx, queue, timeout, moved); err != nil {
		return err
	}
	d.back.setSent(queue.Name, nil)
	return nil
}

// forwardBack is forward into ActiveMQ.
func (d *Drain) forwardBack(ctx context.Context, rest []*message.MessageDispatch) (int, error) {
	b, queue, moved := d.back, rest[0].Destination.Name, 0
	for len(rest) > 0 {
		var batch batcher
		var keys []string
		earlier, n := b.Queues[queue], 0
		for ; n < len(rest) && batch.fits(rest[n].Message); n++ {
			m := d.queueMessage(rest[n])
			key := fmt.Sprint(m.BrokerSequence, "/", rest[n].Message.ID.Sequence)
			keys = append(keys, key)
			if !slices.Contains(earlier, key) {
				batch.add(m)
			}
		}
		others := slices.DeleteFunc(slices.Clone(earlier), func(key string) bool {
			return slices.Contains(keys, key)
		})
		b.setSent(queue, slices.Concat(others, keys))
		if err := d.commit(ctx, batch.messages); err != nil {
			b.setSent(queue, earlier) // or the next queue's receipt would list the refused messages
			return moved, err
		}
		if err := d.from.acknowledge(ctx, rest[:n]); err != nil {
			return moved, err
		}
		b.setSent(queue, others)
		moved, rest = moved+n, rest[n:]
	}
	return moved, nil
}

// setSent sets the keys that the next receipt lists for a queue.
func (r *receipt) setSent(queue string, keys []string) {
	r.Queues[queue] = keys
	if len(keys) == 0 {
		delete(r.Queues, queue)
	}
}

// queueMessage returns the message to send for a dispatch. Of several with one id, only the last
// keeps it: that choice does not depend on the messages that an earlier run has moved.
func (d *Drain) queueMessage(x *message.MessageDispatch) *message.Message {
	m, b := d.resend(x), d.back
	if k := keyOf(m.ID); b.copies[k] > 1 {
		b.copies[k]--
		b.renamed++
		m.ID = d.to.newMessageID()
	}
	return m
}
