package message

import (
	"crypto/sha256"
	"encoding/binary"
)

// ReceiptKey is the identity of one arrival: 128 bits over message id, wire destination, original
// destination and generation. Two arrivals of one message have the same key when one is a resend
// of the other, and different keys when the message had been here before and came back.
type ReceiptKey [16]byte

// Receipt gives the key under which the broker self takes m, addressed to wire, as one that came
// with path: the generation is how often self is in the path.
func Receipt(m *Message, wire Destination, path []BrokerID, self BrokerID) ReceiptKey {
	return ReceiptAfter(m, wire, Visits(path, self))
}

// ReceiptAfter is Receipt at a broker where the message has been so many times before.
func ReceiptAfter(m *Message, wire Destination, visits int) ReceiptKey {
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
	return ReceiptKey(sum[:16])
}

// For gives the key of the arrival as one that is to go on to some brokers.
func (k ReceiptKey) For(targets []BrokerID) ReceiptKey {
	buf := append(make([]byte, 0, 256), k[:]...)
	for _, id := range targets {
		buf = append(append(buf, id...), 0)
	}
	sum := sha256.Sum256(buf)
	return ReceiptKey(sum[:16])
}

// WayBit is the highest bit of each Way.
const WayBit = 1 << 30

// Way tells apart arrivals with one key, of a message that is under way twice: by the brokers that
// they came over before the peer, and by what that is called.
func Way(before []BrokerID, peer string) uint32 {
	way := uint32(2166136261) // FNV-1a, with a 0 behind each name
	mix := func(name string) {
		for i := range len(name) {
			way = (way ^ uint32(name[i])) * 16777619
		}
		way *= 16777619
	}
	for _, id := range before {
		mix(string(id))
	}
	mix(peer)
	return way%WayBit | WayBit
}
