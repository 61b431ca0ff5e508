package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"hopwire/openwire"
)

// AckMode determines when received messages are acknowledged.
type AckMode int

// The modes of a session.
const (
	// AutoAck acknowledges each message when Receive returns it or its handler returns nil.
	AutoAck AckMode = iota
	// ClientAck makes Message.Ack acknowledge everything that the session has delivered so far.
	ClientAck
	// DupsOKAck is like AutoAck but acknowledges in batches, so a failure causes more redeliveries.
	DupsOKAck
	// IndividualAck makes Message.Ack acknowledge only that message.
	IndividualAck
	// Transacted makes sends and acknowledgements take effect at Commit. Rollback undoes both.
	Transacted
)

// String returns the name that ActiveMQ's command line uses.
func (m AckMode) String() string {
	names := [...]string{
		"AUTO_ACKNOWLEDGE", "CLIENT_ACKNOWLEDGE", "DUPS_OK_ACKNOWLEDGE", "INDIVIDUAL_ACKNOWLEDGE",
		"SESSION_TRANSACTED",
	}
	if m < 0 || int(m) >= len(names) {
		return fmt.Sprintf("AckMode(%d)", int(m))
	}
	return names[m]
}

// Session groups producers and consumers that share an AckMode. Its handlers run one at a time.
type Session struct {
	conn      *Conn
	mode      AckMode
	info      *openwire.SessionInfo
	handlerMu sync.Mutex // held while a handler runs

	// Guarded by conn.mu.
	producers   []*Producer
	consumers   []*Consumer
	nextChild   int64
	tx          *transaction  // nil until something was sent or acknowledged
	lost        int           // messages in the transaction whose consumer the broker has closed
	handling    int           // running handlers, including those of closed consumers
	resent      chan struct{} // closed when the broker resends a stale delivery; nil if nobody waits
	handlerDone chan struct{} // closed when a handler returns; nil if nobody waits
	err         error         // why it is closed
}

// Session opens a session.
func (c *Conn) Session(ctx context.Context, mode AckMode) (*Session, error) {
	if mode < AutoAck || mode > Transacted {
		return nil, fmt.Errorf("session: no such mode %d", mode)
	}
	s := &Session{conn: c, mode: mode}
	err := c.withLink(ctx, func(*link) error {
		c.nextID++
		s.info = &openwire.SessionInfo{
			SessionID: &openwire.SessionId{ConnectionID: c.id.Value, Value: c.nextID},
		}
		if err := c.sendLocked(s.info); err != nil {
			return err
		}
		c.sessions = append(c.sessions, s)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Mode returns the session's AckMode.
func (s *Session) Mode() AckMode { return s.mode }

// Close closes the session's consumers and producers, and rolls back an open transaction. It waits
// for running handlers until ctx ends. Called from one of these handlers, it does nothing and
// returns ErrOwnHandler.
func (s *Session) Close(ctx context.Context) error {
	c, me := s.conn, goroutineID()
	c.mu.Lock()
	if c.handlers[me] == s {
		c.mu.Unlock()
		return fmt.Errorf("closing the session: %w", ErrOwnHandler)
	}
	if s.err != nil {
		c.mu.Unlock()
		return nil
	}
	c.mu.Unlock()
	err := s.stopConsumers(ctx)
	c.mu.Lock()
	producers := slices.Clone(s.producers)
	consumers := slices.Clone(s.consumers)
	open := s.tx != nil
	c.mu.Unlock()
	if open {
		lost := s.rollbackAtBroker(ctx)
		if _, gone := errors.AsType[*BrokerError](lost); !gone { // otherwise it was already rolled back
			err = errors.Join(err, lost)
		}
	}
	for _, k := range consumers {
		c.mu.Lock()
		k.closeLocked()
		err = errors.Join(err, k.removeLocked(ErrClosed))
		c.mu.Unlock()
	}
	for _, p := range producers {
		err = errors.Join(err, p.Close(ctx))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.err != nil {
		return err
	}
	if tx := s.tx; tx != nil { // begun by a concurrent send
		s.tx = nil
		err = errors.Join(err, c.sendLocked(&openwire.TransactionInfo{
			ConnectionID: c.id, TransactionID: tx.id, Type: openwire.TransactionRollback,
		}))
	}
	err = errors.Join(err, c.sendLocked(&openwire.RemoveInfo{
		ObjectID: s.info.SessionID, LastDeliveredSequenceID: -1,
	}))
	c.sessions = slices.DeleteFunc(c.sessions, func(x *Session) bool { return x == s })
	s.endLocked(ErrClosed)
	return err
}

// stopConsumers stops delivery and waits for the running handlers.
func (s *Session) stopConsumers(ctx context.Context) error {
	c := s.conn
	for {
		c.mu.Lock()
		busy := s.handling > 0
		for _, k := range s.consumers {
			k.closeLocked()
		}
		if busy && s.handlerDone == nil {
			s.handlerDone = make(chan struct{})
		}
		quiet := s.handlerDone
		c.mu.Unlock()
		if !busy {
			return nil
		}
		select {
		case <-quiet:
		case <-c.done:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// endLocked ends everything in the session without notifying the broker.
func (s *Session) endLocked(err error) {
	if s.err != nil {
		return
	}
	s.err = err
	wakeAll(&s.resent)
	for _, k := range s.consumers {
		k.endLocked(err)
	}
	for _, p := range s.producers {
		p.endLocked(err)
	}
}

// interruptLocked handles the loss of the link.
func (s *Session) interruptLocked() {
	for _, k := range slices.Clone(s.consumers) { // a browser removes itself
		k.interruptLocked()
	}
	for _, p := range s.producers {
		p.interruptLocked()
	}
}

// deliveredLocked returns all deliveries that the program has not acknowledged.
func (s *Session) deliveredLocked() []*delivery {
	var all []*delivery
	for _, k := range s.consumers {
		all = append(all, k.delivered...)
	}
	return all
}

// Recover redelivers the session's unacknowledged messages, after the delay of the redelivery
// policy. It is for ClientAck and IndividualAck; a transacted session uses Rollback.
func (s *Session) Recover() error {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	if s.mode != ClientAck && s.mode != IndividualAck {
		return fmt.Errorf("recover: a session of mode %v has nothing to recover", s.mode)
	}
	return s.redeliverLocked(s.deliveredLocked())
}

// redeliverLocked puts deliveries back at the front of their consumers' queues.
func (s *Session) redeliverLocked(ds []*delivery) error {
	var err error
	for _, k := range s.consumers {
		var mine []*delivery
		for _, d := range ds {
			if d.consumer == k {
				mine = append(mine, d)
			}
		}
		if len(mine) > 0 {
			err = errors.Join(err, k.redeliverLocked(mine, time.Now()))
		}
	}
	return err
}
