package queue

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/message"
)

// Claimer is a Subscriber that gets copies only when they are durable and marked. A copy whose turn
// it is before that is claimed: nobody else gets it, it counts in the window, and Take follows.
type Claimer interface {
	// Claim charges the window for a copy; it reports whether there is room for more.
	Claim(c *Copy) bool
	// Unclaim gives the room back: Take follows, or the copy goes elsewhere.
	Unclaim(c *Copy)
}

// claimBytes is how much one slot may claim: what is claimed is in memory.
const claimBytes = 4 << 20

// route is what the slots of one bridge share. Their claims are one line, so that copies cross in
// order, whichever slot's turn each was.
type route struct {
	queue   *Queue
	shared  bool    // it has, or had, several slots
	claims  []claim // not durable or not below the mark yet, or behind such a one
	mark    uint64  // with Traits.Mark, stored copies at or above it are not taken
	raising uint64  // a mark above the copies below it was asked for
}

type claim struct {
	slot *Slot
	copy *Copy
}

// routeOf gives the route of a new slot; nil for a client's.
func (q *Queue) routeOf(t Traits) *route {
	if !t.Network {
		return nil
	}
	for _, s := range q.slots {
		if s.Network && t.Route != "" && s.Route == t.Route {
			s.route.shared = true
			return s.route
		}
	}
	return &route{queue: q}
}

// SetMark raises the sequence below which stored copies may be taken.
func (s *Slot) SetMark(seq uint64) {
	if r := s.route; seq > r.mark {
		r.mark = seq
		if len(r.claims) > 0 {
			r.queue.wake()
		}
	}
}

// held reports whether the queue's own rules keep a copy from a network subscription: a persistent
// one crosses when it is durable and below the mark.
func (s *Slot) held(c *Copy) bool {
	if !s.Network || !c.Stored || s.Ahead {
		return false
	}
	return !c.Durable || s.Mark && c.Seq >= s.route.mark
}

// claim keeps a copy for the slot until it is durable and below the mark.
func (q *Queue) claim(s *Slot, c *Copy) bool {
	s.route.claims = append(s.route.claims, claim{s, c})
	s.claimed += c.Message.Size()
	if c.Durable {
		q.wake()
	}
	return s.Sub.(Claimer).Claim(c) && !s.sated()
}

// sated reports whether the slot claims no more before what it has is delivered.
func (s *Slot) sated() bool { return s.claimed >= claimBytes }

// deliverClaims hands the claimed copies over that are durable and marked, each route's in order.
func (q *Queue) deliverClaims(now time.Duration) {
	for i := 0; i < len(q.slots); i++ {
		if s := q.slots[i]; s.claimed > 0 {
			q.deliverClaimsOf(s.route, now)
		}
	}
}

func (q *Queue) deliverClaimsOf(r *route, now time.Duration) {
	var open *Slot // its gate need not be asked
	for len(r.claims) > 0 && !r.waits() {
		s, c := r.unclaim()
		if c.Owner != any(s) || q.expired(c) {
			s.Ready()
			continue
		}
		if open != s {
			if v := q.gate(s, now); v.Outcome != message.Deliver {
				q.Place(c)
				r.giveBack(s)
				q.blockSlot(s, v)
				return
			}
			open = s
		}
		if v := q.verdict(s, c, now); v.Outcome != message.Deliver {
			q.placeBut(c, s)
			q.refused(s, c, v)
			if r.shared { // another may take it
				r.giveBack(s)
			}
		} else if !s.Sub.Take(c) {
			open = nil
			q.removeReady(s)
			continue
		}
		s.Ready() // the claim has made room for another
	}
}

// waits reports whether the first claim cannot go yet, and asks for the mark that it needs.
func (r *route) waits() bool {
	s, c := r.claims[0].slot, r.claims[0].copy
	if c.Owner != any(s) || !s.held(c) {
		return false
	}
	if c.Durable && r.raising <= c.Seq {
		r.raising = c.Seq + 1
		r.queue.host.RaiseMark(s, c.Seq)
	}
	return s.held(c)
}

// unclaim takes the first claim off the line.
func (r *route) unclaim() (*Slot, *Copy) {
	s, c := r.claims[0].slot, r.claims[0].copy
	r.claims[0] = claim{}
	r.claims = r.claims[1:]
	s.claimed -= c.Message.Size()
	s.Sub.(Claimer).Unclaim(c)
	return s, c
}

// Unclaim gives back everything the slot has claimed.
func (q *Queue) Unclaim(s *Slot) {
	if s.claimed > 0 {
		s.route.giveBack(s)
	}
}

// giveBack ends all claims since one slot cannot have its own: the others would pass them.
func (r *route) giveBack(cause *Slot) {
	var back []*Copy
	for len(r.claims) > 0 {
		s, c := r.unclaim()
		if c.Owner == any(s) {
			back = append(back, c)
		}
		if s != cause {
			s.Ready()
		}
	}
	slices.SortFunc(back, func(a, b *Copy) int { return cmp.Compare(a.Seq, b.Seq) })
	r.queue.PlaceAll(back)
}
