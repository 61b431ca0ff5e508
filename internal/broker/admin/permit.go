package admin

import "hopwire/internal/domain/message"

// Permit limits a request to what an operator is allowed. It is called on the loop.
type Permit interface {
	// Covers reports whether the request may select a message that belongs to a destination.
	Covers(owner message.Destination) bool
	// MayWrite reports whether a retry may put messages into a destination, which it would create
	// unless it exists.
	MayWrite(to message.Destination, exists bool) bool
}

// covers applies the request's Permit to a message of its queue or durable subscription.
func (r *Request) covers(m *message.Message) bool {
	switch {
	case r.Permit == nil:
		return true
	case r.Durable != nil: // the subscription's topic may be a wildcard
		return r.Permit.Covers(m.BelongsTo(m.Destination))
	}
	return r.Permit.Covers(m.BelongsTo(r.Queue))
}

// mayRetry reports whether the Permit lets a retry write to where a message has come from.
func (s *Scan) mayRetry(m *message.Message) bool {
	to := RetryTarget(m)
	return s.Permit == nil || s.Permit.MayWrite(to, s.a.dests.Exists(to))
}
