package record

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math/bits"
	"math/rand/v2"
	"reflect"
	"testing"

	"hopwire/internal/store"
	"hopwire/internal/store/storetest"
)

func TestBatchesComeBackAsTheyWere(t *testing.T) {
	var e BatchEncoder
	var fields uint64
	for seed := range uint64(4) {
		want := append(storetest.Batches(seed, 40), &store.Batch{}, &store.Batch{Ops: []store.Op{
			{Kind: store.PutMeta, Name: "empty is not nil", Value: []byte{}, NoExpiry: true},
			{Kind: store.PutJob, Job: &store.Job{Due: 3, ID: 4, Fired: 5,
				Message: storetest.Message(rand.New(rand.NewPCG(seed, 1)), false)}}}})
		got, err := DecodeBatches(nil, e.Encode(want))
		if err != nil || len(got) != len(want) {
			t.Fatalf("seed %d: %d of %d batches, %v", seed, len(got), len(want), err)
		}
		for i, b := range want {
			if got[i].Bytes != b.Bytes || len(got[i].Ops) != len(b.Ops) {
				t.Fatalf("seed %d: batch %d is %+v, want %+v", seed, i, got[i], b)
			}
			for j, op := range b.Ops {
				fields |= fieldsOf(&op)
				compareOps(t, got[i].Ops[j], op)
			}
		}
	}
	if n := reflect.TypeFor[store.Op]().NumField() - 1; bits.OnesCount64(fields) != n {
		t.Errorf("the encoding has the fields %b, but an operation has %d besides its kind", fields, n)
	}
}

func compareOps(t *testing.T, got, want store.Op) {
	t.Helper()
	if want.Job != nil && got.Job != nil {
		got.Message, want.Message = got.Job.Message, want.Job.Message
		got.Job, want.Job = new(*got.Job), new(*want.Job)
		got.Job.Message, want.Job.Message = nil, nil
	}
	if want.Message != nil && got.Message != nil {
		if err := storetest.SameMessage(got.Message, want.Message); err != nil {
			t.Fatal(err)
		}
		got.Message, want.Message = nil, nil
	}
	if g, w := got.Header, want.Header; g != nil && w != nil && g.ID == w.ID &&
		bytes.Equal(AppendHeader(nil, g), AppendHeader(nil, w)) && DefinitionOf(w).Matches(g) {
		got.Header, want.Header = nil, nil
	}
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got  %+v\nwant %+v", got, want)
	}
}

func TestAChangedOrShortenedBatchIsRefused(t *testing.T) {
	rec := new(BatchEncoder).Encode([]*store.Batch{{Ops: []store.Op{
		{Kind: store.DeleteMessage, Dest: 1, Seq: 2}}}})
	for i := range rec {
		changed := bytes.Clone(rec)
		changed[i] ^= 1
		for _, bad := range [][]byte{changed, rec[:i]} {
			if _, err := DecodeBatches(nil, bad); err == nil {
				t.Errorf("%x is accepted", bad)
			}
		}
	}
}

func FuzzDecodeBatches(f *testing.F) {
	for _, b := range storetest.Batches(1, 20) {
		if rec := new(BatchEncoder).Encode([]*store.Batch{b}); len(rec) < 2000 {
			f.Add(rec[:len(rec)-crc32.Size])
		}
	}
	f.Fuzz(func(t *testing.T, rec []byte) {
		list, err := DecodeBatches(nil,
			binary.LittleEndian.AppendUint32(bytes.Clone(rec), crc32.Checksum(rec, castagnoli)))
		if err != nil {
			return
		}
		if again, err := DecodeBatches(nil, new(BatchEncoder).Encode(list)); err != nil ||
			len(again) != len(list) {
			t.Errorf("%d batches came back as %d, %v", len(list), len(again), err)
		}
	})
}
