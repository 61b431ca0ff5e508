package replicated_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/persistence/backup"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/replicated"
	"hopwire/internal/store/replicated/member"
	"hopwire/test/kit/wait"
)

var addresses = []string{"a", "b", "c"}

// group is three members in this process, on one file system.
type group struct {
	t        *testing.T
	fs       vfs.FS
	favorite string // has the highest weight
	logBytes int64
	diskPoll time.Duration // disk.Options.Poll; a short one costs much CPU
	opened   chan *replicated.Store

	mu      sync.Mutex
	ports   map[string]*port
	running map[string]*running
}

// running is one call of Open.
type running struct {
	cancel context.CancelFunc
	ended  chan struct{}
	store  *replicated.Store // these two are set before ended is closed
	err    error

	status *member.Status // these two are under group.mu
	fatal  error
}

func newGroup(t *testing.T, fs vfs.FS) *group {
	g := &group{t: t, fs: fs, favorite: "a", opened: make(chan *replicated.Store, 100),
		ports: map[string]*port{}, running: map[string]*running{}}
	t.Cleanup(func() { _ = g.stopAll() })
	return g
}

func roomyFS() *vfs.MemFS {
	fs := vfs.NewCrashableMem()
	fs.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: 1 << 30, TotalBytes: 1 << 30})
	return fs
}

// electionTimeout is long, because a member's loop can stand still for seconds on a busy machine.
// The tests change the master by a hand-over, and would fail at any other election.
const electionTimeout = wait.Timeout / 4

// options returns those of a member. A group that starts elects its master at once.
func (g *group) options(address string) replicated.Options {
	o := replicated.Options{Copier: backup.Replicas{}, Log: slog.New(slog.DiscardHandler),
		Member: member.Options{Address: address, Voters: addresses, Tuning: member.Tuning{
			Tick: 20 * time.Millisecond, ElectionTimeout: electionTimeout, Promise: 3 * time.Second,
			StartWait: time.Nanosecond, FragmentBytes: 4000, LogBytes: g.logBytes}},
		Disk: disk.Options{Dir: address, ReserveBytes: 1 << 16, MemTableBytes: 1 << 20, Shrink: 4,
			InlineBytes: 1000, PieceBytes: 3000, Poll: g.diskPoll, FS: g.fs},
		Listen: func(r replicated.Receiver) (replicated.Network, error) {
			g.mu.Lock()
			defer g.mu.Unlock()
			g.ports[address] = &port{g: g, address: address, receiver: r}
			return g.ports[address], nil
		}}
	if address == g.favorite {
		o.Member.Weight = 1
	}
	return o
}

func (g *group) start(list ...string) {
	for _, address := range list {
		g.startWith(g.options(address))
	}
}

func (g *group) startWith(o replicated.Options) {
	ctx, cancel := context.WithCancel(context.Background())
	r := &running{cancel: cancel, ended: make(chan struct{})}
	o.OnStatus = func(s *member.Status) { g.locked(func() { r.status = s }) }
	o.OnFatal = func(err error) { g.locked(func() { r.fatal = err }) }
	g.locked(func() { g.running[o.Member.Address] = r })
	go func() {
		r.store, r.err = replicated.Open(ctx, o)
		close(r.ended)
		if r.err == nil {
			g.opened <- r.store
		}
	}()
}

func (g *group) locked(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
}

// master waits for the next member that becomes master.
func (g *group) master() *replicated.Store {
	g.t.Helper()
	select {
	case s := <-g.opened:
		return s
	case <-time.After(wait.Timeout):
		for _, address := range addresses {
			g.t.Logf("%+v", g.status(address))
		}
		g.t.Fatal("no member has become master")
		return nil
	}
}

func (g *group) status(address string) (s member.Status) {
	g.locked(func() {
		if r := g.running[address]; r != nil && r.status != nil {
			s = *r.status
		}
	})
	return s
}

func (g *group) waitProblem(address string, kind member.ProblemKind) {
	g.t.Helper()
	what := fmt.Sprintf("%s with the problem %s", address, kind)
	wait.For(g.t, wait.Timeout, what, func() (string, bool) {
		s := g.status(address)
		return fmt.Sprintf("%+v", s), s.Problem.Kind == kind
	})
}

// waitWhole waits until a master knows that all members vote and have all its writes.
func (g *group) waitWhole(master *replicated.Store) {
	g.t.Helper()
	since := master.Status()
	wait.For(g.t, wait.Timeout, "all members up to date", func() (string, bool) {
		s := master.Status()
		whole := s != since
		for _, m := range s.Members {
			whole = whole && m.Condition == member.OK && m.Role != member.RoleJoining && m.Lag == 0 &&
				g.status(m.Address).Master == s.Address && g.status(m.Address).Problem.Kind == ""
		}
		return fmt.Sprintf("%+v", s), whole
	})
}

func (g *group) stop(address string) error {
	var r *running
	g.locked(func() { r = g.running[address]; delete(g.running, address) })
	if r == nil {
		return nil
	}
	r.cancel()
	<-r.ended
	if r.store != nil {
		return r.store.Close()
	}
	if errors.Is(r.err, context.Canceled) {
		return nil
	}
	return r.err
}

// stopAll stops the master last, so that it has nobody to hand over to.
func (g *group) stopAll() (err error) {
	for _, masters := range []bool{false, true} {
		for _, address := range addresses {
			if masters || g.status(address).Master != address {
				err = errors.Join(err, g.stop(address))
			}
		}
	}
	for len(g.opened) > 0 {
		<-g.opened
	}
	return err
}

// port is a replicated.Network within the process.
type port struct {
	g        *group
	address  string
	receiver replicated.Receiver
	serving  sync.WaitGroup
}

func (p *port) Send(to string, packet []byte, _ bool) {
	var other *port
	p.g.locked(func() { other = p.g.ports[to] })
	if other != nil {
		other.receiver.Receive(p.address, packet)
	}
}

func (p *port) Dial(_ context.Context, to string) (replicated.Stream, error) {
	p.g.mu.Lock()
	defer p.g.mu.Unlock()
	other := p.g.ports[to]
	if other == nil {
		return nil, io.ErrClosedPipe
	}
	var near, far pipe
	near.PipeReader, far.PipeWriter = io.Pipe()
	far.PipeReader, near.PipeWriter = io.Pipe()
	other.serving.Go(func() {
		other.receiver.Serve(p.address, far)
		_ = far.Close()
	})
	return near, nil
}

func (p *port) SendProbe(to string, packet []byte) { p.Send(to, packet, true) }

func (*port) Packets(string) (sent, lost int) { return 0, 0 }

func (*port) Fault(string) string { return "" }

func (p *port) Close() error {
	p.g.locked(func() { delete(p.g.ports, p.address) })
	p.serving.Wait()
	return nil
}

type pipe struct {
	*io.PipeReader
	*io.PipeWriter
}

func (p pipe) CloseWrite() error { return p.PipeWriter.Close() }
func (p pipe) Close() error      { return errors.Join(p.PipeReader.Close(), p.PipeWriter.Close()) }
