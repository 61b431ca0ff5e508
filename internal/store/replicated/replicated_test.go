package replicated_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/persistence/backup"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/replicated"
	"hopwire/internal/store/replicated/member"
	"hopwire/internal/store/storetest"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// put stores the messages from..to of a queue, each in a write of its own. Bodies do not compress.
func put(t *testing.T, st store.Store, from, to store.Seq) {
	t.Helper()
	for seq := from; seq <= to; seq++ {
		body := make([]byte, 1000+2000*(seq%2)) // in turn for a table and for a blob file
		_, _ = rand.NewChaCha8([32]byte{byte(seq), byte(seq >> 8)}).Read(body)
		must.OK(t, st.Apply([]*store.Batch{{Bytes: 2000, Ops: []store.Op{
			{Kind: store.PutHeader, Header: &store.Header{ID: 1, Head: 1, Reserved: 10000,
				Count: int64(seq), Destination: message.Destination{Kind: message.Queue, Name: "q"}}},
			{Kind: store.PutMessage, Dest: 1, Seq: seq, Message: &message.Message{Content: body}}}}}))
	}
}

func wantMessages(t *testing.T, st store.Store, n int) {
	t.Helper()
	page, err := st.Page(store.PageRequest{Dest: 1, From: 1, To: 10000})
	must.OK(t, err)
	if len(page) != n || n > 0 && page[n-1].Seq != store.Seq(n) {
		t.Fatalf("%d messages, want %d", len(page), n)
	}
}

// handOver makes a member the master, and starts the old one as a slave.
func (g *group) handOver(from *replicated.Store, to string) *replicated.Store {
	g.t.Helper()
	old := from.Status().Address
	if old == to {
		return from
	}
	next := g.stepDown(from, to)
	g.start(old)
	return next
}

// stepDown makes a member the master, and leaves the old one stopped.
func (g *group) stepDown(from *replicated.Store, to string) *replicated.Store {
	g.t.Helper()
	g.waitWhole(from)
	// A member that has just started reports that it is up to date before it can take over.
	wait.For(g.t, wait.Timeout, to+" able to take over", func() (string, bool) {
		_, err := from.Prefer(to, "")
		return fmt.Sprint(err), err == nil
	})
	must.OK(g.t, g.stop(from.Status().Address))
	next := g.master()
	if got := next.Status().Address; got != to {
		g.t.Fatalf("%s is the master, want %s", got, to)
	}
	return next
}

func content(t *testing.T, st store.Store) []byte {
	t.Helper()
	var out bytes.Buffer
	must.OK(t, backup.Replicas{}.Export(t.Context(), &out, st))
	return out.Bytes()
}

func TestAnExistingStoreBecomesAGroupWhoseMembersStayEqual(t *testing.T) {
	t.Parallel()
	g := newGroup(t, roomyFS())
	single, err := disk.Open(t.Context(), g.options("b").Disk)
	must.OK(t, err)
	batches := storetest.Batches(7, 120)
	must.OK(t, single.Apply(batches[:60]))
	must.OK(t, single.Close())

	g.start(addresses...)
	master := g.master()
	for _, b := range batches[60:] {
		// The generator's dedup numbers may be below those that the store had when it was opened.
		b.Ops = slices.DeleteFunc(b.Ops, func(op store.Op) bool { return op.Kind == store.PutDedup })
		must.OK(t, master.Apply([]*store.Batch{b}))
	}
	want := content(t, master)
	for _, address := range []string{"a", "c"} {
		master = g.handOver(master, address)
		if got := content(t, master); !bytes.Equal(got, want) || len(want) < 10000 {
			t.Errorf("%s has %d bytes that differ from the founder's %d", address, len(got), len(want))
		}
	}
	must.OK(t, g.stopAll())
	if _, err := disk.Open(t.Context(), g.options("b").Disk); message.KindOf(err) !=
		message.IllegalState {
		t.Errorf("a member was opened as a single store: %v", err)
	}
}

func TestASlaveTakesADedupNumberBelowThoseOfItsStart(t *testing.T) {
	t.Parallel()
	g := newGroup(t, roomyFS())
	g.start(addresses...)
	master := g.handOver(g.master(), "a")
	dedup := func(n uint64) {
		must.OK(t, master.Apply([]*store.Batch{{Ops: []store.Op{
			{Kind: store.PutDedup, Dest: 1, Peer: "p", Dedup: store.DedupRecord{N: n}}}}}))
	}
	put(t, master, 1, 1)
	dedup(5)
	must.OK(t, g.stop("b"))
	must.OK(t, g.fs.RemoveAll("b"))
	g.start("b")
	g.waitProblem("b", "")
	g.waitWhole(master)
	dedup(3)
	state, err := g.handOver(master, "b").Dedup(1)
	if err != nil || len(state.Peers) != 1 || len(state.Peers[0].List) != 2 {
		t.Errorf("%+v, %v; want the records 3 and 5", state, err)
	}
}

func TestANewMasterRefusesADedupNumberThatTheOldOneSkipped(t *testing.T) {
	t.Parallel()
	g := newGroup(t, roomyFS())
	g.start(addresses...)
	master := g.handOver(g.master(), "a")
	dedup := func(n uint64) error {
		return master.Apply([]*store.Batch{{Ops: []store.Op{
			{Kind: store.PutDedup, Dest: 1, Peer: "p", Dedup: store.DedupRecord{N: n}}}}})
	}
	put(t, master, 1, 1)
	must.OK(t, dedup(5))
	master = g.handOver(master, "b")
	if err := dedup(4); err == nil || message.KindOf(err) != message.Internal {
		t.Errorf("%v, want an Internal error, as from a store that was reopened", err)
	}
}

// eachFile calls f for each file of a directory that can hold messages and whose name has a suffix.
func eachFile(t *testing.T, fs vfs.FS, dir, suffix string, f func(path string, content []byte)) {
	t.Helper()
	names, err := fs.List(dir)
	must.OK(t, err)
	found := false
	for _, name := range names {
		path := fs.PathJoin(dir, name)
		content, _ := integrity.Read(fs, path) // pebble may have deleted it since
		if strings.HasSuffix(name, suffix) && len(content) > 20000 {
			f(path, content)
			found = true
		}
	}
	if !found {
		t.Fatalf("%s has no %s among %v", dir, suffix, names)
	}
}

// flip changes a byte of some files, which may be open.
func flip(t *testing.T, fs vfs.FS, dir, suffix string, at int64) {
	t.Helper()
	eachFile(t, fs, dir, suffix, func(path string, content []byte) {
		f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
		must.OK(t, err)
		_, err = f.WriteAt([]byte{^content[at]}, at)
		must.OK(t, errors.Join(err, f.Close()))
	})
}

// shorten cuts off most of some files.
func shorten(t *testing.T, fs vfs.FS, dir, suffix string) {
	t.Helper()
	eachFile(t, fs, dir, suffix, func(path string, content []byte) {
		f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
		must.OK(t, err)
		_, err = f.Write(content[:100])
		must.OK(t, errors.Join(err, f.Close()))
	})
}

// shortenLog cuts off the write-ahead log of c's raft log. It first writes to it, because a running
// member flushes it some time after each compaction, and a flushed one is not read again.
func shortenLog(t *testing.T, fs vfs.FS) {
	t.Helper()
	log, err := disk.Open(t.Context(), disk.Options{Dir: "c/raft", FS: fs, Replica: true,
		ReserveBytes: 1 << 16, MemTableBytes: 1 << 20, Shrink: 4})
	must.OK(t, err)
	last := &store.Batch{Ops: []store.Op{
		{Kind: store.PutMeta, Name: "last", Value: make([]byte, 30000)}}}
	must.OK(t, errors.Join(log.ApplyCommitted([]*store.Batch{last}, true), log.Close()))
	shorten(t, fs, "c/raft/db", ".log")
}

// fillTableAndLog makes c the master, with the messages 1 to 60 in a table and 61 to 80 in its
// write-ahead logs. A master has applied all writes, and a restart moves them to a table.
func (g *group) fillTableAndLog() *replicated.Store {
	g.t.Helper()
	master := g.handOver(g.master(), "c")
	put(g.t, master, 1, 60)
	master = g.handOver(g.handOver(master, "b"), "c")
	put(g.t, master, 61, 80)
	return master
}

func TestADamagedOrEmptyMemberRebuildsItself(t *testing.T) {
	for name, harm := range map[string]func(*testing.T, vfs.FS){
		"empty":         func(t *testing.T, fs vfs.FS) { must.OK(t, fs.RemoveAll("c")) },
		"no log":        func(t *testing.T, fs vfs.FS) { must.OK(t, fs.RemoveAll("c/raft")) },
		"no database":   func(t *testing.T, fs vfs.FS) { must.OK(t, fs.RemoveAll("c/db")) },
		"short log":     shortenLog,
		"flipped store": func(t *testing.T, fs vfs.FS) { flip(t, fs, "c/db", ".log", 20) },
		"flipped table": func(t *testing.T, fs vfs.FS) { flip(t, fs, "c/db", ".sst", 19000) },
		"flipped body":  func(t *testing.T, fs vfs.FS) { flip(t, fs, "c/db", ".blob", 19000) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newGroup(t, roomyFS())
			g.start(addresses...)
			master := g.stepDown(g.fillTableAndLog(), "a")
			harm(t, g.fs)
			put(t, master, 81, 90)
			g.start("c")
			wait.For(t, wait.Timeout, "the damage set aside", func() (string, bool) {
				_, err := g.fs.Stat("c/set-aside")
				_, marked := g.fs.Stat("c/damaged")
				return fmt.Sprint(err, marked), err == nil && marked != nil || name == "empty"
			})
			wantMessages(t, g.handOver(master, "c"), 90)
		})
	}
}

func TestAMemberBeyondTheLogGetsACopyAndKeepsItsVote(t *testing.T) {
	t.Parallel()
	g := newGroup(t, roomyFS())
	g.logBytes = -1 << 40 // keeps none
	g.start(addresses...)
	master := g.handOver(g.master(), "a")
	g.waitWhole(master)
	must.OK(t, g.stop("c"))
	put(t, master, 1, 50)
	must.OK(t, g.stopAll())
	g.start("a", "b") // they compact their logs when they start
	master = g.master()
	put(t, master, 51, 60)
	copied := make(chan bool, 10)
	o := g.options("c")
	o.Copier = watched{imported: copied}
	g.startWith(o)
	wantMessages(t, g.handOver(master, "c"), 60)
	if len(copied) == 0 {
		t.Error("it got no copy")
	}
}

func TestAMasterThatReadsDamageGivesUpAndPassesNoneOn(t *testing.T) {
	t.Parallel()
	g := newGroup(t, roomyFS())
	g.start(addresses...)
	master := g.handOver(g.master(), "c")
	put(t, master, 1, 60)
	master = g.stepDown(master, "a")
	o := g.options("c")
	o.Copier = watched{imported: make(chan bool, 10), noScrub: true}
	g.startWith(o) // which moves the messages to a table
	master = g.handOver(master, "c")
	g.waitWhole(master)
	flip(t, g.fs, "c/db", ".sst", 19000)
	page, err := master.Page(store.PageRequest{Dest: 1, From: 1, To: 10000})
	if page != nil || !errors.Is(err, store.ErrLeaseLost) {
		t.Fatalf("%d messages, %v", len(page), err)
	}
	if err := master.Apply([]*store.Batch{{}}); !errors.Is(err, store.ErrLeaseLost) {
		t.Errorf("it still writes: %v", err)
	}
	wantMessages(t, g.master(), 60)
}

func TestWithoutAMajorityNothingIsConfirmedAndOneMemberCanBeRecovered(t *testing.T) {
	t.Parallel()
	g := newGroup(t, roomyFS())
	impatient := g.options("a")
	impatient.Member.Tuning.ElectionTimeout = 0 // the least, so that it soon misses its majority
	g.startWith(impatient)
	g.start("b", "c")
	master := g.handOver(g.master(), "a")
	put(t, master, 1, 20)
	g.waitWhole(master)
	must.OK(t, errors.Join(g.stop("b"), g.stop("c")))
	err := master.Apply([]*store.Batch{{Ops: []store.Op{
		{Kind: store.DeleteMessage, Dest: 1, Seq: 20}}}})
	if !errors.Is(err, store.ErrLeaseLost) {
		t.Fatalf("a write without a majority: %v", err)
	}
	must.OK(t, g.stop("a"))

	offline, err := replicated.OpenOffline(t.Context(), g.options("a"))
	must.OK(t, err)
	wantMessages(t, offline, 20)
	if err := offline.Apply([]*store.Batch{{}}); message.KindOf(err) != message.IllegalState {
		t.Errorf("a stopped member was written to: %v", err)
	}
	must.OK(t, offline.Close())

	a, err := replicated.Recover(t.Context(), g.options("a"), true)
	must.OK(t, err)
	b, err := replicated.Recover(t.Context(), g.options("b"), false)
	if err != nil || b.Index != a.Index-1 || !b.Votes || !slices.Equal(b.Members, addresses) {
		t.Fatalf("%+v, %v; a has %+v", b, err, a)
	}
	g.start("b", "c")
	g.waitProblem("c", member.NoMajority) // it is of the old group
	must.OK(t, errors.Join(g.stop("c"), g.fs.RemoveAll("a"), g.fs.RemoveAll("c")))
	g.start("a", "c")
	master = g.handOver(g.master(), "c")
	wantMessages(t, master, 20)
	if next, err := journal.ReadNextSequence(master); err != nil || next < 1<<40 {
		t.Errorf("the broker sequence is %d, %v; it must be raised", next, err)
	}
}

func TestAMemberWhoseRecoveryIsInterruptedDoesNotReturnToItsGroup(t *testing.T) {
	t.Parallel()
	g := newGroup(t, roomyFS())
	g.start(addresses...)
	master := g.handOver(g.master(), "a")
	g.waitWhole(master)
	must.OK(t, g.stopAll())
	o := g.options("b")
	o.Copier = interrupted{}
	if _, err := replicated.Recover(t.Context(), o, false); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	g.start("b")
	g.waitProblem("b", member.Damaged)
}

func TestRecoverRefusesTheLogOfANewerVersion(t *testing.T) {
	t.Parallel()
	g := newGroup(t, roomyFS())
	g.start(addresses...)
	g.waitWhole(g.master())
	must.OK(t, g.stopAll())
	o := g.options("b").Disk
	o.Dir, o.Replica = "b/raft", true
	log, err := disk.Open(t.Context(), o)
	must.OK(t, err)
	newer := &store.Batch{Ops: []store.Op{{Kind: store.PutMeta, Name: "log", Value: []byte{200}}}}
	must.OK(t, errors.Join(log.ApplyCommitted([]*store.Batch{newer}, true), log.Close()))
	_, err = replicated.Recover(t.Context(), g.options("b"), false)
	if _, gone := g.fs.Stat(o.Dir); message.KindOf(err) != message.IllegalState || gone != nil {
		t.Errorf("%v, %v; want a refusal that keeps the log", err, gone)
	}
}

// interrupted is a Copier that ends a recovery after the log has been applied.
type interrupted struct{ backup.Replicas }

func (interrupted) RaiseSequence(store.Store, time.Time) (store.Op, error) {
	return store.Op{}, context.Canceled
}

// watched is a Copier that reports its imports, and may leave damage unnoticed.
type watched struct {
	backup.Replicas
	imported chan<- bool
	noScrub  bool
}

func (w watched) Export(ctx context.Context, to io.Writer, from store.Snapshotter) error {
	if w.noScrub {
		return nil
	}
	return w.Replicas.Export(ctx, to, from)
}

func (w watched) Import(ctx context.Context, r io.Reader, into store.Store) error {
	w.imported <- true
	return w.Replicas.Import(ctx, r, into)
}
