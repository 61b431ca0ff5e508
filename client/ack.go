package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/openwire"
)

// run is the goroutine of a consumer with a handler.
func (k *Consumer) run(ctx context.Context, h Handler) error {
	c, me := k.session.conn, goroutineID()
	c.mu.Lock()
	c.handlers[me] = k.session
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		delete(c.handlers, me)
		c.mu.Unlock()
	}()
	for {
		m, err := k.receive(ctx, false)
		over := m == nil && (ctx.Err() != nil || k.isClosed())
		if over {
			if errors.Is(err, ErrSlowConsumer) {
				k.report(err)
			}
			return nil
		}
		if err != nil {
			k.report(err)
		}
		if m == nil {
			continue
		}
		k.session.handlerMu.Lock()
		err = k.handled(m, h(ctx, m))
		k.session.handlerMu.Unlock()
		if err != nil && !k.isClosed() {
			k.report(err)
		}
	}
}

// handled acknowledges or redelivers a message after its handler has returned.
func (k *Consumer) handled(m *Message, failed error) error {
	s := k.session
	var err error
	if failed != nil {
		cause := failureText(failed) // it calls the application, so it runs without the lock
		s.conn.mu.Lock()
		m.delivery.failure = cause
		s.conn.mu.Unlock()
	}
	if failed != nil && s.mode == Transacted {
		err = s.Rollback(context.Background()) // returns at the latest when the connection ends
	}
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	err = errors.Join(err, k.applyResultLocked(m, failed))
	k.handling = false
	s.handling--
	wakeAll(&s.handlerDone)
	return errors.Join(err, k.removeIfIdleLocked())
}

// maxFailureBytes keeps a handler's error far below the 64 KiB that OpenWire allows for the text.
const maxFailureBytes = 2000

// failureText returns a handler's error as it is stored in a dead letter.
func failureText(err error) string {
	text := fmt.Sprint(err) // unlike Error, it survives a nil pointer in the interface
	return strings.ToValidUTF8(text[:min(len(text), maxFailureBytes)], "")
}

// applyResultLocked acts on a handler's result, except in a transacted session.
func (k *Consumer) applyResultLocked(m *Message, failed error) error {
	s := k.session
	if s.mode == Transacted {
		return nil
	}
	if k.endedLocked() || !slices.Contains(k.delivered, m.delivery) {
		return nil // the consumer is closed, or the handler has acknowledged or recovered
	}
	one := []*delivery{m.delivery}
	switch {
	case failed != nil && s.mode == ClientAck:
		return s.redeliverLocked(s.deliveredLocked())
	case failed != nil:
		return k.redeliverLocked(one, time.Now())
	case s.mode == AutoAck || s.mode == DupsOKAck:
		return k.autoAckLocked(m.delivery)
	}
	return nil
}

func (k *Consumer) isClosed() bool {
	k.session.conn.mu.Lock()
	defer k.session.conn.mu.Unlock()
	return k.err != nil || k.closing
}

func (k *Consumer) report(err error) {
	k.session.conn.mu.Lock()
	defer k.session.conn.mu.Unlock()
	k.session.conn.reportLocked(err)
}

// auditKey identifies the message and the destination or subscription on which it arrived.
func (d *delivery) auditKey() auditKey {
	key := auditKey{message: d.key, place: FormatDestination(d.destination)}
	if name := d.consumer.info.SubscriptionName; name != "" {
		key.place += "?" + name
	}
	return key
}

// rememberLocked records that a message was consumed, so that a resend after a failover is
// recognized. For topics that matters only to durable subscriptions.
func (k *Consumer) rememberLocked(d *delivery) {
	c := k.session.conn
	isNonDurable := isTopic(d.destination) && k.info.SubscriptionName == ""
	if c.target.failover == nil || !c.settings.hideDuplicates || k.info.Browser || isNonDurable {
		return
	}
	c.audit.add(d.auditKey(), d.epoch)
	if d.epoch == c.epoch {
		return
	}
	// It was dispatched on an older link, so its resend may already be in the queue.
	for i, again := range k.queue {
		if again.key == d.key {
			k.queue = slices.Delete(k.queue, i, i+1)
			if err := k.writeAcksLocked([]*delivery{again}, openwire.AckStandard, nil, nil); err != nil {
				c.reportLocked(err)
			}
			return
		}
	}
}

// consumedLocked sends the final acknowledgement of deliveries.
func (k *Consumer) consumedLocked(ds []*delivery, kind byte) error {
	ds = slices.Clone(ds)
	k.removeDeliveredLocked(ds)
	err := k.ackLocked(ds, kind, nil, nil)
	for _, d := range ds {
		k.rememberLocked(d)
	}
	return err
}

// removeDeliveredLocked removes deliveries from those that await an acknowledgement.
func (k *Consumer) removeDeliveredLocked(ds []*delivery) {
	k.extended = max(k.extended-len(ds), 0)
	if len(ds) == len(k.delivered) {
		k.delivered = nil
		return
	}
	k.delivered = slices.DeleteFunc(k.delivered, func(d *delivery) bool {
		return slices.Contains(ds, d)
	})
}

// ackLocked acknowledges the deliveries that arrived on the current link. The broker does not know
// the others.
func (k *Consumer) ackLocked(ds []*delivery, kind byte, tx openwire.TransactionId,
	cause *openwire.Throwable,
) error {
	c := k.session.conn
	fresh := make([]*delivery, 0, len(ds))
	for _, d := range ds {
		if d.epoch == c.epoch {
			fresh = append(fresh, d)
		}
	}
	if c.link == nil || len(fresh) == 0 {
		return nil
	}
	return k.writeAcksLocked(fresh, kind, tx, cause)
}

// writeAcksLocked writes as few acknowledgements as possible. The broker accepts a range only if it
// is contiguous in dispatch order.
func (k *Consumer) writeAcksLocked(ds []*delivery, kind byte, tx openwire.TransactionId,
	cause *openwire.Throwable,
) error {
	if len(ds) > 1 {
		ds = slices.Clone(ds)
		slices.SortFunc(ds, func(a, b *delivery) int { return cmp.Compare(a.sequence, b.sequence) })
	}
	for len(ds) > 0 {
		n := 1
		if kind != openwire.AckIndividual {
			for n < len(ds) && ds[n].sequence == ds[n-1].sequence+1 {
				n++
			}
		}
		first, last := ds[0], ds[n-1]
		ack := &openwire.MessageAck{
			Destination: last.destination, ConsumerID: k.info.ConsumerID, TransactionID: tx,
			AckType: kind, FirstMessageID: first.message.MessageID,
			LastMessageID: last.message.MessageID, MessageCount: int32(n), PoisonCause: cause,
		}
		if kind == openwire.AckIndividual {
			ack.FirstMessageID = nil
		}
		if err := k.session.conn.sendLocked(ack); err != nil {
			return err
		}
		ds = ds[n:]
	}
	return nil
}

// extendLocked lets the broker send more, once half of the prefetch has been delivered.
func (k *Consumer) extendLocked() error {
	c := k.session.conn
	fresh := make([]*delivery, 0, len(k.delivered))
	if 2*(len(k.delivered)-k.extended) < int(k.info.PrefetchSize) || k.info.PrefetchSize == 0 {
		return nil
	}
	for _, d := range k.delivered[min(k.extended, len(k.delivered)):] {
		if d.epoch == c.epoch {
			fresh = append(fresh, d)
		}
	}
	k.extended = len(k.delivered)
	return k.ackLocked(fresh, openwire.AckDelivered, k.txLocked(), nil)
}

func (k *Consumer) txLocked() openwire.TransactionId {
	if k.session.tx == nil {
		return nil
	}
	return k.session.tx.id
}

// discardUndeliverableLocked disposes of a message that has expired or was redelivered too often,
// and reports whether it did.
func (k *Consumer) discardUndeliverableLocked(d *delivery, now time.Time) (bool, error) {
	if k.info.Browser {
		return false, nil
	}
	if at := d.message.Expiration; at > 0 && now.UnixMilli() > at {
		return true, k.ackLocked([]*delivery{d}, openwire.AckExpired, nil, nil)
	}
	r := k.session.conn.settings.redelivery
	if k.session.mode == Transacted && r.exceeds(d.counter) {
		if _, delayed := d.message.Property("redeliveryDelay"); !delayed {
			return true, k.poisonLocked(d)
		}
	}
	return false, nil
}

// poisonLocked asks the broker to dead-letter a message.
func (k *Consumer) poisonLocked(d *delivery) error {
	r := k.session.conn.settings.redelivery
	cause := fmt.Sprintf("Delivery[%d] exceeds redelivery policy limit: maximumRedeliveries=%d",
		d.counter, r.Maximum)
	if d.failure != "" {
		cause += ", cause:" + d.failure // as ActiveMQ's client adds a listener's exception
	}
	return k.ackLocked([]*delivery{d}, openwire.AckPoison, nil,
		&openwire.Throwable{Class: "java.lang.Throwable", Message: cause})
}

// redeliverLocked puts deliveries back at the front of the queue, or dead-letters them. It skips
// those from an older link, which the broker resends.
func (k *Consumer) redeliverLocked(ds []*delivery, now time.Time) error {
	c := k.session.conn
	r := c.settings.redelivery
	ds = slices.Clone(ds)
	held := len(k.delivered)
	k.delivered = slices.DeleteFunc(k.delivered, func(d *delivery) bool {
		return slices.Contains(ds, d)
	})
	// The broker keeps the prefetch extension until the final acknowledgement, so a redelivery must
	// not extend it again.
	k.extended = min(k.extended, held)
	var back []*delivery
	var err error
	for _, d := range ds {
		if d.epoch != c.epoch {
			continue
		}
		if d.counter++; r.exceeds(d.counter) {
			err = errors.Join(err, k.poisonLocked(d))
			continue
		}
		back = append(back, d)
	}
	if len(back) == 0 || k.closing {
		return err
	}
	slices.SortFunc(back, func(a, b *delivery) int { return cmp.Compare(a.sequence, b.sequence) })
	err = errors.Join(err, k.ackLocked(back, openwire.AckRedelivered, nil, nil))
	k.queue = append(back, k.queue...)
	k.until = now.Add(r.delay(back[0].counter))
	signal(k.wake)
	return err
}
