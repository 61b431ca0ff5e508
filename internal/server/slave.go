package server

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/eventlog"
	"hopwire/internal/manage/operate"
	"hopwire/internal/persistence"
	"hopwire/internal/server/deployed"
	"hopwire/internal/server/keystores"
	"hopwire/internal/server/readiness"
	"hopwire/internal/store/replicated"
	"hopwire/internal/store/replicated/member"
)

// ErrStopped is wrapped by the error of Open if hopwire stop ended the broker while it waited as a
// slave.
var ErrStopped = errors.New("stopped while waiting as slave")

// slave represents a broker while it waits for its store's lock, or for disk space. It then answers
// on its own control socket, because the one in the store's directory belongs to the master. A
// member of a group has a directory of its own, and answers there in every role.
type slave struct {
	setup  *Setup
	log    *slog.Logger
	ctx    context.Context //nolint:containedctx // of the wait, which Stop ends
	cancel context.CancelCauseFunc
	stop   func() // stops the broker if it takes over just then
	// onCommands serves the requests that other members relay, once this one is their master.
	onCommands func(member string, c net.Conn)
	clients    *clientRelay
	keys       *keystores.Set
	readiness  *readiness.Watcher // nil without a group
	lapses     *lapses
	deployment *deployed.Reader
	server     *control.Server
	group      *rungroup.Group
	// writesBlocked is the broker's, which goes on reading it after the wait.
	writesBlocked *atomic.Bool

	mu       sync.Mutex
	line     string         // describes the wait
	kind     string         // of the wait; see manage.Status.WaitKind
	waits    bool           // it waits for the lock
	over     bool           // opening the store has succeeded or failed
	listened bool           // the control socket is open, or is not to be tried again
	view     *member.Status // of its group; nil without one
	// fileError says why the configuration file cannot be reloaded, or is "".
	fileError string
	// sawMaster means that another broker was the master during the wait, so its end is a failover.
	sawMaster bool
	// otherMaster is the address of the latest other member that was the master, or "".
	otherMaster string
	dial        persistence.MemberDialer  // set before the first view
	member      replicated.Recoverer      // the same
	relayed     map[*relayedConn]struct{} // the open connections to the master
}

func newSlave(ctx context.Context, s *Setup, stop func()) *slave {
	x := &slave{setup: s, stop: stop, log: s.options.Log.With("broker", s.Name()),
		kind: manage.WaitsForStore, line: "the store is being opened",
		relayed: map[*relayedConn]struct{}{}, writesBlocked: new(atomic.Bool)}
	x.ctx, x.cancel = context.WithCancelCause(ctx)
	return x
}

// storeLog returns a log that names the store.
func (x *slave) storeLog() *slog.Logger {
	if database := x.setup.Database(); database != "" {
		return x.log.With("store", database)
	}
	return x.log.With("folder", x.setup.StoreDirectory())
}

// wait begins the wait for the lock, or for the database that has it. line names the store and its
// holder.
func (x *slave) wait(kind, line string) {
	if !x.setup.Replicated() { // follow knows more
		x.note(kind, line) // before logging, because a reader of the log may ask at once
	}
	x.storeLog().Info("waiting as slave", "what", line)
	x.setup.options.OnWait(line)
}

// follow records a member's view of its group. It is called at each tick, also after the wait. The
// store logs what changes.
func (x *slave) follow(view *member.Status) {
	x.clients.follow(view)
	x.readiness.Follow(view)
	x.mu.Lock()
	old, over := x.view, x.over
	x.view = view
	if view.Master != "" && view.Master != view.Address && !over {
		x.otherMaster = view.Master
	}
	if masterOf(view) != masterOf(old) {
		x.endRelays(lastAnswerTime)
	}
	x.mu.Unlock()
	x.lapses.followGroup(old, view)
	kind, line := manage.WaitsForMaster, "this member is a slave, and the master is "+view.Master
	switch {
	case over:
		return
	case view.Problem.Kind != "":
		kind, line = manage.WaitsForGroup, operate.GroupProblem(groupOf(view))
	case view.Master == view.Address:
		x.note(manage.WaitsForStore, "this member has been elected, and is starting")
		return
	case view.IsLearner():
		line = "this member is a learner, and the master is " + view.Master
	}
	x.note(kind, line)
	if old != nil && (old.Master != view.Master || old.Problem.Kind != view.Problem.Kind) {
		x.setup.options.OnWait(line)
	}
}

// full records that the disk is full, which makes a store wait while it opens. It may be called on
// any goroutine.
func (x *slave) full(line string) {
	x.writesBlocked.Store(true)
	x.note(manage.WaitsForSpace, line)
	x.log.Error(line)
}

// hasSpace is the opposite of full.
func (x *slave) hasSpace() { x.writesBlocked.Store(false) }

// note records the reason for waiting and opens the control socket, unless the wait is over.
func (x *slave) note(kind, line string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.over {
		return
	}
	x.kind, x.line, x.waits = kind, line, x.waits || kind != manage.WaitsForSpace
	x.sawMaster = x.sawMaster || kind == manage.WaitsForMaster
	if !x.listened {
		x.listened = x.view != nil // a member would repeat a failure at each tick
		x.listen()
	}
}

// noteFileError records the state of the configuration file, and reports whether it has changed.
func (x *slave) noteFileError(line string) (changed bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	changed = x.fileError != line
	x.fileError = line
	return changed
}

// takeover returns the addresses of this member and of the master before it. Both are "" without a
// replicated group.
func (x *slave) takeover() (own, previous string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.view == nil {
		return "", ""
	}
	return x.view.Address, x.otherMaster
}

func (x *slave) waitsForLock() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.waits && !x.over
}

// standsBy reports whether the broker waits behind a running master, and could replace it.
func (x *slave) standsBy() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.view != nil {
		return x.view.StandsBy
	}
	return x.kind == manage.WaitsForMaster
}

func (x *slave) listen() {
	dir := ""
	if x.view != nil {
		dir = x.setup.StoreDirectory()
	}
	server, socket, err := control.Listen(x.setup.Name(), dir, x)
	if err != nil {
		x.log.Warn("hopwire status will not list this slave", "error", err)
		return
	}
	x.listened = true
	x.server, x.group = server, rungroup.New(context.Background())
	x.group.Go("control of a slave", func(context.Context) error { return server.Serve(socket) })
}

// end closes the slave's control socket, logs the outcome of the wait and returns err.
func (x *slave) end(err error) error {
	defer x.cancel(nil)
	x.mu.Lock()
	x.over = true
	x.endRelays(0)
	server := x.server
	x.mu.Unlock()
	if server != nil {
		_ = runPhase(func(ctx context.Context) error { server.Close(ctx); return nil })
		if lost := x.group.Wait(); lost != nil {
			x.log.Warn("the slave's control socket failed", "error", lost)
		}
	}
	switch {
	case x.waits && err == nil:
		x.storeLog().Info("took over")
	case x.waits:
		why := cmp.Or(context.Cause(x.ctx), err) // the log already names the lock's holder
		x.storeLog().Info("stopped while waiting as slave", "why", why.Error())
	}
	return err
}

// Presence implements operate.Subject.
func (x *slave) Presence() *manage.Presence {
	x.mu.Lock()
	defer x.mu.Unlock()
	return &manage.Presence{Broker: x.setup.Name(), PID: pid, Waits: x.line, Group: groupOf(x.view),
		Relays: masterOf(x.view) != ""}
}

// MemberEvents implements operate.MemberLog.
func (x *slave) MemberEvents() manage.List[operate.Event] {
	isOfMember := func(f operate.Field) bool { return f.Name == persistence.MemberLogKey }
	return slices.DeleteFunc(x.setup.recent.After(0), func(e operate.Event) bool {
		return !slices.ContainsFunc(e.Fields, isOfMember) || eventlog.MayQuoteMessage(&e)
	})
}

// Status implements operate.Subject.
func (x *slave) Status(context.Context) (*manage.Status, error) {
	locked := lockedAt(x.setup.StoreDirectory())
	deployment := x.deployment.Current()
	x.mu.Lock()
	defer x.mu.Unlock()
	var warnings []string
	if x.fileError != "" {
		warnings = append(warnings, x.fileError)
	}
	s := &manage.Status{Broker: x.setup.Name(), Version: Version, PID: pid,
		Position: x.setup.options.Position, DataFolder: absolute(x.setup.StoreDirectory()),
		Database: x.setup.Database(), Waits: x.line, WaitKind: x.kind, Group: groupOf(x.view),
		LockedAt: locked, Warnings: warnings, Deployment: deployment}
	if x.view != nil { // other slaves do not reload their key stores
		x.keys.Describe(s)
	}
	return s, nil
}

// Operations implements operate.Subject.
func (x *slave) Operations() (operate.Operations, error) { return nil, x.refusal() }

// Stop implements operate.Subject.
func (x *slave) Stop() {
	x.stop()
	x.cancel(stopRequestError{})
}

// stopRequestError ends a wait at the request of hopwire stop.
type stopRequestError struct{}

func (stopRequestError) Error() string { return "requested by hopwire stop" }

// Is makes it an ErrStopped.
func (stopRequestError) Is(target error) bool { return target == ErrStopped }
