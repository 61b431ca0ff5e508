package disk

import (
	"bytes"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/store"
)

// A backlog grows at its end, so its tables need not lie over each other, and pebble need not
// write them again. But a table that has a header too, or the end of another backlog, spans all
// that lies between. So tables end at the borders of what comes in bulk, and at no others: a table
// for each of a thousand queues would cost more than it saves. A backlog right before
// records that keep changing (numbers of producers; headers, of bodies apart) is still written once
// more: pebble takes its tables along when it compacts those.

// bulkParts: what is a 32nd of all that is put comes in bulk.
const bulkParts = 32

// shelf is the records of one kind of one destination.
type shelf struct {
	kind byte
	dest store.DestID
}

// bulk finds the shelves that come in bulk, anew each time that so many bytes were put.
type bulk struct {
	windowBytes int64

	// These belong to Apply. sum is that of put.
	put map[shelf]int64
	sum int64

	mu      sync.Mutex
	borders [][]byte // ascending; len(borders) <= 2*bulkParts
	flushes int      // since they were found
}

// add counts bytes that are put to a shelf.
func (b *bulk) add(to shelf, size int) {
	if b.put == nil {
		b.put = map[shelf]int64{}
	}
	b.put[to] += int64(size)
	b.sum += int64(size)
}

// judge finds the borders when enough was put.
func (b *bulk) judge() {
	if b.sum < b.windowBytes {
		return
	}
	var borders [][]byte
	for s, size := range b.put {
		if size*bulkParts >= b.sum {
			borders = append(borders, destKey(nil, s.kind, s.dest), destKey(nil, s.kind, s.dest+1))
		}
	}
	slices.SortFunc(borders, bytes.Compare)
	b.put, b.sum = nil, 0
	b.mu.Lock()
	defer b.mu.Unlock()
	b.borders, b.flushes = borders, 0
}

// flushed forgets the borders when the memtables that may have the bulk are written: what trickles
// would leave small tables without end.
func (b *bulk) flushed(pebble.FlushInfo) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.flushes++; b.flushes >= memTables {
		b.borders = nil
	}
}

// tableEnd is a pebble.SpanPolicyFunc: the key before which a table ends that begins with first.
func (b *bulk) tableEnd(first []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, border := range b.borders {
		if bytes.Compare(border, first) > 0 {
			return pebble.SpanPolicy{}, border, nil
		}
	}
	return pebble.SpanPolicy{}, nil, nil
}
