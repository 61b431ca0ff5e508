package drain

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"hopwire/internal/message"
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
	delete(d.back.Queues, queue.Name)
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
		earlier = slices.DeleteFunc(slices.Clone(earlier), func(key string) bool {
			return slices.Contains(keys, key)
		})
		b.Queues[queue] = slices.Concat(earlier, keys)
		if err := d.commit(ctx, batch.messages); err != nil {
			return moved, err
		}
		if err := d.from.acknowledge(ctx, rest[:n]); err != nil {
			return moved, err
		}
		if b.Queues[queue] = earlier; len(earlier) == 0 {
			delete(b.Queues, queue)
		}
		moved, rest = moved+n, rest[n:]
	}
	return moved, nil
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
