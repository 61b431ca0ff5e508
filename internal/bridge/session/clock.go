package session

import (
	"fmt"
	"math"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

const (
	clockEvery    = 10 * time.Second // how often a Hopwire peer is asked for its time
	hubClockEvery = time.Minute
	minSkewMs     = 1000 // a smaller skew counts as none
)

// peerClock estimates the skew of the peer's clock. The peer reads its clock between our request
// and its reply, which bounds the skew from both sides. The estimate moves only as far as these
// bounds require, so a slow link is never mistaken for a wrong clock.
type peerClock struct {
	aheadMs     int64         // 0, or at least minSkewMs in either direction
	asked       time.Duration // when the last request was sent
	outstanding bool          // a request is outstanding
	next        time.Duration
	trips       [2]time.Duration // the last round-trip times, newest first
	// The calls of afterRoundTrip that wait for the outstanding request, and for the next one.
	afterThis, afterNext []func()
	// The peer's clock showed sampledWall, if that is not 0, at some moment of sampledIn.
	sampledWall int64
	sampledIn   period
}

// period bounds a moment on this broker's monotonic clock.
type period struct{ earliest, latest time.Duration }

// longAgo is period.earliest if no bound is known.
const longAgo time.Duration = math.MinInt64

// clockError allows for rounding, and for drift between two samples.
const clockError = 10 * time.Millisecond

// when returns the period, before now, in which the peer's clock showed wall.
func (c *peerClock) when(s *Session, wall int64) period {
	now := s.group.env.Mono()
	if s.hello.HopwireLevel > 0 && !s.hello.hasClock() {
		// Only a Hopwire peer that shares our clock omits its time, as in a simulation.
		c.sampledWall = s.group.env.Wall()
		c.sampledIn = period{now, now}
	}
	elapsed := time.Duration(wall-c.sampledWall) * time.Millisecond
	earliest := c.sampledIn.earliest + elapsed - clockError
	if c.sampledWall == 0 || wall <= 0 || earliest > now { // In the last case, the clock has jumped.
		return period{longAgo, now}
	}
	return period{earliest, min(now, c.sampledIn.latest+elapsed+clockError)}
}

// roundTrip returns the link's round-trip time, ignoring a single delayed reply.
func (c *peerClock) roundTrip() time.Duration { return min(c.trips[0], c.trips[1]) }

// sample updates the estimate with a time that the peer read between since and now.
func (c *peerClock) sample(s *Session, wall int64, since time.Duration) {
	least := wall - s.group.env.Wall()
	if wall <= 0 || least > options.MaxSkewMs {
		return
	}
	if s.hello.hasClock() { // Other peers are not sampled regularly.
		c.sampledWall = wall
		c.sampledIn = period{since, s.group.env.Mono()}
	}
	most := least + (s.group.env.Mono() - since).Milliseconds()
	c.set(s, min(max(c.aheadMs, least), most))
}

// sampleUnbounded updates the estimate with a time that the peer read at an unknown earlier moment.
// Such a sample can prove that the peer is ahead, but not that it is behind. A lead that the sample
// does not confirm is dropped, because nothing else would correct it.
func (c *peerClock) sampleUnbounded(s *Session, wall int64) {
	if least := wall - s.group.env.Wall(); wall > 0 && least <= options.MaxSkewMs {
		c.set(s, max(least, min(c.aheadMs, 0)))
	}
}

func (c *peerClock) set(s *Session, aheadMs int64) {
	if clocksAgree(aheadMs, 0) {
		c.aheadMs = 0
		return
	}
	if !clocksAgree(aheadMs, c.aheadMs) {
		s.report(Event{Kind: Skewed, Reason: message.ClockSkew,
			Text: SkewText(aheadMs) + "; synchronize both clocks with NTP"})
	}
	c.aheadMs = aheadMs
}

func clocksAgree(a, b int64) bool { return max(a-b, b-a) < minSkewMs }

// SkewText describes a clock that is aheadMs milliseconds ahead, for logs and status output.
func SkewText(aheadMs int64) string {
	d, way := (time.Duration(aheadMs) * time.Millisecond).Round(time.Second), "ahead"
	if d < 0 {
		way = "behind"
	}
	return fmt.Sprintf("the peer's clock is %v %s", d.Abs(), way)
}

// request asks the peer for its time, if the peer supports that and a request is due.
func (c *peerClock) request(s *Session, now time.Duration) {
	isDue := s.hello.hasClock() && now >= c.next
	if !c.outstanding && (isDue || len(c.afterNext) > 0) {
		c.afterThis = c.afterNext
		c.afterNext = nil
		c.outstanding, c.asked, c.next = true, now, now+clockEvery
		if s.group.hasManyLinks() && !s.table.Routed { // routes need a fresh round-trip time
			c.next = now + hubClockEvery
		}
		s.sendText(network.TimeRequest)
	}
}

func (h *Hello) hasClock() bool { return h.HopwireLevel > 0 && h.Clock != 0 }

// onReply takes the time that the peer has read.
func (c *peerClock) onReply(s *Session, wall int64) {
	if !c.outstanding {
		return
	}
	c.outstanding = false
	c.trips = [2]time.Duration{s.group.env.Mono() - c.asked, c.trips[0]}
	c.sample(s, wall, c.asked)
	due := c.afterThis
	c.afterThis = nil
	if len(c.afterNext) > 0 {
		c.request(s, s.group.env.Mono())
	}
	for _, f := range due {
		f()
	}
}

// afterRoundTrip calls f when all that the peer has sent until now has arrived, which a request for
// its time shows. It calls f at once if the peer cannot be asked, and never if the link ends first.
func (s *Session) afterRoundTrip(f func()) {
	if s.hello.HopwireLevel == 0 {
		f()
		return
	}
	s.clock.afterNext = append(s.clock.afterNext, f)
	s.clock.request(s, s.group.env.Mono())
}
