package sqlstore

import (
	"crypto/sha256"
	"encoding/binary"

	"hopwire/internal/base/stepwise"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// Kind says what a row of hopwire_entry holds. The values are stored.
type Kind int16

// The kinds of entries.
const (
	HeaderEntry     Kind = 1
	DefinitionEntry Kind = 2 // of a subscription
	PeerEntry       Kind = 3 // the numbers of a peer's duplicate-detection records; see peerState
	WindowEntry     Kind = 4 // a producer's window
	MetaEntry       Kind = 5
	RecordEntry     Kind = 6 // a store.Record
	JobTotalEntry   Kind = 7
	StagedEntry     Kind = 8 // of a write in parts; see parts.go
)

// entryKey identifies a row of hopwire_entry.
type entryKey struct {
	dest store.DestID
	kind Kind
	name string
}

// Entry is a row of hopwire_entry.
type Entry struct {
	Dest        int64
	Kind        Kind
	Name, Value []byte
}

func hash(name string) []byte {
	sum := sha256.Sum256([]byte(name))
	return sum[:]
}

// producerName returns the name of a window's entry: the session, the value and the connection.
func producerName(p message.ProducerID) string {
	b := binary.BigEndian.AppendUint64(nil, uint64(p.Session))
	return string(binary.BigEndian.AppendUint64(b, uint64(p.Value))) + string(p.Connection)
}

func parseProducer(name string) (message.ProducerID, error) {
	if len(name) < 16 {
		return message.ProducerID{}, record.ErrMalformed
	}
	b := []byte(name)
	return message.ProducerID{Session: int64(binary.BigEndian.Uint64(b)),
		Value: int64(binary.BigEndian.Uint64(b[8:])), Connection: message.ConnectionID(b[16:])}, nil
}

// destinationName returns the name under which the jobs of a destination are kept.
func destinationName(d message.Destination) string {
	return string([]byte{byte(d.Kind)}) + d.Name
}

// appendBody completes the record of a message.
func appendBody(rec []byte, m *message.Message) []byte {
	return stepwise.Append(stepwise.Append(rec, m.Properties), m.Content)
}

// emptySize is the size of a message without a body.
var emptySize = (&message.Message{}).Size()

// sizeOf returns the column size of a message. It is never more than its Size after a read.
func sizeOf(m *message.Message) int64 { return emptySize + int64(len(m.Properties)+len(m.Content)) }
