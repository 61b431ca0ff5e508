package audit

import (
	"encoding/binary"
	"maps"
	"math/bits"
	"slices"

	"hopwire/internal/domain/message"
)

const (
	// recentRuns is how many messages a Succession remembers at least.
	recentRuns = 4096
	// copiedRuns replaces recentRuns for the copies of a backlog. Encoded, they have at most 2 MB.
	copiedRuns = 1 << 16
)

// Digest is a bounded set of recent messages. It holds 64-bit hashes in place of ids, so that it is
// small enough to keep for each device and to send to another broker. The zero value is empty.
type Digest struct{ young, old map[uint64]uint64 }

// digestKey returns the FNV-1a hash of a message's run, and its bit in the run.
func digestKey(id *message.MessageID, topic string) (key, bit uint64) {
	const offset, prime = 14695981039346656037, 1099511628211
	key = offset
	for _, text := range [...]string{string(id.Producer.Connection), id.Text, topic} {
		for i := range len(text) {
			key = (key ^ uint64(text[i])) * prime
		}
		key *= prime
	}
	for _, n := range [...]int64{id.Producer.Session, id.Producer.Value, id.Sequence >> 6} {
		for shift := 0; shift < 64; shift += 8 {
			key = (key ^ uint64(byte(n>>shift))) * prime
		}
	}
	return key, 1 << (id.Sequence & 63)
}

// Add adds a message of a topic. The set keeps at least the last atLeast messages, and up to 64
// times as many if their sequence numbers are consecutive.
func (s *Digest) Add(id *message.MessageID, topic string, atLeast int) {
	if s.young == nil {
		s.young = map[uint64]uint64{}
	} else if len(s.young) >= atLeast {
		s.young, s.old = map[uint64]uint64{}, s.young
	}
	key, bit := digestKey(id, topic)
	s.young[key] |= bit
}

// An encoded run has RunBytes, of which the first RunKeyBytes identify it.
const (
	RunBytes    = 16
	RunKeyBytes = 8
)

// Keep is Add without a limit. It returns the message's run, encoded as Merge reads it.
func (s *Digest) Keep(id *message.MessageID, topic string) []byte {
	if s.young == nil {
		s.young = map[uint64]uint64{}
	}
	key, bit := digestKey(id, topic)
	s.young[key] |= bit
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, key), s.young[key])
}

// Rotate forgets the older generation, and begins a new one.
func (s *Digest) Rotate() { s.young, s.old = nil, s.young }

// Runs returns the size of the set.
func (s *Digest) Runs() int { return len(s.young) + len(s.old) }

// Len returns the number of messages in the set. One that both generations have counts twice.
func (s *Digest) Len() (n int) {
	for _, runs := range [...]map[uint64]uint64{s.old, s.young} {
		for _, run := range runs {
			n += bits.OnesCount64(run)
		}
	}
	return n
}

// Has reports whether a message is in the set.
func (s *Digest) Has(m *message.Message) bool { return s.HasID(&m.ID, m.Destination.Name) }

// HasID is Has for the message of a topic with an id.
func (s *Digest) HasID(id *message.MessageID, topic string) bool {
	key, bit := digestKey(id, topic)
	return (s.young[key]|s.old[key])&bit != 0
}

// Encode returns the two generations of the set, the older first.
func (s *Digest) Encode() (out [2][]byte) {
	for i, runs := range [...]map[uint64]uint64{s.old, s.young} {
		for _, key := range slices.Sorted(maps.Keys(runs)) {
			out[i] = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(out[i], key), runs[key])
		}
	}
	return out
}

// Merge adds the result of another set's Encode, as far as a generation has fewer than limit runs.
func (s *Digest) Merge(encoded [2][]byte, limit int) {
	for i, runs := range [...]*map[uint64]uint64{&s.old, &s.young} {
		for b := encoded[i]; len(b) >= 16 && len(*runs) < limit; b = b[16:] {
			if *runs == nil {
				*runs = map[uint64]uint64{}
			}
			(*runs)[binary.BigEndian.Uint64(b)] |= binary.BigEndian.Uint64(b[8:])
		}
	}
}

// Succession is the state of a durable subscription to which its subscriber's subscriptions on
// other brokers may be handed over. For a while both sides get what is published, so the successor
// remembers what it has had.
type Succession struct {
	// Key must be in each message that is handed over.
	Key int64
	// Offered counts the calls of Admit.
	Offered uint64
	// TakesCopies makes it remember copiedRuns, because several brokers may send the same backlog.
	TakesCopies       bool
	published, handed Digest
}

// Arrived returns the messages that the successor has had, each half as an encoded Digest.
func (s *Succession) Arrived() [][2][]byte {
	return [][2][]byte{s.published.Encode(), s.handed.Encode()}
}

// ArrivedDigest decodes the result of Succession.Arrived.
func ArrivedDigest(encoded [][2][]byte) *Digest {
	d := &Digest{}
	for _, half := range encoded {
		d.Merge(half, copiedRuns+recentRuns)
	}
	return d
}

// Consumed adds the encoded Digest of messages that the subscriber has had on any broker.
func (s *Succession) Consumed(encoded [2][]byte) { s.handed.Merge(encoded, recentRuns) }

// RetainedName returns the name under which a Digest has the retained copies of a topic's messages.
// Such a copy has the id of its message, but a subscriber who has got the copy still needs the
// message. The copy precedes the backlog, whose last message would otherwise be an older value.
func RetainedName(topic string) string { return topic + "\x00retained" }

func nameOf(m *message.Message, isRetained bool) string {
	if isRetained {
		return RetainedName(m.Destination.Name)
	}
	return m.Destination.Name
}

// Published records a message, or a retained copy, that a topic has added.
func (s *Succession) Published(m *message.Message, isRetained bool) {
	s.published.Add(&m.ID, nameOf(m, isRetained), recentRuns)
}

// WasHanded reports whether a topic's message has already been handed over. s may be nil.
func (s *Succession) WasHanded(m *message.Message) bool { return s != nil && s.handed.Has(m) }

// Admit records a message, or a retained copy, that is handed over. It reports whether that is new.
func (s *Succession) Admit(m *message.Message, isRetained bool) bool {
	s.Offered++
	has := func(name string) bool {
		return s.published.HasID(&m.ID, name) || s.handed.HasID(&m.ID, name)
	}
	name := nameOf(m, isRetained)
	if has(m.Destination.Name) || (isRetained && has(name)) {
		return false
	}
	if s.TakesCopies {
		s.handed.Add(&m.ID, name, copiedRuns)
	} else {
		s.handed.Add(&m.ID, name, recentRuns)
	}
	return true
}
