package replicated_test

import (
	"flag"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"hopwire/internal/store"
	"hopwire/internal/store/replicated"
	"hopwire/internal/store/replicated/member"
	"hopwire/internal/store/storetest"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// world is a group whose members all lose power at once. Each Open favours another member, so a
// read after a reopen is mostly answered by one that has got the batches from the log.
type world struct {
	*group
	mem   *vfs.MemFS
	open  *replicated.Store
	watch atomic.Pointer[func()]
	opens *int
}

func newWorld(t *testing.T, mem *vfs.MemFS, opens *int) *world {
	w := &world{mem: mem, opens: opens}
	w.group = newGroup(t, errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if f := w.watch.Load(); f != nil && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			(*f)()
		}
		return nil
	})))
	w.diskPoll = 5 * time.Millisecond // SetFull waits for it
	w.SetFull(false)
	return w
}

// wholeGroup is a master whose Close stops all members.
type wholeGroup struct {
	*replicated.Store
	g *group
}

func (s wholeGroup) Close() error { return s.g.stopAll() }

func (w *world) Open() (store.Store, error) {
	*w.opens++
	w.favorite = addresses[*w.opens%len(addresses)]
	w.start(addresses...)
	w.open = w.master()
	return wholeGroup{w.open, w.group}, nil
}

func (w *world) Watch(f func()) { w.watch.Store(&f) }

func (w *world) Crash(r *rand.Rand) storetest.World {
	percent := []int{0, 0, 30, 70, 100}[r.IntN(5)]
	return newWorld(w.t, w.mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: r}),
		w.opens)
}

func (w *world) SetFull(full bool) {
	u := vfs.DiskUsage{AvailBytes: 1 << 30, TotalBytes: 1 << 30}
	if full {
		u.AvailBytes = 1<<15 - 1
	}
	w.mem.TestingSetDiskUsage(u)
	// A member that notices late would otherwise report it after the next change.
	before := map[bool]member.Condition{true: member.OK, false: member.DiskFull}[full]
	late := func(m member.Info) bool { return m.Condition == before }
	for w.open != nil &&
		(w.open.Space().Full != full || slices.ContainsFunc(w.open.Status().Members, late)) {
		runtime.Gosched()
	}
}

func TestAGroupKeepsTheContract(t *testing.T) {
	need.Slow(t)
	need.Long(t)
	checks := flag.Lookup("rapid.checks")
	if checks.Value.String() == checks.DefValue && !need.FullSoak() {
		_ = checks.Value.Set("5") // each Open opens six databases
	}
	formed := roomyFS()
	g := newGroup(t, formed)
	g.start(addresses...)
	g.waitWhole(g.master())
	must.OK(t, g.stopAll())
	opens := 0
	storetest.Run(t, func() storetest.World {
		return newWorld(t, formed.CrashClone(vfs.CrashCloneCfg{}), &opens)
	})
}
