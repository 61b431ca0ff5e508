package disk_test

import (
	"bytes"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/repair"
)

// A damaged block of a small table hides the records of a large table below it in the same key
// range. A repair recovers them, unless an intact block deletes them.
func TestARepairRecoversRecordsBelowADamagedBlock(t *testing.T) {
	f := newTestStore(t)
	named := func(m *message.Message) {
		m.Destination = message.Destination{Kind: message.Queue, Name: "d"}
	}
	large := func(m *message.Message) { // in pieces
		named(m)
		m.Content = noise(250 << 10)
	}
	f.apply(slices.Concat([]store.Op{header(1, message.Queue, 3001, 500)}, puts(1, 1, 497, 1, named),
		puts(1, 497, 501, 1, large)))
	f.settleAndHold()
	f.apply(slices.Concat([]store.Op{header(1, message.Queue, 3001, 400),
		{Kind: store.DeleteMessage, Dest: 1, Seq: 1}, {Kind: store.DeleteMessage, Dest: 1, Seq: 500},
		{Kind: store.DeleteRange, Dest: 1, Seq: 101, To: 201}}, puts(1, 1001, 1003, 1, named)))
	before := contentsOf(t, f.s)
	f.close()
	small := tableOfRecords(t, f.dir)
	to := snapshot(t, f.dir)
	change(t, filepath.Join(to, "db", filepath.Base(small)), func(b []byte) []byte {
		b[30] ^= 0x55 // in the first block, which has all of them
		return b
	})
	r, err := repair.Run(t.Context(), repair.Options{Dir: to, Metas: repairMetas})
	if err != nil {
		t.Fatal(err)
	}
	if report := strings.Join(r.Others, "; "); !strings.Contains(report, "delivered again") {
		t.Errorf("told: %s", report)
	}
	s, err := disk.Open(context.Background(), quiet(to))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	after := contentsOf(t, s)
	for seq, m := range before.messages[1] {
		got, there := after.messages[1][seq]
		if seq <= 500 && (!there || got.Message == nil ||
			len(got.Message.Content) != len(m.Message.Content)) {
			t.Errorf("message %d is lost", seq)
		}
	}
	for seq := range after.messages[1] {
		if seq > 100 && seq < 201 {
			t.Errorf("message %d, which what is whole ends, is there again", seq)
		}
	}
	if h := after.headers[1]; h.Count != int64(len(after.messages[1])) {
		t.Errorf("%d are counted, %d are there", h.Count, len(after.messages[1]))
	}
}

// tableOfRecords returns the first table of a last flush that also wrote the keys of bodies.
func tableOfRecords(t *testing.T, dir string) string {
	t.Helper()
	tables := allInDB(t, dir, "*.sst")
	return tables[len(tables)-2]
}

// newInPieces returns a store whose lowest table has messages 1 to 9, each in two pieces, and some
// redelivery counts. Compactions are stopped.
func newInPieces(t *testing.T) (f *testStore, large func(*message.Message)) {
	f = newTestStore(t)
	f.close()
	f.o.InlineBytes, f.o.PieceBytes = 1000, 5000
	f.open()
	large = func(m *message.Message) {
		m.Destination = message.Destination{Kind: message.Queue, Name: "d"}
		m.Content = noise(6000)
	}
	f.apply(slices.Concat([]store.Op{header(1, message.Queue, 101, 9)}, puts(1, 1, 10, 1, large),
		delivered(1, 5, 2)))
	f.settleAndHold()
	return f, large
}

// delivered sets the redelivery counts of the messages from 2 on.
func delivered(times ...int32) (ops []store.Op) {
	for i, n := range times {
		ops = append(ops, store.Op{Kind: store.SetRedelivery, Dest: 1, Seq: store.Seq(i + 2), Count: n})
	}
	return ops
}

// repaired closes a store, damages the first block of a table, repairs it, and checks that messages
// 1 to 7 are unchanged.
func repaired(t *testing.T, f *testStore, table string) {
	t.Helper()
	before := contentsOf(t, f.s)
	f.close()
	change(t, table, func(b []byte) []byte {
		b[30] ^= 0x55
		return b
	})
	r, err := repair.Run(t.Context(), repair.Options{Dir: f.dir, Metas: repairMetas})
	if err != nil {
		t.Fatal(err)
	}
	f.open()
	after := contentsOf(t, f.s)
	for seq, m := range before.messages[1] {
		if seq > 7 {
			continue // the damaged block had something of it
		}
		got := after.messages[1][seq]
		if got.Message == nil || !bytes.Equal(got.Message.Content, m.Message.Content) ||
			got.Redelivery != m.Redelivery {
			t.Errorf("message %d, delivered %d times, is delivered %d times, and whole: %v; %s", seq,
				m.Redelivery, got.Redelivery, got.Message != nil, strings.Join(r.Others, "; "))
		}
	}
}

// If two intact tables have versions of a record, the newer one wins.
func TestARepairRecoversTheNewestRecordBelowADamagedBlock(t *testing.T) {
	f, large := newInPieces(t)
	f.apply(delivered(4, 6))    // above the last
	f.apply(delivered(7, 3, 8)) // and above that
	f.apply(append(puts(1, 100, 101, 1, large), header(1, message.Queue, 101, 8),
		store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: 1},
		store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: 9},
		store.Op{Kind: store.SetRedelivery, Dest: 1, Seq: 8, Count: 2}))
	repaired(t, f, tableOfRecords(t, f.dir))
}

// Pieces are recovered whether or not the header of their destination is readable.
func TestARepairRecoversPiecesBelowADamagedBlock(t *testing.T) {
	f, _ := newInPieces(t)
	for _, kind := range []byte("yz") { // before all pieces, and behind them
		if err := disk.SetRaw(f.s, kind, 1, 0, []byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	if err := disk.Flush(f.s); err != nil {
		t.Fatal(err)
	}
	repaired(t, f, inDB(t, f.dir, "*.sst"))
}
