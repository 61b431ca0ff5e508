package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"
	"time"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/verify/ledger"
)

const (
	queueLedger = "DEMO.LEDGER"
	// The sender sends a burst of messages without waiting, and then pauses.
	burstMessages = 20
	burstPause    = 10 * time.Millisecond
	// endMark is the text of the message that follows all numbered ones.
	endMark = "end"
)

// sender sends numbered messages until finish is called.
type sender struct {
	ledger   ledger.Ledger
	conn     *client.Conn
	session  *client.Session
	producer *client.Producer
	sending  *rungroup.Group
	enough   chan struct{} // closed to end the sending

	mu      sync.Mutex
	refusal error // of the first send that failed
	last    time.Time
	longest time.Duration // between two confirmations
}

func openSender(ctx context.Context, url string) (s *sender, err error) {
	s = &sender{sending: rungroup.New(ctx), enough: make(chan struct{})}
	if s.conn, err = client.Dial(ctx, url); err != nil {
		return nil, err
	}
	if s.session, err = s.conn.Session(ctx, client.AutoAck); err == nil {
		s.producer, err = s.session.Producer(ctx, client.Queue(queueLedger))
	}
	if err != nil {
		s.close(ctx)
		return nil, err
	}
	s.sending.Go("producer", s.send)
	return s, nil
}

func (s *sender) close(ctx context.Context) {
	s.sending.Stop()
	_ = s.sending.Wait()  // await or finish has reported its error
	_ = s.conn.Close(ctx) // the ledger is complete, or the demo has failed
}

func (s *sender) send(ctx context.Context) error {
	for {
		number := s.ledger.Send(ledger.Unordered)
		err := s.producer.SendAsync(ctx, client.NewText(strconv.Itoa(number)),
			func(err error) { s.record(number, err) })
		if err != nil {
			s.record(number, err)
			return err
		}
		if number%burstMessages != 0 {
			continue
		}
		select {
		case <-s.enough:
			return s.producer.Flush(ctx)
		case <-time.After(burstPause):
		}
	}
}

func (s *sender) record(number int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err != nil {
		if s.refusal == nil {
			s.refusal = fmt.Errorf("sending message %d: %w", number, err)
		}
		return
	}
	now := time.Now()
	if !s.last.IsZero() {
		s.longest = max(s.longest, now.Sub(s.last))
	}
	s.last = now
	s.ledger.Confirm(number, ledger.Confirmation{})
}

func (s *sender) count() (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ledger.Counts().Confirmed, s.refusal
}

func (s *sender) longestWait() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.longest
}

// await waits until so many more messages are confirmed.
func (s *sender) await(ctx context.Context, more int) error {
	before, _ := s.count()
	return until(ctx, "confirmations", func() (bool, error) {
		n, err := s.count()
		return n >= before+more, err
	})
}

// finish ends the sending, and empties the queue into the ledger.
func (s *sender) finish(ctx context.Context) error {
	close(s.enough)
	if err := s.sending.Wait(); err != nil {
		return err
	}
	if err := s.producer.Send(ctx, client.NewText(endMark)); err != nil {
		return err
	}
	_, refusal := s.count()
	return errors.Join(s.receiveAll(ctx), refusal)
}

func (s *sender) receiveAll(ctx context.Context) error {
	// A consumer of the failover connection would hide duplicates from the ledger.
	conn, err := client.Dial(ctx, "tcp://"+s.conn.Addr())
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }() // the numbers are complete without it
	session, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		return err
	}
	consumer, err := session.Consumer(ctx, client.Queue(queueLedger))
	if err != nil {
		return err
	}
	for {
		m, err := consumer.Receive(ctx)
		if err != nil {
			return err
		}
		text, err := m.Text()
		if err != nil || text == endMark {
			return err
		}
		s.ledger.ArriveText(text)
	}
}

// reportCounts prints a ledger's totals, and fails unless each confirmed message was received once.
func reportCounts(out io.Writer, c ledger.Counts) error {
	duplicated := c.Deliveries - c.Arrived
	terminal.Fprintf(out, "   confirmed   %6d\n   received    %6d\n   lost        %6d\n"+
		"   duplicated  %6d\n", c.Confirmed, c.Deliveries, c.Missing, duplicated)
	if c.Missing+duplicated > 0 {
		return errFailed
	}
	terminal.Fprintf(out, "\nEach confirmed message was received exactly once.\n")
	return nil
}
