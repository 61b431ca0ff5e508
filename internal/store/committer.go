package store

import (
	"context"
	"slices"
	"sync"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
)

// Batches are merged into one Apply until one of these limits is reached. The disk store reuses the
// memory of an Apply of up to 8 MiB.
const (
	applyBatches = 1000
	applyBytes   = 4 << 20
)

// Committer connects a broker's loop to its Store. It accepts batches and reads without blocking
// the loop, merges the waiting batches into one sync, and posts the results back to the loop. One
// goroutine commits and another reads.
//
// Commits are answered in order, and success always means durable. A batch for which the store has
// no space is not applied and gets a Limit error. So do all batches that were committed after it,
// because they may depend on it, and the caller decides what to do. A read sees every batch that
// was committed before it and not refused, and is answered after those batches.
//
// All methods may be called from any goroutine.
type Committer struct {
	// OnFatal is called once, through post, with the error after which no commit is confirmed any
	// more. It may be nil. Set it before the first use.
	OnFatal func(error)

	store Store
	post  func(func()) bool
	run   *rungroup.Group

	// Each waiter has its own condition, so that a commit wakes only the committing goroutine.
	toCommit, toRead, toClose sync.Cond

	mu       sync.Mutex
	started  bool
	running  int   // goroutines
	closing  bool  // no new work is accepted
	stopped  bool  // the goroutines must exit, even if work is waiting
	refusing bool  // a refusal is on its way to the loop; nothing is applied until it arrives
	fatal    error // once set, nothing is applied any more
	commits  []commit
	reads    []read
	handed   uint64 // batches ever passed to Commit
	applied  uint64 // batches applied or refused; the rest is in commits or in Apply
}

// DirectApplier is a Store whose Apply writes on another goroutine, only so that it can return when
// a failed disk has blocked the write forever.
type DirectApplier interface {
	// ApplyDirectly is Apply on the caller's goroutine. If the store fails meanwhile, it may never
	// return. It then calls abandon with the error, on another goroutine.
	ApplyDirectly(batches []*Batch, abandon func(error)) error
}

// ApplyDirectly calls that method if the store is a DirectApplier, and otherwise Apply.
func ApplyDirectly(s Store, batches []*Batch, abandon func(error)) error {
	if direct, ok := s.(DirectApplier); ok {
		return direct.ApplyDirectly(batches, abandon)
	}
	return s.Apply(batches)
}

type commit struct {
	batch *Batch
	done  func(error)
}

type read struct {
	after uint64        // the read waits until applied has reached this
	do    func() func() // reads, and returns the callback to post
	fail  func(error)
}

// NewCommitter returns a Committer for s. post runs a function on the loop, and returns false if
// the loop has ended.
func NewCommitter(s Store, post func(func()) bool) *Committer {
	c := &Committer{store: s, post: post,
		run: rungroup.New(context.Background())} // Close stops it
	c.toCommit.L, c.toRead.L, c.toClose.L = &c.mu, &c.mu, &c.mu
	return c
}

// Commit queues a batch. done runs when the batch is durable, or with a Limit error if it was
// refused. Until then the batch must not be modified. After Close, done gets an Unavailable error.
// After a fatal error, it is never called.
func (c *Committer) Commit(b *Batch, done func(error)) {
	if !c.enqueue(commit{b, done}) {
		c.post(func() { done(errClosed()) })
	}
}

// enqueue returns false if the Committer is closing. After a fatal error it drops the batch.
func (c *Committer) enqueue(w commit) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing || c.fatal != nil {
		return c.fatal != nil
	}
	c.start()
	c.handed++
	c.commits = append(c.commits, w)
	c.toCommit.Signal()
	return true
}

// Page reads a page.
func (c *Committer) Page(r PageRequest, done func([]Stored, error)) {
	queueRead(c, done, func() ([]Stored, error) { return c.store.Page(r) })
}

// Dedup reads the duplicate-detection state of a destination.
func (c *Committer) Dedup(dest DestID, done func(DedupState, error)) {
	queueRead(c, done, func() (DedupState, error) { return c.store.Dedup(dest) })
}

// Expired reads the expired messages; see Store.Expired.
func (c *Committer) Expired(after *ExpiredRef, before int64, limit int,
	done func([]ExpiredRef, error)) {
	queueRead(c, done, func() ([]ExpiredRef, error) { return c.store.Expired(after, before, limit) })
}

// Space returns the store's size and free space.
func (c *Committer) Space() Space { return c.store.Space() }

// Close stops accepting work, and waits until all queued batches are durable and answered. If ctx
// ends first, or after a fatal error, it returns an error with the number of unwritten batches. It
// does not close the store.
func (c *Committer) Close(ctx context.Context) error {
	defer context.AfterFunc(ctx, c.wake)()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closing = true
	c.wakeAll()
	// After a fatal error, the committing goroutine may be blocked forever.
	for c.running > 0 && c.fatal == nil && ctx.Err() == nil {
		c.toClose.Wait()
	}
	if !c.stopped {
		c.stopped = true
		c.wakeAll()
	}
	if n := c.handed - c.applied; n > 0 {
		cause := c.fatal
		if cause == nil {
			cause = context.Cause(ctx)
		}
		return message.Errorf(message.Unavailable, "store: %d batches were not written: %w", n, cause)
	}
	return nil
}

// wake makes all waiters check their condition again.
func (c *Committer) wake() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.wakeAll()
}

// wakeAll is wake for a caller that holds c.mu.
func (c *Committer) wakeAll() {
	c.toCommit.Signal()
	c.toRead.Signal()
	c.toClose.Broadcast()
}

func errClosed() error {
	return message.Errorf(message.Unavailable, "store: the broker is"+
		" stopping")
}

// queueRead queues a read whose result goes to done.
func queueRead[T any](c *Committer, done func(T, error), do func() (T, error)) {
	fail := func(err error) {
		var none T
		c.post(func() { done(none, err) })
	}
	r := read{fail: fail, do: func() func() {
		v, err := do()
		return func() { done(v, err) }
	}}
	if !c.enqueueRead(r) {
		fail(errClosed())
	}
}

// enqueueRead returns false if the Committer is closing.
func (c *Committer) enqueueRead(r read) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing {
		return false
	}
	c.start()
	r.after = c.handed
	c.reads = append(c.reads, r)
	c.toRead.Signal()
	return true
}

// start starts the goroutines on first use. The caller holds c.mu.
func (c *Committer) start() {
	if !c.started {
		c.started = true
		c.spawn("store commit", c.commitLoop)
		c.spawn("store read", c.readLoop)
	}
}

// spawn starts a goroutine. The caller holds c.mu.
func (c *Committer) spawn(name string, f func()) {
	c.running++
	c.run.Go(name, func(context.Context) error {
		f()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.running--
		c.wakeAll()
		return nil
	})
}

// commitLoop is the committing goroutine.
func (c *Committer) commitLoop() {
	var batches []*Batch
	for {
		work := c.take()
		if len(work) == 0 {
			return
		}
		batches = batches[:0]
		for _, w := range work {
			batches = append(batches, w.batch)
		}
		n, err := c.apply(batches)
		if n > 0 {
			c.answer(work[:n])
		}
		switch {
		case err == nil:
		case message.KindOf(err) == message.Limit:
			c.refuse(work[n:], err)
		default:
			c.fail(err)
			return
		}
	}
}

// take waits for commits and returns those for one Apply. It returns none when the goroutine should
// exit.
func (c *Committer) take() []commit {
	c.mu.Lock()
	defer c.mu.Unlock()
	for (len(c.commits) == 0 && !c.closing || c.refusing) && !c.stopped {
		c.toCommit.Wait()
	}
	if c.stopped {
		return nil
	}
	n, bytes := 0, int64(0)
	for n < len(c.commits) && n < applyBatches && (n == 0 || bytes < applyBytes) {
		bytes += c.commits[n].batch.Bytes
		n++
	}
	work := c.commits[:n:n]
	c.commits = c.commits[n:]
	if len(c.commits) == 0 {
		c.commits = nil
	}
	return work
}

// apply applies the batches and returns how many succeeded. If there is no space for all, it first
// applies the leading batches without puts on their own, because they may free space.
func (c *Committer) apply(batches []*Batch) (n int, err error) {
	for n < len(batches) {
		err := ApplyDirectly(c.store, batches[n:], c.fail)
		if err == nil {
			return len(batches), nil
		}
		first := n
		for first < len(batches) && !batches[first].Puts() {
			first++
		}
		if message.KindOf(err) != message.Limit || first == n || first == len(batches) {
			return n, err
		}
		if err := ApplyDirectly(c.store, batches[n:first], c.fail); err != nil {
			return n, err
		}
		n = first
	}
	return n, nil
}

// refuse fails the batches for which there is no space, and all that are committed before the loop
// learns of it, because those may depend on them.
func (c *Committer) refuse(work []commit, err error) {
	c.mu.Lock()
	c.refusing = true
	c.mu.Unlock()
	if !c.post(func() {
		c.mu.Lock()
		work = append(slices.Clip(work), c.commits...)
		c.commits, c.refusing = nil, false
		c.toCommit.Signal()
		c.settle(len(work))
		c.mu.Unlock()
		for _, w := range work {
			w.done(err)
		}
	}) {
		c.mu.Lock()
		c.refusing = false
		c.mu.Unlock()
	}
}

// settle counts answered commits, which may release waiting reads. The caller holds c.mu.
func (c *Committer) settle(n int) {
	c.applied += uint64(n)
	if len(c.reads) > 0 {
		c.toRead.Signal()
	}
}

// answer posts the success of applied commits, and then releases the reads that waited for them.
func (c *Committer) answer(work []commit) {
	c.post(func() {
		for _, w := range work {
			w.done(nil)
		}
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settle(len(work))
}

// fail ends all commits. Only its first call has an effect.
func (c *Committer) fail(err error) {
	c.mu.Lock()
	isFirst := c.fatal == nil
	if isFirst {
		c.fatal = err
	}
	c.commits = nil
	c.wakeAll()
	c.mu.Unlock()
	if isFirst && c.OnFatal != nil {
		c.post(func() { c.OnFatal(err) })
	}
}

// readLoop is the reading goroutine.
func (c *Committer) readLoop() {
	for {
		r, err := c.nextRead()
		switch {
		case r.do == nil:
			return
		case err != nil:
			r.fail(err)
		default:
			c.post(r.do())
		}
	}
}

// nextRead waits for a read and for the batches before it. A read with a nil do means that the
// goroutine should exit. An error means that those batches will never be applied.
func (c *Committer) nextRead() (read, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.reads) == 0 {
		if c.closing {
			return read{}, nil
		}
		c.toRead.Wait()
	}
	r := c.reads[0]
	defer func() { // it stays in c.reads while it waits, so that settle signals
		c.reads[0] = read{}
		c.reads = c.reads[1:]
	}()
	for c.applied < r.after {
		if c.fatal != nil {
			return r, message.Errorf(message.Unavailable, "store: it has already failed: %w", c.fatal)
		}
		if c.stopped {
			return r, errClosed()
		}
		c.toRead.Wait()
	}
	return r, nil
}
