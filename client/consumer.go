package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"hopwire/openwire"
)

// consumerOptions holds the settings that a ConsumerOption changes.
type consumerOptions struct {
	info        *openwire.ConsumerInfo
	prefetch    int32
	prefetchSet bool
}

// ConsumerOption configures a consumer. It overrides the same option in the destination's name.
type ConsumerOption func(*consumerOptions)

// WithPrefetchSize sets how many messages the broker may send ahead. With 0, each Receive pulls one
// message.
func WithPrefetchSize(n int32) ConsumerOption {
	return func(o *consumerOptions) { o.prefetch, o.prefetchSet = n, true }
}

// WithSelector receives only messages that match a JMS selector.
func WithSelector(selector string) ConsumerOption {
	return func(o *consumerOptions) { o.info.Selector = selector }
}

// WithPriority sets the consumer's priority, from -128 to 127; the default is 0. The broker prefers
// consumers of higher priority until their prefetch is full.
func WithPriority(p int8) ConsumerOption {
	return func(o *consumerOptions) { o.info.Priority = p }
}

// WithNoLocal does not receive messages that were sent over the same connection.
func WithNoLocal() ConsumerOption { return func(o *consumerOptions) { o.info.NoLocal = true } }

// WithExclusive asks to be the only consumer that receives a queue's messages.
func WithExclusive() ConsumerOption { return func(o *consumerOptions) { o.info.Exclusive = true } }

// WithRetroactive asks for a topic's earlier messages, as far as the broker has kept them.
func WithRetroactive() ConsumerOption {
	return func(o *consumerOptions) { o.info.Retroactive = true }
}

// WithDurable creates or resumes a durable subscription to a topic. The connection needs a client
// id that stays the same between runs (WithClientID, or jms.clientID in the URI).
func WithDurable(name string) ConsumerOption {
	return func(o *consumerOptions) { o.info.SubscriptionName = name }
}

// Handler is called with each message of a consumer. If it returns an error, a transacted session
// rolls back, and any other session redelivers the message according to the redelivery policy. In
// the modes ClientAck and IndividualAck, the handler must call Message.Ack. ctx ends with the
// connection. After the last redelivery, the error's text is in the dead letter's property
// dlqDeliveryFailureCause.
type Handler func(ctx context.Context, m *Message) error

// Consumer receives messages.
type Consumer struct {
	session *Session
	wake    chan struct{} // signals waiters that something has changed
	closed  chan struct{}
	watches bool // it is a Watcher's

	// Guarded by conn.mu.
	info      *openwire.ConsumerInfo
	queue     []*delivery           // not yet delivered
	delivered []*delivery           // given to the program and not acknowledged
	sequence  int64                 // counts the arrivals on the current link
	extended  int                   // how many of delivered a DELIVERED ack has covered
	last      int64                 // the broker's sequence of the last delivery; -1 if none
	until     time.Time             // the redelivery delay: nothing is delivered before then
	pull      *openwire.MessagePull // the outstanding pull; only with prefetch 0
	cut       int32                 // for a browser; see cutPage
	nulls     int                   // counts empty dispatches, which end a pull or a browse
	handling  bool                  // its handler is running
	closing   bool                  // closed by the program, but perhaps not yet at the broker
	err       error                 // why it is closed
}

// delivery is a message that was dispatched to a consumer.
type delivery struct {
	consumer    *Consumer
	message     *openwire.Message
	destination *Destination
	key         messageKey
	counter     int32 // redeliveries so far
	epoch       int   // of the link on which it arrived
	sequence    int64 // its position among the consumer's arrivals on that link

	failure string // the latest error of a handler, for the dead letter; guarded by conn.mu
}

// Consumer creates a consumer for d, which may be a pattern or a list. The name may have options
// after a '?': consumer.prefetchSize, maximumPendingMessageLimit, noLocal, dispatchAsync,
// retroactive, selector, exclusive and priority. Any other option is an error.
func (s *Session) Consumer(ctx context.Context, d *Destination, opts ...ConsumerOption,
) (*Consumer, error) {
	k, err := s.newConsumer(d, false, opts)
	if err != nil {
		return nil, err
	}
	if err := k.register(ctx); err != nil {
		return nil, err
	}
	return k, nil
}

// Consume creates a consumer that calls h for each message, on a goroutine of its own.
func (s *Session) Consume(ctx context.Context, d *Destination, h Handler, opts ...ConsumerOption,
) (*Consumer, error) {
	k, err := s.Consumer(ctx, d, opts...)
	if err != nil {
		return nil, err
	}
	s.conn.tasks.Go("handler", func(ctx context.Context) error { return k.run(ctx, h) })
	return k, nil
}

func (s *Session) newConsumer(d *Destination, browser bool, opts []ConsumerOption,
) (*Consumer, error) {
	plain, query, err := splitOptions(d)
	if err != nil {
		return nil, err
	}
	c := s.conn
	o := consumerOptions{info: &openwire.ConsumerInfo{
		Destination: plain, Browser: browser, DispatchAsync: c.settings.dispatchAsync,
		Exclusive: c.settings.exclusive && !isTopic(plain) && !browser, ClientID: c.info.ClientID,
	}}
	if err := apply(query, o.setters()); err != nil {
		return nil, fmt.Errorf("destination %s: %w", FormatDestination(plain), err)
	}
	for _, f := range opts {
		f(&o)
	}
	o.info.PrefetchSize = o.prefetch
	if !o.prefetchSet {
		o.info.PrefetchSize = c.settings.defaultPrefetch(o.info)
	}
	if o.info.PrefetchSize < 0 {
		return nil, fmt.Errorf("consumer of %s: prefetch %d is negative; use 0 to pull single messages",
			FormatDestination(plain), o.info.PrefetchSize)
	}
	if o.info.SubscriptionName != "" && plain.Type != openwire.TypeTopic {
		return nil, fmt.Errorf("consumer of %s: a durable subscription needs a topic",
			FormatDestination(plain))
	}
	if o.info.SubscriptionName != "" && c.settings.clientID == "" {
		return nil, fmt.Errorf("consumer of %s: WithDurable needs WithClientID to identify"+
			" the subscription", FormatDestination(plain))
	}
	return &Consumer{
		session: s, info: o.info, last: -1, wake: make(chan struct{}, 1),
		closed: make(chan struct{}),
	}, nil
}

func (s *settings) defaultPrefetch(info *openwire.ConsumerInfo) int32 {
	switch {
	case info.Browser:
		return s.prefetch.Browser
	case info.SubscriptionName != "":
		return s.prefetch.Durable
	case isTopic(info.Destination):
		return s.prefetch.Topic
	}
	return s.prefetch.Queue
}

func (k *Consumer) register(ctx context.Context) error {
	s := k.session
	c := s.conn
	c.mu.Lock()
	s.nextChild++
	id := openwire.ConsumerId{
		ConnectionID: c.id.Value, SessionID: s.info.SessionID.Value, Value: s.nextChild,
	}
	k.info.ConsumerID = &id
	c.mu.Unlock()
	err := c.request(ctx, k.info, k.mayRegisterLocked, func() {
		s.consumers = append(s.consumers, k)
		c.consumers[id] = k
	})
	if err == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.consumers[id] == k {
		err = errors.Join(err, c.undoLocked(err, &openwire.RemoveInfo{
			ObjectID: k.info.ConsumerID, LastDeliveredSequenceID: -1,
		}))
	}
	k.forgetLocked(err)
	return err
}

// Destination returns the destination that the consumer receives from.
func (k *Consumer) Destination() *Destination {
	k.session.conn.mu.Lock()
	defer k.session.conn.mu.Unlock()
	return k.info.Destination
}

// Receive waits for the next message. If the consumer has a handler, each message goes either to
// Receive or to the handler.
func (k *Consumer) Receive(ctx context.Context) (*Message, error) {
	return k.receive(ctx, true)
}

// ReceiveNoWait returns a message that has already arrived, or nil. With prefetch 0 it asks the
// broker and waits for the answer.
func (k *Consumer) ReceiveNoWait(ctx context.Context) (*Message, error) {
	if k.pulls() {
		return k.pullOnce(ctx)
	}
	return k.take(true)
}

func (k *Consumer) receive(ctx context.Context, ack bool) (*Message, error) {
	for {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		m, err := k.take(ack)
		if m != nil || err != nil {
			return m, err
		}
		if err := k.pullIfNeeded(ctx); err != nil {
			return nil, err
		}
		if err := k.await(ctx); err != nil {
			return nil, err
		}
	}
}

// await waits until a message may have arrived, or a redelivery is due.
func (k *Consumer) await(ctx context.Context) error {
	c := k.session.conn
	c.mu.Lock()
	var due <-chan time.Time
	if len(k.queue) > 0 {
		// The delay may have ended since the caller looked. The timer then fires at once, and nothing
		// else would wake the consumer.
		timer := time.NewTimer(time.Until(k.until))
		defer timer.Stop()
		due = timer.C
	}
	c.mu.Unlock()
	select {
	case <-k.wake:
	case <-due:
	case <-k.closed:
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}

// take delivers the first message of the queue, or returns nil.
func (k *Consumer) take(ack bool) (*Message, error) {
	c := k.session.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	d, err := k.takeLocked(time.Now())
	if d == nil || err != nil {
		return nil, err
	}
	m := d.received()
	if !ack {
		k.handling = true
		k.session.handling++
	}
	switch k.session.mode {
	case AutoAck, DupsOKAck:
		if ack {
			err = k.autoAckLocked(d)
		}
	case ClientAck, IndividualAck, Transacted:
		err = k.extendLocked()
	}
	return m, err
}

// autoAckLocked acknowledges a processed message: at once, or in batches with DupsOKAck.
func (k *Consumer) autoAckLocked(d *delivery) error {
	if k.session.mode == AutoAck {
		return k.consumedLocked([]*delivery{d}, openwire.AckStandard)
	}
	if 2*len(k.delivered) < int(k.info.PrefetchSize) && len(k.queue) > 0 {
		return nil
	}
	return k.consumedLocked(k.delivered, openwire.AckStandard)
}

// takeLocked moves the first deliverable message from queue to delivered.
func (k *Consumer) takeLocked(now time.Time) (*delivery, error) {
	if k.err != nil {
		return nil, k.err
	}
	if k.closing {
		return nil, ErrClosed
	}
	if now.Before(k.until) {
		return nil, nil
	}
	for len(k.queue) > 0 {
		d := k.queue[0]
		k.queue[0] = nil
		if k.queue = k.queue[1:]; len(k.queue) > 0 {
			signal(k.wake)
		}
		discarded, err := k.discardUndeliverableLocked(d, now)
		if err != nil {
			return nil, err
		}
		if discarded {
			continue
		}
		k.delivered = append(k.delivered, d)
		if id := d.message.MessageID; id != nil {
			k.last = id.BrokerSequenceID
		}
		return d, nil
	}
	return nil, nil
}

// onDispatchLocked handles a MessageDispatch.
func (k *Consumer) onDispatchLocked(x *openwire.MessageDispatch) error {
	c := k.session.conn
	k.pull = nil
	if x.Message == nil {
		if k.watches { // a gap
			k.queue = append(k.queue, &delivery{counter: x.RedeliveryCounter})
		}
		k.nulls++
		k.cut = x.RedeliveryCounter
		signal(k.wake)
		return nil
	}
	k.sequence++
	d := &delivery{
		consumer: k, message: x.Message, destination: x.Destination,
		key: keyOf(x.Message.MessageID), counter: x.RedeliveryCounter, epoch: c.epoch,
		sequence: k.sequence,
	}
	if d.destination == nil {
		d.destination = x.Message.Destination
	}
	if k.info.Browser {
		k.queue = append(k.queue, d)
		signal(k.wake)
		return nil
	}
	if c.audit.duplicate(d.auditKey(), c.epoch) {
		c.audit.add(d.auditKey(), c.epoch)
		signal(k.wake) // a waiting Receive has to pull again
		return k.writeAcksLocked([]*delivery{d}, openwire.AckStandard, nil, nil)
	}
	for _, held := range k.delivered {
		if held.epoch < c.epoch && held.key == d.key {
			held.epoch, held.sequence, held.message = d.epoch, d.sequence, d.message
			wakeAll(&k.session.resent)
			signal(k.wake)
			return nil
		}
	}
	if k.closing {
		return nil // the broker takes it back when the consumer is removed
	}
	k.queue = append(k.queue, d)
	signal(k.wake)
	return nil
}

// interruptLocked drops the messages from a lost link. The broker sends them again.
func (k *Consumer) interruptLocked() {
	k.queue, k.sequence, k.extended = nil, 0, 0
	k.until = time.Time{}
	if k.info.Browser {
		k.forgetLocked(ErrInterrupted)
	}
}

// Close removes the consumer. Its undelivered and unacknowledged messages go back to the broker,
// except that those of a transaction stay until the transaction ends. Close does not wait for a
// running handler, whose result still decides about its message.
func (k *Consumer) Close() error {
	c := k.session.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if k.endedLocked() || k.closing {
		return nil
	}
	k.closeLocked()
	return k.removeIfIdleLocked()
}

// removeIfIdleLocked removes a closed consumer at the broker once no handler or transaction holds
// its messages.
func (k *Consumer) removeIfIdleLocked() error {
	if !k.closing || k.handling || k.session.mode == Transacted && len(k.delivered) > 0 {
		return nil
	}
	return k.removeLocked(ErrClosed)
}

// endedLocked reports whether the broker no longer knows the consumer.
func (k *Consumer) endedLocked() bool { return k.err != nil }

// closeLocked stops delivery.
func (k *Consumer) closeLocked() {
	if k.err == nil && !k.closing {
		k.closing = true
		k.queue = nil
		close(k.closed)
	}
}

// removeLocked removes the consumer at the broker. Later calls return why.
func (k *Consumer) removeLocked(why error) error {
	if k.endedLocked() {
		return nil
	}
	var err error
	if k.session.mode == DupsOKAck {
		done := k.delivered
		if k.handling && len(done) > 0 {
			done = done[:len(done)-1]
		}
		err = k.consumedLocked(done, openwire.AckStandard)
	}
	c := k.session.conn
	if sent := c.sendLocked(&openwire.RemoveInfo{
		ObjectID: k.info.ConsumerID, LastDeliveredSequenceID: k.last,
	}); err == nil {
		err = sent
	}
	k.forgetLocked(why)
	return err
}

// abortLocked closes a consumer at the broker's request. The messages that it received in a
// transaction go to other consumers, so that transaction can only roll back.
func (k *Consumer) abortLocked() {
	s := k.session
	err := fmt.Errorf("consumer of %s: %w: %w", FormatDestination(k.info.Destination), ErrClosed,
		ErrSlowConsumer)
	if s.mode == Transacted {
		s.lost += len(k.delivered)
	}
	if err := k.removeLocked(err); err != nil {
		s.conn.reportLocked(err)
	}
}

// forgetLocked ends a consumer without notifying the broker.
func (k *Consumer) forgetLocked(err error) {
	k.session.consumers = slices.DeleteFunc(k.session.consumers, func(x *Consumer) bool {
		return x == k
	})
	k.endLocked(err)
}

func (k *Consumer) endLocked(err error) {
	delete(k.session.conn.consumers, *k.info.ConsumerID)
	if k.err != nil {
		return
	}
	k.err = err
	k.queue = nil
	if !k.closing {
		close(k.closed)
	}
}

// pulls reports whether the consumer has prefetch 0.
func (k *Consumer) pulls() bool {
	k.session.conn.mu.Lock()
	defer k.session.conn.mu.Unlock()
	return k.info.PrefetchSize == 0
}

// pullIfNeeded pulls a message if the consumer has prefetch 0 and no pull is outstanding.
func (k *Consumer) pullIfNeeded(ctx context.Context) error {
	if !k.pulls() {
		return nil
	}
	timeout := int64(0)
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(time.Until(deadline).Milliseconds(), 1)
	}
	return k.session.conn.withLink(ctx, func(*link) error {
		if k.pull != nil || len(k.queue) > 0 || k.endedLocked() {
			return nil
		}
		return k.pullLocked(timeout)
	})
}

func (k *Consumer) pullLocked(timeout int64) error {
	pull := &openwire.MessagePull{
		ConsumerID: k.info.ConsumerID, Destination: k.info.Destination, Timeout: timeout,
	}
	if err := k.session.conn.sendLocked(pull); err != nil {
		return err
	}
	k.pull = pull
	return nil
}

// pullOnce pulls a message that the broker has now, without waiting for a new one.
func (k *Consumer) pullOnce(ctx context.Context) (*Message, error) {
	c := k.session.conn
	nulls, asked := 0, false
	for {
		m, err := k.take(true)
		if m != nil || err != nil {
			return m, err
		}
		over := false
		err = c.withLink(ctx, func(*link) error {
			if asked && (k.pull == nil || k.nulls != nulls) {
				over = len(k.queue) == 0
				return nil
			}
			if asked || k.endedLocked() {
				return nil
			}
			asked, nulls = true, k.nulls
			return k.pullLocked(-1)
		})
		if over || err != nil {
			return nil, err
		}
		if err := k.await(ctx); err != nil {
			return nil, err
		}
	}
}
