package store

import (
	"errors"
	"time"
)

// ErrLeaseLost is wrapped by the failure of a shared store when another broker has taken over, or
// may have. The broker must stop, and may then wait as a slave.
var ErrLeaseLost = errors.New("the lease was lost")

// Leased is a store that is the broker's only for a limited time, which the store keeps extending.
type Leased interface {
	// Leased reports whether it is certain that no other broker has the store at this time. While it
	// is false, the broker must neither confirm nor deliver. Any goroutine may call it.
	Leased(now time.Time) bool
}
