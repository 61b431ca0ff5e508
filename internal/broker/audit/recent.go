package audit

import "hopwire/internal/message"

// recentRuns is how many runs a Recent knows at least; it has twice as many at most.
const recentRuns = 4096

// run is 64 running numbers of one producer at one destination.
type run struct {
	first message.MessageID
	dest  message.Destination
}

// Recent is a set of the messages that were added last: 4,096 at least, and 64 times as many of
// producers whose numbers follow each other. It never knows one that was not added. The zero value
// is empty.
type Recent struct{ young, old map[run]uint64 }

func runOf(m *message.Message) (r run, bit uint64) {
	r = run{m.ID, m.Destination}
	r.first.Sequence &^= 63
	return r, 1 << (m.ID.Sequence & 63)
}

// Add adds a message.
func (s *Recent) Add(m *message.Message) {
	if s.young == nil || len(s.young) > recentRuns {
		s.young, s.old = map[run]uint64{}, s.young
	}
	r, bit := runOf(m)
	s.young[r] |= bit
}

// Has reports whether a message is known.
func (s *Recent) Has(m *message.Message) bool {
	r, bit := runOf(m)
	return (s.young[r]|s.old[r])&bit != 0
}
