package journal

import (
	"time"
)

// DefaultLinger limits the syncs caused by a trickle of asynchronous commands to 200 a second.
const DefaultLinger = 5 * time.Millisecond

// ForwardedLingerFactor is how many times longer the deletions of forwarded messages may wait. If a
// crash loses them, the peer is asked, and they are deleted again.
const ForwardedLingerFactor = 10

// A batch that reaches one of these sizes is written without delay. MaxLingerOps is far below the
// number of duplicate-detection records kept per peer: a peer must still recognise the forwards
// whose deletion a crash has lost.
const (
	MaxLingerOps   = 256
	MaxLingerBytes = 256 << 10
)

// linger delays a small batch that nobody waits for, such as acknowledgements and asynchronous
// sends. The batch can then share the sync of the next change that does have a waiter, instead of
// making that change wait behind its own sync. All times are monotonic.
type linger struct {
	delay time.Duration
	until time.Duration
	alarm time.Duration // a loop iteration is scheduled for this time, unless it has passed

	forwarded      int           // deletions of forwarded messages in the collected batch
	forwardedUntil time.Duration // replaces until if the batch has nothing else
	patientWaits   int           // callbacks in the collected batch that are no reason to write it
	peers          peerWindows
	expectsAcks    bool // a group of the collected batch has an ackDeadline
}

// delayFlush reports whether the collected batch should wait, and if so schedules its flush.
func (j *Journal) delayFlush() bool {
	l, now, until := &j.linger, j.rt.Mono(), j.lingersUntil()
	if until <= now {
		isHurried := l.until == 0
		l.peers.endBatch(!isHurried && l.until <= now)
		*l = linger{delay: l.delay, until: now + l.delay, alarm: l.alarm, peers: l.peers}
		return false
	}
	if l.alarm <= now || l.alarm > until {
		l.alarm = until
		j.rt.After(until-now, func() {})
	}
	return true
}

// Lingers reports whether the collected changes are being kept back for a later batch.
func (j *Journal) Lingers() bool { return j.rt.Mono() < j.lingersUntil() }

// lingersUntil returns the time at which the collected changes must be written.
func (j *Journal) lingersUntil() time.Duration {
	return max(j.lingersForSyncUntil(), j.lingersForAcksUntil())
}

// lingersForSyncUntil returns until when the collected batch waits to share a sync, or 0.
func (j *Journal) lingersForSyncUntil() time.Duration {
	l := &j.linger
	if j.rt.Mono() >= max(l.until, l.forwardedUntil) || j.hasWaiters() {
		return 0
	}
	ops, bytes := 0, j.pendingBytes
	for _, g := range j.next.groups {
		if ops += len(g.ops); ops >= MaxLingerOps || !g.canLinger() {
			return 0
		}
		if g.isConsumed() {
			bytes -= g.pendingBytes
		}
	}
	switch {
	case ops == 0 || bytes > MaxLingerBytes:
		return 0
	case ops == l.forwarded:
		return l.forwardedUntil
	}
	return l.until
}

func (j *Journal) hasWaiters() bool {
	return len(j.next.waits) > j.linger.patientWaits || j.hasOtherWaiters()
}

// hasOtherWaiters reports whether anything but the batch's callbacks needs it to be written.
func (j *Journal) hasOtherWaiters() bool {
	return len(j.next.meta)+len(j.reads) > 0 || j.drained != nil || !j.held.empty() ||
		j.host.SendsBlocked()
}

// canLinger reports whether the group is no reason to write at once. Its callbacks may still be.
func (g *Group) canLinger() bool { return g.shared || g.mayLinger || g.isConsumed() }

// AllowLinger declares that nobody waits for the open write group.
func (j *Journal) AllowLinger() { j.open.mayLinger = true }

// countForwarded counts the deletion of a message that a peer has confirmed.
func (j *Journal) countForwarded() {
	l := &j.linger
	if l.forwarded++; l.forwarded == 1 {
		l.forwardedUntil = j.rt.Mono() + ForwardedLingerFactor*l.delay
	}
}

// Hurry makes the next batch go without waiting to share a sync. It may still wait for consumers.
func (j *Journal) Hurry() { j.linger.until, j.linger.forwardedUntil = 0, 0 }
