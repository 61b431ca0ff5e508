package disk_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/repair"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// The writes are small enough for their log to be filled with zeros ahead of them. They reach the
// end of the zeros, go on in a second log, and end with a Close.
func TestAPowerCutInAPreparedLogLosesNothingAndLooksLikeNoDamage(t *testing.T) {
	need.Long(t)
	t.Parallel()
	const each = 12 // messages in a write
	type crash struct {
		mem       *vfs.MemFS
		op        string
		confirmed int
	}
	var mu sync.Mutex
	var crashes []crash
	var confirmed atomic.Int64
	zeroWrites := 0
	mem, random := roomy(vfs.NewCrashableMem()), rand.New(rand.NewPCG(1, 1))
	fs := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if !writes(op) || !strings.HasSuffix(op.Path, ".log") {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		percents := []int{0, 50, 100}
		if op.Kind == errorfs.OpFileWriteAt { // there are many, and they are all alike
			zeroWrites++
			percents = percents[zeroWrites%3:][:1]
		}
		for _, percent := range percents {
			n := int(confirmed.Load())
			clone := mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: random})
			crashes = append(crashes, crash{roomy(clone), fmt.Sprint(op.Kind, " ", op.Path), n})
		}
		return nil
	}))
	s := must.Get(disk.Open(t.Context(), crashOptions(&reusing{FS: fs})))(t)
	l := newLoader(s)
	for i := range 32 {
		must.OK(t, l.put(each))
		confirmed.Add(each)
		if i == 26 {
			must.OK(t, disk.Flush(s))
		}
	}
	must.OK(t, s.Close())
	if zeroWrites < 3*64 {
		t.Errorf("%d pages of zeros were written, want those of three steps", zeroWrites)
	}

	for i, c := range crashes {
		if i%8 == 0 && c.confirmed > 0 {
			report, err := repair.Run(t.Context(), repair.Options{Dir: dir, FS: c.mem})
			if err != nil || report.Kept != "" {
				t.Fatalf("crash %d, at %s: a repair gives %+v, %v", i, c.op, report, err)
			}
		}
		s, err := disk.Open(t.Context(), crashOptions(c.mem))
		if err != nil {
			t.Fatalf("crash %d, at %s: %v", i, c.op, err)
		}
		read, damaged := (&testStore{t: t, s: s}).all(1, 1001)
		isWhole := len(damaged) == 0 && (len(read) == c.confirmed || len(read) == c.confirmed+each)
		if err := s.Close(); err != nil || !isWhole {
			t.Fatalf("crash %d, at %s: %d messages of %d confirmed ones (%v)", i, c.op, len(read),
				c.confirmed, err)
		}
	}
}
