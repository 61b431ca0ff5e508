package conn

import "time"

// LoginHolder is a LoginGate that limits the time until a login.
type LoginHolder interface {
	// HoldLogin returns how long the broker may take over the login that has just arrived, and keeps
	// the connection open for that time. reconnects marks a failover client that is reconnecting.
	HoldLogin(reconnects bool) time.Duration
	// Places returns how many connections the connector has, and its limit, or 0 for no limit.
	Places() (used, most int)
	// EndIfAbandoned ends the connection in a later event, unless commands wait behind its login. The
	// client must have closed the connection. The LoginHolder also does this unasked, but less soon.
	EndIfAbandoned()
}
