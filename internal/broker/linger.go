package broker

import "time"

// UsualAckLinger bounds the syncs that a trickle of unanswered commands causes to 200 a second.
const UsualAckLinger = 5 * time.Millisecond

// linger keeps a stream of acknowledgements and asynchronous sends from keeping the disk busy: a
// small batch for which nobody waits is handed over no sooner than Options.AckLinger after the one
// before. So it goes with the next change that is answered, which does not wait behind its sync.
type linger struct {
	until time.Duration // monotonic
	timed bool          // a turn will end then, or earlier
}

// lingerMost changes are worth a sync. It is well below receiptsKept: a peer has to know the
// forwards whose ends a crash loses.
const lingerMost = 256

// lingerBytes of messages are worth one, too.
const lingerBytes = 256 << 10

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
	if j.b.env.Mono() >= j.linger.until || j.awaited() || j.undurable > lingerBytes {
		return false
	}
	changes := 0
	for _, u := range j.now.units {
		if changes += len(u.ops); changes >= lingerMost || !u.loose && !u.unasked {
			return false
		}
	}
	return changes > 0
}

// awaited reports whether anybody waits for the next batch, or for the room that it may make.
func (j *journal) awaited() bool {
	return len(j.now.waits)+len(j.now.meta)+len(j.reads)+len(j.b.parked) > 0 || j.drained != nil ||
		!j.held.empty()
}

// stores notes that the open unit has the copies of an arrival: it may linger if that gets no
// answer and is in no producer's window.
func (j *journal) stores(a *arrival) {
	if a.tx == nil && a.producer != nil && a.producer.info.WindowSize == 0 &&
		!a.header.ResponseRequired && j.open != nil {
		j.open.unasked = true
	} else {
		j.hurry()
	}
}

// hurry has the next batch go at once, whatever is in it.
func (j *journal) hurry() { j.linger.until = 0 }

// Lingers reports, after a turn's end, whether changes were kept for a later batch.
func (b *Broker) Lingers() bool { return b.journal.mayLinger() }
