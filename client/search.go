package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"hopwire/internal/base/rungroup"
)

// headStart is how long an address that neither accepts nor refuses is dialled alone.
const headStart = time.Second

// search looks for a broker among the addresses of a failover: URI. Their sockets are dialled side
// by side, so that a silent address does not hold up the others. The logins are one at a time.
//
// Each method that waits reports whether the search has ended, with link or err.
type search struct {
	conn      *Conn
	ctx       context.Context
	reconnect bool

	dials   *rungroup.Group
	pending map[string]bool // the addresses that are being dialled
	sockets chan socket     // the results of those dials
	started map[string]int  // dials by address; all have failed, except one that is pending
	last    error           // of the last address that has failed

	link *link
	err  error
}

func newSearch(ctx context.Context, c *Conn, reconnect bool) *search {
	return &search{conn: c, ctx: ctx, reconnect: reconnect, dials: rungroup.New(ctx),
		pending: map[string]bool{}, sockets: make(chan socket), started: map[string]int{}}
}

// close ends the dials that are still under way.
func (s *search) close() {
	s.dials.Stop()
	_ = s.dials.Wait() // they return no error
}

// try dials an address, and waits until it has failed or has had its head start.
func (s *search) try(e endpoint) (ended bool) {
	if s.pending[e.addr] {
		return false
	}
	s.pending[e.addr] = true
	s.started[e.addr]++
	s.dials.Go("dial", func(ctx context.Context) error {
		result := s.conn.dialSocket(ctx, e)
		select {
		case s.sockets <- result:
		case <-ctx.Done():
			if result.err == nil {
				result.conn.Close()
			}
		}
		return nil
	})
	return s.wait(time.After(headStart), func() bool { return s.pending[e.addr] })
}

// dialledEach reports whether every address has been dialled n times. Rounds are no measure of
// that, because they pass over a pending address.
func (s *search) dialledEach(round []endpoint, n int) bool {
	return !slices.ContainsFunc(round, func(e endpoint) bool { return s.started[e.addr] < n })
}

// awaitFreeAddress waits while all addresses are pending, because a round would dial nothing.
func (s *search) awaitFreeAddress(round []endpoint) (ended bool) {
	isFree := func(e endpoint) bool { return !s.pending[e.addr] }
	return s.wait(nil, func() bool { return !slices.ContainsFunc(round, isFree) })
}

// pause waits between two rounds.
func (s *search) pause(d time.Duration) (ended bool) {
	return s.wait(time.After(d), func() bool { return true })
}

// finish waits for the dials that are still under way.
func (s *search) finish() (ended bool) {
	return s.wait(nil, func() bool { return len(s.pending) > 0 })
}

// wait handles the results of dials while a condition holds, at most until limit.
func (s *search) wait(limit <-chan time.Time, holds func() bool) (ended bool) {
	for holds() {
		select {
		case result := <-s.sockets:
			delete(s.pending, result.to.addr)
			if s.use(result) {
				return true
			}
		case <-limit:
			return false
		case <-s.ctx.Done():
			s.giveUp(s.ctx.Err())
			return true
		}
	}
	return false
}

// use logs in on a socket, if its dial has succeeded.
func (s *search) use(result socket) (ended bool) {
	l, err := s.conn.connect(s.ctx, result, s.reconnect)
	_, refused := errors.AsType[*BrokerError](err)
	switch over := contextErr(s.ctx); {
	case err == nil:
		s.link = l
	case refused && !s.reconnect:
		s.err = err
	case over != nil && errors.Is(err, over):
		s.giveUp(err)
	case over != nil: // the attempt failed for its own reason just as the context ended
		s.last = err
		s.giveUp(over)
	default:
		s.last = err
		s.conn.reportRetry(err, s.reconnect)
		return false
	}
	return true
}

// giveUp ends the search with the error of its context.
func (s *search) giveUp(err error) {
	s.err = err
	if s.last != nil {
		s.err = fmt.Errorf("%w; last: %w", err, s.last)
	}
}
