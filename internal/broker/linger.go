package broker

import "time"

// UsualAckLinger bounds the syncs that a trickle of acknowledgements causes to 200 a second.
const UsualAckLinger = 5 * time.Millisecond

// linger keeps a stream of acknowledgements from keeping the disk busy: a batch of nothing else,
// for which nobody waits, is handed over no sooner than Options.AckLinger after the one before. So
// they go with the next put, which does not wait behind a sync of theirs.
type linger struct {
	until time.Duration // monotonic
	timed bool          // a turn will end then, or earlier
}

// lingerMost changes are worth a sync. It is well below receiptsKept: a peer has to know the
// forwards whose ends a crash loses.
const lingerMost = 256

// lingers reports whether what was collected waits for more, and sees to the end of that.
func (j *journal) lingers() bool {
	if !j.mayLinger() {
		return false
	}
	if l := &j.linger; !l.timed {
		l.timed = true
		j.b.env.After(l.until-j.b.env.Mono(), func() { l.timed = false })
	}
	return true
}

func (j *journal) mayLinger() bool {
	units := j.now.units
	return len(units) == 1 && units[0].loose && len(units[0].ops) < lingerMost && !j.awaited() &&
		j.b.env.Mono() < j.linger.until
}

// awaited reports whether anybody waits for the next batch, or for the room that it may make.
func (j *journal) awaited() bool {
	return len(j.now.waits)+len(j.now.meta)+len(j.reads)+len(j.b.parked) > 0 || j.drained != nil ||
		!j.held.empty()
}

// hurry has the next batch go at once, whatever is in it.
func (j *journal) hurry() { j.linger.until = 0 }

// Lingers reports, after a turn's end, whether acknowledgements were kept for a later batch.
func (b *Broker) Lingers() bool { return b.journal.mayLinger() }
