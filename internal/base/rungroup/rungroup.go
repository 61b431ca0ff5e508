// Package rungroup starts named goroutines, stops them through their context and waits for them.
// Every goroutine of a broker runs in a group, so that tests can check that none is left.
package rungroup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// Group is a set of running goroutines. Create it with New.
type Group struct {
	ctx    context.Context
	cancel context.CancelFunc
	tasks  chan func() // unbuffered; idle workers wait on it

	mu      sync.Mutex
	idle    sync.Cond // signalled when total drops to 0
	running map[string]int
	total   int
	errs    []error
	ended   bool
}

// maxErrors limits the errors that Wait returns.
const maxErrors = 10

// New returns a group that stops when ctx ends or Stop is called.
func New(ctx context.Context) *Group {
	g := &Group{running: map[string]int{}, tasks: make(chan func())}
	g.ctx, g.cancel = context.WithCancel(ctx)
	g.idle.L = &g.mu
	return g
}

// Context returns the context of the group's goroutines. It ends when the group stops.
func (g *Group) Context() context.Context { return g.ctx }

// Go runs f on a new goroutine. An error other than context.Canceled stops the whole group, and
// Wait returns it prefixed with name; so a goroutine that may fail on its own must return nil. If
// the group has stopped, Go reports false and does not run f.
func (g *Group) Go(name string, f func(ctx context.Context) error) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ended || g.ctx.Err() != nil {
		return false
	}
	g.running[name]++
	g.total++
	go func() {
		err := errUnfinished
		defer func() { g.done(name, err) }()
		err = f(g.ctx)
	}()
	return true
}

// workerLife is how long a worker takes further tasks. The workers of a burst end after that time.
const workerLife = 10 * time.Second

// Submit runs task on an idle worker goroutine, or on a new one if all are busy, so task may block.
// It is for frequent short tasks, which would each have to grow the stack of a new goroutine. If
// the group has stopped, task may never run.
func (g *Group) Submit(task func()) {
	select {
	case g.tasks <- task:
	default:
		g.startWorker(task)
	}
}

func (g *Group) startWorker(task func()) {
	g.Go("worker", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, workerLife)
		defer cancel()
		for done := ctx.Done(); ; {
			task()
			select {
			case task = <-g.tasks:
			case <-done:
				return nil
			}
		}
	})
}

// errUnfinished is the result of a goroutine that called runtime.Goexit.
var errUnfinished = errors.New("it ended without returning")

func (g *Group) done(name string, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.running[name]--; g.running[name] == 0 {
		delete(g.running, name)
	}
	if err != nil && !errors.Is(err, context.Canceled) {
		if len(g.errs) < maxErrors {
			g.errs = append(g.errs, fmt.Errorf("%s: %w", name, err))
		}
		g.cancel()
	}
	if g.total--; g.total == 0 {
		g.idle.Broadcast()
	}
}

// Stop ends the group's context; it does not wait.
func (g *Group) Stop() { g.cancel() }

// Wait blocks until no goroutine runs, and returns the first errors. Once it has returned, a
// stopped group starts no more goroutines.
func (g *Group) Wait() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.total > 0 {
		g.idle.Wait()
	}
	g.ended = g.ctx.Err() != nil
	return errors.Join(g.errs...)
}

// Running returns the names of the running goroutines, with a count where several share one:
// "accept", "link x2".
func (g *Group) Running() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	names := slices.Sorted(maps.Keys(g.running))
	for i, n := range names {
		if c := g.running[n]; c > 1 {
			names[i] = fmt.Sprintf("%s x%d", n, c)
		}
	}
	return names
}
