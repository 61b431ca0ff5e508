package integrity

import (
	"bytes"
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// BoundsChecker recognizes a table by its first and last key, which the manifest records. Pebble
// itself checks only a table's length.
type BoundsChecker struct {
	options sstable.ReaderOptions
}

// NewBoundsChecker returns a BoundsChecker.
func NewBoundsChecker() *BoundsChecker {
	return &BoundsChecker{pebble.DefaultOptions().MakeReaderOptions()}
}

// Bounds returns the first and the last key of a table. A key that cannot be read is nil: damage is
// reported elsewhere.
func (e *BoundsChecker) Bounds(ctx context.Context, fs vfs.FS, path string) (lo,
	hi *pebble.InternalKey) {
	f, err := Open(fs, path)
	if err != nil {
		return nil, nil
	}
	readable, err := sstable.NewSimpleReadable(&checkedFile{f, path})
	if err != nil {
		_ = f.Close()
		return nil, nil
	}
	r, err := sstable.NewReader(ctx, readable, e.options)
	if err != nil {
		_ = readable.Close()
		return nil, nil
	}
	defer func() { _ = r.Close() }()
	m := merger{ctx: ctx}
	it, err := r.NewIter(sstable.NoTransforms, nil, nil, unresolvedBlobs)
	if err = errors.Join(err, m.addTombstones(r)); err != nil {
		return nil, nil
	}
	if kv := it.First(); kv != nil {
		k := kv.K.Clone()
		lo = &k
	}
	isFirst := it.Error() == nil // a table may hold nothing but range tombstones
	if kv := it.Last(); kv != nil {
		k := kv.K.Clone()
		hi = &k
	}
	isLast := it.Error() == nil
	_ = it.Close() // its error has been checked
	for _, t := range m.tombstones {
		if isFirst && (lo == nil || bytes.Compare(t.lo, lo.UserKey) <= 0) {
			lo = &pebble.InternalKey{UserKey: t.lo}
		}
		if isLast && (hi == nil || bytes.Compare(t.hi, hi.UserKey) > 0) {
			hi = &pebble.InternalKey{UserKey: t.hi}
		}
	}
	return lo, hi
}

// Mismatch reports whether a readable bound of a table differs from lo or hi in the manifest.
func (e *BoundsChecker) Mismatch(ctx context.Context, fs vfs.FS, path string,
	lo, hi pebble.InternalKey) bool {
	first, last := e.Bounds(ctx, fs, path)
	return first != nil && !sameBound(first, lo) || last != nil && !sameBound(last, hi)
}

// sameBound compares a table's bound with the manifest's. Sequence numbers are not compared for
// range tombstones.
func sameBound(k *pebble.InternalKey, listed pebble.InternalKey) bool {
	return bytes.Equal(k.UserKey, listed.UserKey) && (k.Trailer == 0 ||
		listed.Kind() == pebble.InternalKeyKindRangeDelete || k.Trailer == listed.Trailer)
}

// WrongTable describes a table for which Mismatch is true.
const WrongTable = "is the wrong table: its keys do not match the manifest"

// TableName returns the name of a table's file.
func TableName(t *pebble.SSTableInfo) string { return t.BackingSSTNum.String() + tableSuffix }
