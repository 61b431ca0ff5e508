package client

import (
	"cmp"
	"context"
	"errors"

	"hopwire/openwire"
)

// ErrCannotWatch means that the broker has no watchers: it is ActiveMQ.
var ErrCannotWatch = errors.New("the broker cannot show messages without delivering them")

// A broker offers watchers by watchProperty in its hello. A watcher is a browser whose destination
// ends with watchSuffix.
const (
	watchProperty = "HopwireWatch"
	watchSuffix   = "?watch"
)

// watchAckBatch is how many messages a watcher that is behind acknowledges at once.
const watchAckBatch = 100

// Watcher reads the messages that reach queues and topics on the connected broker, without
// consuming them. It never slows or changes their delivery, and draws none from other brokers. If
// the program falls 8 MiB behind, or the memory that all watchers share is used up, the broker
// skips messages and says how many.
type Watcher struct{ consumer *Consumer }

// Watcher starts watching d, which may be a pattern or a list, and need not exist. It needs the
// permission to read. The useful option is WithSelector. The error is ErrCannotWatch if the broker
// has no watchers; nothing has then been sent to it.
func (s *Session) Watcher(ctx context.Context, d *Destination, opts ...ConsumerOption,
) (*Watcher, error) {
	k, err := s.newConsumer(d, true, opts)
	if err != nil {
		return nil, err
	}
	if k.info.SubscriptionName != "" {
		return nil, errors.New("a watcher cannot be durable")
	}
	k.watches = true
	k.info.Destination.PhysicalName += watchSuffix
	if err := k.register(ctx); err != nil {
		return nil, err
	}
	return &Watcher{k}, nil
}

// mayRegisterLocked returns why a consumer must not be sent to the current broker.
func (k *Consumer) mayRegisterLocked() error {
	if err := cmp.Or(k.session.err, k.err); err != nil {
		return err
	}
	if l := k.session.conn.link; k.watches && l != nil && !l.hasWatchers {
		return ErrCannotWatch
	}
	return nil
}

// Next waits for the next message. Where messages are missing, it returns no message but their
// number. After a failover it returns ErrInterrupted: start a new watcher.
func (w *Watcher) Next(ctx context.Context) (m *Message, skipped int64, err error) {
	for ctx.Err() == nil {
		if m, skipped, err = w.take(); m != nil || skipped > 0 || err != nil {
			return m, skipped, err
		}
		if err := w.consumer.await(ctx); err != nil {
			return nil, 0, err
		}
	}
	return nil, 0, ctx.Err()
}

func (w *Watcher) take() (m *Message, skipped int64, err error) {
	k := w.consumer
	c := k.session.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if k.err != nil || len(k.queue) == 0 {
		return nil, 0, k.err
	}
	d := k.queue[0]
	k.queue[0] = nil
	k.queue = k.queue[1:]
	if d.message == nil {
		skipped = int64(d.counter)
	} else {
		m = d.received()
		k.delivered = append(k.delivered, d)
	}
	// The broker reports a gap only after acknowledgements, so none may wait for more messages.
	if len(k.queue) == 0 || len(k.delivered) >= watchAckBatch {
		err = k.consumedLocked(k.delivered, openwire.AckStandard)
	}
	return m, skipped, err
}

// Close ends watching.
func (w *Watcher) Close() error { return w.consumer.Close() }
