package storetest

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"hopwire/internal/store"
)

// recordKeys may hold any bytes, and one may extend another.
var recordKeys = []string{"a", "a/", "a/b", "B", "\x00\xff", "é"}

// recordOp puts, replaces or deletes a record. The record has a value, a message, both or neither.
func recordOp(r *rand.Rand) store.Op {
	op := store.Op{Kind: store.DeleteRecord, Name: recordKeys[r.IntN(len(recordKeys))]}
	if r.IntN(3) == 0 {
		return op
	}
	op.Kind = store.PutRecord
	if r.IntN(2) == 0 {
		op.Value = fmt.Append(nil, r.Uint32())
	}
	if r.IntN(2) == 0 {
		op.Message = Message(r, r.IntN(10) == 0)
	}
	return op
}

func (m *model) verifyRecords(s content) error {
	all, err := store.AllRecords(s)
	if err = m.compareRecords(all, err); err != nil {
		return err
	}
	if st, isStore := s.(store.Store); isStore { // a snapshot has no reads by key
		return m.compareRecords(st.Records(slices.Sorted(slices.Values(recordKeys))))
	}
	return nil
}

func (m *model) compareRecords(all []store.Record, err error) error {
	if err != nil || len(all) != len(m.keyed) {
		return fmt.Errorf("there are %d records, want %d: %w", len(all), len(m.keyed), err)
	}
	for i, key := range slices.Sorted(maps.Keys(m.keyed)) {
		got, want := all[i], m.keyed[key]
		if got.Key != key || !bytes.Equal(got.Value, want.Value) || got.Damage != nil ||
			(got.Message == nil) != (want.Message == nil) {
			return fmt.Errorf("record %d is %+v, want %+v", i, got, want)
		}
		if want.Message != nil {
			if err := SameMessage(got.Message, want.Message); err != nil {
				return fmt.Errorf("record %q: %w", key, err)
			}
		}
	}
	return nil
}
