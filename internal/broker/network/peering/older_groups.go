package peering

import (
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A neighbour before 0.6.0 cannot be asked who owns a message group (package groups). When its
// consumer closes, the groups of a queue without networkGroupLease wait instead until the last
// forwarded message has left that neighbour. This file sends and answers the query for that.

const olderPeerPoll = 50 * time.Millisecond

// awaitOlderPeer holds message groups back after a pool's consumers, but not its link, have ended.
func (s *creditPool) awaitOlderPeer() {
	if s.lastGrouped == nil {
		return
	}
	release := s.p.groups.AwaitOlderPeer(s.dest, s.via.Peer)
	if release == nil {
		return
	}
	var ask func()
	ask = func() {
		s.ask(network.CapacityQuery{Message: s.lastGrouped.String()},
			func(r network.CapacityReport, _ bool) {
				hasSuccessor := s.p.state.Get(s.dest).pools[s.broker] != nil && !r.SlowStart
				if r.Has && !hasSuccessor && !s.dest.Gone {
					s.p.rt.After(olderPeerPoll, ask)
				} else {
					release()
				}
			})
	}
	s.p.rt.Soon(ask)
}

func (s *creditPool) noteGrouped(m *message.Message) {
	if s.lastGrouped == nil {
		s.lastGrouped = new(message.MessageID)
	}
	*s.lastGrouped = m.ID
}

// stillHas reports whether a queue has a message in memory that will soon be consumed or sent back.
func (p *Peering) stillHas(d *dest.Destination, id string) (has bool) {
	is := func(e *queue.Entry) bool { return e.Message.GroupID != "" && e.Message.ID.String() == id }
	d.Queue.EachHeld(func(e *queue.Entry) { has = has || (!e.InDoubt() && is(e)) })
	if len(d.Consumers) > 0 || p.consumers.ClosedWithin(d, 2*consumer.Gap) {
		d.Queue.EachPending(func(e *queue.Entry) bool {
			has = has || is(e)
			return !has
		})
	}
	return has
}
