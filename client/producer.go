package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"hopwire/openwire"
)

// defaultWindow is the default limit of unconfirmed SendAsync messages.
const defaultWindow = 1000

// sendOptions holds the settings that a SendOption changes.
type sendOptions struct {
	to          *Destination
	transient   bool
	priority    int8
	ttl         time.Duration
	window      int
	windowBytes int32
	windowed    bool // window or windowBytes was set
	noTimestamp bool
	err         error
}

// SendOption configures sending. Pass it to Session.Producer for all messages, or to Send for one.
type SendOption func(*sendOptions)

// To sets the destination of a message, for a producer that has none. Message.Destination is not
// used for that: it only records where the message was last sent.
func To(d *Destination) SendOption { return func(o *sendOptions) { o.to = d } }

// Persistent sends messages that survive a restart of the broker. This is the default.
func Persistent() SendOption { return func(o *sendOptions) { o.transient = false } }

// NonPersistent sends messages that are lost when the broker stops, and does not wait for
// confirmations.
func NonPersistent() SendOption { return func(o *sendOptions) { o.transient = true } }

// Priority sets the message priority, from 0 to 9; the default is 4.
func Priority(p int) SendOption {
	return func(o *sendOptions) {
		if p < 0 || p > 9 {
			o.err = fmt.Errorf("priority %d is out of range; use 0 to 9", p)
		}
		o.priority = int8(p)
	}
}

// TTL sets the time after which a message expires. The default, 0, is never.
func TTL(d time.Duration) SendOption {
	return func(o *sendOptions) {
		if d < 0 {
			o.err = fmt.Errorf("TTL %v is negative; use 0 for no expiry", d)
		}
		o.ttl = d
	}
}

// NoTimestamp leaves the timestamp to the broker. Such messages do not expire.
func NoTimestamp() SendOption { return func(o *sendOptions) { o.noTimestamp = true } }

// Window sets how many SendAsync messages may be unconfirmed: at least 1, and 1000 by default. It
// is only valid for Session.Producer.
func Window(messages int) SendOption {
	return func(o *sendOptions) {
		if messages < 1 {
			o.err = fmt.Errorf("Window %d must be at least 1", messages)
		}
		o.window, o.windowed = messages, true
	}
}

// WindowBytes limits the bytes of unconfirmed sends that the broker has not yet accepted
// (ActiveMQ's producer window). The default, 0, is no limit. It is only valid for Session.Producer.
func WindowBytes(n int32) SendOption {
	return func(o *sendOptions) {
		if n < 0 {
			o.err = fmt.Errorf("WindowBytes %d is negative; use 0 for no limit", n)
		}
		o.windowBytes, o.windowed = n, true
	}
}

// Producer sends messages to one destination, or each message to its own.
type Producer struct {
	session  *Session
	info     *openwire.ProducerInfo
	defaults sendOptions

	// Guarded by conn.mu.
	sequence    int64
	unconfirmed int           // SendAsync messages that the broker has not confirmed
	unreported  int           // those, plus the ones whose callback has not yet returned
	bytes       int64         // sent and not yet covered by a ProducerAck
	resets      int           // how often a lost link has reset bytes
	progress    chan struct{} // closed when a counter falls; nil if nobody waits
	err         error         // why it is closed
}

// Producer creates a producer for d. If d is nil, each send needs the option To. The name may have
// the options ?producer.windowSize= and ?producer.dispatchAsync=.
func (s *Session) Producer(ctx context.Context, d *Destination, opts ...SendOption,
) (*Producer, error) {
	p := &Producer{session: s, defaults: sendOptions{priority: 4, window: defaultWindow}}
	for _, o := range opts {
		o(&p.defaults)
	}
	if p.defaults.err != nil {
		return nil, p.defaults.err
	}
	p.defaults.windowed = false // so that options detects a window passed to Send
	p.info = &openwire.ProducerInfo{
		DispatchAsync: s.conn.settings.dispatchAsync, WindowSize: p.defaults.windowBytes,
	}
	if d != nil {
		var err error
		if p.info.Destination, err = p.readOptions(d); err != nil {
			return nil, err
		}
	}
	c := s.conn
	c.mu.Lock()
	s.nextChild++
	p.info.ProducerID = &openwire.ProducerId{
		ConnectionID: c.id.Value, SessionID: s.info.SessionID.Value, Value: s.nextChild,
	}
	c.mu.Unlock()
	err := c.request(ctx, p.info, func() error { return cmp.Or(s.err, p.err) }, func() {
		s.producers = append(s.producers, p)
		c.producers[*p.info.ProducerID] = p
	})
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.producers[*p.info.ProducerID] == p {
			err = errors.Join(err, c.undoLocked(err, &openwire.RemoveInfo{
				ObjectID: p.info.ProducerID, LastDeliveredSequenceID: -1,
			}))
		}
		p.forgetLocked(err)
		return nil, err
	}
	return p, nil
}

func (p *Producer) readOptions(d *Destination) (*Destination, error) {
	plain, query, err := splitOptions(d)
	if err != nil {
		return nil, err
	}
	err = apply(query, map[string]setter{
		"producer.windowSize":    setInt(&p.info.WindowSize),
		"producer.dispatchAsync": setBool(&p.info.DispatchAsync),
	})
	if err != nil {
		return nil, fmt.Errorf("destination %s: %w", FormatDestination(plain), err)
	}
	return plain, nil
}

// Send sends a message. For a persistent message outside a transaction, it returns when the broker
// has confirmed it; if ctx ends first, the broker may or may not have the message. Other messages
// are only written, and their errors go to the error handler or are returned by Commit.
func (p *Producer) Send(ctx context.Context, m *Message, opts ...SendOption) error {
	s := p.session
	c := s.conn
	o, err := p.options(opts)
	if err != nil {
		return err
	}
	confirm := c.settings.alwaysSync || c.settings.sendTimeout > 0 ||
		!o.transient && !c.settings.asyncSend
	if s.mode == Transacted || !confirm {
		return p.write(ctx, m, o)
	}
	if t := c.settings.sendTimeout; t > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, t)
		defer cancel()
	}
	w, err := p.toCommand(m, o)
	if err != nil {
		return err
	}
	return c.request(ctx, w, p.closeErrLocked, nil)
}

// SendAsync sends a message without waiting for its confirmation, but blocks while the window is
// full. confirmed is called when the broker has accepted or refused the message, on a goroutine of
// the connection and in the order of the confirmations. If it is nil, failures are not reported,
// not even by Flush. In a transaction, a confirmation means that the broker has the message, not
// that it is committed.
func (p *Producer) SendAsync(ctx context.Context, m *Message, confirmed func(error),
	opts ...SendOption,
) error {
	o, err := p.options(opts)
	if err != nil {
		return err
	}
	if err := p.await(ctx, func() bool { return p.unconfirmed < p.defaults.window }, func() {
		p.unconfirmed++
		p.unreported++
	}); err != nil {
		return err
	}
	c := p.session.conn
	w, err := p.toCommand(m, o)
	if err == nil {
		err = c.withLink(ctx, func(*link) error {
			if err := p.enlistLocked(w); err != nil {
				return err
			}
			k, err := c.callLocked(w, callRepeat, func(answer openwire.DataStructure, err error) {
				if err == nil {
					err = answerError(answer)
				}
				p.confirmedLocked(confirmed, err)
			})
			if err != nil {
				return err
			}
			k.open = p.closeErrLocked
			if p.session.mode == Transacted {
				p.session.recordLocked(w)
			}
			return nil
		})
	}
	if err != nil {
		c.mu.Lock()
		p.confirmedLocked(nil, err)
		c.mu.Unlock()
	}
	return err
}

// confirmedLocked frees a place in the window and queues the program's callback.
func (p *Producer) confirmedLocked(confirmed func(error), err error) {
	p.unconfirmed--
	wakeAll(&p.progress)
	if confirmed == nil {
		p.unreported--
		return
	}
	c := p.session.conn
	c.postLocked(func() {
		confirmed(err)
		c.mu.Lock()
		defer c.mu.Unlock()
		p.unreported--
		wakeAll(&p.progress)
	})
}

// Flush waits until every SendAsync message is confirmed or refused, and its callback has returned.
// Called from a confirmation, error or state callback, it does not wait for the callbacks that are
// queued behind that one.
func (p *Producer) Flush(ctx context.Context) error {
	c, me := p.session.conn, goroutineID()
	return p.await(ctx, func() bool {
		return p.unreported == 0 || p.unconfirmed == 0 && c.callbackID == me
	}, func() {})
}

// await waits until holds returns true, and calls then without releasing the lock.
func (p *Producer) await(ctx context.Context, holds func() bool, then func()) error {
	c := p.session.conn
	for {
		c.mu.Lock()
		if p.err != nil {
			err := p.err
			c.mu.Unlock()
			return err
		}
		if holds() {
			then()
			c.mu.Unlock()
			return nil
		}
		if p.progress == nil {
			p.progress = make(chan struct{})
		}
		progress := p.progress
		c.mu.Unlock()
		select {
		case <-progress:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// write sends a message without asking for a confirmation.
func (p *Producer) write(ctx context.Context, m *Message, o sendOptions) error {
	w, err := p.toCommand(m, o)
	if err != nil {
		return err
	}
	giveBack, err := p.takeWindow(ctx, int64(1024+len(w.MarshalledProperties)+len(w.Content)))
	if err != nil {
		return err
	}
	c := p.session.conn
	err = c.withLink(ctx, func(*link) error {
		if err := p.enlistLocked(w); err != nil {
			return err
		}
		if err := c.sendLocked(w); err != nil {
			return err
		}
		if p.session.mode == Transacted {
			p.session.recordLocked(w)
		}
		return nil
	})
	if err != nil {
		giveBack()
	}
	return err
}

// takeWindow waits for space in the producer window and takes it. Call giveBack if the message is
// not sent.
func (p *Producer) takeWindow(ctx context.Context, bytes int64) (giveBack func(), err error) {
	window := int64(p.info.WindowSize)
	if window <= 0 {
		return func() {}, nil
	}
	c := p.session.conn
	lost := 0
	err = p.await(ctx, func() bool { return p.bytes < window }, func() {
		p.bytes += bytes
		lost = p.resets
	})
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if p.resets == lost { // otherwise a lost link has already reset the window
			p.acceptedLocked(bytes)
		}
	}, err
}

// closeErrLocked returns nil while the producer is open.
func (p *Producer) closeErrLocked() error { return p.err }

// enlistLocked adds a message to the session's transaction, if the session is transacted.
func (p *Producer) enlistLocked(w *openwire.Message) error {
	if p.err != nil {
		return p.err
	}
	if p.session.mode != Transacted {
		return nil
	}
	if err := p.session.beginLocked(); err != nil {
		return err
	}
	w.TransactionID = p.session.tx.id
	return nil
}

func (p *Producer) options(opts []SendOption) (sendOptions, error) {
	o := p.defaults
	for _, f := range opts {
		f(&o)
	}
	switch {
	case o.err != nil:
		return o, o.err
	case o.windowed:
		return o, fmt.Errorf("send: Window and WindowBytes are for Session.Producer")
	case p.info.Destination != nil && o.to == nil:
		o.to = p.info.Destination
	case p.info.Destination != nil && *o.to != *p.info.Destination:
		return o, fmt.Errorf("send to %s: the producer is for %s; make one without a destination",
			FormatDestination(o.to), FormatDestination(p.info.Destination))
	case o.to == nil:
		return o, fmt.Errorf("send: no destination: give one to Session.Producer, or by client.To to" +
			" Send, which does not read the Destination of the Message")
	}
	return o, nil
}

// toCommand builds the command for a message, and sets the fields that Send fills in.
func (p *Producer) toCommand(m *Message, o sendOptions) (*openwire.Message, error) {
	w := m.wire
	if m.changed {
		if err := w.SetProperties(m.properties); err != nil {
			return nil, err
		}
	}
	c := p.session.conn
	c.mu.Lock()
	p.sequence++
	id := &openwire.MessageId{ProducerID: p.info.ProducerID, ProducerSequenceID: p.sequence}
	c.mu.Unlock()
	m.ID, m.Destination, m.Persistent, m.Priority = formatID(id), o.to, !o.transient, int(o.priority)
	m.Timestamp, m.Expiration = time.Time{}, time.Time{}
	x := &openwire.Message{
		Type: w.Type, ProducerID: p.info.ProducerID, Destination: o.to, MessageID: id,
		GroupID: m.GroupID, GroupSequence: m.GroupSequence, CorrelationID: m.CorrelationID,
		Persistent: !o.transient, Priority: o.priority, ReplyTo: m.ReplyTo, JMSType: m.Type,
		Content: w.Content, MarshalledProperties: w.MarshalledProperties, Compressed: w.Compressed,
		RemoteBlobURL: w.RemoteBlobURL, MIMEType: w.MIMEType, DeletedByBroker: w.DeletedByBroker,
	}
	if x.Type == 0 {
		x.Type = openwire.TypeMessage
	}
	if !o.noTimestamp {
		m.Timestamp = time.Now().Truncate(time.Millisecond)
		x.Timestamp = m.Timestamp.UnixMilli()
		if o.ttl > 0 {
			m.Expiration = m.Timestamp.Add(o.ttl)
			x.Expiration = m.Expiration.UnixMilli()
		}
	}
	if c.settings.compress {
		x.Compress()
	}
	return x, nil
}

// Close waits for the confirmations of SendAsync and removes the producer.
func (p *Producer) Close(ctx context.Context) error {
	c := p.session.conn
	c.mu.Lock()
	over := p.err != nil
	c.mu.Unlock()
	if over {
		return nil
	}
	err := p.Flush(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.err != nil {
		return err
	}
	if tx := p.session.tx; tx != nil {
		tx.closed = append(tx.closed, p)
	}
	sendErr := c.sendLocked(&openwire.RemoveInfo{
		ObjectID: p.info.ProducerID, LastDeliveredSequenceID: -1,
	})
	p.forgetLocked(ErrClosed)
	return cmp.Or(err, sendErr)
}

func (p *Producer) forgetLocked(err error) {
	p.session.producers = slices.DeleteFunc(p.session.producers, func(x *Producer) bool {
		return x == p
	})
	p.endLocked(err)
}

func (p *Producer) endLocked(err error) {
	delete(p.session.conn.producers, *p.info.ProducerID)
	p.err = cmp.Or(p.err, err)
	wakeAll(&p.progress)
}

// interruptLocked resets the window: the lost link's ProducerAcks will not arrive.
func (p *Producer) interruptLocked() {
	p.resets++
	p.acceptedLocked(p.bytes)
}

// acceptedLocked records that the broker has accepted this many bytes.
func (p *Producer) acceptedLocked(size int64) {
	p.bytes = max(p.bytes-size, 0)
	wakeAll(&p.progress)
}
