package audit

import (
	"crypto/sha256"
	"encoding/binary"

	"hopwire/internal/domain/message"
)

// IDSeries is the name under which a store keeps a destination's ids, in the place of a peer. A
// release that does not know it takes it for a peer that has expired, and deletes the records.
const IDSeries message.BrokerID = "(ids)"

// BytesPerID is the most memory that an id takes in a large table.
const BytesPerID = 40

// ID is an 86-bit hash of a destination and of the id that an application has given a message.
// Among 40 million remembered ids, a new one is mistaken for a repeat once in 10^18 sends.
type ID struct{ High, Low uint64 } // the last timeBits of Low are 0

// An entry has its time in the last bits, in ms since the epoch, which lasts until the year 2109.
const (
	timeBits = 42
	timeMask = 1<<timeBits - 1
)

// NewID returns the hash of an application's id in a destination. It is stored, and sent to peers.
func NewID(to message.Destination, id []byte) ID {
	buf := append(make([]byte, 0, 256), byte(to.Kind))
	buf = binary.AppendUvarint(buf, uint64(len(to.Name)))
	buf = append(buf, to.Name...)
	sum := sha256.Sum256(append(buf, id...))
	found, _ := ParseIDRecord(message.DedupKey(sum[:16]))
	return found
}

// Record returns the stored form of an id that has arrived at some time, in ms since the epoch.
func (id ID) Record(atMs int64) (key message.DedupKey) {
	e := id.at(atMs)
	binary.BigEndian.PutUint64(key[:8], e.high)
	binary.BigEndian.PutUint64(key[8:], e.low)
	return key
}

// ParseIDRecord is the reverse of ID.Record.
func ParseIDRecord(key message.DedupKey) (id ID, atMs int64) {
	e := idEntry{high: binary.BigEndian.Uint64(key[:8]), low: binary.BigEndian.Uint64(key[8:])}
	return e.id(), e.time()
}

// idEntry is an id with the time of its arrival.
type idEntry struct {
	high, low   uint64
	fingerprint Fingerprint
}

func (id ID) at(ms int64) idEntry {
	return idEntry{high: id.High, low: id.Low | uint64(min(max(ms, 0), timeMask))}
}
func (e idEntry) id() ID      { return ID{e.high, e.low &^ timeMask} }
func (e idEntry) time() int64 { return int64(e.low & timeMask) }

// IDs is the table of the ids that have arrived at one destination (duplicateWindow).
//
// It holds tens of millions, so it has no pointers for the collector to follow, and no step of it
// takes long. The entries are a queue in the order of time, and forgetting only moves its head. The
// index finds an entry's position in that queue.
type IDs struct {
	blocks     []idBlock // the first has the position head
	head, tail uint64    // positions of the oldest entry, and of the next one
	latest     int64     // the time of the newest entry
	next       uint64    // the number of the next record in the store
	sources    int       // the number of entries that have a source's fingerprint
	index      idIndex
	others     []*IDs // see Include
}

const idBlockEntries = 1024

type idBlock struct {
	entries []idEntry
	// firstRecord is above the numbers of all records of earlier blocks, and above none of this one.
	firstRecord uint64
	sources     int                         // its part of IDs.sources
	unstored    [idBlockEntries / 64]uint64 // a bit for each entry; see MarkUnstored
}

// NewIDs returns an empty table. seed is random, so nobody can choose ids that crowd the index.
func NewIDs(seed uint64) *IDs { return &IDs{next: 1, index: idIndex{multiplier: seed | 1}} }

// Len returns the number of entries. The table may be nil.
func (t *IDs) Len() int {
	if t == nil {
		return 0
	}
	return int(t.tail - t.head)
}

// Count returns the number of entries without those of sources. Each source has at least one other
// entry, so a limit of this number also limits the memory. The table may be nil.
func (t *IDs) Count() int {
	if t == nil {
		return 0
	}
	return t.Len() - t.sources
}

// countSource adds change to the source counts of the table and of the entry's block, if the entry
// at position stands for a source: a received message from which a consumer has derived a send.
// Call it with 1 when an entry is added or becomes a source, and with -1 before it is removed.
func (t *IDs) countSource(position uint64, change int) {
	if t.entry(position).fingerprint.IsSource() {
		t.blocks[position/idBlockEntries-t.head/idBlockEntries].sources += change
		t.sources += change
	}
}

func (t *IDs) entry(position uint64) *idEntry {
	block := position/idBlockEntries - t.head/idBlockEntries
	return &t.blocks[block].entries[position%idBlockEntries]
}

// Has reports whether an id has arrived after some time. The table may be nil.
func (t *IDs) Has(id ID, afterMs int64) bool { return t.find(id, afterMs) != nil }

func (t *IDs) find(id ID, afterMs int64) *idEntry {
	if t == nil {
		return nil
	}
	for position := range t.index.candidates(id, t.head, t.tail) {
		if e := t.entry(position); e.id() == id && e.time() > afterMs {
			return e
		}
	}
	for _, other := range t.others {
		if e := other.find(id, afterMs); e != nil {
			return e
		}
	}
	return nil
}

// Add remembers an id. One that is older than its predecessor is kept as long as that.
func (t *IDs) Add(id ID, f Fingerprint, atMs int64) {
	if t.tail%idBlockEntries == 0 {
		block := idBlock{firstRecord: t.next}
		if len(t.blocks) > 0 { // otherwise it grows, because most destinations have few ids
			block.entries = make([]idEntry, 0, idBlockEntries)
		}
		t.blocks = append(t.blocks, block)
	}
	t.latest = max(t.latest, atMs)
	last := &t.blocks[len(t.blocks)-1]
	e := id.at(t.latest)
	e.fingerprint = f
	last.entries = append(last.entries, e)
	t.countSource(t.tail, 1)
	t.tail++
	t.index.add(id, t.head, t.tail)
}

// NewRecord returns the number under which to store the newest id, or its fingerprint.
func (t *IDs) NewRecord() uint64 {
	t.next++
	return t.next - 1
}

// SkipRecords makes the numbers of all later records at least next.
func (t *IDs) SkipRecords(next uint64) { t.next = max(t.next, next) }

// Forget drops the ids that have arrived until some time. It returns the number below which the
// store's records are no longer needed.
func (t *IDs) Forget(untilMs int64) (needlessBelow uint64) {
	for t.head < t.tail {
		entries := t.blocks[0].entries
		if entries[len(entries)-1].time() > untilMs {
			break
		}
		t.sources -= t.blocks[0].sources
		t.blocks[0] = idBlock{}
		t.blocks = t.blocks[1:]
		t.head += idBlockEntries - t.head%idBlockEntries
	}
	if len(t.blocks) == 0 {
		*t = IDs{next: t.next, index: idIndex{multiplier: t.index.multiplier}}
		return t.next
	}
	for t.entry(t.head).time() <= untilMs {
		t.countSource(t.head, -1)
		t.head++
	}
	t.index.shrink(t.head, t.tail)
	return t.blocks[0].firstRecord
}
