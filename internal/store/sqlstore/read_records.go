package sqlstore

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// A scan of the records reads up to scanCount of them at a time, and stops adding at scanBytes.
const (
	scanCount = 2000
	scanBytes = 4 << 20
)

// EachRecord implements store.Store.
func (r *reader) EachRecord(f func(store.Record) error) error {
	sizes, err := read(r, func(ctx context.Context, conn Conn, last int64) ([]EntrySize, error) {
		return conn.Sizes(ctx, last, RecordEntry)
	})
	if err != nil {
		return err
	}
	slices.SortFunc(sizes, func(a, b EntrySize) int { return bytes.Compare(a.Name, b.Name) })
	for len(sizes) > 0 {
		var keys []string
		for total := int64(0); len(sizes) > 0 && len(keys) < scanCount && total < scanBytes; {
			keys = append(keys, string(sizes[0].Name))
			total += sizes[0].Bytes
			sizes = sizes[1:]
		}
		records, err := r.Records(keys)
		if err != nil {
			return err
		}
		for _, rec := range records {
			if err := f(rec); err != nil {
				return err
			}
		}
	}
	return nil
}

// Records implements store.Store.
func (r *reader) Records(keys []string) (found []store.Record, err error) {
	hashes := make([][]byte, len(keys))
	for i, key := range keys {
		hashes[i] = hash(key)
	}
	values, err := read(r, func(ctx context.Context, conn Conn, last int64) ([][]byte, error) {
		return conn.Values(ctx, last, RecordEntry, make([]int64, len(keys)), hashes)
	})
	for i, value := range values {
		if value == nil {
			continue
		}
		rec, err := record.DecodeKeyed(keys[i], value)
		if err != nil {
			rec = store.Record{Key: keys[i], Damage: corrupt(fmt.Sprintf("record %q", keys[i]), err)}
		}
		found = append(found, rec)
	}
	return found, err
}
