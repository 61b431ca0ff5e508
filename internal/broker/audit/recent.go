package audit

import "hopwire/internal/message"

// recentRuns is how many runs a Recent knows at least; it has twice as many at most.
const recentRuns = 4096

// run is 64 running numbers of one producer at one destination.
type run struct {
	first message.MessageID
	dest  message.Destination
	peer  message.BrokerID
}

// Recent is a set of the messages that were added last: 4,096 at least, and 64 times as many of
// producers whose numbers follow each other. It never knows one that was not added. The zero value
// is empty.
type Recent struct{ young, old map[run]uint64 }

func runOf(id message.MessageID, dest message.Destination, peer message.BrokerID) (run, uint64) {
	r := run{id, dest, peer}
	r.first.Sequence &^= 63
	return r, 1 << (id.Sequence & 63)
}

// Add adds a message.
func (s *Recent) Add(m *message.Message) { s.AddFrom("", m.ID, m.Destination) }

// AddFrom adds a message that came to a destination from a peer.
func (s *Recent) AddFrom(peer message.BrokerID, id message.MessageID, dest message.Destination) {
	if s.young == nil || len(s.young) > recentRuns {
		s.young, s.old = map[run]uint64{}, s.young
	}
	r, bit := runOf(id, dest, peer)
	s.young[r] |= bit
}

// Has reports whether a message is known.
func (s *Recent) Has(m *message.Message) bool { return s.HasFrom("", m) }

// HasFrom reports whether it is known as one from a peer.
func (s *Recent) HasFrom(peer message.BrokerID, m *message.Message) bool {
	r, bit := runOf(m.ID, m.Destination, peer)
	return (s.young[r]|s.old[r])&bit != 0
}
