package groups

import (
	"encoding/binary"
	"hash/crc32"
	"time"

	"hopwire/internal/broker/core"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/network"
)

// stamp is a reading of a clock. Above network.FirstStamp, it has microseconds since 1970 and then
// brokerBits of a hash, so that two brokers do not give the same one.
type stamp = int64

const (
	brokerBits = 9
	// reserveMicros is how far the stored clock is ahead, and so how often it is written.
	reserveMicros = int64(time.Second / time.Microsecond)
	// A stamp is ignored if it is further ahead of the time of day than maxLead, or it could overflow.
	// One that any user may have sent must be within yearMicros of that, or maxStep of the clock.
	yearMicros = 365 * 24 * 3600 * reserveMicros
	maxLead    = 100 * yearMicros
	maxStep    = 10 * reserveMicros

	// MetaClock is the metadata record of the clock: its limit and its lead, as varints.
	MetaClock = "groupClock"
)

// clock is a logical clock. It starts at the time of day and runs with the monotonic clock, but
// jumps forward to each later reading that it hears of. All brokers thus follow the foremost.
type clock struct {
	rt      *core.Runtime
	journal *journal.Journal
	hash    int64

	// These are in microseconds.
	offset int64 // to the monotonic clock
	last   int64
	limit  int64 // no stored message has a later stamp
}

func newClock(rt *core.Runtime, j *journal.Journal, stored []byte) clock {
	limit, size := binary.Varint(stored)
	lead, _ := binary.Varint(stored[max(0, size):])
	start := max(rt.Wall()*1000+lead, limit)
	return clock{rt: rt, journal: j,
		hash:   int64(crc32.ChecksumIEEE([]byte(rt.ID)) % (1 << brokerBits)),
		offset: start - rt.Mono().Microseconds(), last: limit, limit: limit}
}

func (c *clock) micros() int64 { return c.offset + c.rt.Mono().Microseconds() }

// next returns a stamp that is later than all that this broker has given or observed.
func (c *clock) next() stamp {
	c.last = max(c.last+1, c.micros())
	return c.stampOf(c.last)
}

func (c *clock) stampOf(micros int64) stamp {
	return network.FirstStamp + micros<<brokerBits + c.hash
}

// observe advances the clock to another broker's stamp, and reports whether that is valid.
func (c *clock) observe(s stamp, isTrusted bool) (valid bool) {
	micros := (s - network.FirstStamp) >> brokerBits
	lead := micros - c.rt.Wall()*1000
	isNear := lead <= yearMicros || micros <= c.micros()+maxStep
	if s < network.FirstStamp || lead > maxLead || (!isNear && !isTrusted) {
		return false
	}
	c.last = max(c.last, micros)
	c.offset = max(c.offset, micros-c.rt.Mono().Microseconds())
	return true
}

// reserve makes the next run begin after the present stamps, and with the same lead on the time of
// day.
func (c *clock) reserve() {
	if c.last < c.limit {
		return
	}
	c.limit = c.last + reserveMicros
	lead := c.last - c.rt.Wall()*1000
	c.journal.PutMeta(MetaClock, binary.AppendVarint(binary.AppendVarint(nil, c.limit), lead))
}
