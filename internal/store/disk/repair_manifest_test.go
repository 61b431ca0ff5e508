package disk_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/repair"
	"hopwire/test/kit/need"
)

// With a damaged manifest, a repair uses all tables and logs, loses none of their records, and
// reports this.
func TestARepairNeedsNoManifest(t *testing.T) {
	need.Slow(t)
	need.Long(t)
	t.Parallel()
	cut := func(n int) func([]byte) []byte { return func(b []byte) []byte { return b[:n] } }
	for _, c := range []struct {
		name, file  string
		change      func(b []byte) []byte // nil to remove it
		least, most int                   // messages that are left of 400
	}{
		{"a list that is cut", "MANIFEST-*", cut(60), 400, 400},
		{"a list that is cut earlier", "MANIFEST-*", cut(44), 400, 400},
		{"an empty list", "MANIFEST-*", cut(0), 400, 400},
		{"a list of zeros", "MANIFEST-*", func(b []byte) []byte { clear(b); return b }, 400, 400},
		{"no list", "MANIFEST-*", nil, 400, 400},
		{"no table", "*.sst", nil, 300, 399},
	} {
		dir := killed(t, 300)
		change(t, inDB(t, dir, c.file), c.change)
		r, err := repair.Run(t.Context(), repair.Options{Dir: dir})
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		n, err := countIn(t, dir)
		if err != nil || n < c.least || n > c.most || r.Kept == "" ||
			!strings.Contains(strings.Join(r.Others, "\n"), "the manifest is incomplete") {
			t.Errorf("%s: %d messages, %v; %+v", c.name, n, err, r)
		}
		// A newer header may be lost: no sequence is reused, and no message counts as new.
		h := headersOf(t, dir)
		if len(h) != 1 || h[0].Reserved <= 1<<20 || h[0].DeliveredBelow != h[0].Reserved ||
			!r.Destinations[0].Made {
			t.Errorf("%s: the headers are %+v, told as %+v", c.name, h, r.Destinations)
		}
		if again, err := repair.Run(t.Context(), repair.Options{Dir: dir}); err != nil ||
			again.Kept != "" {
			t.Errorf("%s: again: %+v, %v", c.name, again, err)
		}
	}
}

// A table of the wrong length does not make the manifest unusable. Only its missing records are
// lost, and they are counted.
func TestATableOfAnotherLengthIsReadAsFarAsItGoes(t *testing.T) {
	need.Long(t)
	for _, c := range []struct {
		name        string
		change      func(b []byte) []byte
		least, most int // messages that are left of 400
	}{
		{"more behind it", func(b []byte) []byte { return append(b, make([]byte, 1000)...) }, 400, 400},
		{"half of it", func(b []byte) []byte { return b[:len(b)/2] }, 300, 399},
		{"a byte less", func(b []byte) []byte { return b[:len(b)-1] }, 400, 400},
		{"nothing", func([]byte) []byte { return nil }, 300, 300},
	} {
		dir := killed(t, 300)
		change(t, inDB(t, dir, "*.sst"), c.change)
		if n, err := countIn(t, dir); message.KindOf(err) != message.Corrupt {
			t.Errorf("%s: %d messages, %v", c.name, n, err)
		}
		r, err := repair.Run(t.Context(), repair.Options{Dir: dir})
		if err != nil || len(r.Destinations) != 1 {
			t.Errorf("%s: %+v, %v", c.name, r, err)
			continue
		}
		n, err := countIn(t, dir)
		if err != nil || n < c.least || n > c.most || r.Destinations[0].Lost != int64(400-n) ||
			r.Destinations[0].Made || r.Cut != (n < 400) ||
			!strings.Contains(strings.Join(r.Others, "\n"), "object size mismatch") {
			t.Errorf("%s: %d messages, %v; %+v", c.name, n, err, r)
		}
	}
}

// headersOf returns the headers of a store.
func headersOf(t *testing.T, dir string) []store.Header {
	t.Helper()
	s, err := disk.Open(context.Background(), disk.Options{Dir: dir, NoWait: true})
	if err != nil {
		t.Fatal(err)
	}
	h, err := s.Headers()
	if err = errors.Join(err, s.Close()); err != nil {
		t.Fatal(err)
	}
	return h
}

// A damaged block loses only its own records, even if the table below it is damaged too.
func TestASecondDamagedBlockLosesOnlyItsOwnRecords(t *testing.T) {
	f := newTestStore(t)
	named := func(m *message.Message) {
		m.Destination = message.Destination{Kind: message.Queue, Name: "d"}
		m.Content = noise(500)
	}
	h := header(1, message.Queue, 3001, 1000)
	f.apply(append(puts(1, 1, 1001, 1, named), h))
	f.settleAndHold()
	large := inDB(t, f.dir, "*.sst")
	f.apply(append(puts(1, 1001, 1003, 1, named), h,
		store.Op{Kind: store.PutMeta, Name: "nextDest", Value: []byte("2")},
		store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: 1},
		store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: 1000}))
	f.close()
	small := inDB(t, f.dir, "*.sst")
	change(t, small, func(b []byte) []byte { b[30] ^= 0x55; return b })
	change(t, large, func(b []byte) []byte { b[len(b)/10] ^= 0x55; return b })
	r, err := repair.Run(t.Context(), repair.Options{Dir: f.dir})
	if err != nil {
		t.Fatal(err)
	}
	n, err := countIn(t, f.dir)
	if err != nil || n < 960 || n > 999 || len(r.Destinations) != 1 || !r.Destinations[0].More &&
		!r.Destinations[0].Made {
		t.Errorf("%d messages, %v, told as %+v", n, err, r)
	}
	if report := strings.Join(r.Others, "\n"); strings.Contains(report, "receipts") {
		t.Errorf("a store that never had a peer may have lost receipts: %s", report)
	}
}

// A malformed header is dropped, and the report says what it belonged to.
func TestARepairDropsMalformedHeaders(t *testing.T) {
	f := newTestStore(t)
	f.apply(append(puts(1, 1, 101, 1, nil), header(1, message.Queue, 3001, 100)))
	f.apply(append(puts(2, 1, 11, 1, nil), header(2, message.Queue, 3001, 10)))
	f.settleAndHold() // one table, whose middle has messages of the first queue
	if err := errors.Join(disk.SetHeader(f.s, 2, []byte("senseless")),
		disk.SetHeader(f.s, 8, []byte("of no messages")),
		disk.SetRaw(f.s, 'h', 7, 7, []byte("of a key that is too long"))); err != nil {
		t.Fatal(err)
	}
	f.close()
	change(t, inDB(t, f.dir, "*.sst"), func(b []byte) []byte { b[len(b)/2] ^= 0x55; return b })
	r, err := repair.Run(t.Context(), repair.Options{Dir: f.dir})
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headersOf(t, f.dir) {
		if h.ID != 1 {
			t.Errorf("%+v is left; told as %+v", h, r)
		}
	}
	if r.Dropped != 10 || !strings.Contains(strings.Join(r.Others, "\n"), ", not copied: 10") {
		t.Errorf("told as %+v", r)
	}
}

// A subscription's definition is written once. A damaged block of a newer table that spans its key
// loses neither the definition nor the subscription.
func TestADamagedBlockHidesNoDefinition(t *testing.T) {
	f := newTestStore(t)
	topic := message.Destination{Kind: message.Topic, Name: "t"}
	log := puts(2, 1, 401, 1, func(m *message.Message) { m.Destination = topic })
	refs := func(id store.DestID, from, to store.Seq) (ops []store.Op) {
		for seq := from; seq < to; seq++ {
			ops = append(ops, store.Op{Kind: store.PutReference, Dest: id, Seq: seq, Source: 2})
		}
		return ops
	}
	h := func(id store.DestID, count int64, client string) store.Op {
		out := &store.Header{ID: id, Destination: topic, Head: 1, Reserved: 3001, Count: count}
		if client != "" {
			out.Subscription = &store.Subscription{ClientID: client, Name: "n"}
		}
		return store.Op{Kind: store.PutHeader, Header: out}
	}
	f.apply(slices.Concat([]store.Op{h(2, 0, ""), h(3, 400, "c")}, log, refs(3, 1, 401)))
	f.settleAndHold()
	f.apply(slices.Concat([]store.Op{h(2, 0, ""), h(3, 401, "c"), h(5, 1, "d")},
		puts(2, 1001, 1002, 1, func(m *message.Message) { m.Destination = topic }),
		refs(3, 1001, 1002), refs(5, 1001, 1002)))
	f.close()
	change(t, inDB(t, f.dir, "*.sst"), func(b []byte) []byte { b[30] ^= 0x55; return b })
	if _, err := repair.Run(t.Context(), repair.Options{Dir: f.dir}); err != nil {
		t.Fatal(err)
	}
	s, err := disk.Open(context.Background(), disk.Options{Dir: f.dir, NoWait: true})
	if err != nil {
		t.Fatal(err)
	}
	after := contentsOf(t, s)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if n := len(after.messages[3]); n < 400 {
		t.Errorf("the subscription has %d of 400 messages; its header: %+v", n, after.headers[3])
	}
}

// Messages that reappear must not mask lost ones, so the report says that more may be lost.
func TestARepairReportsMessagesThatMayReappear(t *testing.T) {
	f := newTestStore(t)
	named := func(m *message.Message) {
		m.Destination = message.Destination{Kind: message.Queue, Name: "d"}
	}
	f.apply(append(puts(1, 1, 501, 1, named), header(1, message.Queue, 3001, 500)))
	f.settleAndHold()
	f.apply(append(puts(1, 1001, 1003, 1, named), store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: 1},
		store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: 500}))
	small := inDB(t, f.dir, "*.sst")
	f.apply([]store.Op{header(1, message.Queue, 3001, 500)}) // 500 - 2 + 2
	f.close()
	change(t, small, func(b []byte) []byte { b[30] ^= 0x55; return b })
	r, err := repair.Run(t.Context(), repair.Options{Dir: f.dir})
	if err != nil || len(r.Destinations) != 1 || !r.Destinations[0].More {
		t.Errorf("%+v, %v", r, err)
	}
}

// A table that was flushed during a snapshot has two versions of a key. The older value is in a
// value block, which cannot be located if the table's tail is damaged.
func TestARepairReadsTablesOfTwoRecordsOfAKey(t *testing.T) {
	need.Long(t)
	for _, more := range []int{0, 3000} {
		f := newTestStore(t)
		headers := func(count int) (ops []store.Op) {
			for id := range more + 1 {
				h := store.Header{ID: store.DestID(id + 1), Reserved: 3001, Count: int64(count),
					Destination: message.Destination{Kind: message.Queue, Name: fmt.Sprintf("d%d", id+1)}}
				ops = append(ops, store.Op{Kind: store.PutHeader, Header: &h})
			}
			return ops
		}
		put := func(ops []store.Op) {
			if err := f.s.Apply([]*store.Batch{{Ops: ops}}); err != nil {
				t.Fatal(err)
			}
		}
		named := func(m *message.Message) {
			m.Destination = message.Destination{Kind: message.Queue, Name: "d1"}
		}
		put(append(headers(0), puts(1, 1, 400, 1, named)...))
		snap := disk.Snapshot(f.s)
		put(append(headers(1), header(1, message.Queue, 3001, 400), puts(1, 400, 401, 1, named)[0]))
		if err := disk.Flush(f.s); err != nil {
			t.Fatal(err)
		}
		if err := snap.Close(); err != nil {
			t.Fatal(err)
		}
		name := inDB(t, f.dir, "*.sst")
		f.close()
		for _, at := range []int{30, -1} { // a block, and what leads to all
			dir := snapshot(t, f.dir)
			change(t, filepath.Join(dir, "db", filepath.Base(name)), func(b []byte) []byte {
				b[(at+len(b))%len(b)] ^= 0x55
				return b
			})
			r, err := repair.Run(t.Context(), repair.Options{Dir: dir})
			n, no := countIn(t, dir)
			if err != nil || no != nil || n < 300 || at < 0 && n != 400 {
				t.Errorf("%d more, byte %d: %d messages, %v, %v; %+v", more, at, n, err, no, r.Others)
			}
		}
	}
}

// A directory that has lost all tables and logs is not repaired into an empty store, which would be
// a silent loss.
func TestRemainsOfAStoreDoNotOpenAsAnEmptyOne(t *testing.T) {
	need.Long(t)
	for _, left := range []string{"known", "marker.*", "OPTIONS-*", "MANIFEST-*"} {
		dir := killed(t, 300)
		keep := inDB(t, dir, left)
		entries, err := os.ReadDir(filepath.Dir(keep))
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if e.Name() != filepath.Base(keep) {
				change(t, filepath.Join(filepath.Dir(keep), e.Name()), nil)
			}
		}
		if _, err := countIn(t, dir); message.KindOf(err) != message.Corrupt {
			t.Errorf("%s alone: a start gives %v", left, err)
		}
		r, err := repair.Run(t.Context(), repair.Options{Dir: dir})
		if message.KindOf(err) != message.Corrupt || r.Kept != "" {
			t.Errorf("%s alone: %+v, %v", left, r, err)
		}
		if _, err := os.Stat(keep); err != nil {
			t.Error(err)
		}
	}
}

// A repair handles the damage that Open refuses, and keeps the writes before and after it.
func TestARepairRecoversDamagedLogsAndManifests(t *testing.T) {
	need.Slow(t)
	need.Long(t)
	t.Parallel()
	flip := func(at int, by byte) func(b []byte) []byte {
		return func(b []byte) []byte { b[disk.ChunkBytes(b)*at/1000] ^= by; return b }
	}
	zero := func(b []byte) []byte {
		clear(b[disk.ChunkBytes(b)*3/10:][:4096])
		return b
	}
	none := func(b []byte) []byte { return b[:0] }
	for _, c := range []struct {
		name, file  string
		change      func(b []byte) []byte // nil to remove it
		least, most int                   // messages that are left of 400
		tell        string
	}{
		{"a bit of the manifest's end", "MANIFEST-*", flip(990, 4), 400, 400, "flipped bits corrected:" +
			" 1"},
		{"a bit of the manifest's begin", "MANIFEST-*", flip(100, 4), 400, 400, "flipped bits" +
			" corrected: 1"},
		{"a bit of the log", "*.log", flip(300, 16), 400, 400, "flipped bits corrected: 1"},
		{"the log's first bit", "*.log", flip(0, 16), 400, 400, "flipped bits corrected: 1"},
		{"a late bit of the log", "*.log", flip(970, 16), 400, 400, "flipped bits corrected: 1"},
		{"a late byte of the log", "*.log", flip(970, 0x55), 390, 399, "bytes of writes could not be"},
		{"a byte of the log", "*.log", flip(300, 0x55), 395, 399, "bytes of writes could not be read"},
		{"a page of the log", "*.log", zero, 392, 398, "bytes of writes could not be read"},
		{"the log", "*.log", nil, 200, 390, "is missing"},
		{"all of the log", "*.log", none, 200, 390, "has 0 bytes, but should have at least"},
		{"the marker", "marker.manifest.*", nil, 400, 400, "is missing"},
		{"the format", "marker.format-version.*", nil, 400, 400, "is missing"},
	} {
		dir := killed(t, 300)
		change(t, inDB(t, dir, c.file), c.change)
		if _, err := countIn(t, dir); message.KindOf(err) != message.Corrupt {
			t.Errorf("%s: open before the repair: %v", c.name, err)
		}
		r, err := repair.Run(t.Context(), repair.Options{Dir: dir})
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		n, err := countIn(t, dir)
		if err != nil || n < c.least || n > c.most || r.Kept == "" ||
			!strings.Contains(strings.Join(r.Others, "\n"), c.tell) || r.Cut != (c.least < 400) {
			t.Errorf("%s: %d messages, %v; %+v", c.name, n, err, r)
		}
		if len(r.Destinations) != 1 || r.Destinations[0].Copied != int64(n) {
			t.Errorf("%s: %d messages, told as %+v", c.name, n, r.Destinations)
		}
		if r, err := repair.Run(t.Context(), repair.Options{Dir: dir}); err != nil || r.Kept != "" {
			t.Errorf("%s: again: %+v, %v", c.name, r, err)
		}
	}
}

// Messages after the damage may have sequences that no surviving header reserves. These must not be
// assigned again.
func TestARepairReusesNoSequence(t *testing.T) {
	f := newTestStore(t)
	f.apply([]store.Op{header(1, message.Queue, 10, 0)})
	for i, ops := range [][]store.Op{puts(1, 1, 2, 1, nil),
		{header(1, message.Queue, 1000, 1)}, puts(1, 500, 501, 1, nil)} {
		if err := f.s.Apply([]*store.Batch{{Ops: ops}}); err != nil {
			t.Fatal(i, err)
		}
	}
	f.close()
	change(t, inDB(t, f.dir, "*.log"), func(b []byte) []byte {
		i := strings.Index(string(b), string([]byte{'h', 0, 0, 0, 0, 0, 0, 0, 1}))
		if i < 0 {
			t.Fatal("the header is not in the log")
		}
		b[i] ^= 0x55
		return b
	})
	if _, err := repair.Run(t.Context(), repair.Options{Dir: f.dir}); err != nil {
		t.Fatal(err)
	}
	f.open()
	h, err := f.s.Headers()
	if err != nil || len(h) != 1 || h[0].Reserved <= 500 || h[0].Count != 2 {
		t.Errorf("%+v, %v", h, err)
	}
}

func TestADamagedOptionsFileIsRecreated(t *testing.T) {
	for _, c := range []func(b []byte) []byte{
		func(b []byte) []byte { return b[:len(b)/2+3] },
		func(b []byte) []byte { clear(b); return b },
		func(b []byte) []byte { return append(b, "X\xe4"...) },
		func([]byte) []byte { return nil },
	} {
		dir := killed(t, 10)
		change(t, inDB(t, dir, "OPTIONS-*"), c)
		if n, err := countIn(t, dir); err != nil || n != 110 {
			t.Errorf("%d messages, %v", n, err)
		}
	}
}
