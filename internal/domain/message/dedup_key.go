package message

import (
	"crypto/sha256"
	"encoding/binary"
)

// DedupKey identifies one arrival of a message at a broker. It is a 128-bit hash of the message id,
// the destination on the wire, the original destination and the generation, which is the number of
// earlier visits to this broker. A resend has the same key as the first arrival. A message that
// comes back by replay has a new one.
type DedupKey [16]byte

// NewDedupKey returns the key of m when it arrives at the broker self with the given path and wire
// destination.
func NewDedupKey(m *Message, wire Destination, path []BrokerID, self BrokerID) DedupKey {
	return DedupKeyAfter(m, wire, Visits(path, self))
}

// DedupKeyAfter is NewDedupKey for a known number of earlier visits.
func DedupKeyAfter(m *Message, wire Destination, visits int) DedupKey {
	buf := make([]byte, 0, 256)
	text := func(s string) {
		buf = binary.AppendUvarint(buf, uint64(len(s)))
		buf = append(buf, s...)
	}
	text(string(m.ID.Producer.Connection))
	buf = binary.AppendVarint(buf, m.ID.Producer.Session)
	buf = binary.AppendVarint(buf, m.ID.Producer.Value)
	buf = binary.AppendVarint(buf, m.ID.Sequence)
	text(m.ID.Text)
	buf = append(buf, byte(wire.Kind))
	text(wire.Name)
	buf = append(buf, byte(m.OriginalDestination.Kind))
	text(m.OriginalDestination.Name)
	buf = binary.AppendUvarint(buf, uint64(visits))
	sum := sha256.Sum256(buf)
	return DedupKey(sum[:16])
}

// ForTargets returns the key for relaying the same arrival to the given brokers.
func (k DedupKey) ForTargets(targets []BrokerID) DedupKey {
	buf := append(make([]byte, 0, 256), k[:]...)
	for _, id := range targets {
		buf = append(append(buf, id...), 0)
	}
	sum := sha256.Sum256(buf)
	return DedupKey(sum[:16])
}

// PathHashBit is the highest bit of a path hash, and is always set.
const PathHashBit = 1 << 30

// PathHash distinguishes multipath duplicates, which have the same DedupKey. It hashes the brokers
// that the message passed before the peer, and the peer's name.
func PathHash(before []BrokerID, peer string) uint32 {
	hash := uint32(2166136261) // FNV-1a, with a zero byte after each name
	mix := func(name string) {
		for i := range len(name) {
			hash = (hash ^ uint32(name[i])) * 16777619
		}
		hash *= 16777619
	}
	for _, id := range before {
		mix(string(id))
	}
	mix(peer)
	return hash%PathHashBit | PathHashBit
}
