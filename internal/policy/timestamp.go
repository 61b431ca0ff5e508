package policy

import (
	"math"
	"time"

	"hopwire/internal/message"
)

// TimeStamping is a timeStampingBrokerPlugin: messages get the broker's time for their producer's,
// and keep their time to live.
type TimeStamping struct {
	ZeroExpirationOverride time.Duration // the time to live of those without; 0 none
	Ceiling                time.Duration // ttlCeiling; 0 none
	FutureOnly             bool          // no expiration is made earlier
	ProcessNetworkMessages bool          // also those that have crossed a bridge
}

// Stamp changes a message that arrives now, in ms since the epoch.
func (t *TimeStamping) Stamp(m *message.Message, now int64) {
	if m.Timestamp <= 0 || len(m.BrokerPath) > 0 && !t.ProcessNetworkMessages {
		return
	}
	if _, dead := m.Property("dlqDeliveryFailureCause"); dead && len(m.BrokerPath) > 0 {
		return
	}
	ttl := t.ZeroExpirationOverride.Milliseconds()
	if m.Expiration > 0 {
		ttl = min(m.Expiration-m.Timestamp, math.MaxInt64-now)
	}
	if t.Ceiling > 0 {
		ttl = min(ttl, t.Ceiling.Milliseconds())
	}
	if t.FutureOnly && now+ttl <= m.Expiration {
		return
	}
	if m.Timestamp = now; ttl > 0 {
		m.Expiration = now + ttl
	}
}
