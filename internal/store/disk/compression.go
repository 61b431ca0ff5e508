package disk

import (
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/klauspost/compress/s2"
)

// Pebble compresses each block, and discards the result if it saves little. Bodies that are
// encrypted or already compressed never gain, so flushes stop trying while only those arrive.

const (
	sampleEvery = 256 << 10 // bytes of bodies between two samples
	sampleBytes = 2 << 10
)

// tablesOnly compresses the records in tables, but not the bodies in blob files.
var tablesOnly = func() *sstable.CompressionProfile {
	p := *sstable.SnappyCompression
	p.ValueBlocks = sstable.NoCompression.ValueBlocks
	return &p
}()

// bodySampler finds out whether recent bodies compress.
type bodySampler struct {
	unsampled      int          // bytes since the last sample; only Apply uses it
	incompressible atomic.Int64 // bytes since the last sample that did compress
}

func (b *bodySampler) add(body []byte) {
	b.unsampled += len(body)
	if b.unsampled < sampleEvery {
		return
	}
	sample := body[len(body)/2:] // a header at the start may be text
	sample = sample[:min(len(sample), sampleBytes)]
	if s2.EstimateBlockSize(sample) > 0 {
		b.incompressible.Store(0)
	} else {
		b.incompressible.Add(int64(b.unsampled))
	}
	b.unsampled = 0
}

// flushCompression is called by pebble for each file of level 0.
func (s *Store) flushCompression() *sstable.CompressionProfile {
	if s.sampler.incompressible.Load() > memTables*s.opts.MemTableBytes { // all that is unflushed
		return tablesOnly
	}
	return sstable.SnappyCompression
}
