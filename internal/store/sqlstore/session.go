package sqlstore

import (
	"context"
	"errors"
	"sync"
	"time"

	"hopwire/internal/base/rungroup"
)

// The pause before another attempt starts at firstPause, and doubles up to lastPause.
const (
	firstPause = 10 * time.Millisecond
	lastPause  = 250 * time.Millisecond
)

// attempt is one try of an operation. It must be harmless to repeat.
type attempt func(ctx context.Context, conn Conn) error

// timeoutError is the failure of an attempt that has run out of time after it had its connection.
type timeoutError struct{ error }

// session is a connection that is opened when it is needed, and again after a failure.
type session struct {
	database Database
	opts     *Options
	// report is called with the error of a failed attempt, and with nil when the failures have ended.
	report func(error)

	mu   sync.Mutex
	conn Conn
}

// try makes one attempt. again means that it failed for a transient reason.
func (s *session) try(ctx context.Context, timeout time.Duration, f attempt,
) (again bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	if s.conn == nil {
		if s.conn, err = s.database.Connect(ctx, s.opts); err != nil {
			return true, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err = f(ctx, s.conn); err == nil {
		return false, nil
	}
	again = errors.Is(err, ErrStale) || s.conn.Transient(err)
	if again && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = timeoutError{err}
	}
	if again || s.conn.Closed() {
		s.conn.Discard()
		s.conn = nil
	}
	return again, err
}

// run repeats an attempt until it succeeds, fails for good, or ctx ends. work is the time that a
// slow server may need for the data.
//
// A dead connection cannot be distinguished from a slow server, so an attempt that times out is
// given twice the time on the next connection.
func (s *session) run(ctx context.Context, work time.Duration, f attempt) error {
	timeout := s.opts.Timeout() + work
	for pause, failures := firstPause, 0; ; pause, failures = min(2*pause, lastPause), failures+1 {
		again, err := s.try(ctx, timeout, f)
		switch {
		case err != nil && ctx.Err() != nil:
			return context.Cause(ctx)
		case !again:
			if failures > 1 {
				s.report(nil)
			}
			return err
		case failures > 0: // a single failure may only be an idle connection that was closed
			s.report(err)
		}
		if _, late := errors.AsType[timeoutError](err); late {
			timeout = min(2*timeout, time.Hour)
		}
		_ = rungroup.Sleep(ctx, pause) // try notices the end of ctx
	}
}

// close waits for a running attempt, whose context must have ended.
func (s *session) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conn != nil {
		s.conn.Discard()
		s.conn = nil
	}
}
