package disk_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/test/kit/need"
)

// covered reports whether a sequence is in one of the ranges.
func covered(ranges []store.Stored, seq store.Seq) bool {
	for _, r := range ranges {
		if seq >= r.Seq && seq < r.To {
			return true
		}
	}
	return false
}

func header(id store.DestID, kind message.Kind, to store.Seq, count int) store.Op {
	name := "d"
	if kind == message.Queue && id > 1 {
		name = fmt.Sprint("d", id)
	}
	return store.Op{Kind: store.PutHeader, Header: &store.Header{ID: id, Head: 1, Reserved: to,
		Count: int64(count), Destination: message.Destination{Kind: kind, Name: name}}}
}

// puts returns operations that put incompressible messages of 1,000 bytes.
func puts(id store.DestID, from, to store.Seq, step store.Seq, change func(*message.Message)) (
	ops []store.Op) {
	random := rand.NewChaCha8([32]byte{byte(id)})
	for seq := from; seq < to; seq += step {
		m := &message.Message{Content: make([]byte, 1000)}
		_, _ = random.Read(m.Content)
		if change != nil {
			change(m)
		}
		ops = append(ops, store.Op{Kind: store.PutMessage, Dest: id, Seq: seq, Message: m})
	}
	return ops
}

// Exactly the messages in damaged blocks are unreadable, also with gaps in the sequences and with
// damage at either end. They are readable again once the table is restored.
func TestADamagedBlockOfSmallMessagesAffectsNoOthers(t *testing.T) {
	need.Long(t)
	const to = 2001
	for _, c := range []struct {
		name   string
		places []int
		step   store.Seq
		blocks int
	}{
		{"one block", []int{500}, 1, 1},
		{"several", []int{100, 300, 320, 700, 900}, 1, 5},
		{"neighbours", []int{500, 510, 520}, 1, 3},
		{"the first", []int{1}, 1, 1},
		{"the last", []int{985}, 1, 1},
		{"with holes", []int{500, 700}, 5, 2},
	} {
		f := newTestStore(t)
		f.apply([]store.Op{header(1, message.Queue, to, to-1)})
		f.apply(puts(1, 1, to, c.step, nil))
		f.damage(c.places...)
		for range 2 {
			start := time.Now()
			got, ranges := f.all(1, to)
			lost := 0
			for seq := store.Seq(1); seq < to; seq += c.step {
				_, read := got[seq]
				switch in := covered(ranges, seq); {
				case read == in:
					t.Errorf("%s: %d is read: %v, in a range: %v", c.name, seq, read, in)
				case in:
					lost++
				}
			}
			t.Log(c.name, len(ranges), "ranges", lost, "lost", time.Since(start))
			if len(ranges) == 0 || lost < c.blocks*10 || lost > c.blocks*17 {
				t.Errorf("%s: %d messages are lost in %d ranges by %d blocks", c.name, lost,
					len(ranges), c.blocks)
			}
		}
		f.repair()
		all := (to - 1 + int(c.step) - 1) / int(c.step)
		if got, ranges := f.all(1, to); len(ranges) > 0 || len(got) != all {
			t.Errorf("%s: of the whole table %d are read and %v not", c.name, len(got), ranges)
		}
	}
}

// A body in pieces shares no block with another, whatever the size of its last piece.
func TestADamagedBlockOfALargeBodyAffectsOnlyThatMessage(t *testing.T) {
	need.Slow(t)
	need.Long(t)
	t.Parallel()
	for _, size := range []int{196_700, 200_000} {
		for _, place := range []int{50, 335, 400} {
			f := newTestStore(t)
			f.apply(append(puts(1, 1, 4, 1, func(m *message.Message) { m.Content = noise(size) }),
				header(1, message.Queue, 4, 3)))
			f.damage(place)
			if got, ranges := f.all(1, 4); len(got) != 2 {
				t.Errorf("of three of %d bytes %d are read, with damage at %d of 1000: %d ranges", size,
					len(got), place, len(ranges))
			}
			f.close()
		}
	}
}

// The subscription's references and the topic log are damaged in turn. Everything outside the
// damage is still read.
func TestADamagedBlockOfATopicAffectsNoOthers(t *testing.T) {
	need.Long(t)
	const to = 4001
	for _, of := range []string{"log", "references"} {
		// To get a table of their own, the references are put after their messages. The store must not
		// look for unreferenced messages in between.
		f := &testStore{t: t, dir: t.TempDir(), kept: map[string][]byte{},
			o: disk.Options{Poll: time.Hour}}
		f.open()
		sub := header(2, message.Topic, to, to-1)
		sub.Header.Subscription = &store.Subscription{ClientID: "c", Name: "n"}
		f.apply([]store.Op{header(1, message.Topic, to, to-1), sub})
		var refs []store.Op
		for seq := store.Seq(1); seq < to; seq++ {
			refs = append(refs, store.Op{Kind: store.PutReference, Dest: 2, Seq: seq, Source: 1})
		}
		log := puts(1, 1, to, 1, nil)
		if of == "log" {
			f.apply(append(log, refs...))
		} else {
			for i := range log {
				log[i].Message.Content = nil
			}
			f.apply(log)
			f.apply(refs)
		}
		if of == "log" {
			f.damage(300, 600)
		} else {
			f.damage(200)
		}
		got, ranges := f.all(2, to)
		for seq := store.Seq(1); seq < to; seq++ {
			if _, read := got[seq]; read == covered(ranges, seq) {
				t.Errorf("%s: %d is read: %v", of, seq, read)
			}
		}
		if lost := to - 1 - len(got); lost == 0 || lost > 2000 || of == "log" && lost > 40 {
			t.Errorf("%s: %d are lost", of, lost)
		}
		if err := f.s.Apply([]*store.Batch{{Ops: []store.Op{{Kind: store.DeleteRange, Dest: 2,
			Seq: ranges[0].Seq, To: ranges[len(ranges)-1].To}}}}); err != nil {
			t.Fatal(err)
		}
		if _, ranges := f.all(2, to); len(ranges) > 0 {
			t.Errorf("%s: %v stay when they are deleted", of, ranges)
		}
	}
}

// Dedup records and producer windows on both sides of the damage are read, the damage is reported,
// and new ones can be written.
func TestDamageAmongDedupRecordsAffectsNoOthers(t *testing.T) {
	f := newTestStore(t)
	f.apply([]store.Op{header(1, message.Queue, 10, 0)})
	var ops []store.Op
	random := rand.NewChaCha8([32]byte{7})
	for n := range uint64(3000) {
		r := store.DedupRecord{N: n + 1}
		_, _ = random.Read(r.Key[:])
		for _, peer := range []message.BrokerID{"a", "b", "c"} {
			ops = append(ops, store.Op{Kind: store.PutDedup, Dest: 1, Peer: peer, Dedup: r})
		}
	}
	f.apply(ops)
	f.damage(50, 500, 930)
	r, err := f.s.Dedup(1)
	if err != nil || message.KindOf(r.Damage) != message.Corrupt || r.From <= 3001 {
		t.Fatalf("damage %v, from %d, %v", r.Damage, r.From, err)
	}
	n := 0
	for _, p := range r.Peers {
		n += len(p.List)
	}
	if len(r.Peers) != 3 || n < 9000*3/4 || n == 9000 {
		t.Errorf("%d receipts of %d peers are read", n, len(r.Peers))
	}
	for _, peer := range []message.BrokerID{"a", "b", "c", "d"} {
		f.apply([]store.Op{
			{Kind: store.PutDedup, Dest: 1, Peer: peer, Dedup: store.DedupRecord{N: r.From}},
			{Kind: store.PutDedup, Dest: 1, Peer: peer, Dedup: store.DedupRecord{N: r.From + 1}},
			{Kind: store.DropDedup, Dest: 1, Peer: peer, Dedup: store.DedupRecord{N: r.From + 1}}})
	}
	from := r.From
	if r, err = f.s.Dedup(1); err != nil || len(r.Peers) != 4 {
		t.Fatalf("when the old ones are dropped: %d peers, %v", len(r.Peers), err)
	}
	for _, p := range r.Peers {
		if len(p.List) != 1 || p.List[0].N != from+1 || p.Next != from+2 {
			t.Errorf("of peer %s there are %d receipts, next %d", p.Peer, len(p.List), p.Next)
		}
	}
}

// A sequence number can be put even if the producer's stored window is unreadable.
func TestAnUnreadableProducerWindowStartsAnew(t *testing.T) {
	need.Long(t)
	f := newTestStore(t)
	f.apply([]store.Op{header(1, message.Queue, 10, 0)})
	const producers = 10_000
	put := func(i int, n int64) store.Op {
		return store.Op{Kind: store.PutProducerSeq, Dest: 1, Count: 2048,
			ID: &message.MessageID{Sequence: n,
				Producer: message.ProducerID{Connection: message.ConnectionID(fmt.Sprint("c", i*7919%100_003)),
					Session: 1, Value: 1}}}
	}
	var ops []store.Op
	for i := range producers {
		ops = append(ops, put(i, 1))
	}
	f.apply(ops)
	f.damage(500)
	r, err := f.s.Dedup(1)
	if err != nil || message.KindOf(r.Damage) != message.Corrupt || len(r.Producers) == producers {
		t.Fatalf("%d are read, damage %v, %v", len(r.Producers), r.Damage, err)
	}
	c := store.NewCommitter(f.s, func(f func()) bool { f(); return true })
	done := make(chan error, producers+1)
	c.OnFatal = func(err error) { done <- err }
	for i := range producers {
		c.Commit(&store.Batch{Ops: []store.Op{put(i, 2)}}, func(err error) { done <- err })
	}
	for range producers {
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
	if r, err = f.s.Dedup(1); err != nil || len(r.Producers) < producers*3/4 {
		t.Fatalf("%d of %d are read, %v", len(r.Producers), producers, err)
	}
	for _, p := range r.Producers {
		if !p.Window.Has(1) || !p.Window.Has(2) {
			t.Errorf("%v lacks a number", p.Producer)
		}
	}
}

// Damage that prevents a start yields a one-line error that says what to do.
func TestDamagedHeadersFailOpenWithOneLine(t *testing.T) {
	f := newTestStore(t)
	f.apply([]store.Op{header(1, message.Queue, 10, 0)})
	f.close()
	tables, err := filepath.Glob(filepath.Join(f.dir, "db", "*.sst"))
	if err != nil || len(tables) != 1 {
		t.Fatal(tables, err)
	}
	data, err := os.ReadFile(tables[0])
	if err != nil {
		t.Fatal(err)
	}
	data[3] ^= 0x55
	if err := os.WriteFile(tables[0], data, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = disk.Open(context.Background(), disk.Options{Dir: f.dir, NoWait: true})
	if message.KindOf(err) != message.Corrupt || strings.Contains(err.Error(), "\n") ||
		!strings.Contains(err.Error(), f.dir) ||
		!strings.Contains(err.Error(), "restore the directory from a backup") {
		t.Errorf("the start fails with %v", err)
	}
	t.Log(err)
}

// Expirations on both sides of damage are found.
func TestDamageAmongExpirationsHidesNoOthers(t *testing.T) {
	const to = 5001
	f := newTestStore(t)
	f.apply([]store.Op{header(1, message.Queue, to, to-1)})
	expiration := int64(0)
	ops := puts(1, 1, to, 1, func(m *message.Message) {
		m.Content = nil
		expiration += 7
		m.Expiration = expiration
	})
	f.apply(ops)
	f.damage(3, 12)
	found := map[store.Seq]bool{}
	var after *store.ExpiredRef
	for {
		refs, err := f.s.Expired(after, 1<<40, 100)
		if err != nil {
			t.Fatal(err)
		}
		if len(refs) == 0 {
			break
		}
		for _, r := range refs {
			found[r.Seq] = true
		}
		after = &refs[len(refs)-1]
	}
	if len(found) < 1000 || len(found) == to-1 || !found[to-1] {
		t.Errorf("%d of %d are found; the last one: %v", len(found), to-1, found[to-1])
	}
}

// Messages whose bodies are corrupted on the disk are reported as damaged. The others are read, all
// can be deleted, and the log is not flooded.
func TestADamagedBlockAffectsOnlyTheBodiesInIt(t *testing.T) {
	const count, size, piece = 40, 20_000, 3_000
	dir := t.TempDir()
	warnings := 0
	reopen := func() *disk.Store {
		s, err := disk.Open(context.Background(), disk.Options{Dir: dir, NoWait: true,
			PieceBytes: piece, OnWarning: func(string) { warnings++ }})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	s := reopen()
	ops := []store.Op{{Kind: store.PutHeader, Header: &store.Header{ID: 1, Head: 1, Reserved: 100,
		Count: count, Destination: message.Destination{Kind: message.Queue, Name: "q"}}}}
	random := rand.NewChaCha8([32]byte{1})
	for i := range count {
		m := &message.Message{Content: make([]byte, size)}
		_, _ = random.Read(m.Content)
		ops = append(ops, store.Op{Kind: store.PutMessage, Dest: 1, Seq: store.Seq(i + 1), Message: m})
	}
	if err := s.Apply([]*store.Batch{{Ops: ops}}); err != nil {
		t.Fatal(err)
	}
	for range 2 { // what opens a store brings its log into a table
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		s = reopen()
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	damaged := damage(t, dir, 5*size)
	warnings = 0
	s = reopen()
	defer s.Close()
	for range 3 {
		page, err := s.Page(store.PageRequest{Dest: 1, From: 1, To: 100})
		if err != nil || len(page) != count {
			t.Fatalf("%d of %d are read: %v", len(page), count, err)
		}
		lost := 0
		for _, st := range page {
			if st.Damage != nil {
				lost++
			} else if len(st.Message.Content) != size {
				t.Errorf("message %d has %d bytes", st.Seq, len(st.Message.Content))
			}
		}
		if lost == 0 || lost > 2*damaged { // a block may have the end of one and the begin of another
			t.Errorf("%d messages are lost by %d bytes", lost, damaged)
		}
	}
	if warnings > 1 {
		t.Errorf("%d warnings of one thing", warnings)
	}
	ops = ops[:0]
	for i := range count {
		ops = append(ops, store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: store.Seq(i + 1)})
	}
	if err := s.Apply([]*store.Batch{{Ops: ops}}); err != nil {
		t.Fatal(err)
	}
	if page, err := s.Page(store.PageRequest{Dest: 1, From: 1, To: 100}); err != nil || len(page) > 0 {
		t.Errorf("%d are left: %v", len(page), err)
	}
}

// damage corrupts a byte in up to four of the store's large blob files, and returns how many.
func damage(t *testing.T, dir string, large int) (damaged int) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "db", "*.blob"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if len(data) < large || damaged == 4 {
			continue
		}
		data[len(data)/2] ^= 0x55
		damaged++
		if err := os.WriteFile(file, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if damaged == 0 {
		t.Fatal("no blob file has the bodies")
	}
	return damaged
}
