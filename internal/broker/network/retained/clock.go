package retained

import (
	"strconv"
	"time"
)

// Times of the network's clock, in µs.
const (
	// maxLead is how far the clock follows a peer beyond this broker's wall clock. It allows for a
	// machine that starts in 1970.
	maxLead = 100 * 365 * 24 * 3600 * 1_000_000
	maxTime = 1 << 60
	// microsPerMs converts from the wall clock.
	microsPerMs = 1000
	// minJump is the least jump that is passed on to the peers at once.
	minJump = 10_000
	// minStoredLead is the least change of the lead over the wall clock that is stored.
	minStoredLead = 500_000
)

// clockKey is the record of the lead, in µs. It also shows that the broker is part of a network.
const clockKey = "clock/lead"

// jumpDelay collects the jumps that a hub passes on.
const jumpDelay = 50 * time.Millisecond

// clock is the network's clock. It runs with the monotonic clock, and jumps forward to the wall
// clock and to the clock of any trusted peer.
type clock struct {
	start      int64 // its time when the monotonic clock was 0
	sharedAt   int64 // start, when all peers were last sent the time
	jumping    bool  // a timer will send it
	storedLead int64
	stored     bool
}

func (t *Table) wall() int64 { return t.Runtime.Wall() * microsPerMs }

// now returns the network's time.
func (t *Table) now() int64 {
	t.follow(t.wall())
	now := t.clock.start + t.Runtime.Mono().Microseconds()
	t.storeLead(now - t.wall())
	return now
}

// storeLead keeps the clock from going back at a restart.
func (t *Table) storeLead(lead int64) {
	if !t.linked || !t.Runtime.Persistent || t.Runtime.Stopping() {
		return
	}
	c := &t.clock
	changed := max(lead-c.storedLead, c.storedLead-lead) >= minStoredLead
	firstNeeded := !c.stored && len(t.entries) > 0
	if changed || firstNeeded {
		c.stored = true
		c.storedLead = lead
		t.Journal.PutRecord(clockKey, strconv.AppendInt(nil, lead, 10), nil)
	}
}

// follow sets the clock forward to a time, unless it is past that.
func (t *Table) follow(time int64) {
	c := &t.clock
	c.start = max(c.start, min(time, t.wall()+maxLead)-t.Runtime.Mono().Microseconds())
	switch {
	case len(t.links) == 0: // a new link begins with the time anyway
		c.sharedAt = c.start
	case c.start-c.sharedAt >= minJump && !c.jumping:
		c.jumping = true
		t.Runtime.After(jumpDelay, func() {
			c.jumping = false
			t.shareClock()
		})
	}
}

func (t *Table) shareClock() {
	t.clock.sharedAt = t.clock.start
	for _, l := range t.links {
		l.sendChunk(nil)
	}
}

func (t *Table) restoreClock(value []byte) {
	lead, _ := strconv.ParseInt(string(value), 10, 56) // 0 if it is damaged
	t.linked = true
	t.clock.stored = true
	t.clock.storedLead = lead
	t.follow(t.wall() + lead)
}
