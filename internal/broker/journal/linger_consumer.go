package journal

import (
	"time"

	"hopwire/internal/broker/queue"
)

// A send is confirmed when its message is durable or consumed, whichever comes first. A consumer
// that keeps up often acknowledges a large message sooner than the disk takes it, and the write is
// then wasted: it has cost more CPU than the delivery, and the next write waits behind it.
//
// So each destination compares the two times whenever such a message is written. While its
// consumers are faster, the write of a delivered message lingers for as long as the last one took.
// The acknowledgement cancels it. If none comes in time, that sender waits for two writes.
const (
	// LargeMessageBytes is the size from which a write lingers for an acknowledgement.
	LargeMessageBytes = 32 << 10
	// MaxAckWait limits how long it lingers, however slow the disk is.
	MaxAckWait = 50 * time.Millisecond
	// MaxSkippedWrites is how many writes in a row may linger before one measures the disk again.
	MaxSkippedWrites = 64
	// WinsPerLoss is how often the consumers must beat the disk to make up for one loss. So about one
	// send in that many waits in vain at most, whatever the mixture of fast and slow consumers.
	WinsPerLoss = 10
)

// ackRace is the part of a State that compares its consumers with the disk.
type ackRace struct {
	ackTime   time.Duration // from arrival to acknowledgement, for the last one during a write
	writeTime time.Duration // of the last write that the consumers have beaten
	bytes     int64         // the size of that message
	score     int           // from -WinsPerLoss to MaxSkippedWrites
	skips     int           // writes that may still linger
	// A batch counts once, because one stall of the disk says little about the consumers.
	lastWon, lastLost int64 // values of Journal.batches
}

func (d *State) ackRace() *ackRace {
	if d.race == nil {
		d.race = new(ackRace)
	}
	return d.race
}

// consumedWhileWritten notes the removal of a large entry whose put is in flight.
func (r *ackRace) consumedWhileWritten(e *queue.Entry, now time.Duration) {
	r.ackTime = now - e.Arrived
}

// written judges the write of a large entry, whose batch has taken this long.
func (r *ackRace) written(put *op, batch int64, took time.Duration) {
	isWon := put.entry.Removed() && r.ackTime < took
	switch {
	case r.lastLost == batch:
	case !isWon:
		r.lastLost = batch
		r.score = max(r.score-WinsPerLoss, -WinsPerLoss)
		r.skips = 0
	case r.lastWon != batch:
		r.lastWon = batch
		r.score = min(r.score+1, MaxSkippedWrites)
		r.skips = max(0, r.score)
		r.writeTime = took
		r.bytes = put.size
	}
}

// skip counts a write that lingers as a win. If it is written after all, that costs far more.
func (r *ackRace) skip() {
	r.skips--
	r.score = min(r.score+1, MaxSkippedWrites)
}

// expectsAck reports whether the consumers will probably beat the write of a message of this size.
// A much smaller message than the measured one would be written sooner.
func (r *ackRace) expectsAck(size int64) bool { return r != nil && r.skips > 0 && 2*size > r.bytes }

// LingerForConsumers declares that the open write group is a send, whose entries need no write once
// they are consumed. It reports whether their write will wait for that.
func (j *Journal) LingerForConsumers(messageBytes int64) bool {
	if messageBytes < LargeMessageBytes {
		return false
	}
	wait, entries := MaxAckWait, 0
	for _, o := range j.open.ops {
		if !o.putsEntry() {
			continue
		}
		if !o.dest.race.expectsAck(o.size) {
			return false
		}
		wait = min(wait, o.dest.race.writeTime)
		entries++
	}
	if entries == 0 {
		return false
	}
	for _, o := range j.open.ops {
		if o.putsEntry() {
			o.dest.race.skip()
		}
	}
	j.open.ackDeadline = j.rt.Mono() + wait
	j.linger.expectsAcks = true
	return true
}

// lingersForAcksUntil returns until when the collected batch waits for consumers, or 0. It waits
// only if it holds up nothing but the sends that their acknowledgements would confirm.
func (j *Journal) lingersForAcksUntil() time.Duration {
	if !j.linger.expectsAcks || j.hasOtherWaiters() {
		return 0
	}
	until := j.rt.Mono() + MaxAckWait
	ops, unacked := 0, 0
	for _, g := range j.next.groups {
		ops += len(g.ops)
		switch {
		case ops >= MaxLingerOps:
			return 0
		case g.ackDeadline == 0:
			if g.puts > 0 || !g.canLinger() {
				return 0
			}
		case g.isConsumed(): // a stream of large messages must not keep the batch open for ever
			until = min(until, g.ackDeadline+j.linger.delay)
		case g.isDelivered():
			until = min(until, g.ackDeadline)
			unacked++
		default:
			return 0
		}
	}
	for _, w := range j.next.waits { // a peer's message waits for its duplicate-detection record
		if w.group == nil || w.group.ackDeadline == 0 {
			return 0
		}
		until = min(until, w.group.ackDeadline)
	}
	if unacked == 0 {
		return 0
	}
	return until
}

// isConsumed reports whether the group has waited for consumers, and they have taken everything.
func (g *Group) isConsumed() bool { return g.ackDeadline != 0 && g.puts == 0 }

// isDelivered reports whether consumers have all the entries that the group still puts.
func (g *Group) isDelivered() bool {
	for _, o := range g.ops {
		if !o.putsEntry() || o.cancelled {
			continue
		}
		if !o.entry.Held() || o.entry.Claimed() { // a bridge forwards it only when it is durable
			return false
		}
	}
	return true
}
