package disk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/store"
	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/disk/keys"
)

// A body that is not inline goes into one of pebble's blob files, and its table holds only a
// reference. Compactions move the references, so the body is written twice: to the write-ahead log,
// and by the flush. A blob file is deleted with the last table that refers to it.
//
// Ingesting a body as a table would write it only once, but is less safe:
//
//   - The body is not atomic with its message's records, so a power cut can leave a key that is
//     used again. Ingesting those records too would flush the memtable for each message.
//   - Only the manifest has the table's sequence number, which may be above that of unflushed
//     writes. Repair must put tables and logs in order without the manifest.
//   - An ingested table cannot refer to a blob file, so a damaged body would stall compactions.
//
// Files of our own for bodies would have the same risks, and need a second sync for each send. That
// doubles a waiting sender's rate only for bodies of about a megabyte or more.
//
// Pebble can rewrite a single blob file that is partly garbage. That is switched off, because in
// version 2.1 it panics after a read error. The store has compactions do it instead (rewriteBlobs).

// A compaction copies the bodies to new blob files once its tables refer to more than
// maxBlobsOfTable. That bounds the manifest when thousands of queues have a backlog.
const maxBlobsOfTable = 1000

// firstBlobKey is the start of the keys whose values go into blob files.
var firstBlobKey = []byte{keys.KindBody}

// spanPolicy is a pebble.SpanPolicyFunc. It keeps all values but bodies in the tables, because a
// repair could not tell which key they belong to.
func (s *Store) spanPolicy(first []byte) (_ pebble.SpanPolicy, end []byte, _ error) {
	if bytes.Compare(first, firstBlobKey) >= 0 {
		return pebble.SpanPolicy{}, nil, nil
	}
	if end = s.splitter.tableEnd(first); end == nil {
		end = firstBlobKey
	}
	return pebble.SpanPolicy{ValueStoragePolicy: pebble.ValueStorageLowReadLatency}, end, nil
}

// blobPolicy is called by pebble for each flush and compaction.
func (s *Store) blobPolicy() pebble.ValueSeparationPolicy {
	p := pebble.ValueSeparationPolicy{Enabled: true, MinimumSize: 1, TargetGarbageRatio: 1}
	switch {
	case s.fs.Damaged.AnyBlob(): // a compaction that copies bodies would fail again and again
		p.MaxBlobReferenceDepth = math.MaxInt32
	case s.rewritesBlobs.Load():
		p.MaxBlobReferenceDepth = 0
	default:
		p.MaxBlobReferenceDepth = maxBlobsOfTable
	}
	return p
}

// mayHaveBlobs reports whether the store has ever held a body for a blob file.
func (a *applier) mayHaveBlobs() bool { return max(a.s.format, a.format) >= formatBlobs }

// setBlobValue sets a.key, which is that of a body or a piece. The value is the key, then the
// properties, then the content.
func (a *applier) setBlobValue(properties, content []byte) {
	a.requireFormat(formatBlobs)
	a.s.sampler.add(content)
	rec := a.b.SetDeferred(len(a.key), len(a.key)+len(properties)+len(content))
	copy(rec.Key, a.key)
	n := copy(rec.Value, a.key)
	n += copy(rec.Value[n:], properties)
	copy(rec.Value[n:], content)
	_ = rec.Finish()
}

// viewBody is viewValue for the body or piece with this key, in any format.
func (s *Store) viewBody(from pebble.Reader, key []byte, use func([]byte)) (found bool, err error) {
	found, err = viewValue(from, key, key, use)
	if !found && err == nil {
		found, err = viewValue(from, keys.Old(key), nil, use)
	}
	if errors.As(err, new(*integrity.BlobError)) {
		err = s.onBlobDamage(err)
	}
	if err != nil {
		return false, s.readError(err)
	}
	return found, nil
}

// copyBody returns a copy of the body or piece with this key, or nil if there is none.
func (s *Store) copyBody(from pebble.Reader, key []byte) (body []byte, err error) {
	found, err := s.viewBody(from, key, func(value []byte) { body = exactCopy(value) })
	if !found {
		return nil, err
	}
	return body, nil
}

// body returns the separate body of a message, or nil if there is none. The bodies of a page mostly
// follow each other, so an iterator finds them several times faster than single reads.
func (p *pager) body(id store.DestID, seq store.Seq) (body []byte, err error) {
	// The limit keeps the search for a missing key from crossing the tombstones that follow.
	limit := keys.Seq(nil, keys.KindBody, id, seq+1)
	key := keys.Seq(nil, keys.KindBody, id, seq)
	if p.bodies == nil {
		p.bodies, err = p.snap.NewIter(&pebble.IterOptions{LowerBound: key,
			UpperBound: keys.Dest(nil, keys.KindBody, id+1)})
		if err != nil {
			return nil, p.s.readError(err)
		}
	}
	var state pebble.IterValidityState
	if p.bodies.Valid() && keys.SeqOf(p.bodies.Key()) == seq-1 {
		state = p.bodies.NextWithLimit(limit)
	} else {
		state = p.bodies.SeekGEWithLimit(key, limit)
	}
	if state == pebble.IterValid {
		value, err := p.bodies.ValueAndErr()
		if err == nil && bytes.HasPrefix(value, key) {
			return exactCopy(value[len(key):]), nil
		}
	}
	// It belongs to another topic log, has an older format, or is damaged.
	return p.s.copyBody(p.snap, key)
}

// onBlobDamage reports an integrity.BlobError, and returns it as pebble would for a table.
func (s *Store) onBlobDamage(err error) error {
	bad := new(integrity.BlobError)
	errors.As(err, &bad)
	err = fmt.Errorf("%s: %w", bad.Error(), pebble.ErrCorruption)
	s.fs.Damaged.Add(bad.Name)
	s.warnThrottled(damageWarning, text(bad.Error()))
	if s.opts.OnDamage != nil {
		s.opts.OnDamage(s.corrupt("the blob file "+bad.Name, err))
	}
	return err
}

// blobGarbage returns the bytes that rewriteBlobs would free.
func (s *Store) blobGarbage(m *pebble.Metrics) int64 {
	b := &m.BlobFiles
	if b.ReferencedValueSize >= b.ValueSize || s.fs.Damaged.AnyBlob() {
		return 0
	}
	referenced := float64(b.ReferencedValueSize) / float64(b.ValueSize) // both before compression
	return int64(float64(b.LiveSize) * (1 - referenced))
}

// liveFileBytes returns the size of the current tables and blob files.
func liveFileBytes(m *pebble.Metrics) int64 {
	return m.Total().TablesSize + int64(m.BlobFiles.LiveSize)
}

// rewriteBlobs copies all bodies to new blob files, which frees the files that a few old messages
// have kept. On a nearly full disk it works in steps, each of which frees space for the next.
func (s *Store) rewriteBlobs(ctx context.Context) error {
	levels, err := s.db.SSTables()
	if err != nil {
		return err
	}
	tables := slices.DeleteFunc(slices.Concat(levels...), func(t pebble.SSTableInfo) bool {
		return len(t.GetBlobReferenceFiles()) == 0
	})
	m := s.db.Metrics()
	meanBytes := 1 + (int64(m.BlobFiles.LiveSize)-s.blobGarbage(m))/int64(max(1, len(tables)))
	s.rewritesBlobs.Store(true)
	defer s.rewritesBlobs.Store(false)
	for len(tables) > 0 && err == nil {
		n := int64(len(tables))
		if free := s.space.MeasureFree(); free >= 0 {
			n = max(1, min(n, free/2/meanBytes))
		}
		err = s.rewriteTables(ctx, tables[:n])
		tables = tables[n:]
	}
	return err
}

// rewriteTables compacts some tables with bodies. Pebble compacts a table of the lowest level only
// along with newer writes, so each gets a tombstone on both sides of its first key.
func (s *Store) rewriteTables(ctx context.Context, tables []pebble.SSTableInfo) error {
	b := s.db.NewBatch()
	var deleted [][]byte
	for i := range tables {
		first := tables[i].Smallest.UserKey
		// No body or piece has a key of these lengths.
		below := first[:min(len(first), keys.SeqSize-1)]
		above := make([]byte, keys.PieceSize+1)
		copy(above, first)
		deleted = append(deleted, below, above)
	}
	for _, key := range deleted {
		_ = b.Delete(key, nil) // cannot fail on a batch that is not indexed
	}
	s.applyMu.Lock()
	err := s.applyInBackground(ctx, b)
	s.applyMu.Unlock()
	if err != nil {
		return err // pebble may still be using the batch
	}
	_ = b.Close() // only frees memory
	return s.db.Compact(ctx, slices.MinFunc(deleted, bytes.Compare),
		slices.MaxFunc(deleted, bytes.Compare), false)
}
