package operate

import (
	"context"
	"time"
)

type peerTimeoutKey struct{}

// WithPeerTimeout sets how long the methods of Network wait for other brokers. Unlike a deadline,
// the timeout does not fail the call: brokers that answer too late are listed as unanswered.
func WithPeerTimeout(ctx context.Context, timeout time.Duration) context.Context {
	return context.WithValue(ctx, peerTimeoutKey{}, timeout)
}

// PeerTimeout returns the value set by WithPeerTimeout, or 0.
func PeerTimeout(ctx context.Context) time.Duration {
	timeout, _ := ctx.Value(peerTimeoutKey{}).(time.Duration)
	return timeout
}
