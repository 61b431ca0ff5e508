package audit

import (
	"encoding/binary"
	"runtime"
	"testing"

	"hopwire/internal/domain/message"
)

func liveHeapBytes() int {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// The manual's bounds for a broker's memory rest on the two figures in this test.
func TestRecordsStopGrowingAQuarterAboveTheirLimit(t *testing.T) {
	const limit = 1 << 14
	const maxRecords = limit + limit/4 + 64
	const maxBytesPerRecord = 200
	empty := liveHeapBytes()
	r := NewRecords()
	r.RaiseLimit("p", limit)
	for n := range uint64(20 * limit) {
		var k message.DedupKey
		binary.LittleEndian.PutUint64(k[:], n)
		r.AddPending("p", k)
		r.Confirm(k)
		r.Prune("p")
		if r.Len() > maxRecords {
			t.Fatalf("records = %d after %d messages, want at most %d", r.Len(), n, maxRecords)
		}
	}
	if got := (liveHeapBytes() - empty) / maxRecords; got > maxBytesPerRecord {
		t.Errorf("memory = %d bytes for each record, want at most %d", got, maxBytesPerRecord)
	}
	runtime.KeepAlive(r)
}

// An application without a connection pool creates a producer for each message, and so fills the
// audit of each of its destinations.
func TestAProducerOfFewMessagesTakesLittleMemory(t *testing.T) {
	const producers, depth = 1 << 14, 10_000
	const maxBytesPerProducer = 350
	empty := liveHeapBytes()
	p := NewProducers(producers, depth)
	for i := range int64(producers) {
		for n := range int64(10) {
			p.Seen(message.MessageID{Producer: message.ProducerID{Value: i}, Sequence: n + 1}, false)
		}
	}
	if got := (liveHeapBytes() - empty) / producers; got > maxBytesPerProducer {
		t.Errorf("memory = %d bytes for each producer, want at most %d", got, maxBytesPerProducer)
	}
	runtime.KeepAlive(p)
}
