package storetest

import (
	"flag"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// World is the environment of a store under test. One goroutine calls its methods, except as noted.
type World interface {
	// Open opens the store on the existing data. The previous store has been closed.
	Open() (store.Store, error)
	// Watch makes the open store call f at each point in Apply at which a crash could happen, at least
	// once per Apply. f may be called from any goroutine.
	Watch(f func())
	// Crash returns a world in a state that a crash at this moment could leave. f may call it.
	Crash(r *rand.Rand) World
	// SetFull uses up so much space that puts are refused, or frees it again. It returns when the open
	// store has noticed.
	SetFull(full bool)
}

// Run checks a durable store against the whole contract. fresh returns a new, empty world.
func Run(t *testing.T, fresh func() World) {
	s := suite{t, fresh}
	s.property("what was applied is read, also after reopening", readsWhatWasApplied)
	s.property("a crash leaves a prefix with every confirmed batch", crashLeavesPrefix)
	s.property("a full store refuses puts whole and takes deletes", fullRefusesPuts)
	s.runOpen()
	s.inWorlds("an invalid put to a topic is refused", topicPutsAreValidated)
	s.inWorld("a dangling reference is reported and affects no other", danglingIsReported)
	s.inWorlds("a subscription's definition cannot change", definitionIsImmutable)
	s.inWorld("a prepared branch is put once and dropped whole", branchesAreWhole)
	s.inWorld("priority bands are kept, and their references name positions", bandsAreKept)
	s.inWorlds("a put outside of the header's bands is refused", putsNeedTheirBand)
	s.inWorld("a pattern reads many logs", patternReadsManyLogs)
	s.onStore("a read of a topic beside Apply sees whole batches", topicReadsSeeWholeBatches)
	s.inWorld("a dedup number cannot be used twice", dedupNumbersAreUnique)
	s.property("jobs are read by time and by id, also after a crash", jobsMatchModel)
	s.inWorld("producer windows survive a restart", windowsSurviveReopen)
	s.property("a snapshot does not change with the store", snapshotsStayTheSame)
	s.onStore("a store closes although a snapshot is open", storeClosesBesideSnapshot)
}

// RunVolatile checks the part of the contract that applies to a store whose content is lost when it
// is closed.
func RunVolatile(t *testing.T, fresh func() World) {
	s := suite{t, fresh}
	s.property("what was applied is read", readsWhileOpen)
	s.runOpen()
}

// scaled returns the length of a case that repeats one step. A run that lowers -rapid.checks from
// its default of 100, because its store is slow, gets that percentage, but at least a fifth.
func scaled(full int) int {
	checks, _ := strconv.Atoi(flag.Lookup("rapid.checks").Value.String()) // the flag is a number
	return full * min(max(checks, 20), 100) / 100
}

// suite runs each case as a subtest, with the argument that the case takes.
type suite struct {
	t     *testing.T
	fresh func() World
}

func (s suite) inWorlds(name string, f func(*testing.T, func() World)) {
	s.t.Run(name, func(t *testing.T) { f(t, s.fresh) })
}

func (s suite) inWorld(name string, f func(*testing.T, World)) {
	s.t.Run(name, func(t *testing.T) { f(t, s.fresh()) })
}

func (s suite) onStore(name string, f func(*testing.T, store.Store)) {
	s.t.Run(name, func(t *testing.T) { f(t, open(t, s.fresh())) })
}

func (s suite) property(name string, f func(*rapid.T, World)) {
	s.t.Run(name, func(t *testing.T) { rapid.Check(t, func(t *rapid.T) { f(t, s.fresh()) }) })
}

// runOpen runs the cases that need no reopen.
func (s suite) runOpen() {
	s.onStore("a page ends at its bounds and holds at least one", pageBounds)
	s.onStore("a read beside Apply sees whole batches", readsSeeWholeBatches)
	s.inWorlds("a put outside of its header is refused", putsNeedHeader)
	s.onStore("a closed store fails every call", closedFailsEveryCall)
	s.onStore("a NoExpiry message is not reported as expired", noExpiryIsNotExpired)
}

// readsWhileOpen applies batches, sometimes to a full store, and verifies the reads.
func readsWhileOpen(t *rapid.T, w World) {
	k := draw(t)
	s := open(t, w)
	for range rapid.IntRange(1, 15).Draw(t, "applies") {
		batches := []*store.Batch{k.batch(), k.batch()}
		full := k.r.IntN(4) == 0
		w.SetFull(full)
		err := s.Apply(batches)
		if full && (batches[0].Puts() || batches[1].Puts()) {
			if message.KindOf(err) != message.Limit {
				t.Fatalf("apply of puts to a full store: %v, want a Limit error", err)
			}
			w.SetFull(false)
			err = s.Apply(batches)
		}
		if err != nil {
			t.Fatal("apply:", err)
		}
		verify(t, k.m, s, k.r)
	}
	w.SetFull(false)
	closeStore(t, s)
}

// fataler is the common part of testing.T and rapid.T.
type fataler interface {
	Helper()
	Fatal(...any)
}

func open(t fataler, w World) store.Store {
	t.Helper()
	s, err := w.Open()
	if err != nil {
		t.Fatal("open:", err)
	}
	return s
}

func closeStore(t fataler, s store.Store) {
	t.Helper()
	if err := s.Close(); err != nil {
		t.Fatal("close:", err)
	}
}

func apply(t fataler, s store.Store, batches ...*store.Batch) {
	t.Helper()
	if err := s.Apply(batches); err != nil {
		t.Fatal("apply:", err)
	}
}

func verify(t fataler, m *model, s store.Store, r *rand.Rand) {
	t.Helper()
	if err := m.verify(s, r); err != nil {
		t.Fatal(err)
	}
}

func draw(t *rapid.T) *generator { return newGenerator(rapid.Uint64().Draw(t, "seed")) }

func readsWhatWasApplied(t *rapid.T, w World) {
	k := draw(t)
	s := open(t, w)
	for range rapid.IntRange(1, 15).Draw(t, "applies") {
		var batches []*store.Batch
		for range 1 + k.r.IntN(4) {
			batches = append(batches, k.batch())
		}
		apply(t, s, batches...)
		switch k.r.IntN(3) {
		case 0:
			verify(t, k.m, s, k.r)
		case 1:
			closeStore(t, s)
			s = open(t, w)
			clear(k.skipped)
		}
	}
	verify(t, k.m, s, k.r)
	closeStore(t, s)
	s = open(t, w)
	verify(t, k.m, s, k.r)
	closeStore(t, s)
}

// crashed is a world after a crash. It must contain from confirmed to submitted batches.
type crashed struct {
	world                World
	confirmed, submitted int
}

func crashLeavesPrefix(t *rapid.T, w World) {
	k := draw(t)
	s := open(t, w)
	var all []crashed
	var confirmed, submitted int
	crashRand := rand.New(rand.NewPCG(k.r.Uint64(), 1))
	snap := &sampler{take: func() {
		all = append(all, crashed{w.Crash(crashRand), confirmed, submitted})
	}, skip: rapid.IntRange(0, 5).Draw(t, "skip")}
	w.Watch(snap.point)
	for range rapid.IntRange(1, 8).Draw(t, "applies") {
		var batches []*store.Batch
		for range 1 + k.r.IntN(4) {
			batches = append(batches, k.batch())
		}
		snap.locked(func() { submitted = len(k.made) })
		apply(t, s, batches...)
		snap.locked(func() { confirmed = submitted })
	}
	snap.locked(func() { all = append(all, crashed{w.Crash(crashRand), confirmed, submitted}) })
	closeStore(t, s)
	snap.stop()
	for _, c := range all {
		s := open(t, c.world)
		n := batchCount(t, s)
		if n < c.confirmed || n > c.submitted {
			t.Fatalf("%d batches survived the crash, %d were confirmed, %d handed over",
				n, c.confirmed, c.submitted)
		}
		verify(t, k.modelAfter(n), s, k.r)
		k2 := *k // the recovered store must accept further batches
		k2.m, k2.made = k.modelAfter(n), k.made[:n:n]
		k2.skipped = map[string][]uint64{}
		apply(t, s, k2.batch())
		verify(t, k2.m, s, k.r)
		closeStore(t, s)
	}
}

func batchCount(t fataler, s store.Store) int {
	t.Helper()
	v, err := s.Meta(batchCountMeta)
	if err != nil {
		t.Fatal("mark:", err)
	}
	if v == nil {
		return 0
	}
	n, err := strconv.Atoi(string(v))
	if err != nil {
		t.Fatal("mark:", err)
	}
	return n
}

func fullRefusesPuts(t *rapid.T, w World) {
	k := draw(t)
	s := open(t, w)
	for range rapid.IntRange(1, 8).Draw(t, "rounds") {
		batches := []*store.Batch{k.batch(), k.batch()}
		before := k.modelAfter(len(k.made) - len(batches))
		full := k.r.IntN(2) == 0
		w.SetFull(full)
		if s.Space().Full != full {
			t.Fatalf("Space().Full = %v, want %v", !full, full)
		}
		err := s.Apply(batches)
		if full && (batches[0].Puts() || batches[1].Puts()) {
			if message.KindOf(err) != message.Limit {
				t.Fatalf("apply of puts to a full store: %v, want a Limit error", err)
			}
			verify(t, before, s, k.r)
			w.SetFull(false)
			err = s.Apply(batches)
		}
		if err != nil {
			t.Fatal("apply:", err)
		}
		verify(t, k.m, s, k.r)
	}
	w.SetFull(false)
	closeStore(t, s)
	s = open(t, w)
	verify(t, k.m, s, k.r)
	closeStore(t, s)
}

// sampler picks a few of the crash points that a world offers: every (skip+1)-th, up to four. That
// keeps one run short, while many runs with different skips reach every kind of point.
type sampler struct {
	mu      sync.Mutex
	take    func()
	points  int
	taken   int
	skip    int
	stopped bool
}

func (s *sampler) point() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.points++
	if s.stopped || s.taken >= 4 || s.points%(s.skip+1) != 0 {
		return
	}
	s.taken++
	s.take()
}

func (s *sampler) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *sampler) stop() { s.locked(func() { s.stopped = true }) }
