package server

import (
	"context"
	"sync"
	"time"
)

// sharedFor is how long a shared result is reused. Consoles ask every second.
const sharedFor = 500 * time.Millisecond

// shared is a result that is computed once for all callers at about the same time.
type shared[T any] struct {
	mu     sync.Mutex
	latest *computation[T]
}

type computation[T any] struct {
	outcome[T]
	ended time.Time
	done  chan struct{}
}

func (c *computation[T]) stale() bool {
	select {
	case <-c.done:
		return time.Since(c.ended) > sharedFor
	default:
		return false
	}
}

// get returns a recent result of compute. That runs on a goroutine of the broker, so that a caller
// who gives up does not fail the others.
func (s *shared[T]) get(ctx context.Context, b *Broker, compute func(context.Context) (T, error),
) (value T, err error) {
	s.mu.Lock()
	c := s.latest
	if c == nil || c.stale() {
		c = &computation[T]{done: make(chan struct{})}
		s.latest = c
		surveyHost{b}.Go(func(ctx context.Context) {
			c.value, c.err = compute(ctx)
			if ctx.Err() != nil {
				c.err = b.errStopped()
			}
			c.ended = time.Now()
			close(c.done)
		})
	}
	s.mu.Unlock()
	select {
	case <-c.done:
		return c.value, c.err
	case <-ctx.Done():
		return value, ctx.Err()
	case <-b.group.Context().Done():
		return value, b.errStopped()
	}
}
