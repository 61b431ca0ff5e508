// Package discovery finds the addresses of other brokers, by ActiveMQ's multicast protocol or in
// the DNS, and makes this broker's own known. It makes no bridges: an Agent tells what it sees, and
// never gives up.
package discovery

import (
	"context"
	"slices"
	"time"
)

// MaxPeers bounds the addresses that one agent keeps.
const MaxPeers = 256

// Agent looks for brokers.
type Agent interface {
	// Watch calls tell whenever the view has changed, until the context ends.
	Watch(ctx context.Context, tell func(View))
}

// View is what an agent knows at one moment.
type View struct {
	Peers   []string // scheme://host:port, sorted; len(Peers) <= MaxPeers
	Trouble string   // why it cannot look now; Peers are those that it saw last
	Refused int64    // announcements and addresses that were not taken, since Watch began
	Why     string   // of the last of them
}

func (v *View) refuse(why string) { v.Refused, v.Why = v.Refused+1, why }

// changes gives a tell that passes on only what differs from the view before.
func changes(tell func(View)) func(View) {
	var last View
	return func(v View) {
		if v.Trouble != last.Trouble || v.Refused != last.Refused || !slices.Equal(v.Peers, last.Peers) {
			last = v
			tell(v)
		}
	}
}

// every calls f at once, and again each time that d has passed, until the context ends.
func every(ctx context.Context, d time.Duration, f func()) {
	tick := time.NewTicker(d)
	defer tick.Stop()
	for ctx.Err() == nil {
		f()
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}
