package queue

import (
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// Claimer is the Subscriber of a bridge, which may take a stored entry only when that is durable
// and below the high-water mark. If its turn comes earlier, it claims the entry: the entry is
// reserved for it and counts against its prefetch, and Take follows later.
type Claimer interface {
	// Claim charges an entry to the prefetch and reports whether capacity is left.
	Claim(e *Entry) bool
	// Unclaim undoes Claim, either just before Take or because the entry goes elsewhere.
	Unclaim(e *Entry)
}

// maxClaimBytes limits the claims of one cursor, because claimed entries stay in memory.
const maxClaimBytes = 4 << 20

// link is the state that the cursors of one bridge share. Their claims form a single FIFO, so that
// entries cross the bridge in order whichever cursor claimed them.
type link struct {
	queue   *Queue
	shared  bool    // it has or had several cursors
	claims  []claim // in the order of claiming
	marks   Marks   // with Traits.UsesMark, only stored entries below them are taken
	raising Marks   // the lowest marks that the calls of RaiseMark will yield
}

type claim struct {
	cursor *Cursor
	entry  *Entry
}

// linkOf returns the link for a new cursor, or nil for a local consumer.
func (q *Queue) linkOf(t Traits) *link {
	if !t.Network {
		return nil
	}
	for _, c := range q.cursors {
		if c.Network && t.Link != "" && c.Link == t.Link {
			c.link.shared = true
			return c.link
		}
	}
	return &link{queue: q}
}

// Marks has a high-water mark for each band, or 0. The zero value has no marks. One mark for all
// bands would cover every message of a high priority as soon as it passed one of a low priority.
type Marks []uint64

// Of returns the mark of a band.
func (m Marks) Of(band int) uint64 {
	if band < len(m) {
		return m[band]
	}
	return 0
}

// Covers reports whether a sequence is below the mark of its band.
func (m Marks) Covers(seq uint64) bool { return seq < m.Of(message.BandOf(seq)) }

// With sets the mark of the band that it lies in, and returns the result, like append.
func (m Marks) With(mark uint64) Marks {
	b := message.BandOf(mark)
	if b >= len(m) {
		m = append(m, make(Marks, b+1-len(m))...)
	}
	m[b] = mark
	return m
}

// SetMark raises a band's high-water mark: the sequence below which its stored entries may be
// forwarded.
func (c *Cursor) SetMark(seq uint64) {
	if r := c.link; seq > r.marks.Of(message.BandOf(seq)) {
		r.marks = r.marks.With(seq)
		if len(r.claims) > 0 {
			r.queue.wake()
		}
	}
}

// mustClaim reports whether a network subscription has to wait for the entry to become durable or
// for the mark to rise above it.
func (c *Cursor) mustClaim(e *Entry) bool {
	if !c.Network || !e.Stored || c.ForwardAhead {
		return false
	}
	return !e.Durable || c.UsesMark && !c.link.marks.Covers(e.Seq)
}

// wouldOvertake reports whether an entry would cross the bridge before an earlier one that is
// claimed. It is then claimed too, and follows as soon as that has left. A durable entry can, if
// the claims wait for the mark of another priority.
func (c *Cursor) wouldOvertake(e *Entry) bool {
	return c.Network && slices.ContainsFunc(c.link.claims, func(x claim) bool {
		isSameBand := message.BandOf(x.entry.Seq) == message.BandOf(e.Seq)
		return !e.Stored || (isSameBand && x.entry.Seq < e.Seq)
	})
}

// claim reserves an entry for the cursor and reports whether capacity is left.
func (q *Queue) claim(c *Cursor, e *Entry) bool {
	c.link.claims = append(c.link.claims, claim{c, e})
	c.claims++
	c.claimed += e.Message.Size()
	if e.Durable {
		q.wake()
	}
	return c.Sub.(Claimer).Claim(e) && !c.claimsFull()
}

func (c *Cursor) claimsFull() bool { return c.claimed >= maxClaimBytes }

// deliverClaims delivers the claimed entries that may now be forwarded, in order for each link.
func (q *Queue) deliverClaims(now time.Duration) {
	for i := 0; i < len(q.cursors); i++ {
		if c := q.cursors[i]; c.claimed > 0 {
			q.deliverClaimsOf(c.link, now)
		}
	}
}

func (q *Queue) deliverClaimsOf(r *link, now time.Duration) {
	var open *Cursor // the cursor whose gate was last found open
	for len(r.claims) > 0 && !r.blocked() {
		c, e := r.popClaim()
		if e.Owner != any(c) || q.expired(e) {
			c.Ready()
			continue
		}
		if open != c {
			if v := q.unpacedGate(c, now); v.Outcome != message.Deliver {
				q.Place(e)
				r.releaseAll(c)
				q.blockCursor(c, v)
				return
			}
			open = c
		}
		if v := q.decide(c, e, now); v.Outcome != message.Deliver {
			q.placeBut(e, c)
			q.refused(c, e, v)
			if r.shared { // another cursor of the link may take it
				r.releaseAll(c)
			}
		} else if !c.Sub.Take(e) {
			open = nil
			q.removeReady(c)
			continue
		}
		c.Ready() // it has capacity for another claim
	}
}

// blocked reports whether the first claim must still wait, and requests the mark that it needs.
func (r *link) blocked() bool {
	c, e := r.claims[0].cursor, r.claims[0].entry
	if e.Owner != any(c) || !c.mustClaim(e) {
		return false
	}
	if e.Durable && !r.raising.Covers(e.Seq) {
		r.raising = r.raising.With(e.Seq + 1)
		r.queue.host.RaiseMark(c, e.Seq)
	}
	return c.mustClaim(e)
}

// popClaim removes the first claim.
func (r *link) popClaim() (*Cursor, *Entry) {
	c, e := r.claims[0].cursor, r.claims[0].entry
	r.claims[0] = claim{}
	r.claims = r.claims[1:]
	c.claims--
	c.claimed -= e.Message.Size()
	c.Sub.(Claimer).Unclaim(e)
	return c, e
}

// Unclaim makes the entries that the cursor has claimed pending again.
func (q *Queue) Unclaim(c *Cursor) {
	if c.claimed > 0 {
		c.link.releaseAll(c)
	}
}

// releaseAll drops all claims of the link because one cursor cannot take its own. The remaining
// claims would otherwise overtake those entries.
func (r *link) releaseAll(cause *Cursor) {
	var back []*Entry
	for len(r.claims) > 0 {
		c, e := r.popClaim()
		if e.Owner == any(c) {
			back = append(back, e)
		}
		if c != cause {
			c.Ready()
		}
	}
	slices.SortFunc(back, bySeq)
	r.queue.PlaceAll(back)
}
