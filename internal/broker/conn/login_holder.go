package conn

import "time"

// LoginHolder is a LoginGate that limits the time until a login.
type LoginHolder interface {
	// HoldLogin returns how long the broker may take over the login that has just arrived, and keeps
	// the connection open for that time. reconnects marks a failover client that is reconnecting.
	HoldLogin(reconnects bool) time.Duration
}
