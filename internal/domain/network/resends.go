package network

import (
	"cmp"

	"hopwire/internal/domain/message"
)

// Resends are sends of one connection, which its client may have sent to another broker before it
// failed over.
type Resends struct {
	User  string
	Sends []ClientSend
	// HaveIDs means that duplicateWindow would recognise each of the messages by a stored id.
	HaveIDs bool
	// MayBeTakenLate means that one of the sends is persistent and asks for no confirmation. A broker
	// that stops takes such a send until the connection has closed, even after it has left LastSends.
	MayBeTakenLate bool
}

// ProducerNumber is the part of a producer's id that tells the producers of one connection apart:
// the number of its session, and its own number.
type ProducerNumber [2]int64

// NumberOf returns the ProducerNumber of a producer.
func NumberOf(p message.ProducerID) ProducerNumber { return ProducerNumber{p.Session, p.Value} }

// Compare orders the numbers as clients assign them within a session, and to new sessions.
func (n ProducerNumber) Compare(other ProducerNumber) int {
	return cmp.Or(cmp.Compare(n[0], other[0]), cmp.Compare(n[1], other[1]))
}

// LastSends says how far a client's connection has got on a broker that stops. It is sent as JSON.
type LastSends struct {
	Connection message.ConnectionID `json:"connection"`
	// Highest is the highest number of a producer that the client has opened on that broker.
	Highest ProducerNumber `json:"highest"`
	// Open has those of the open producers whose last message the broker knows.
	Open []LastSend `json:"open,omitempty"`
}

// LastSend is the highest sequence number that a producer has used.
type LastSend struct {
	Producer ProducerNumber `json:"producer"`
	Sequence int64          `json:"sequence"`
}

// Excludes reports whether the broker has certainly not received a message.
func (l *LastSends) Excludes(id message.MessageID) bool {
	if id.Producer.Connection != l.Connection {
		return false
	}
	number := NumberOf(id.Producer)
	for _, last := range l.Open {
		if last.Producer == number {
			return id.Sequence > last.Sequence
		}
	}
	return number.Compare(l.Highest) > 0
}
