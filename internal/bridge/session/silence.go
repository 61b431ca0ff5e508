package session

import (
	"slices"

	"hopwire/internal/domain/message"
)

// A link that has gone silent is given up within seconds if its messages can take another route.
// Without one, waiting costs nothing, and the link may recover with all that it has in transit.
//
// Any byte counts as a sign of life, so a slow link is not silent. Nor is a busy peer, whose
// transport answers without its loop. A broker that is busy itself misses ticks, not signs.

// A silent peer is prodded from probeTicks on, and given up at silentTicks.
const (
	probeTicks  = 2
	silentTicks = 8
)

// watchSilence is called at each tick.
func (s *Session) watchSilence() {
	if s.hello.Heard == nil || s.hello.Heard() {
		s.quietTicks = 0
		return
	}
	s.quietTicks++
	switch {
	case s.quietTicks < probeTicks:
	case !s.hasDetour():
		s.quietTicks = 0
	case s.quietTicks < silentTicks:
		s.link.Send(&message.KeepAliveInfo{Header: message.Header{ResponseRequired: true}})
	default:
		s.Fail(message.Unavailable, "no data received for %v, and another route leads to its consumers",
			silentTicks*tick)
	}
}

// hasDetour reports whether another peer offers a route to some consumers behind this link.
func (s *Session) hasDetour() bool {
	if len(s.group.byPeer) < 2 || s.group.hasManyLinks() {
		return false
	}
	isOther := func(x *demandSub) bool { return x.session.peer.ID != s.peer.ID && x.routable() }
	return slices.ContainsFunc(s.table.All(), func(d *demandSub) bool {
		return d.route != nil && slices.ContainsFunc(d.route.candidates, isOther)
	})
}
