package sessions

import (
	"slices"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
)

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
	d := s.durable(s.durableKey.Name)
	if d == nil || !s.lacksCopy(c) {
		return
	}
	d.TakeEarlierMessages()
	heard := *c
	s.askInTurn(copyTurn{c.from.Broker(), func() bool { return s.requestCopy(&heard) }})
}

func (s *subscriber) requestCopy(c *heardClaim) (isNeeded bool) {
	t, r, d := s.t, s.header.Failover, s.durable(s.durableKey.Name)
	if d == nil || !s.isNamesake(&c.Claim) || !s.lacksCopy(c) {
		return false
	}
	d.TakeEarlierMessages()
	s.beginSuccession(d, jmsFilter)
	s.endSuccessionLater(d)
	d.Successor.TakesCopies = true
	request := &copyRequest{Began: r.Began, To: successor{ID: d.Dest.ID, Key: d.Successor.Key},
		Peers: t.peersInReach(c.from), Arrived: d.Successor.Arrived()}
	r.CopiedUntil = t.rt.Wall() + copyMargin.Milliseconds()
	s.save()
	t.send(c.from, sessionMessage{ClientID: c.ClientID, Login: c.Login, Copy: request})
	return true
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
