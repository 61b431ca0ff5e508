package channels

import (
	"encoding/binary"
	"strconv"
	"time"

	"hopwire/internal/broker/core"
	"hopwire/internal/broker/journal"
)

// Times on the network clock, in microseconds.
const (
	microsPerMs     = 1000
	microsPerSecond = 1_000_000
	microsPerYear   = 365 * 24 * 3600 * microsPerSecond
	// MaxLead is how far the clock follows a peer beyond this broker's wall clock. It allows for a
	// machine that starts in 1970, and keeps the times from overflowing.
	MaxLead = 100 * microsPerYear
	// A tick that any user may have sent must be within a year of the wall clock, or within maxStep of
	// this broker's ticks.
	maxStep = 10 * microsPerSecond
	// minJump is the least jump that is passed on to the peers at once.
	minJump = 10 * microsPerMs
	// minStoredLead is the least change of the lead over the wall clock that is stored.
	minStoredLead = 500 * microsPerMs
	// tickReserve is how far the stored limit of the ticks is ahead, and so how often it is written.
	tickReserve = microsPerSecond
)

const (
	// jumpDelay is how long a broker waits before it tells its peers that its network clock has
	// jumped forward. A hub that follows many spokes then sends one update for all their jumps.
	jumpDelay = 50 * time.Millisecond
	// sharePeriod is how often brokers with roamingClients exchange their time, because clocks drift
	// apart on a quiet link.
	sharePeriod = time.Minute
)

const (
	// leadKey is the record of the lead, in microseconds.
	leadKey = "clock/lead"
	// MetaTicks is the metadata record of the ticks: their limit and their lead, as varints.
	MetaTicks = "groupClock"
)

// Clock is the network clock, which decides which of two events on different brokers came later.
// It runs with the monotonic clock, and jumps forward to the wall clock and to the clock of any
// trusted peer. All brokers therefore follow the clock that is furthest ahead, and keep in step
// during a partition. Expiry and schedules use the wall clock instead.
//
// Ticks are readings that never repeat, and order the messages of a group. They also follow the
// ticks in forwarded messages. Any user may claim to be a peer and send those, so they do not move
// the time that other features read.
type Clock struct {
	// ShareDue is notified when the peers should be sent the time. Package retained carries it.
	ShareDue core.Listeners[struct{}]

	rt       *core.Runtime
	journal  *journal.Journal
	links    int
	hasTimer bool // for sharePeriod

	// The remaining times are in microseconds.
	start      int64 // the time when the monotonic clock was 0
	sharedAt   int64 // start, when all peers were last sent the time
	isJumping  bool  // a timer will send the time
	storesLead bool  // the broker is or was part of a network
	isStored   bool
	storedLead int64

	tickStart int64 // like start
	lastTick  int64
	tickLimit int64 // no stored message has a later tick
}

func newClock(rt *core.Runtime, j *journal.Journal) *Clock {
	c := &Clock{rt: rt, journal: j}
	c.start = c.wall() - rt.Mono().Microseconds()
	return c
}

func (c *Clock) wall() int64 { return c.rt.Wall() * microsPerMs }

// Micros returns the time in microseconds since 1970.
func (c *Clock) Micros() int64 {
	c.Follow(c.wall())
	return c.start + c.rt.Mono().Microseconds()
}

// Millis returns the time in milliseconds since 1970.
func (c *Clock) Millis() int64 { return c.Micros() / microsPerMs }

// LeadMs returns how far the clock is ahead of this broker's wall clock.
func (c *Clock) LeadMs() int64 { return c.Millis() - c.rt.Wall() }

// Follow sets the clock forward to a trusted peer's time, unless the clock is past that time.
func (c *Clock) Follow(micros int64) {
	c.start = max(c.start, min(micros, c.wall()+MaxLead)-c.rt.Mono().Microseconds())
	if change := c.lead() - c.storedLead; max(change, -change) >= minStoredLead && c.storesLead {
		c.storeLead()
	}
	switch {
	case c.links == 0: // a new link begins with the time anyway
		c.sharedAt = c.start
	case c.start-c.sharedAt >= minJump && !c.isJumping:
		c.isJumping = true
		c.rt.After(jumpDelay, func() {
			c.isJumping = false
			c.Share()
		})
	}
}

// Share has the time sent to all peers.
func (c *Clock) Share() {
	c.sharedAt = c.start
	c.ShareDue.Notify(struct{}{})
}

func (c *Clock) countLink(by int) {
	c.links += by
	c.storesLead = true
	c.shareLater()
}

func (c *Clock) shareLater() {
	if c.hasTimer || c.links == 0 || !c.rt.Roaming {
		return
	}
	c.hasTimer = true
	c.rt.After(sharePeriod, func() {
		c.hasTimer = false
		c.Share()
		c.shareLater()
	})
}

func (c *Clock) lead() int64 { return c.start + c.rt.Mono().Microseconds() - c.wall() }

// storeLead keeps the clock from going back at a restart.
func (c *Clock) storeLead() {
	if c.rt.Persistent && !c.rt.Stopping() {
		c.isStored = true
		c.storedLead = c.lead()
		c.journal.PutRecord(leadKey, strconv.AppendInt(nil, c.storedLead, 10), nil)
	}
}

func (c *Clock) restoreLead(value []byte) {
	c.storedLead, _ = strconv.ParseInt(string(value), 10, 56) // 0 if it is damaged
	c.isStored = true
	c.Follow(c.wall() + c.storedLead)
	c.storesLead = true
}

// IsStored reports whether the store has the clock, which shows that the broker was in a network.
func (c *Clock) IsStored() bool { return c.isStored }

// EnsureStored makes IsStored true for later runs, even if the clock has no lead.
func (c *Clock) EnsureStored() {
	c.storesLead = true
	if !c.isStored {
		c.storeLead()
	}
}

// RestoreTicks reads the record MetaTicks, which may be nil.
func (c *Clock) RestoreTicks(stored []byte) {
	limit, size := binary.Varint(stored)
	lead, _ := binary.Varint(stored[max(0, size):])
	c.tickStart = max(c.wall()+lead, limit) - c.rt.Mono().Microseconds()
	c.lastTick = limit
	c.tickLimit = limit
}

// TickTime returns the time that the ticks have reached, in microseconds since 1970.
func (c *Clock) TickTime() int64 { return max(c.start, c.tickStart) + c.rt.Mono().Microseconds() }

// NextTick returns a tick that is later than all that this broker has given or observed.
func (c *Clock) NextTick() int64 {
	c.lastTick = max(c.lastTick+1, c.TickTime())
	return c.lastTick
}

// ObserveTick advances the ticks to another broker's tick, and reports whether that tick is valid.
func (c *Clock) ObserveTick(tick int64, isTrusted bool) (valid bool) {
	lead := tick - c.wall()
	isNear := lead <= microsPerYear || tick <= c.TickTime()+maxStep
	if lead > MaxLead || (!isNear && !isTrusted) {
		return false
	}
	c.lastTick = max(c.lastTick, tick)
	c.tickStart = max(c.tickStart, tick-c.rt.Mono().Microseconds())
	return true
}

// ReserveTicks makes the next run begin after the present ticks, and with the same lead over the
// wall clock.
func (c *Clock) ReserveTicks() {
	if c.lastTick < c.tickLimit {
		return
	}
	c.tickLimit = c.lastTick + tickReserve
	lead := c.lastTick - c.wall()
	c.journal.PutMeta(MetaTicks, binary.AppendVarint(binary.AppendVarint(nil, c.tickLimit), lead))
}
