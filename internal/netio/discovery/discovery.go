// Package discovery finds the addresses of other brokers, by ActiveMQ's multicast protocol or in
// the DNS, and announces this broker's address. An [Agent] only reports the addresses that it sees,
// and retries for ever after a failure. Package server creates the bridges.
package discovery

import (
	"context"
	"slices"
	"time"
)

// MaxPeers limits the addresses that one agent keeps.
const MaxPeers = 256

// Agent looks for brokers.
type Agent interface {
	// Watch calls report whenever the view has changed, until ctx ends.
	Watch(ctx context.Context, report func(View))
}

// View is an agent's current knowledge.
type View struct {
	Peers   []string // scheme://host:port, sorted; len(Peers) <= MaxPeers
	Failure string   // the current failure; Peers are then the last known ones
	Refused int64    // announcements and addresses rejected since Watch began
	Why     string   // the reason for the last rejection
}

func (v *View) refuse(why string) { v.Refused, v.Why = v.Refused+1, why }

// onlyChanges wraps report so that it is called only for a view that differs from the previous one.
func onlyChanges(report func(View)) func(View) {
	var last View
	return func(v View) {
		if v.Failure != last.Failure || v.Refused != last.Refused || !slices.Equal(v.Peers, last.Peers) {
			last = v
			report(v)
		}
	}
}

// every calls f at once and then every d, until ctx ends.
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
