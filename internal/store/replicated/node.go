package replicated

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/progress"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/record"
	"hopwire/internal/store/replicated/member"
)

// node is one run of a member, in which it is master at most once. It implements member.Host.
type node struct {
	opts    Options
	network Network
	log     *logStore                  // nil if the member is damaged
	data    atomic.Pointer[disk.Store] // the same; Install replaces it

	epoch   time.Time // no later than the start of the loop's clock
	loop    *loop.Loop
	member  *member.Member
	started atomic.Bool // the member exists
	worker  *loop.Loop  // runs Write and Install in order
	group   *rungroup.Group

	writeMu sync.Mutex   // held during a write to data, including the master's wait for its commit
	written member.State // that data has

	reads readWatch

	receiving sync.Mutex // held while incoming/ is in use
	warned    atomic.Pointer[string]
	lease     atomic.Pointer[member.Lease]
	status    atomic.Pointer[member.Status]
	timed     atomic.Pointer[timedStatus]
	damage    atomic.Pointer[error]
	successor atomic.Pointer[member.Succession]
	problems  problemLog // used on the loop

	handOver chan member.HandOver
	master   chan struct{} // closed when it has become master
	ended    chan struct{} // closed when cause is set
	endOnce  sync.Once
	cause    error
}

// start opens the port and the stores, and starts a member on them.
func start(ctx context.Context, o Options) (n *node, err error) {
	n = &node{epoch: time.Now(), loop: loop.New(), worker: loop.New(),
		group:  rungroup.New(context.Background()), // close stops it
		master: make(chan struct{}), ended: make(chan struct{}),
		handOver: make(chan member.HandOver, 1)}
	o.Disk.OnDamage = n.fail
	o.Disk.OnFatal = n.onDiskFailure
	n.opts = o
	n.lease.Store(&member.Lease{})
	if n.network, err = o.Listen(n); err != nil {
		return nil, err
	}
	err = n.open(ctx)
	if message.KindOf(err) == message.Corrupt {
		o.Member.Damage = err
		_ = n.closeStores() // they are not used again
		n.log = nil
		n.data.Store(nil)
		n.member, err = member.New(n.loop, n, o.Member)
	}
	if err != nil {
		return nil, errors.Join(err, n.network.Close(), n.closeStores())
	}
	n.loop.OnIteration(n.member.EndIteration)
	n.started.Store(true)
	if o.OnStart != nil {
		o.OnStart(n)
	}
	for name, l := range map[string]*loop.Loop{"member": n.loop, "member's writes": n.worker} {
		n.group.Go(name, func(ctx context.Context) error {
			l.Run(ctx)
			return nil
		})
	}
	n.group.Go("scrub", n.scrub)
	n.group.Go("age of the copies", n.recordCurrent)
	return n, nil
}

// open opens the stores, and creates the member.
func (n *node) open(ctx context.Context) error {
	o, m := &n.opts, n.opts.Member
	if err := o.markedDamage(); err != nil {
		return err
	}
	data, err := disk.Open(ctx, o.storeOptions())
	if err != nil {
		return err
	}
	n.data.Store(data)
	if err = o.remove(incomingName); err != nil {
		return err
	}
	if n.log, err = openLog(ctx, o); err != nil {
		return err
	}
	n.log.committer = store.NewCommitter(n.log, n.loop.Post)
	n.log.committer.OnFatal = n.fail
	m.Log = n.log
	m.State, err = member.ReadState(data)
	if err == nil && m.State.Group == nil {
		m.HasData, err = member.HasData(data)
	}
	if err == nil {
		err = o.Copier.CheckComplete(data)
	}
	if err == nil {
		m.Superseded, err = o.readSuperseded()
	}
	if err == nil {
		m.Behind = map[string]time.Duration{}
		for address, at := range o.readCurrent(m.State) {
			m.Behind[address] = time.Since(at)
		}
		n.written = m.State
		n.loop.Look() // opening the stores took time
		n.member, err = member.New(n.loop, n, m)
	}
	if err != nil {
		return o.errorf(err)
	}
	return nil
}

// close hands over if the member leads, and releases everything.
func (n *node) close() error {
	left := make(chan struct{})
	n.loop.Post(func() { n.member.Leave(func() { close(left) }) })
	<-left
	var marked error
	if why := n.damage.Load(); why != nil {
		marked = n.opts.markDamaged((*why).Error())
	}
	if s := n.successor.Load(); s != nil {
		marked = errors.Join(marked, n.opts.markSuperseded(*s))
	}
	n.group.Stop()
	// Closing the stores ends a write that waits for space. Install may have opened another since.
	err := errors.Join(n.closeStores(), n.network.Close(), n.group.Wait(), n.closeStores())
	return errors.Join(marked, err)
}

// closeTimeout is how long close waits for the writes to the log, which nobody depends on any more.
const closeTimeout = time.Second

func (n *node) closeStores() (err error) {
	if n.log != nil {
		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		_ = n.log.committer.Close(ctx)
		err = n.log.Close()
	}
	if data := n.data.Load(); data != nil {
		err = errors.Join(err, data.Close())
	}
	return err
}

func (n *node) isMaster() bool {
	select {
	case <-n.master:
		return true
	default:
		return false
	}
}

// end reports that the node must be closed. Only the first call has an effect.
func (n *node) end(cause error) {
	n.endOnce.Do(func() {
		n.cause = cause
		n.lease.Store(&member.Lease{})
		close(n.ended)
		if n.isMaster() && n.opts.OnFatal != nil {
			n.opts.OnFatal(cause)
		}
	})
}

// onDiskFailure ends the node after a read or a write has stopped one of its stores.
func (n *node) onDiskFailure(err error) {
	kind := progress.Writing
	if isFailedRead(err) {
		kind = progress.Reading
	}
	if n.started.Load() {
		n.loop.Post(func() { n.member.NoteStoreFailure(kind, err) })
	}
	n.end(err)
}

func isFailedRead(err error) bool {
	_, isRead := errors.AsType[*integrity.UnreadableError](err)
	return isRead
}

// fail handles an error of a store, on any goroutine.
func (n *node) fail(err error) {
	switch {
	case n.group.Context().Err() != nil: // the stores have been closed
	case message.KindOf(err) == message.Corrupt:
		n.loop.Post(func() { n.member.Damage(err) })
	case isFailedRead(err):
		n.onDiskFailure(err)
	default:
		n.end(err)
	}
}

// Receive implements Receiver.
func (n *node) Receive(from string, packet []byte) {
	if n.started.Load() {
		n.loop.Do(func() { n.member.Receive(from, packet) })
	}
}

// Send implements member.Host.
func (n *node) Send(to string, packet []byte, bulk bool) { n.network.Send(to, packet, bulk) }

// SendProbe implements member.Host.
func (n *node) SendProbe(to string, packet []byte) { n.network.SendProbe(to, packet) }

// Packets implements member.Host.
func (n *node) Packets(to string) (sent, lost int) { return n.network.Packets(to) }

// onWorker runs a write after the earlier ones, and then done on the loop. The sync is outside of
// the lock, so that it does not delay the master's confirmations.
func (n *node) onWorker(write func() error, sync bool, done func()) {
	n.worker.Post(func() {
		if !n.tryWrite(write) {
			return
		}
		if sync {
			if err := n.data.Load().Sync(); err != nil {
				n.fail(err)
				return
			}
		}
		n.loop.Post(done)
	})
}

// tryWrite reports whether a write has succeeded. After one has failed, no other runs.
func (n *node) tryWrite(write func() error) bool {
	n.writeMu.Lock()
	defer n.writeMu.Unlock()
	if n.written.Index == failed || n.group.Context().Err() != nil {
		return false
	}
	err := write()
	if err != nil {
		n.written.Index = failed
		n.fail(err)
	}
	return err == nil
}

// failed is the index of a store that must not be written again before it is reopened.
const failed = 1<<64 - 1

// Write implements member.Host.
func (n *node) Write(payloads []member.Payload, s member.State, sync bool, done func()) {
	n.onWorker(func() error {
		if s.Index <= n.written.Index {
			return nil
		}
		state := s.Batch(n.written)
		n.written = s
		return applyPayloads(n.data.Load(), payloads, state)
	}, sync, done)
}

// applyPayloads writes committed payloads atomically with the changes of the member's state.
func applyPayloads(data *disk.Store, payloads []member.Payload, state *store.Batch) error {
	batches, err := decodePayloads(payloads)
	if err != nil {
		return err
	}
	return data.ApplyCommitted(append(batches, state), false)
}

func decodePayloads(payloads []member.Payload) (batches []*store.Batch, err error) {
	for _, p := range payloads {
		if batches, err = record.DecodeBatches(batches, p.Bytes()); err != nil {
			return nil, message.Errorf(message.Corrupt, "an entry of the log is damaged: %w", err)
		}
	}
	return batches, nil
}

// Space implements member.Host.
func (n *node) Space() store.Space {
	if data := n.data.Load(); data != nil {
		return data.Space()
	}
	return store.Space{FreeBytes: -1}
}

// Readiness implements member.Host.
func (n *node) Readiness() *member.Readiness {
	if n.opts.Readiness == nil {
		return &member.Readiness{}
	}
	return n.opts.Readiness()
}

// Lease implements member.Host.
func (n *node) Lease(until member.Lease) {
	n.lease.Store(&until)
	if until.Mono != 0 && n.opts.OnLease != nil {
		n.opts.OnLease()
	}
}

// Master implements member.Host.
func (n *node) Master() { close(n.master) }

// Deposed implements member.Host.
func (n *node) Deposed(why error) { n.end(why) }

// Failed implements member.Host.
func (n *node) Failed(err error) { n.end(n.opts.errorf(err)) }

// Damaged implements member.Host.
func (n *node) Damaged(why error) {
	n.damage.Store(&why)
	n.opts.Log.Error("this member's store is damaged", "error", why)
}

// Rebuild implements member.Host.
func (n *node) Rebuild() { n.end(errRebuild) }

// Status implements member.Host. It logs what has changed.
func (n *node) Status(s *member.Status) {
	for i := range s.Members {
		if x := &s.Members[i]; x.Condition == member.Unreachable && x.Fault == "" {
			x.Fault = n.network.Fault(x.Address)
		}
	}
	logChanges(n.opts.Log, n.status.Swap(s), s)
	n.timed.Store(&timedStatus{s, time.Now()})
	n.problems.note(n.opts.Log, s.Problem, time.Now())
	if s.HandOver.To != "" {
		select {
		case n.handOver <- s.HandOver:
		default: // the broker has been told
		}
	}
	if n.opts.OnStatus != nil {
		n.opts.OnStatus(s)
	}
}
