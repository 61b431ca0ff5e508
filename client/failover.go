package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"hopwire/openwire"
)

// establish opens a link to one of the brokers. Without failover it tries once, and otherwise as
// often as the options allow.
func (c *Conn) establish(ctx context.Context, reconnect bool) (*link, error) {
	f := c.target.failover
	if f == nil {
		return c.connect(ctx, c.dialSocket(ctx, c.target.endpoints[0]), reconnect)
	}
	limit := f.maxAttempts
	if !reconnect && f.startupAttempts >= 0 {
		limit = f.startupAttempts
	}
	s := newSearch(ctx, c, reconnect)
	defer s.close()
	delay := f.initialDelay
	for {
		round := c.connectOrder()
		if slices.ContainsFunc(round, s.try) {
			return s.link, s.err
		}
		if attempts := max(limit, 1); limit >= 0 && s.dialledEach(round, attempts) {
			if s.finish() {
				return s.link, s.err
			}
			return nil, fmt.Errorf("gave up after attempt %d: %w", attempts, s.last)
		}
		if s.awaitFreeAddress(round) || s.pause(delay) {
			return s.link, s.err
		}
		if f.exponential {
			delay = min(time.Duration(float64(delay)*f.multiplier), f.maxDelay)
		}
	}
}

// reportRetry passes a failed attempt to the retry handler. During Dial the callback goroutine does
// not exist yet, so the handler is called directly.
func (c *Conn) reportRetry(err error, reconnect bool) {
	h := c.settings.onRetry
	switch {
	case h == nil:
	case !reconnect:
		h(err)
	default:
		c.mu.Lock()
		defer c.mu.Unlock()
		c.postLocked(func() { h(err) })
	}
}

// supervise is the goroutine that reads a link and, with failover, replaces it when it is lost.
func (c *Conn) supervise(ctx context.Context, l *link) error {
	for {
		err := c.read(l)
		l.end(err)
		err = lost(l, err)
		c.mu.Lock()
		reconnect := c.interruptLocked(l, err)
		c.mu.Unlock()
		if !reconnect {
			return nil
		}
		next, failed := c.establish(ctx, true)
		if failed != nil {
			c.mu.Lock()
			c.failLocked(fmt.Errorf("%w: %w", ErrUnavailable, failed))
			c.mu.Unlock()
			return nil
		}
		if !c.resume(next) {
			next.end(ErrClosed)
			return nil
		}
		l = next
	}
}

// lost returns the error for a link that has ended.
func lost(l *link, err error) error {
	return unavailable(l.addr, fmt.Errorf("connection lost: %w", describe(l.causeOr(err))))
}

// read handles incoming commands until the link ends.
func (c *Conn) read(l *link) error {
	for {
		if c.cluster.moveTo != nil && c.leaveForMove(l) {
			return errMoved
		}
		cmd, err := l.next()
		if err != nil {
			return err
		}
		if err = c.dispatch(l, cmd); err != nil {
			return err
		}
	}
}

// interruptLocked handles the loss of a link. It returns false if the link will not be replaced.
func (c *Conn) interruptLocked(l *link, err error) bool {
	if c.err != nil {
		return false
	}
	if c.ending || c.target.failover == nil {
		if c.ending {
			err = ErrClosed
		}
		c.failLocked(err)
		return false
	}
	if c.link != l {
		return true // already handled
	}
	c.link = nil
	c.up = make(chan struct{})
	c.epoch++
	for id, k := range c.pending {
		switch k.kind {
		case callInDoubt:
			delete(c.pending, id)
			k.done(nil, fmt.Errorf("%w: %w", ErrInDoubt, err))
		case callImplied:
			delete(c.pending, id)
			k.done(&openwire.Response{CorrelationID: id}, nil)
		case callRepeat:
		}
	}
	for _, s := range c.sessions {
		s.interruptLocked()
	}
	if h := c.settings.onState; h != nil {
		c.postLocked(func() { h(Interrupted, err) })
	}
	return true
}

// resume restores the connection's state on a new link. It returns false if the connection was
// closed meanwhile.
func (c *Conn) resume(l *link) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil || c.ending {
		return false
	}
	for _, cmd := range c.restoreLocked() {
		if err := l.add(cmd); err != nil {
			c.reportLocked(fmt.Errorf("restore after failover: %w", err))
		}
	}
	c.link = l
	close(c.up)
	if h := c.settings.onState; h != nil {
		c.postLocked(func() { h(Resumed, nil) })
	}
	return true
}

// restoreLocked returns the commands that follow the ConnectionInfo on a new link, in the order
// that ActiveMQ's clients use and with their original command ids.
func (c *Conn) restoreLocked() []openwire.Command {
	var out []openwire.Command
	for _, t := range c.temps {
		out = append(out, t)
	}
	for _, s := range c.sessions {
		out = append(out, s.info)
		for _, p := range s.producers {
			out = append(out, p.info)
		}
		for _, k := range s.consumers {
			if !k.info.Browser {
				out = append(out, k.info)
			}
		}
	}
	for _, s := range c.sessions {
		if s.tx != nil {
			out = append(out, s.tx.replay()...)
		}
	}
	for _, s := range c.sessions {
		for _, k := range s.consumers {
			if k.pull != nil {
				out = append(out, k.pull)
			}
		}
	}
	sent := map[int32]bool{}
	for _, cmd := range out {
		sent[cmd.Base().CommandID] = true
	}
	waiting := make([]openwire.Command, 0, len(c.pending))
	for id, k := range c.pending {
		if sent[id] {
			continue
		}
		if k.open != nil {
			if err := k.open(); err != nil { // its sender is closed and is not restored
				delete(c.pending, id)
				k.done(nil, err)
				continue
			}
		}
		waiting = append(waiting, k.cmd)
	}
	slices.SortFunc(waiting, func(a, b openwire.Command) int {
		return cmp.Compare(a.Base().CommandID, b.Base().CommandID)
	})
	return append(out, waiting...)
}
