package journal

import (
	"math"
	"strconv"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Names of the journal's metadata records. Both hold a decimal number.
const (
	// MetaNextID is a destination id that has never been used. It is written when a destination is
	// deleted, because the highest id may disappear with its header.
	MetaNextID = "nextDest"
	// MetaNextSequence is a broker sequence that no stored message has reached.
	MetaNextSequence = "nextSequence"
)

// brokerSequenceBlock is how far MetaNextSequence is set ahead.
const brokerSequenceBlock = 100_000

// MetaReader reads a store's metadata records at startup.
type MetaReader interface {
	// Meta returns nil for a record that does not exist.
	Meta(name string) ([]byte, error)
}

// ReadNextID reads MetaNextID, which is 0 in a new store.
func ReadNextID(st MetaReader) (store.DestID, error) {
	n, err := readNumber(st, MetaNextID)
	return store.DestID(n), err
}

// ReadNextSequence reads MetaNextSequence, which is 0 in a new store.
func ReadNextSequence(st MetaReader) (int64, error) {
	n, err := readNumber(st, MetaNextSequence)
	if err == nil && n > math.MaxInt64 {
		err = message.Errorf(message.Corrupt, "the store's %s record has the invalid value %d",
			MetaNextSequence, n)
	}
	return int64(n), err
}

func readNumber(st MetaReader, name string) (uint64, error) {
	text, err := st.Meta(name)
	if err != nil || text == nil {
		return 0, err
	}
	n, err := strconv.ParseUint(string(text), 10, 64)
	if err != nil {
		return 0, message.Errorf(message.Corrupt, "the store's %s record has the invalid value %q:"+
			" %w", name, text, err)
	}
	return n, nil
}

// PutNextID returns the change that sets MetaNextID.
func PutNextID(id store.DestID) store.Op {
	return store.Op{Kind: store.PutMeta, Name: MetaNextID,
		Value: strconv.AppendUint(nil, uint64(id), 10)}
}

// NextID returns the id that the next destination will get. All existing ones have lower ids.
func (j *Journal) NextID() store.DestID { return j.nextID }

// NewID allocates a destination id. Ids are never reused.
func (j *Journal) NewID() store.DestID {
	j.nextID++
	return j.nextID - 1
}

// SkipID records that the store uses an id.
func (j *Journal) SkipID(id store.DestID) { j.nextID = max(j.nextID, id+1) }

// DropDestination deletes everything that the store has under an id.
func (j *Journal) DropDestination(id store.DestID) {
	j.Add(store.Op{Kind: store.DropDestination, Dest: id})
	j.Add(PutNextID(j.nextID))
}

// reserveBrokerSequence makes the next run of the broker continue above sequence n.
func (j *Journal) reserveBrokerSequence(n int64) {
	if n >= j.sequenceLimit {
		j.sequenceLimit = n + brokerSequenceBlock
		j.PutMeta(MetaNextSequence, strconv.AppendInt(nil, j.sequenceLimit, 10))
	}
}
