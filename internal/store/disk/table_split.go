package disk

import (
	"bytes"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
)

// A backlog grows only at its end, so its tables need not overlap and pebble need not rewrite them.
// But a table that also holds a header, or the end of another backlog, spans all keys in between.
// So tables are split at the borders of the key prefixes that receive bulk writes. They are split
// nowhere else: one table for each of a thousand queues would cost more than it saves.
//
// A backlog that directly precedes frequently changed records (producer windows) is still rewritten
// once, because pebble compacts its tables along with those. Separate bodies need no borders,
// because they are in blob files (blob.go).

// minLongSeries is the number of records from which a series of dedup records has borders, however
// few bytes it gets. The ids of a duplicateWindow can be that many, and so can a peer's records for
// a topic with durable subscriptions.
const minLongSeries = 1 << 15

// series identifies the dedup records of one destination and peer.
type series struct {
	dest store.DestID
	peer message.BrokerID
}

// borders returns keys around the series and in its middle. Records are put at its end and dropped
// at its start, and a table that has both would span all others.
func (s series) borders(p *peerDedup) [][]byte {
	return [][]byte{keys.Dedup(nil, s.dest, s.peer, 0),
		keys.Dedup(nil, s.dest, s.peer, p.low+(p.next-p.low)/2),
		keys.PastPeer(keys.KindDedup, s.dest, s.peer)}
}

// bulkShare defines bulk writes: a key prefix that receives at least 1/bulkShare of all bytes.
const bulkShare = 32

// keyPrefix identifies the records of one kind in one priority band of a destination, or in the
// whole destination if band is 0.
type keyPrefix struct {
	kind byte
	dest store.DestID
	band int
}

// borders returns the first key of the prefix and a key above its last.
func (p keyPrefix) borders() (from, to []byte) {
	if p.kind == keys.KindJob { // all destinations share one ascending sequence of ids
		return []byte{p.kind}, []byte{p.kind + 1}
	}
	if p.band == 0 {
		return keys.Dest(nil, p.kind, p.dest), keys.Dest(nil, p.kind, p.dest+1)
	}
	return keys.Seq(nil, p.kind, p.dest, store.Seq(message.BandStart(p.band))),
		keys.Seq(nil, p.kind, p.dest, store.Seq(message.BandStart(p.band+1)))
}

// tableSplitter chooses the keys at which tables end. It chooses again after every windowBytes of
// writes.
type tableSplitter struct {
	windowBytes int64

	// Only Apply uses these. sum is the total of put.
	put  map[keyPrefix]int64
	sum  int64
	long map[series]*peerDedup // at most bulkShare of those that have got records

	mu      sync.Mutex
	borders [][]byte // ascending; len(borders) <= 5*bulkShare
	flushes int      // since the borders were chosen
}

// bandOf returns the band of a keyPrefix, given the size of the destination's backlog. Each
// priority band of a backlog grows at its own end. Messages that are consumed as they arrive are
// not worth ten tables for each flush.
func (b *tableSplitter) bandOf(seq store.Seq, backlogBytes int64) int {
	if backlogBytes < b.windowBytes {
		return 0
	}
	return seq.Band()
}

// add counts bytes that are written under a prefix.
func (b *tableSplitter) add(to keyPrefix, size int) {
	if b.put == nil {
		b.put = map[keyPrefix]int64{}
	}
	b.put[to] += int64(size)
	b.sum += int64(size)
}

// addRecord notes that a series has got a record.
func (b *tableSplitter) addRecord(s series, p *peerDedup) {
	// A sample is enough to find the busy ones.
	const sampleRecords = 256
	if p.next%sampleRecords != 0 || p.next-p.low < minLongSeries || len(b.long) == bulkShare {
		return
	}
	if b.long == nil {
		b.long = map[series]*peerDedup{}
	}
	b.long[s] = p
}

// updateBorders chooses new borders if a full window has been written.
func (b *tableSplitter) updateBorders() {
	if b.sum < b.windowBytes {
		return
	}
	var borders [][]byte
	for s, size := range b.put {
		if size*bulkShare >= b.sum {
			from, to := s.borders()
			borders = append(borders, from, to)
		}
	}
	for s, p := range b.long {
		borders = append(borders, s.borders(p)...)
	}
	slices.SortFunc(borders, bytes.Compare)
	b.long = nil
	b.put, b.sum = nil, 0
	b.mu.Lock()
	defer b.mu.Unlock()
	b.borders, b.flushes = borders, 0
}

// flushed drops the borders once every memtable that may hold the bulk writes has been flushed.
// Otherwise a trickle of writes would keep creating tiny tables.
func (b *tableSplitter) flushed(pebble.FlushInfo) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.flushes++; b.flushes >= memTables {
		b.borders = nil
	}
}

// tableEnd returns the key before which a table that starts at first must end, or nil.
func (b *tableSplitter) tableEnd(first []byte) []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, border := range b.borders {
		if bytes.Compare(border, first) > 0 {
			return border
		}
	}
	return nil
}
