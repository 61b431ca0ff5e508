package sessions

import (
	"slices"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
)

// The namesakes of a new subscription often have the same backlog. So the new subscription asks
// them in turn, and tells each which messages have arrived. A namesake's turn ends when it has sent
// the messages that it has now; its copy then stays open for late messages.

// turnSilence ends the turn of a namesake that sends nothing, for example because its link has
// failed. Its copy goes on, so the price of a mistake is only that messages cross a link twice.
const turnSilence = copyMargin

// copyTurns is the order in which a subscription asks its namesakes for their backlogs.
type copyTurns struct {
	waiting []heardClaim
	asked   roaming.ConnectTime // the Began of the namesake whose turn it is, or 0
	silence loop.Timer
}

func (r *failoverRecord) noteCopied(began roaming.ConnectTime) (isNew bool) {
	isNew = began < r.Began && !slices.Contains(r.Copied, began)
	if isNew {
		r.Copied = append(slices.Clip(r.Copied), began)
		r.Copied = r.Copied[max(0, len(r.Copied)-maxNamesakes):]
	}
	return isNew
}

// lacksCopy reports whether a namesake is older than this subscription, and has not been copied.
func (s *subscriber) lacksCopy(c *heardClaim) bool {
	r, began := s.header.Failover, c.Namesake.Began
	return r.Began.Since(began) > 0 && !slices.Contains(r.Copied, began)
}

// askForCopy asks a namesake for its backlog when its turn has come, unless that is needless.
func (s *subscriber) askForCopy(c *heardClaim) {
	d, turns := s.durable(s.durableKey.Name), &s.namesakes.turns
	if d == nil || !s.lacksCopy(c) {
		return
	}
	d.TakeEarlierMessages()
	isOfSameBroker := func(x heardClaim) bool { return x.from.Broker() == c.from.Broker() }
	switch i := slices.IndexFunc(turns.waiting, isOfSameBroker); {
	case turns.asked == 0 || turns.asked == c.Namesake.Began:
		s.beginTurn(c, d)
	case i >= 0:
		turns.waiting[i] = *c // the route may have changed
	case len(turns.waiting) == maxNamesakes: // it is asked at once, which only costs traffic
		s.beginTurn(c, d)
	default:
		turns.waiting = append(turns.waiting, *c)
	}
}

func (s *subscriber) beginTurn(c *heardClaim, d *dest.Durable) {
	t, r := s.t, s.header.Failover
	s.beginSuccession(d, jmsFilter)
	s.endSuccessionLater(d)
	d.Successor.TakesCopies = true
	request := &copyRequest{Began: r.Began, To: successor{ID: d.Dest.ID, Key: d.Successor.Key},
		Peers: t.peersInReach(c.from), Arrived: d.Successor.Arrived()}
	r.CopiedUntil = t.rt.Wall() + copyMargin.Milliseconds()
	s.save()
	t.send(c.from, sessionMessage{ClientID: c.ClientID, Login: c.Login, Copy: request})
	s.namesakes.turns.asked = c.Namesake.Began
	s.watchTurn(d)
}

func (s *subscriber) watchTurn(d *dest.Durable) {
	turns, succession, offered := &s.namesakes.turns, d.Successor, d.Successor.Offered
	loop.Stop(&turns.silence)
	turns.silence = s.t.rt.After(turnSilence, func() {
		if d.Successor == succession && succession.Offered != offered {
			s.watchTurn(d)
		} else {
			s.endTurn(turns.asked)
		}
	})
}

// endTurn asks the next namesake, if it is the turn of the namesake that began at a given time.
func (s *subscriber) endTurn(began roaming.ConnectTime) {
	turns := &s.namesakes.turns
	if turns.asked != began {
		return
	}
	loop.Stop(&turns.silence)
	turns.asked = 0
	if s.t.byClientID[s.header.ClientID] != s.session || s.header.left() || s.t.rt.Stopping() {
		turns.waiting = nil
	}
	for turns.asked == 0 && len(turns.waiting) > 0 {
		c := turns.waiting[0]
		turns.waiting = turns.waiting[1:]
		if s.isNamesake(&c.Claim) {
			s.askForCopy(&c)
		}
	}
}

// endSuccessionLater frees the memory with which d detects duplicate copies, once no copy has come
// for a while. A later one is refused, and is asked for again.
func (s *subscriber) endSuccessionLater(d *dest.Durable) {
	succession, offered := d.Successor, d.Successor.Offered
	loop.Stop(&s.namesakes.copyEnd)
	s.namesakes.copyEnd = s.t.rt.After(2*s.t.cfg.FollowTimeout, func() {
		switch {
		case d.Successor != succession, s.arrival != nil: // a move is in charge of it
		case succession.Offered != offered:
			s.endSuccessionLater(d)
		default:
			d.Successor = nil
		}
	})
}
