package journal

import (
	"time"
)

// DefaultLinger limits the syncs caused by a trickle of asynchronous commands to 200 a second.
const DefaultLinger = 5 * time.Millisecond

// A batch that reaches one of these sizes is written without delay. MaxLingerOps is far below the
// number of duplicate-detection records kept per peer: a peer must still recognise the forwards
// whose deletion a crash has lost.
const (
	MaxLingerOps   = 256
	MaxLingerBytes = 256 << 10
)

// linger delays a small batch that nobody waits for, such as acknowledgements and asynchronous
// sends. The batch can then share the sync of the next change that does have a waiter, instead of
// making that change wait behind its own sync.
type linger struct {
	delay time.Duration
	until time.Duration // monotonic
	timer bool          // a loop iteration is scheduled for that time or earlier
}

// delayFlush reports whether the collected batch should wait, and if so schedules its flush.
func (j *Journal) delayFlush() bool {
	if !j.Lingers() {
		return false
	}
	if l := &j.linger; !l.timer {
		l.timer = true
		j.rt.After(l.until-j.rt.Mono(), func() { l.timer = false })
	}
	return true
}

// Lingers reports whether the collected changes are being kept back for a later batch.
func (j *Journal) Lingers() bool {
	if j.rt.Mono() >= j.linger.until || j.hasWaiters() || j.pendingBytes > MaxLingerBytes {
		return false
	}
	ops := 0
	for _, g := range j.next.groups {
		if ops += len(g.ops); ops >= MaxLingerOps || !g.shared && !g.mayLinger {
			return false
		}
	}
	return ops > 0
}

func (j *Journal) hasWaiters() bool {
	return len(j.next.waits)+len(j.next.meta)+len(j.reads) > 0 || j.drained != nil ||
		!j.held.empty() || j.host.SendsBlocked()
}

// AllowLinger declares that nobody waits for the open write group.
func (j *Journal) AllowLinger() { j.open.mayLinger = true }

// Hurry makes the next batch go without delay.
func (j *Journal) Hurry() { j.linger.until = 0 }
