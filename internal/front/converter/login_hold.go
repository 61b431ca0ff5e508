package converter

import (
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/netio/transport"
)

// HoldLogin implements conn.LoginHolder.
func (o outbox) HoldLogin(reconnects bool) time.Duration {
	if holder, ok := o.Session.(conn.LoginHolder); ok {
		return holder.HoldLogin(reconnects)
	}
	return transport.DefaultConnectionTimeout // a simulated session has no connector
}

// Places implements conn.LoginHolder.
func (o outbox) Places() (used, most int) {
	if holder, ok := o.Session.(conn.LoginHolder); ok {
		return holder.Places()
	}
	return 0, 0
}

// EndIfAbandoned implements conn.LoginHolder.
func (o outbox) EndIfAbandoned() {
	if holder, ok := o.Session.(conn.LoginHolder); ok {
		holder.EndIfAbandoned()
	}
}
