package sim

import (
	"math"
	"math/rand/v2"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
)

// Disk is a broker's simulated disk. It survives crashes and restarts.
type Disk struct {
	rnd         *rand.Rand
	store       *mem.Store
	slow        time.Duration // added to each operation
	failPercent int           // percentage of reads that fail
	// stalledUntil is the time before which no operation ends; see Node.StallDisk.
	stalledUntil time.Duration
	// acksAlwaysFit means that no transaction mixes sends with acknowledgements, so acknowledgements
	// become durable even while sends wait for space.
	acksAlwaysFit bool
	// isRestored means that its messages were decoded from a backup. They may take less memory than
	// their headers say, which the check of the store would report.
	isRestored bool
}

// crash drops the unsynced batches, except for a random prefix.
func (d *Disk) crash() {
	keep := d.rnd.IntN(d.store.Unsynced() + 1)
	d.store = d.store.CrashClone(keep)
}

// storage is one process's access to its disk. It runs one operation at a time and reports on the
// loop, like store.Committer but without goroutines.
type storage struct {
	answered time.Duration // when the latest batch was reported as durable

	env       *env
	disk      *Disk
	work      []func()
	busy      bool
	submitted int // batches submitted
	durable   int
	waiters   []durableWaiter
	refused   bool // a batch was refused for lack of space, and no put has succeeded since
}

// durableWaiter runs f when the given number of batches is durable.
type durableWaiter struct {
	durable int // or never
	f       func()
}

// never is the batch number to wait for after a refused batch, when it is unknown which later batch
// will carry its changes.
const never = math.MaxInt

// delay returns the duration of the next commit or read.
func (s *storage) delay() time.Duration {
	const base = 2 * time.Millisecond
	stall := max(0, s.disk.stalledUntil-s.env.w.now)
	return base + within(s.disk.rnd, s.env.w.opt.DiskJitter) + s.disk.slow + stall
}

func (s *storage) do(f func()) {
	s.work = append(s.work, f)
	s.next()
}

func (s *storage) next() {
	if s.busy || len(s.work) == 0 {
		return
	}
	s.busy = true
	f := s.work[0]
	s.work = s.work[1:]
	f()
}

// later runs f after d, unless the process has ended by then.
func (s *storage) later(d time.Duration, f func()) {
	s.env.w.After(d, func() {
		if !s.env.dead {
			f()
		}
	})
}

func (s *storage) finish(answer func()) {
	s.busy = false
	s.env.post(answer)
	s.next()
}

// Commit implements broker.Storage. Writing takes half of the time and syncing the rest, so that a
// crash can hit a batch that is written but not durable.
func (s *storage) Commit(b *store.Batch, done func(error)) {
	s.submitted++
	s.do(func() {
		if s.replicated() {
			s.replicate(b, done)
			return
		}
		half := s.delay() / 2
		s.later(half, func() { s.write(b, half, done) })
	})
}

func (s *storage) write(b *store.Batch, sync time.Duration, done func(error)) {
	if err := s.disk.store.Apply([]*store.Batch{b}); err != nil {
		s.onRefused(err, done)
		return
	}
	if !s.env.w.opt.UncheckedStores && !s.disk.isRestored {
		if err := s.disk.store.Check(); err != nil {
			s.env.w.note("%s: %v", s.env.node.cfg.Name, err)
		}
	}
	s.later(sync, func() {
		s.disk.store.Sync(1)
		s.onDurable(b, done)
	})
}

func (s *storage) onRefused(err error, done func(error)) {
	if message.KindOf(err) == message.Limit {
		s.refused = true
		s.durable++
		for i := range s.waiters {
			s.waiters[i].durable = s.afterRefusal()
		}
	} else {
		s.env.w.note("%s: the store refused a batch: %v", s.env.node.cfg.Name, err)
	}
	s.finish(func() { done(err) })
}

func (s *storage) onDurable(b *store.Batch, done func(error)) {
	if s.refused && b.Puts() {
		s.refused = false
		for i := range s.waiters {
			s.waiters[i].durable = s.submitted + 1
		}
	}
	s.finish(func() {
		s.answered = s.env.w.now
		s.durable++ // only now, because the broker submits no batch before it has this result
		s.notifyWaiters()
		done(nil)
	})
}

// afterRefusal returns the number of the batch that will carry the changes of a refused one.
func (s *storage) afterRefusal() int {
	if s.disk.acksAlwaysFit {
		return s.submitted + 1
	}
	return never
}

// whenDurable runs f when all changes that the core has made so far are durable.
func (s *storage) whenDurable(f func()) {
	n := s.submitted + 1
	if s.refused {
		n = s.afterRefusal()
	}
	s.waiters = append(s.waiters, durableWaiter{n, f})
}

func (s *storage) notifyWaiters() {
	for len(s.waiters) > 0 && s.waiters[0].durable <= s.durable {
		f := s.waiters[0].f
		s.waiters = s.waiters[1:]
		f()
	}
}

// idle is called at the end of a loop iteration. If no batch is outstanding, it releases all
// waiters.
func (s *storage) idle() {
	if s.submitted == s.durable && !s.refused {
		for _, x := range s.waiters {
			x.f()
		}
		s.waiters = nil
	}
}

func read[T any](s *storage, do func() (T, error), done func(T, error)) {
	s.do(func() {
		s.later(s.delay(), func() {
			v, err := do()
			if d := s.disk; d.failPercent > 0 && d.rnd.IntN(100) < d.failPercent {
				var none T
				v, err = none, message.Errorf(message.Unavailable, "the disk cannot be read")
			}
			s.finish(func() { done(v, err) })
		})
	})
}

// Page implements broker.Storage.
func (s *storage) Page(r store.PageRequest, done func([]store.Stored, error)) {
	read(s, func() ([]store.Stored, error) { return s.page(r) }, done)
}

// Dedup implements broker.Storage.
func (s *storage) Dedup(dest store.DestID, done func(store.DedupState, error)) {
	read(s, func() (store.DedupState, error) { return s.disk.store.Dedup(dest) }, done)
}

// Expired implements broker.Storage.
func (s *storage) Expired(after *store.ExpiredRef, before int64, limit int,
	done func([]store.ExpiredRef, error)) {
	read(s, func() ([]store.ExpiredRef, error) {
		return s.disk.store.Expired(after, before, limit)
	}, done)
}

// Jobs implements broker.Storage.
func (s *storage) Jobs(r store.JobRequest, done func(store.JobPage, error)) {
	read(s, func() (store.JobPage, error) { return s.disk.store.Jobs(r) }, done)
}

// Records implements broker.Storage.
func (s *storage) Records(keys []string, done func([]store.Record, error)) {
	read(s, func() ([]store.Record, error) { return s.disk.store.Records(keys) }, done)
}

// Space implements broker.Storage.
func (s *storage) Space() store.Space {
	if s.replicated() {
		return s.env.master.Space()
	}
	return s.disk.store.Space()
}
