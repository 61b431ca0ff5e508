package disk_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// backlog creates a store with count messages in tables of the lowest level, corrupts a byte in the
// middle of one table, and opens the store.
func backlog(t *testing.T, count store.Seq, o disk.Options) (f *testStore, table string) {
	t.Helper()
	f = &testStore{t: t, dir: t.TempDir(), kept: map[string][]byte{}, o: o}
	f.open()
	for at := store.Seq(1); at < count; at += 1000 {
		if err := f.s.Apply([]*store.Batch{{Ops: append(puts(1, at, at+1000, 1, nil),
			left(1, count, int(at)+999))}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := disk.CompactAll(f.s); err != nil {
		t.Fatal(err)
	}
	f.close()
	tables, err := filepath.Glob(filepath.Join(f.dir, "db", "*.sst"))
	if err != nil || len(tables) < 5 {
		t.Fatal(tables, err)
	}
	table = tables[len(tables)/2]
	data, err := os.ReadFile(table)
	if err != nil {
		t.Fatal(err)
	}
	f.kept[table] = append([]byte(nil), data...)
	data[len(data)/2] ^= 0x55
	if err := os.WriteFile(table, data, 0o600); err != nil {
		t.Fatal(err)
	}
	f.open()
	return f, table
}

// left returns the header of a queue that has n messages from head on.
func left(head, count store.Seq, n int) store.Op {
	h := header(1, message.Queue, 10*count, n)
	h.Header.Head, h.Header.Bytes = head, int64(n)*2000
	return h
}

// After a store with undiscovered damage is emptied, it takes little more space than the damaged
// table. That holds for any order of deletes, with and without a limit, and when a stalled
// compaction holds all tables. The store then becomes idle and accepts more writes.
func TestAnEmptiedStoreWithDamageFreesItsSpace(t *testing.T) {
	need.Slow(t)
	need.Long(t)
	const count = 20_000
	for _, c := range []struct {
		name  string
		limit int64
		apart bool // messages are deleted one by one, and not in a row
		stays bool // a compaction comes to the damage meanwhile
	}{
		{"near the limit", 21 << 20, false, false},
		{"near the limit, one by one", 21 << 20, true, false},
		{"with a compaction of all", 0, false, true},
		{"with a compaction of all, one by one", 0, true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, table := backlog(t, count, disk.Options{LimitBytes: c.limit, MemTableBytes: 1 << 20,
				Poll: 50 * time.Millisecond, ReserveBytes: -1})
			soon(t, f.s, "it is full", func() bool { return f.s.Space().UsedBytes > count*1000 })
			if c.stays {
				f.apply([]store.Op{{Kind: store.DeleteMessage, Dest: 1, Seq: 1},
					{Kind: store.DeleteMessage, Dest: 1, Seq: count}, left(1, count, count-2)})
				go func() { _ = disk.CompactAll(f.s) }()
				soon(t, f.s, "a compaction stays", func() bool { return disk.Stalled(f.s) > 0 })
			}
			empty(f, count, c.apart)
			// The damaged table, the one that has the headers beside messages, and the logs.
			limit := 2*int64(len(f.kept[table])) + 2<<20
			soon(t, f.s, "the room is free", func() bool { return f.s.Space().UsedBytes < limit })
			t.Logf("%d bytes are used of %d, %d compactions stay, %d were let go",
				f.s.Space().UsedBytes, c.limit, disk.Stalled(f.s), disk.Canceled(f.s))
			soon(t, f.s, "it rests", func() bool { return rests(f.s) })
			for range 10 {
				f.apply(append(puts(1, 5*count, 5*count+10, 1, nil), left(1, 5*count, 10)))
				f.apply([]store.Op{{Kind: store.DeleteRange, Dest: 1, Seq: 5 * count, To: 5*count + 10}})
			}
			f.close()
		})
	}
}

// empty deletes all messages.
func empty(f *testStore, count store.Seq, apart bool) {
	f.t.Helper()
	step, each := store.Seq(1), store.Seq(500)
	if apart {
		step = 2
	}
	n := int(count)
	for first := range step {
		for at := first + 1; at <= count; at += step * each {
			var ops []store.Op
			for seq := at; seq < at+step*each && seq <= count; seq += step {
				ops = append(ops, store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: seq})
			}
			n = max(0, n-len(ops))
			head := store.Seq(1)
			if !apart {
				head = at + each
			}
			if err := f.s.Apply([]*store.Batch{{Ops: append(ops, left(head, count, n))}}); err != nil {
				f.t.Fatal(err)
			}
		}
	}
	if err := f.s.Apply([]*store.Batch{{Ops: []store.Op{left(1, count, 0)}}}); err != nil {
		f.t.Fatal(err)
	}
}

// rests reports whether the store is nearly idle for a while.
func rests(s *disk.Store) bool {
	const while = 500 * time.Millisecond
	began, had, was := time.Now(), disk.CPU(), disk.Canceled(s)
	fails, _ := disk.CompactionHealth(s)
	<-time.After(while)
	now, _ := disk.CompactionHealth(s)
	return disk.Canceled(s)-was <= 1 && now-fails <= 1 && disk.CPU()-had < time.Since(began)/4
}

// soon waits for a condition.
func soon(t *testing.T, s *disk.Store, what string, is func() bool) {
	t.Helper()
	wait.For(t, wait.Timeout, "so that "+what, func() (string, bool) {
		return disk.Levels(s), is()
	})
}

// Dropping tables next to damage loses no live message, neither readable ones nor those that may
// become readable again.
func TestOnlyDeletedMessagesAreDroppedBesideDamage(t *testing.T) {
	need.Long(t)
	const count, every = 20_000, 10_000
	f, _ := backlog(t, count, disk.Options{MemTableBytes: 1 << 20, Poll: 50 * time.Millisecond,
		ReserveBytes: -1})
	was, ranges := f.all(1, count+1)
	if len(ranges) == 0 {
		t.Fatal("all is read")
	}
	kept := 0
	for at := store.Seq(1); at <= count; at += 500 {
		var ops []store.Op
		for seq := at; seq < at+500; seq++ {
			if _, read := was[seq]; read && seq%every >= 20 {
				ops = append(ops, store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: seq})
			} else {
				kept++
			}
		}
		if err := f.s.Apply([]*store.Batch{{Ops: append(ops, left(1, count, 0))}}); err != nil {
			t.Fatal(err)
		}
	}
	go func() { _ = disk.CompactAll(f.s) }()
	soon(t, f.s, "the room is free", func() bool { return f.s.Space().UsedBytes < count*1000*3/4 })
	check := func(damaged bool) {
		t.Helper()
		got, ranges := f.all(1, count+1)
		n := len(got)
		for seq := range store.Seq(count + 1) {
			if damaged && covered(ranges, seq) {
				n++
			} else if _, read := got[seq]; !read && seq > 0 && (seq%every < 20 || !has(was, seq)) {
				t.Errorf("%d is gone", seq)
			}
		}
		if n < kept {
			t.Errorf("%d of %d are there", n, kept)
		}
	}
	check(true)
	f.repair()
	check(false)
}

func has(m map[store.Seq]store.Stored, seq store.Seq) bool {
	_, ok := m[seq]
	return ok
}

// remove deletes every n-th message individually.
func remove(f *testStore, first, count, step store.Seq) {
	f.t.Helper()
	const each = 500
	for at := first; at <= count; at += step * each {
		b := &store.Batch{}
		for seq := at; seq < at+step*each && seq <= count; seq += step {
			b.Ops = append(b.Ops, store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: seq})
		}
		if err := f.s.Apply([]*store.Batch{b}); err != nil {
			f.t.Fatal(err)
		}
	}
}

// Close ends a compaction that is stalled at damage behind point deletes, without pebble exiting
// the process.
func TestClosingADamagedStoreDoesNotExitTheProcess(t *testing.T) {
	const count = 20_000
	f, _ := backlog(t, count, disk.Options{MemTableBytes: 1 << 20, ReserveBytes: -1})
	remove(f, 1, count, 2)
	remove(f, 2, count, 2)
	go func() { _ = disk.CompactAll(f.s) }()
	soon(t, f.s, "a compaction stays", func() bool { return disk.Stalled(f.s) > 0 })
	f.close()
	f.open()
	f.close()
}

// failingHeaders is a file system on which the headers become unreadable once stays is closed.
type failingHeaders struct {
	vfs.FS
	stays chan struct{}
}

func (fs failingHeaders) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := fs.FS.Open(name, o...)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	return failingHeader{f, fs.stays}, nil
}

type failingHeader struct {
	vfs.File
	stays chan struct{}
}

func (f failingHeader) ReadAt(b []byte, at int64) (int, error) {
	pcs := make([]uintptr, 128)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(1, pcs)])
	headers, opens := false, false
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		headers = headers || strings.HasSuffix(frame.Function, ".loadHeaders")
		opens = opens || strings.Contains(frame.Function, "sstable.NewReader")
	}
	if headers && !opens {
		<-f.stays
		return 0, syscall.EIO
	}
	return f.File.ReadAt(b, at)
}

// An Open that fails while a compaction is stalled at damage returns, and releases the directory.
func TestAFailingOpenOfADamagedStoreReturns(t *testing.T) {
	need.Long(t)
	const count = 20_000
	f, _ := backlog(t, count, disk.Options{MemTableBytes: 1 << 20, ReserveBytes: -1})
	disk.HoldCompactions(f.t, f.s)
	const tables = 4 // over each other, enough for a compaction
	for first := store.Seq(1); first <= tables; first++ {
		remove(f, first, count, tables)
		if err := disk.Flush(f.s); err != nil {
			t.Fatal(err)
		}
	}
	f.close()
	stays := make(chan struct{})
	var once sync.Once
	o := f.o
	o.FS = failingHeaders{vfs.Default, stays}
	o.OnWarning = func(line string) {
		if strings.Contains(line, "a table is damaged") {
			once.Do(func() { close(stays) })
		}
	}
	came := make(chan error, 1)
	go func() {
		_, err := disk.Open(context.Background(), o)
		came <- err
	}()
	select {
	case err := <-came:
		if !errors.Is(err, syscall.EIO) {
			t.Errorf("it ends with %v", err)
		}
	case <-time.After(wait.Timeout):
		t.Fatal("it does not come back")
	}
	f.open()
	f.close()
}

// twoTables creates a queue of 6,000 messages, half in a table of the lowest level and half in one
// of level 0. It corrupts a byte of each table and opens the store.
func twoTables(t *testing.T) (*disk.Store, *atomic.Int32) {
	t.Helper()
	var warnings atomic.Int32
	o := disk.Options{Dir: t.TempDir(), NoWait: true, MemTableBytes: 1 << 20,
		OnWarning: func(string) { warnings.Add(1) }}
	open := func() *disk.Store {
		s, err := disk.Open(context.Background(), o)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	s := open()
	for _, half := range []struct {
		from, to store.Seq
		settle   func(*disk.Store) error
	}{{1, 3001, disk.CompactAll}, {3001, 6001, disk.Flush}} {
		err := s.Apply([]*store.Batch{{Ops: append(puts(1, half.from, half.to, 1, nil),
			header(1, message.Queue, 1_000_000, int(half.to-1)))}})
		if err == nil {
			err = half.settle(s)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	tables, err := filepath.Glob(filepath.Join(o.Dir, "db", "*.sst"))
	if err != nil {
		t.Fatal(err)
	}
	damaged := 0
	for _, table := range tables {
		data, err := os.ReadFile(table)
		if err != nil {
			t.Fatal(err)
		}
		if len(data) < 1<<19 {
			continue
		}
		data[len(data)/2] ^= 0x55
		damaged++
		if err := os.WriteFile(table, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if damaged < 2 {
		t.Fatal(damaged, "tables are damaged of", tables)
	}
	return open(), &warnings
}

// Damaged tables in level 0 and below do not limit writing and consuming. They are not retried in a
// loop, and new writes are compacted.
func TestDamagedTablesStopNoWrites(t *testing.T) {
	need.Slow(t)
	need.Long(t)
	s, warnings := twoTables(t)
	end := make(chan error, 1)
	go func() { end <- putAndDelete(s, 100<<20) }()
	select {
	case err := <-end:
		if err != nil {
			t.Fatal(err)
		}
	case <-time.After(wait.Timeout):
		t.Fatal("writes wait for ever:", disk.Levels(s))
	}
	fails, amp := disk.CompactionHealth(s)
	if fails > 10 || amp > 15 || warnings.Load() > 10 {
		t.Errorf("%d compactions failed, a read looks into %d tables, %d warnings: %s", fails, amp,
			warnings.Load(), disk.Levels(s))
	}
	if err := s.Close(); err != nil { // what stays is let go
		t.Fatal(err)
	}
}

// putAndDelete puts this many bytes of messages to destination 1 and deletes nearly all of them.
func putAndDelete(s *disk.Store, bytes int) error {
	l := newLoader(s)
	l.next, l.h.Head, l.h.Count, l.h.Reserved = 6001, 1, 6000, 1_000_000
	for size := 0; size < bytes; size += 100 << 10 {
		if err := l.put(100); err != nil {
			return err
		}
		b := &store.Batch{}
		for seq := l.next - 100; seq < l.next-5; seq++ {
			b.Ops = append(b.Ops, store.Op{Kind: store.DeleteMessage, Dest: 1, Seq: seq})
		}
		l.h.Count -= 95
		l.header(b)
		if err := s.Apply([]*store.Batch{b}); err != nil {
			return err
		}
	}
	return nil
}
