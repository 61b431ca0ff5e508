package loop

import (
	"container/heap"
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// Limits of one iteration. When an event reaches one of them, the iteration ends, so that output is
// flushed and writes are committed.
const (
	maxEvents        = 1000
	maxIterationTime = time.Millisecond
)

// Loop runs events one at a time, on the goroutine of Run or, when idle, on one that calls Do.
// Post, Do and Call may be used from other goroutines; all other methods only on the loop.
type Loop struct {
	start time.Time
	wake  chan struct{} // capacity 1; signals work for Run
	// began is the monotonic time at which the running iteration began, plus 1; 0 between iterations.
	began atomic.Int64
	spent atomic.Int64 // see Busy

	mu     sync.Mutex
	posted []func()
	closed bool
	busy   bool          // a goroutine is running events, and owns the fields from ready on
	wanted bool          // Run is waiting for busy to end
	alarm  time.Duration // when Run's timer fires; valid while Run waits

	ready       []func() // events taken from posted; ready[next:] have not run yet
	next        int
	timers      timerHeap
	order       uint64 // timers created so far; those with equal times run in this order
	onIteration []func()
	deferred    int           // calls of Soon since the OnIteration hooks last began
	mono        time.Duration // the clocks as of the last Look
	wall        int64
	rnd         *rand.Rand
}

// New returns a loop whose monotonic clock starts now.
func New() *Loop {
	now := time.Now()
	return &Loop{
		start: now,
		wall:  now.UnixMilli(),
		wake:  make(chan struct{}, 1),
		busy:  true, // nothing runs before Run
		rnd:   rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())),
	}
}

// Post queues an event. If the loop has ended, it drops the event and reports false.
func (l *Loop) Post(f func()) bool {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return false
	}
	l.posted = append(l.posted, f)
	wake := len(l.posted) == 1 && !l.busy
	l.mu.Unlock()
	if wake {
		l.wakeRun()
	}
	return true
}

// Do is like Post, but if the loop is idle it runs f on the caller's goroutine, which saves waking
// another. It runs one iteration, and a second one if the hooks deferred work with Soon. It must
// not be called on the loop, nor while holding a lock that an event takes.
func (l *Loop) Do(f func()) bool {
	l.mu.Lock()
	if l.busy || l.next < len(l.ready) || len(l.posted) > 0 {
		l.mu.Unlock()
		return l.Post(f)
	}
	l.busy = true
	l.mu.Unlock()
	l.ready, l.next = append(l.ready[:0], f), 0
	l.iterate()
	if l.deferred > 0 {
		l.iterate()
	}
	l.mu.Lock()
	l.busy = false
	// Leave the rest to Run, because the caller has its own work.
	wake := l.wanted || l.next < len(l.ready) || len(l.posted) > 0 || l.nextTimer() < l.alarm
	l.mu.Unlock()
	if wake {
		l.wakeRun()
	}
	return true
}

// wakeRun signals Run that there may be work.
func (l *Loop) wakeRun() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Call posts f and waits until it has run. It reports false if the loop or ctx ended first; in the
// second case f may still run. It must not be called on the loop.
func (l *Loop) Call(ctx context.Context, f func()) bool {
	done := make(chan struct{})
	if !l.Post(func() { f(); close(done) }) {
		return false
	}
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// OnIteration registers a hook that runs at the end of each iteration, after those registered
// earlier.
func (l *Loop) OnIteration(f func()) { l.onIteration = append(l.onIteration, f) }

// Run runs events until ctx ends. Events that were posted before that still run.
func (l *Loop) Run(ctx context.Context) {
	wait := time.NewTimer(never)
	defer wait.Stop()
	l.mu.Lock()
	l.busy = false
	l.mu.Unlock()
	for done := ctx.Done(); ; {
		until := never
		if l.acquire() {
			for since := l.Look(); l.iterate(); {
				if now := l.Look(); now-since > maxIterationTime {
					since = now
					wakeSysmon()
				}
			}
			if l.release(ctx.Err() != nil) {
				return
			}
			until = l.alarm - time.Since(l.start)
		}
		wait.Reset(until)
		select {
		case <-l.wake:
		case <-wait.C:
		case <-done:
			done = nil
		}
	}
}

// acquire lets Run take over the loop. It reports false if Do is running events; Do then wakes Run
// when it is done.
func (l *Loop) acquire() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.wanted = l.busy
	l.busy = true
	return !l.wanted
}

// release gives up Run's hold on the loop. If ending is set and no event is queued, it closes the
// loop and reports true.
func (l *Loop) release(ending bool) (ended bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.posted) > 0 {
		l.wakeRun()
	} else if ending {
		l.closed = true
		return true
	}
	l.busy = false
	l.alarm = l.nextTimer()
	return false
}

// iterate runs one iteration, and reports false if there was no event.
func (l *Loop) iterate() bool {
	began := l.Look()
	l.began.Store(int64(began) + 1)
	defer l.began.Store(0)
	n := 0
	for n < maxEvents {
		f := l.take()
		if f == nil {
			break
		}
		f()
		n++
		if l.Look()-began >= maxIterationTime {
			break
		}
	}
	if n == 0 {
		return false
	}
	l.deferred = 0
	for _, f := range l.onIteration {
		f()
	}
	l.spent.Add(int64(time.Since(l.start) - began))
	return true
}

// Busy returns the time that all finished iterations have taken. It may be called from any
// goroutine.
func (l *Loop) Busy() time.Duration { return time.Duration(l.spent.Load()) }

// Stalled returns for how long the running iteration has lasted, or 0 if there is none. However
// many events wait, an iteration takes about a millisecond, unless one of them hangs or is far too
// slow. Stalled may be called from any goroutine.
func (l *Loop) Stalled() time.Duration {
	began := l.began.Load()
	if began == 0 {
		return 0
	}
	return time.Since(l.start) - time.Duration(began-1)
}

// Idle reports, to an OnIteration hook, whether no events are queued except those that the hooks
// have deferred. The hook can then do small work itself without delaying anything.
func (l *Loop) Idle() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.next == len(l.ready) && len(l.posted) == l.deferred
}

// take returns the next event: a due timer if there is one, and otherwise a posted event.
func (l *Loop) take() func() {
	if len(l.timers) > 0 && l.timers[0].at <= l.mono {
		t := heap.Pop(&l.timers).(*timer)
		return t.f
	}
	if l.next == len(l.ready) {
		clear(l.ready)
		l.mu.Lock()
		l.ready, l.posted = l.posted, l.ready[:0]
		l.mu.Unlock()
		l.next = 0
		if len(l.ready) == 0 {
			return nil
		}
	}
	f := l.ready[l.next]
	l.ready[l.next] = nil
	l.next++
	return f
}

// never is longer than any loop runs.
const never = time.Duration(1<<63 - 1)

// nextTimer returns when the earliest timer is due.
func (l *Loop) nextTimer() time.Duration {
	if len(l.timers) == 0 {
		return never
	}
	return l.timers[0].at
}

// Wall implements Env.
func (l *Loop) Wall() int64 { return l.wall }

// Mono implements Env.
func (l *Loop) Mono() time.Duration { return l.mono }

// Look implements Env.
func (l *Loop) Look() time.Duration {
	now := time.Now()
	l.mono, l.wall = now.Sub(l.start), now.UnixMilli()
	return l.mono
}

// Rand implements Env.
func (l *Loop) Rand() uint64 { return l.rnd.Uint64() }

// Soon implements Env.
func (l *Loop) Soon(f func()) {
	l.deferred++
	l.Post(f)
}

// After implements Env.
func (l *Loop) After(d time.Duration, f func()) Timer {
	l.order++
	t := &timer{loop: l, at: time.Since(l.start) + max(0, d), order: l.order, f: f}
	heap.Push(&l.timers, t)
	return t
}

type timer struct {
	loop  *Loop
	at    time.Duration
	order uint64
	index int // in the heap; -1 once run or stopped
	f     func()
}

// Stop implements Timer.
func (t *timer) Stop() {
	if t.index >= 0 {
		heap.Remove(&t.loop.timers, t.index)
	}
}

type timerHeap []*timer

func (h timerHeap) Len() int { return len(h) }
func (h timerHeap) Less(i, j int) bool {
	if h[i].at != h[j].at {
		return h[i].at < h[j].at
	}
	return h[i].order < h[j].order
}
func (h timerHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}
func (h *timerHeap) Push(x any) {
	t := x.(*timer)
	t.index = len(*h)
	*h = append(*h, t)
}
func (h *timerHeap) Pop() any {
	old := *h
	t := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	t.index = -1
	return t
}
