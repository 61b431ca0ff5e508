package session

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// The local broker does the balancing (package peering). A session marks the subscriptions that can
// be balanced, through network.RemoteDemand.Prefetch, and carries the queries and reports.

var _ network.Balancer = (*demandSub)(nil)

// balances reports whether the link takes part in balancing.
func (s *Session) balances() bool {
	return s.hello.HopwireLevel > 0 && !s.opts.Unbalanced
}

// SendCapacityQuery implements network.Balancer.
func (d *demandSub) SendCapacityQuery(q network.CapacityQuery) {
	queue := message.Destination{Kind: message.Queue, Name: q.Queue}
	d.session.sendInOrder(q.Encode(), message.Order{Follows: queue})
}

// Linked implements network.Balancer.
func (d *demandSub) Linked() bool { return d.session.phase != Ended }

// OpenWindow implements network.Balancer.
func (d *demandSub) OpenWindow() { d.widenWindow(int(d.session.opts.PrefetchSize)) }

// widenWindow raises the window to n, or to the prefetch if that is less.
func (d *demandSub) widenWindow(n int) {
	s := d.session
	if n = min(n, int(s.opts.PrefetchSize)); n <= d.window {
		return
	}
	wasFull := d.inFlight >= d.window
	d.window = n
	if wasFull {
		s.group.env.Soon(func() { s.group.local.Ready(d.id) })
	}
}
