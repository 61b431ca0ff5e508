package mem

import "hopwire/internal/store"

// logged identifies a message of a topic log.
type logged struct {
	log store.DestID
	seq store.Seq
}

// entryOf returns the entry of a log's message, or nil if it is gone.
func (s *state) entryOf(m logged) *entry {
	if d := s.dests[m.log]; d != nil {
		return d.msgs.get(m.seq)
	}
	return nil
}

// release takes a deleted reference off its message's count. It ignores other entries.
func (s *state) release(e *entry) {
	if e.ref == nil || !e.ref.counted {
		return
	}
	m := logged{e.ref.source, e.seq.Position()}
	if to := s.entryOf(m); to != nil {
		to.references--
		s.released = append(s.released, m)
	}
}

// reclaim deletes the log messages that the batch left without a reference. This is the earliest
// moment that the contract allows, so the simulation notices if the broker needs one later.
func (s *state) reclaim() {
	for _, m := range s.released {
		if e := s.entryOf(m); e != nil && e.references == 0 {
			s.used -= e.size()
			s.dests[m.log].msgs.remove(m.seq)
		}
	}
	s.released = s.released[:0]
}
