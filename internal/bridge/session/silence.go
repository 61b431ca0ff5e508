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

// A silent peer is prodded from probeTicks on. At unlistTicks, the other neighbours are asked for
// their routes to it, and at silentTicks it is given up.
const (
	probeTicks  = 2
	unlistTicks = 5
	silentTicks = 8
)

// watchInput sets Session.heard. A link that must not be given up early is watched too, because the
// peer's new consumers would otherwise remain unknown until the link's own timeout.
func (s *Session) watchInput() {
	s.heard = s.hello.Heard
	if s.heard == nil {
		s.heard = s.link.WatchInput()
	}
}

// watchSilence is called at each tick.
func (s *Session) watchSilence() {
	defer s.reviewDirect()
	if s.heard == nil || s.heard() {
		s.quietTicks = 0
		return
	}
	s.quietTicks++
	if s.quietTicks < probeTicks {
		return
	}
	switch mayGiveUp := s.hello.Heard != nil && s.hasDetour(); {
	case !mayGiveUp && !s.hasHiddenDetour:
		s.quietTicks = 0
	case !mayGiveUp && s.quietTicks > probeTicks:
		// If only the peer's direction has failed, more bytes would keep the peer's questions waiting.
	case s.quietTicks < silentTicks:
		s.link.Send(&message.KeepAliveInfo{ResponseRequired: true})
	default:
		s.Fail(message.Unavailable, "no data received for %v, and another route leads to its consumers",
			silentTicks*tick)
	}
}

// endSilence is called for each command, so that a peer which has only been frozen is listed again
// before the neighbours advertise all their routes to it.
func (s *Session) endSilence() {
	if s.quietTicks >= unlistTicks {
		s.quietTicks = 0
		s.reviewDirect()
	}
}

// hasDetour reports whether another peer has a route to some consumers behind this link.
func (s *Session) hasDetour() bool {
	if len(s.group.byPeer) < 2 || s.group.hasManyLinks() {
		return false
	}
	isOther := func(x *demandSub) bool { return x.session.peer.ID != s.peer.ID && x.routable() }
	return slices.ContainsFunc(s.table.All(), func(d *demandSub) bool {
		return d.route != nil &&
			((s.hasHiddenDetour && d.routable()) || slices.ContainsFunc(d.route.candidates, isOther))
	})
}
