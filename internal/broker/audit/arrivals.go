package audit

import (
	"iter"

	"hopwire/internal/domain/message"
)

// Arrivals is a set of forwarded messages, by whatever path they came. It takes less memory than
// Records.
type Arrivals map[message.DedupKey]struct{}

// Add adds the message with a key.
func (a Arrivals) Add(key message.DedupKey) { a[bare(key)] = struct{}{} }

// Has reports whether the message with a key is in the set.
func (a Arrivals) Has(key message.DedupKey) bool {
	_, has := a[bare(key)]
	return has
}

// Remembered returns the peer and the key of each record that is kept in memory only. The order
// is not defined.
func (r *Records) Remembered() iter.Seq2[message.BrokerID, message.DedupKey] {
	return func(yield func(message.BrokerID, message.DedupKey) bool) {
		for peer, l := range r.peers {
			for _, key := range l.memory.keys[l.memory.start:] {
				if !yield(peer, key) {
					return
				}
			}
		}
	}
}
