package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"hopwire/openwire"
)

// resendTimeout is how long Commit waits after a failover for the broker to resend the
// transaction's messages.
const resendTimeout = 2 * time.Second

// transaction is a session's open transaction.
type transaction struct {
	id     *openwire.LocalTransactionId
	log    []openwire.Command // BEGIN and the messages sent; kept with failover only
	closed []*Producer        // producers of messages in log that were closed meanwhile
}

// replay returns the commands that restore the transaction on a new link.
func (t *transaction) replay() []openwire.Command {
	var out []openwire.Command
	for _, p := range t.closed {
		out = append(out, p.info)
	}
	out = append(out, t.log...)
	for _, p := range t.closed {
		out = append(out, &openwire.RemoveInfo{
			ObjectID: p.info.ProducerID, LastDeliveredSequenceID: -1,
		})
	}
	return out
}

// recordLocked keeps a command for replay.
func (s *Session) recordLocked(cmd openwire.Command) {
	if s.conn.target.failover != nil {
		s.tx.log = append(s.tx.log, cmd)
	}
}

// beginLocked begins a transaction unless one is open.
func (s *Session) beginLocked() error {
	if s.tx != nil {
		return nil
	}
	c := s.conn
	c.nextTx++
	tx := &transaction{id: &openwire.LocalTransactionId{Value: c.nextTx, ConnectionID: c.id}}
	begin := &openwire.TransactionInfo{
		ConnectionID: c.id, TransactionID: tx.id, Type: openwire.TransactionBegin,
	}
	if err := c.sendLocked(begin); err != nil {
		return err
	}
	s.tx = tx
	s.recordLocked(begin)
	return nil
}

// Commit commits the messages that the session has sent and received since the last Commit or
// Rollback.
//
// ErrInDoubt means that the response was lost. ErrCommittedInPart means that the transaction is
// committed without some of its sends.
//
// ErrRolledBack means that nothing was committed. That happens if the broker did not resend all
// received messages after a failover, if it closed one of the transaction's consumers as slow, or
// if a send or acknowledgement failed there.
//
// Any other error means that the broker refused the commit, and the received messages are delivered
// again.
func (s *Session) Commit(ctx context.Context) error {
	if s.mode != Transacted {
		return fmt.Errorf("commit: the session's mode is %v", s.mode)
	}
	if err := s.awaitResends(ctx); err != nil {
		return err
	}
	c := s.conn
	results := make(chan error, 1)
	stale, lost := 0, 0
	err := c.withLink(ctx, func(*link) error {
		if s.err != nil {
			return s.err
		}
		ds := s.deliveredLocked()
		if stale, lost = countStale(ds, c.epoch), s.lost; stale+lost > 0 {
			return nil
		}
		if s.tx == nil && len(ds) == 0 {
			results <- nil
			return nil
		}
		return s.commitLocked(ds, results)
	})
	if err != nil {
		return err
	}
	if stale+lost > 0 {
		if err := s.Rollback(ctx); err != nil {
			return errors.Join(ErrRolledBack, err)
		}
		if lost > 0 {
			return fmt.Errorf("%w: %d of the received messages went back to the queue: %w", ErrRolledBack,
				lost, ErrSlowConsumer)
		}
		return fmt.Errorf("%w: %d of its messages were received before a failover, "+
			"and are delivered again", ErrRolledBack, stale)
	}
	select {
	case err := <-results:
		return err
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrInDoubt, ctx.Err())
	}
}

// commitLocked writes the acknowledgements and the commit.
func (s *Session) commitLocked(ds []*delivery, results chan<- error) error {
	c := s.conn
	if err := s.beginLocked(); err != nil {
		return err
	}
	tx := s.tx
	for _, k := range s.consumers {
		if err := k.ackLocked(k.delivered, openwire.AckStandard, tx.id, nil); err != nil {
			return err
		}
		k.removeDeliveredLocked(k.delivered)
	}
	commit := &openwire.TransactionInfo{
		ConnectionID: c.id, TransactionID: tx.id, Type: openwire.TransactionCommitOnePhase,
	}
	_, err := c.callLocked(commit, callInDoubt, func(answer openwire.DataStructure, err error) {
		if err == nil {
			err = answerError(answer)
		}
		var refused *BrokerError
		switch {
		case err == nil, errors.Is(err, ErrCommittedInPart):
			for _, d := range ds {
				d.consumer.rememberLocked(d)
			}
		case errors.As(err, &refused):
			err = errors.Join(err, s.redeliverLocked(ds))
		}
		s.removeClosedLocked()
		results <- err
	})
	s.tx = nil
	return err
}

// removeClosedLocked removes the consumers that were closed during the transaction.
func (s *Session) removeClosedLocked() {
	for _, k := range append([]*Consumer(nil), s.consumers...) {
		if err := k.removeIfIdleLocked(); err != nil {
			s.conn.reportLocked(err)
		}
	}
}

func countStale(ds []*delivery, epoch int) int {
	n := 0
	for _, d := range ds {
		if d.epoch < epoch {
			n++
		}
	}
	return n
}

// awaitResends gives the broker time, after a failover, to dispatch again the messages that the
// program already holds.
func (s *Session) awaitResends(ctx context.Context) error {
	timer := time.NewTimer(resendTimeout)
	defer timer.Stop()
	for {
		stale := 0
		var resent chan struct{}
		err := s.conn.withLink(ctx, func(*link) error {
			stale = countStale(s.deliveredLocked(), s.conn.epoch)
			if stale > 0 && s.resent == nil {
				s.resent = make(chan struct{})
			}
			resent = s.resent
			return s.err
		})
		if err != nil || stale == 0 {
			return err
		}
		select {
		case <-resent:
		case <-timer.C:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Rollback discards the messages that the session has sent since the last Commit or Rollback, and
// redelivers those that it has received, after the delay of the redelivery policy.
func (s *Session) Rollback(ctx context.Context) error {
	if s.mode != Transacted {
		return fmt.Errorf("rollback: the session's mode is %v", s.mode)
	}
	if err := s.rollbackAtBroker(ctx); err != nil {
		return err
	}
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	s.lost = 0
	err := s.redeliverLocked(s.deliveredLocked())
	s.removeClosedLocked()
	return err
}

// rollbackAtBroker sends the rollback. Without a link there is nothing to do: the broker rolled
// back when it lost the connection.
func (s *Session) rollbackAtBroker(ctx context.Context) error {
	c := s.conn
	c.mu.Lock()
	if s.err != nil {
		c.mu.Unlock()
		return s.err
	}
	tx := s.tx
	s.tx = nil
	if tx == nil || c.link == nil {
		c.mu.Unlock()
		return nil
	}
	results := make(chan error, 1)
	_, err := c.callLocked(&openwire.TransactionInfo{
		ConnectionID: c.id, TransactionID: tx.id, Type: openwire.TransactionRollback,
	}, callImplied, func(answer openwire.DataStructure, err error) {
		if err == nil {
			err = answerError(answer)
		}
		results <- err
	})
	c.mu.Unlock()
	if err != nil {
		return err
	}
	select {
	case err := <-results:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
