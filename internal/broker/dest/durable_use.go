package dest

import (
	"time"

	"hopwire/internal/broker/audit"
)

// Use says when a durable subscription was last used, and what its subscriber has consumed.
type Use struct {
	Cutoff      Cutoff // of its messages
	IsConnected bool
	// Unused is how long it has had no consumer. IsLowerBound means that its last consumer has closed
	// before the broker started, at an unknown time.
	Unused       time.Duration
	IsLowerBound bool
	// Consumed has the latest messages that the subscriber has consumed. It is never nil.
	Consumed *audit.Digest
	// Forgotten is how long ago the subscriber may last have consumed a message that Consumed lacks.
	// It counts only if HasForgotten is set.
	Forgotten    time.Duration
	HasForgotten bool
}

// Use describes the subscription's use. Each describe may add what a session knows.
func (s *Durable) Use(describe ...func(*Durable, *Use)) Use {
	rt := s.Dest.r.rt
	u := Use{Cutoff: s.Dest.r.Cutoff(s.Dest), IsConnected: s.InUse(), Consumed: &audit.Digest{}}
	if !u.IsConnected {
		u.Unused = rt.Mono() - s.Since
		u.IsLowerBound = !s.wasAttached
	}
	for _, f := range describe {
		f(s, &u)
	}
	_, isOfThisRun := s.Began()
	switch {
	case int64(u.Consumed.Len()) < s.Dest.Counts.Dequeued:
		u.HasForgotten = true
		u.Forgotten = u.Unused
	case !isOfThisRun:
		u.HasForgotten = true
		u.Forgotten = max(u.Unused, rt.Mono()-rt.Started)
	}
	return u
}
