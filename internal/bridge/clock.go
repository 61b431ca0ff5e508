package bridge

import (
	"fmt"
	"math"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// The values of Options.AdjustExpiration.
const (
	// AdjustLater moves expirations for a peer whose clock is ahead. It shortens no message's life,
	// whichever of the clocks is wrong.
	AdjustLater = "later"
	// AdjustAlways moves them for one that is behind, too.
	AdjustAlways = "always"
	// AdjustNever leaves them, as ActiveMQ does.
	AdjustNever = "never"
)

const (
	clockEvery  = 10 * time.Second // a Hopwire peer is asked for its time
	skewLeastMs = 1000             // clocks that are nearer agree
	skewMostMs  = 1 << 42          // 139 years: what is further off is no clock
)

// clock is what a link knows of its peer's. A time that the peer tells was read between two moments
// here, which bounds the skew from both sides. The estimate moves only as far as these bounds force
// it, so that a slow link is never taken for a wrong clock.
type clock struct {
	aheadMs int64         // of the peer; 0, or |aheadMs| >= skewLeastMs
	asked   time.Duration // when, last
	out     bool          // and it has not answered
	next    time.Duration
	trips   [2]time.Duration // how long the last answers took, the newest first
}

// roundTrip is how slow the link is. One answer that was held up does not count.
func (c *clock) roundTrip() time.Duration { return min(c.trips[0], c.trips[1]) }

// read takes a time that the peer read after the moment since.
func (c *clock) read(b *Bridge, wall int64, since time.Duration) {
	least := wall - b.home.env.Wall()
	if wall <= 0 || least > skewMostMs {
		return
	}
	most := least + (b.home.env.Mono() - since).Milliseconds()
	c.set(b, min(max(c.aheadMs, least), most))
}

// glimpse takes a time that the peer read at any moment before now. That can show it ahead, never
// behind; and what it does not show ahead is not believed any more, as nothing else would end that.
func (c *clock) glimpse(b *Bridge, wall int64) {
	if least := wall - b.home.env.Wall(); wall > 0 && least <= skewMostMs {
		c.set(b, max(least, min(c.aheadMs, 0)))
	}
}

func (c *clock) set(b *Bridge, aheadMs int64) {
	if agree(aheadMs, 0) {
		c.aheadMs = 0
		return
	}
	if !agree(aheadMs, c.aheadMs) {
		b.count.add(message.ClockSkew)
		b.event(Event{Kind: Skewed, Reason: message.ClockSkew,
			Text: SkewText(aheadMs) + "; synchronize both clocks with NTP"})
	}
	c.aheadMs = aheadMs
}

func agree(a, b int64) bool { return max(a-b, b-a) < skewLeastMs }

// SkewText says in words by how many ms a peer's clock is ahead.
func SkewText(aheadMs int64) string {
	d, way := (time.Duration(aheadMs) * time.Millisecond).Round(time.Second), "ahead"
	if d < 0 {
		way = "behind"
	}
	return fmt.Sprintf("the peer's clock is %v %s", d.Abs(), way)
}

// ask asks a peer that tells its time, when that is due.
func (c *clock) ask(b *Bridge, now time.Duration) {
	if b.hello.tellsTime() && !c.out && now >= c.next {
		c.out, c.asked, c.next = true, now, now+clockEvery
		b.send(&message.ControlCommand{Command: network.AskTime})
	}
}

func (h *Hello) tellsTime() bool { return h.HopwireLevel > 0 && h.Clock != 0 }

// talk takes what the peer says about clocks, and reports whether the text is such.
func (c *clock) talk(b *Bridge, text string) bool {
	if text == network.AskTime {
		b.send(&message.ControlCommand{Command: network.TellTime(b.home.env.Wall())})
		return true
	}
	wall, told := network.ToldTime(text)
	if told && c.out {
		c.out, c.trips = false, [2]time.Duration{b.home.env.Mono() - c.asked, c.trips[0]}
		c.read(b, wall, c.asked)
	}
	return told
}

// adjust puts a message that expires on a clock that is ahead by ms. Its timestamp moves along,
// since the difference of the two is what others take for its time to live.
func (o *Options) adjust(m *message.Message, ms int64) {
	if ms == 0 || m.Expiration <= 0 || m.Expiration > math.MaxInt64-skewMostMs ||
		o.AdjustExpiration == AdjustNever || ms < 0 && o.AdjustExpiration != AdjustAlways {
		return
	}
	m.Expiration = max(1, m.Expiration+ms)
	if m.Timestamp > 0 {
		m.Timestamp = max(1, m.Timestamp+ms)
	}
}
