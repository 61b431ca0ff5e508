package sessions

import (
	"slices"

	"hopwire/internal/broker/network/roaming"
)

// A session that has sent a preview (preview.go) leaves when a pull names one of its filters. If
// the pull lacks other filters, the session is divided: it hands over only the named filters, and
// goes on collecting for the rest. When the handover is over, it is an ordinary session again.
//
// A session is also divided by a pull that is only meant for the messages kept for a neighbour.
//
// A divided session is never stored as Taken. A release without previews therefore moves the rest
// of its filters too, and does not take them for unsubscribed.

// hasMoved reports whether the whole session has moved to or from this broker, which shows that its
// client id belongs to one device.
func (l *lineage) hasMoved() bool {
	return !l.Divided && !l.Adopted && (l.Merged != 0 || l.left())
}

// describeForPreviews sets the fields of a claim by which other brokers decide to send previews.
// s is the session that this broker has for the claim's client id, or nil.
func (t *table) describeForPreviews(c *roaming.Claim, s *session) {
	c.TakesPreviews = t.isMQTT() && !t.outlivesBrokers()
	c.IsSeparate = c.TakesPreviews && s != nil && len(s.subscriptions) > 0 && !s.header.hasMoved()
}

// mayBeOtherDevice reports whether a claim must neither end the session nor take all its filters.
func (s *Device) mayBeOtherDevice(c *roaming.Claim, from roaming.Route) bool {
	h := &s.header
	if !c.TakesPreviews || s.t.outlivesBrokers() || !from.MayJoinTwins {
		return false
	}
	// A session that has moved is kept only from a second session that has grown up beside it.
	isSuccessor := h.Taken && c.ConnectTime == h.Follows
	return !h.hasMoved() || (c.IsSeparate && !isSuccessor && h.ConnectTime >= c.Born)
}

// sendPreview answers the claim of a later connection, and leaves the session where it is.
func (s *Device) sendPreview(c *roaming.Claim, to roaming.Route, rounds int) {
	h := &s.header
	s.previews.isSent = true
	if h.left() && c.ConnectTime == h.Follows {
		s.departure.answered = true
	}
	st := &sessionState{ConnectTime: h.ConnectTime, Born: h.Born, Taken: h.left(), Rounds: rounds,
		Preview: true}
	s.describe(st)
	s.sendState(st, to)
}

// onPull handles a pull, which may be the answer to a preview.
func (s *session) onPull(p *pull, from roaming.Route) {
	h := &s.header
	answersPreview := s.previews.isSent && p.ConnectTime > h.latest()
	if answersPreview && s.conn == nil && s.t.claims[h.ClientID] == nil {
		s.leave(&roaming.Claim{ConnectTime: p.ConnectTime})
		h.Divided = true
	}
	if s.departure == nil || p.ConnectTime != h.Follows { // the client has returned, or moved on
		return
	}
	// The successor may not know this session's filters yet. A stand-in has no filters of its own.
	isUnknown := p.IsForKept && !h.Taken && !h.Partial
	h.Divided = (h.Divided || isUnknown) && slices.ContainsFunc(s.Subscriptions(), p.leavesBehind)
	s.departure.onPull(p, from)
}

// leavesBehind reports whether the successor neither takes a subscription nor has unsubscribed it.
func (p *pull) leavesBehind(sub *Subscription) bool {
	to, isWanted := p.To[sub.Filter]
	isTaken := isWanted && (to.ID != 0 || !sub.ownsDurable())
	return !isTaken && sub.ConnectTime >= p.Ended[sub.Filter]
}

// moves reports whether a subscription of a session that has left goes to the successor.
func (d *departure) moves(sub *Subscription) bool {
	return !d.s.header.Divided || (d.pull != nil && !d.pull.leavesBehind(sub))
}

// stay ends the departure of a divided session. The filters that have moved are removed if isDone
// is set. Otherwise the successor is out of reach, and pulls them again when it returns.
func (d *departure) stay(isDone bool) {
	s := d.s
	s.endMove()
	for _, sub := range s.Subscriptions() {
		if isDone && d.moves(sub) {
			s.remove(sub)
		}
	}
	s.header.Follows = 0
	s.freeze()
	s.save()
	s.announceAll()
	s.resume()
}
