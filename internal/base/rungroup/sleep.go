package rungroup

import (
	"context"
	"time"
)

// Sleep waits for d. If ctx ends first, it returns the context's error.
func Sleep(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return ctx.Err()
	}
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Every calls f after each period until ctx ends. It skips the periods in which f is still running.
func Every(ctx context.Context, period time.Duration, f func()) {
	for ticks := time.Tick(period); ; {
		select {
		case <-ticks:
			f()
		case <-ctx.Done():
			return
		}
	}
}
