package server

import (
	"context"
	"sync"
	"time"
)

// sharedFor is how long a shared result is reused. Consoles ask every second.
const sharedFor = 500 * time.Millisecond

// A costly result is reused for costFactor times as long as it took, up to maxSharedFor, so that an
// open console takes little of a large broker's time.
const (
	costFactor   = 10
	maxSharedFor = 5 * time.Second
)

// shared is a result that is computed once for all callers at about the same time.
type shared[T any] struct {
	costly bool
	brief  bool // a costly result is reused only by its cost, even if that is less than sharedFor
	mu     sync.Mutex
	latest *computation[T]
}

type computation[T any] struct {
	outcome[T]
	until time.Time // when it becomes stale
	done  chan struct{}
}

func (c *computation[T]) stale() bool {
	select {
	case <-c.done:
		return time.Now().After(c.until)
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
			began := time.Now()
			c.value, c.err = compute(ctx)
			if ctx.Err() != nil {
				c.err = b.errStopped()
			}
			reuse := sharedFor
			if s.brief {
				reuse = 0
			}
			if s.costly {
				reuse = min(max(reuse, costFactor*time.Since(began)), maxSharedFor)
			}
			c.until = time.Now().Add(reuse)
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
