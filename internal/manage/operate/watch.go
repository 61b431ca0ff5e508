package operate

import (
	"context"

	"hopwire/internal/manage"
)

// Watching shows messages as they pass, by the mechanism of hopwire tail.
type Watching interface {
	// Watch calls show once when it has begun, and then a few times a second while messages arrive,
	// until ctx ends. It never slows or changes their delivery.
	Watch(ctx context.Context, r WatchRequest, show func(*Traffic)) error
}

// The limits of a Traffic. They keep a busy topic cheap to watch.
const (
	MaxTraffic          = 25       // messages
	MaxTrafficBodyBytes = 64 << 10 // of each
)

// WatchRequest selects the messages to watch.
type WatchRequest struct {
	Destination string // a name, a wildcard or a list
	Selector    string
	BodyBytes   int // how much of each body is returned, up to MaxTrafficBodyBytes
}

// Traffic has the messages that have arrived since the previous Traffic.
type Traffic struct {
	Items   manage.List[Message] `json:"items"`   // oldest first
	Skipped int64                `json:"skipped"` // arrived too, and are not among the items
}
