package server

import (
	"fmt"
	"time"
)

// How long one iteration of the loop may last before the probes fail. A broker that is not ready
// only gets no new clients, but one that is not live is restarted, so that takes longer.
const (
	stallNotReady = 5 * time.Second
	stallNotLive  = time.Minute
)

// stalled describes a stall of the loop that has lasted for at least limit, or returns "". It does
// not involve the loop.
func (b *Broker) stalled(limit time.Duration) string {
	if d := b.loop.Stalled(); d >= limit {
		return fmt.Sprintf("the event loop has been stalled for %v", d.Truncate(time.Second))
	}
	return ""
}

// notLive says why a broker that has started should be restarted, or returns "".
func (b *Broker) notLive() string { return b.stalled(stallNotLive) }

// notLive is Broker.notLive at any time. Opening a large store may take long, and is no stall.
func (h *httpPort) notLive(b *Broker) string {
	if !h.ready.Load() {
		return ""
	}
	return b.notLive()
}
