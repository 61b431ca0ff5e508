package disk_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// mixedSizes lie on both sides of each size at which a body is written differently: a body that is
// inline, a sync that is followed by zeros, and a write that passes all zeros of its log.
var mixedSizes = []int{100, 4096, 4097, 33_000, 1000, 31_000, 1000, 300_000, 1000, 100_000, 20_000,
	250_000, 4000, 33_000, 100}

// bodyOf returns the body of the message with this sequence.
func bodyOf(seq store.Seq) []byte {
	body := make([]byte, mixedSizes[int(seq-1)%len(mixedSizes)])
	_, _ = rand.NewChaCha8([32]byte{byte(seq)}).Read(body)
	return body
}

// powerCut is the state of a disk after a power cut.
type powerCut struct {
	mem       *vfs.MemFS
	op        string
	confirmed int // messages
}

// cutPowerAmongMixedSizes stores two rounds of mixedSizes, one message at a time, on the file
// system that wrap returns. It returns the states that a power cut at each write could have left.
func cutPowerAmongMixedSizes(t *testing.T, wrap func(vfs.FS) vfs.FS) (cuts []powerCut) {
	t.Helper()
	var mu sync.Mutex
	confirmed := 0
	mem, random := roomy(vfs.NewCrashableMem()), rand.New(rand.NewPCG(1, 1))
	fs := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		isZeros := op.Kind == errorfs.OpFileWriteAt && strings.HasSuffix(op.Path, ".log")
		if !writes(op) || isZeros { // the test of a prepared log cuts the power among the zeros
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		clone := mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: len(cuts) % 2 * 50, RNG: random})
		cuts = append(cuts, powerCut{roomy(clone), fmt.Sprint(op.Kind, " ", op.Path), confirmed})
		return nil
	}))
	s := must.Get(disk.Open(t.Context(), crashOptions(wrap(&reusing{FS: fs}))))(t)
	l := newLoader(s)
	for range 2 * len(mixedSizes) {
		seq := l.next
		l.next++
		b := &store.Batch{Ops: puts(1, seq, l.next, 1, func(m *message.Message) {
			m.Content = bodyOf(seq)
		})}
		l.header(b)
		must.OK(t, s.Apply([]*store.Batch{b}))
		mu.Lock()
		confirmed++
		mu.Unlock()
	}
	must.OK(t, s.Close())
	return cuts
}

// check returns an error unless the store opens with each confirmed message, and at most one more.
func (c powerCut) check(t *testing.T) error {
	t.Helper()
	s, err := disk.Open(t.Context(), crashOptions(c.mem))
	if err != nil {
		return err
	}
	read, damaged := (&testStore{t: t, s: s}).all(1, 1001)
	must.OK(t, s.Close())
	if len(damaged) > 0 || len(read) < c.confirmed || len(read) > c.confirmed+1 {
		return fmt.Errorf("%d of %d confirmed messages are read, and %d ranges are damaged", len(read),
			c.confirmed, len(damaged))
	}
	for seq := store.Seq(1); int(seq) <= len(read); seq++ {
		if m := read[seq].Message; m == nil || !bytes.Equal(m.Content, bodyOf(seq)) {
			return fmt.Errorf("message %d is missing or has another body", seq)
		}
	}
	return nil
}

func TestAPowerCutAmongBodiesOfMixedSizesKeepsEachConfirmedMessageWhole(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for i, c := range cutPowerAmongMixedSizes(t, func(fs vfs.FS) vfs.FS { return fs }) {
		if err := c.check(t); err != nil {
			t.Fatalf("power cut %d, at %s: %v", i, c.op, err)
		}
	}
}

func TestAPowerCutRevealsALogThatIsNotSynced(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for _, c := range cutPowerAmongMixedSizes(t, func(fs vfs.FS) vfs.FS { return unsyncedLogs{fs} }) {
		if c.confirmed > 0 && c.check(t) != nil {
			return
		}
	}
	t.Error("no power cut has shown that the syncs are missing")
}

// unsyncedLogs is a planted fault: the syncs of new write-ahead logs do nothing.
type unsyncedLogs struct{ vfs.FS }

// Create implements vfs.FS.
func (fs unsyncedLogs) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.FS.Create(name, c)
	if err == nil && strings.HasSuffix(name, ".log") {
		f = unsyncedFile{f}
	}
	return f, err
}

type unsyncedFile struct{ vfs.File }

// SyncData implements vfs.File.
func (unsyncedFile) SyncData() error { return nil }
