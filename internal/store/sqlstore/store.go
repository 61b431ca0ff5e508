package sqlstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Options are the input of Open. The callbacks may be nil, and may be called on any goroutine.
type Options struct {
	Name         string // of the database, for messages
	User         string // who logs in, for messages
	TablePrefix  string
	CreateTables bool
	// ActiveMQTable, in lower case, is checked for ActiveMQ's messages; "" is activemq_msgs.
	ActiveMQTable string

	Holder  string        // names this broker in the lease
	Lease   time.Duration // 0 is 10 s
	Renewal time.Duration // shortens the time between two renewals; 0 does not
	// LockFile is a local file by which a broker knows that the lease is that of its own earlier
	// process, which it need not wait for. It may be "".
	LockFile string
	NoWait   bool // fail instead of waiting for the database or the lease
	// NoCommonTLS recognises a handshake that has failed for lack of a common version or cipher suite,
	// which waiting does not cure. It may be nil.
	NoCommonTLS func(error) bool

	// OnWait reports that Open waits for the lease, and OnUnreachable that it waits for the database.
	OnWait, OnUnreachable func(line string)
	// OnOutage reports why the open store has become unavailable, and "" when that is over.
	OnOutage func(why string)
	// OnLease is called after each renewal of the lease.
	OnLease   func()
	OnWarning func(line string)
	// OnFatal reports a failure after which the store cannot continue, such as store.ErrLeaseLost.
	OnFatal func(error)
}

func (o Options) withDefaults() Options {
	o.Lease = cmp.Or(o.Lease, 10*time.Second)
	o.ActiveMQTable = cmp.Or(o.ActiveMQTable, "activemq_msgs")
	for _, f := range []*func(string){&o.OnWait, &o.OnUnreachable, &o.OnOutage, &o.OnWarning} {
		if *f == nil {
			*f = func(string) {}
		}
	}
	if o.OnLease == nil {
		o.OnLease = func() {}
	}
	if o.OnFatal == nil {
		o.OnFatal = func(error) {}
	}
	return o
}

// Store is the store of the broker that holds the lease.
type Store struct {
	reader
	database Database
	opts     Options
	name     string // for messages

	// ctx ends when the store is closed or has failed. Its cause is the error of all later calls.
	ctx    context.Context // kept, because the methods of store.Store take none
	cancel context.CancelCauseFunc
	group  *rungroup.Group
	open   atomic.Bool // Open has succeeded, and Close was not called

	writing, reading, leasing session
	lease                     lease
	outage                    outage

	usedBytes  atomic.Int64
	limitBytes atomic.Int64              // the result of Conn.WriteLimit
	committed  atomic.Int64              // state.commits, for reads
	fullUntil  atomic.Pointer[time.Time] // nil unless the database has run out of space

	whole       sync.RWMutex // locked while the tables have only a part of a write
	wholeValues sync.RWMutex // locked while they have only a part of a message or an entry
	applying    sync.Mutex
	state       state
}

// Open waits for the database and for the lease, and returns the store. ctx applies only to that.
func Open(ctx context.Context, d Database, o Options) (*Store, error) {
	s := &Store{database: d, opts: o.withDefaults(), name: cmp.Or(o.Name, "the database"),
		group: rungroup.New(context.Background())}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	s.lease.epoch = 1 + rand.Int64N(math.MaxInt64)
	s.lease.predecessor, s.lease.unlock = findPredecessor(o.LockFile, s.lease.epoch)
	s.outage.changed = s.outageChanged
	for p, session := range []*session{writing: &s.writing, reading: &s.reading, leasing: &s.leasing} {
		session.database, session.opts = d, &s.opts
		session.report = func(err error) { s.outage.report(part(p), err) }
	}
	s.lastCommit = s.committed.Load
	s.query = func(work time.Duration, f attempt) error {
		s.wholeValues.RLock()
		err := s.reading.run(s.ctx, work, f)
		s.wholeValues.RUnlock()
		if _, lost := errors.AsType[lostWritesError](err); lost {
			s.fail(err)
		}
		return err
	}

	stop := context.AfterFunc(ctx, func() { s.cancel(context.Cause(ctx)) })
	err := s.start()
	stop()
	if err == nil {
		s.open.Store(true)
		err = context.Cause(s.ctx) // it may have failed before OnFatal was to be called
	}
	if err != nil {
		_ = s.Close() // it never fails
		return nil, fmt.Errorf("%s: %w", s.name, err)
	}
	return s, nil
}

// validPrefix keeps names within PostgreSQL's 63 bytes, and the prefix free of any other SQL.
var validPrefix = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^([a-z_][a-z0-9_]{0,47})?$`)
})

// prepareTime is what a slow database may need to create the tables.
const prepareTime = 5 * time.Second

func (s *Store) start() error {
	if !validPrefix().MatchString(s.opts.TablePrefix) {
		return fmt.Errorf("tablePrefix %q is not valid: use up to 48 letters, digits and underscores",
			s.opts.TablePrefix)
	}
	prepare := func(ctx context.Context, conn Conn) error { return conn.Prepare(ctx) }
	again, err := s.leasing.try(s.ctx, s.opts.Timeout()+prepareTime, prepare)
	_, misconfigured := errors.AsType[SettingsError](err)
	if again && (s.opts.NoWait || misconfigured) {
		return message.Errorf(message.Unavailable, "cannot connect as %s: %v", s.opts.User, err)
	}
	if again {
		err = s.leasing.run(s.ctx, prepareTime, prepare)
	}
	if err != nil {
		return err
	}
	if err := s.acquire(s.ctx); err != nil {
		return err
	}
	s.group.Go("lease renewal", s.renew)
	s.group.Go("lease expiry", s.watchLease)
	if err := s.writing.run(s.ctx, 0, s.takeOver); err != nil {
		return err
	}
	s.committed.Store(s.state.commits)
	var lines []string
	if err := s.query(0, func(ctx context.Context, conn Conn) (err error) {
		lines, err = s.warnings(ctx, conn)
		return err
	}); err != nil {
		return err
	}
	for _, line := range lines {
		s.opts.OnWarning(line)
	}
	if err := s.readLimit(); err != nil {
		return err
	}
	if err := s.finishParts(); err != nil {
		return err
	}
	return s.load()
}

// maxCounted bounds the time that counting ActiveMQ's messages may take.
const maxCounted = 10_000

// warnings returns what an operator should know about the database.
func (s *Store) warnings(ctx context.Context, conn Conn) ([]string, error) {
	lines, err := conn.Warnings(ctx)
	if err != nil {
		return nil, err
	}
	n, err := conn.CountActiveMQ(ctx, maxCounted)
	if err != nil || n == 0 {
		return lines, err
	}
	count := fmt.Sprint(n)
	if n == maxCounted {
		count += " or more"
	}
	return append(lines, fmt.Sprintf("ActiveMQ's table %s has messages (%s), which Hopwire does not"+
		" read: start ActiveMQ on another port, and move them with hopwire drain", s.opts.ActiveMQTable,
		count)), nil
}

func (s *Store) outageChanged(why string) {
	switch {
	case s.ctx.Err() != nil:
	case s.open.Load():
		s.opts.OnOutage(why)
	case why != "":
		s.lease.interrupted.Store(true)
		s.opts.OnUnreachable(fmt.Sprintf("%s is unavailable (%s); waiting for it", s.name, why))
	}
}

// fail ends all use of the store, unless that has happened already.
func (s *Store) fail(err error) {
	s.cancel(err)
	if errors.Is(context.Cause(s.ctx), err) && !errors.Is(err, errClosed) && s.open.Load() {
		s.opts.OnFatal(err)
	}
}

// fullFor is how long puts are refused after the database has run out of space. It does not report
// how much it has, so only another write can show that there is some again.
const fullFor = 5 * time.Second

func (s *Store) full() bool {
	until := s.fullUntil.Load()
	return until != nil && time.Now().Before(*until)
}

// Space implements store.Store. UsedBytes counts the messages, without the database's overhead.
func (s *Store) Space() store.Space {
	return store.Space{UsedBytes: s.usedBytes.Load(), FreeBytes: -1, Full: s.full(),
		Unavailable: s.outage.reason(), MaxMessageBytes: s.maxMessageBytes()}
}

// Close implements store.Store. It ends waiting calls, and releases the lease.
func (s *Store) Close() error {
	s.open.Store(false)
	s.cancel(errClosed)
	s.group.Stop()
	err := s.group.Wait()
	s.writing.close()
	s.reading.close()
	if s.lease.until.Load() != nil {
		s.release()
	}
	s.leasing.close()
	s.lease.unlock()
	return err
}
