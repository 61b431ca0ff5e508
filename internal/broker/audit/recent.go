package audit

import "hopwire/internal/domain/message"

// recentRuns is the size at which Recent starts a new generation. It keeps two generations.
const recentRuns = 4096

// run identifies 64 consecutive sequence numbers of one producer at one destination.
type run struct {
	first message.MessageID
	dest  message.Destination
	peer  message.BrokerID
}

// Recent is a bounded set of the most recently added messages. It holds at least 4,096, and up to
// 64 times as many if their sequence numbers are consecutive. It has no false positives. The zero
// value is empty.
type Recent struct{ young, old map[run]uint64 }

func runOf(id message.MessageID, dest message.Destination, peer message.BrokerID) (run, uint64) {
	r := run{id, dest, peer}
	r.first.Sequence &^= 63
	return r, 1 << (id.Sequence & 63)
}

// Add adds a message.
func (s *Recent) Add(m *message.Message) { s.AddFrom("", m.ID, m.Destination) }

// AddFrom adds a message that a peer sent to a destination.
func (s *Recent) AddFrom(peer message.BrokerID, id message.MessageID, dest message.Destination) {
	if s.young == nil || len(s.young) > recentRuns {
		s.young, s.old = map[run]uint64{}, s.young
	}
	r, bit := runOf(id, dest, peer)
	s.young[r] |= bit
}

// Has reports whether Add has recorded the message.
func (s *Recent) Has(m *message.Message) bool { return s.HasFrom("", m) }

// HasFrom reports whether AddFrom has recorded the message for this peer.
func (s *Recent) HasFrom(peer message.BrokerID, m *message.Message) bool {
	r, bit := runOf(m.ID, m.Destination, peer)
	return (s.young[r]|s.old[r])&bit != 0
}
