package server

import (
	"context"
	"errors"
	"log/slog"
	"sync"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/control"
	"hopwire/internal/manage/operate"
)

// ErrStopped is wrapped by the error of Open if hopwire stop ended the broker while it waited as a
// slave.
var ErrStopped = errors.New("stopped while waiting as slave")

// slave represents a broker while it waits for its store's lock, or for disk space. It then answers
// on its own control socket, because the one in the store's directory belongs to the master.
type slave struct {
	setup  *Setup
	log    *slog.Logger
	ctx    context.Context //nolint:containedctx // of the wait, which Stop ends
	cancel context.CancelCauseFunc
	server *control.Server
	group  *rungroup.Group

	mu    sync.Mutex
	line  string // describes the wait
	kind  string // of the wait; see manage.Status.WaitKind
	waits bool   // it waits for the lock
	over  bool   // opening the store has succeeded or failed
}

func newSlave(ctx context.Context, s *Setup) *slave {
	x := &slave{setup: s, log: s.options.Log.With("broker", s.Name()),
		kind: manage.WaitsForStore, line: "the store is being opened"}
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
	x.note(kind, line) // before logging, because a reader of the log may ask at once
	x.storeLog().Info("waiting as slave", "what", line)
	x.setup.options.OnWait(line)
}

// full records that the disk is full, which makes a store wait while it opens. It may be called on
// any goroutine.
func (x *slave) full(line string) {
	x.note(manage.WaitsForSpace, line)
	x.log.Error(line)
}

// note records the reason for waiting and opens the control socket, unless the wait is over.
func (x *slave) note(kind, line string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.over {
		return
	}
	x.kind, x.line, x.waits = kind, line, x.waits || kind != manage.WaitsForSpace
	if x.server == nil {
		x.listen()
	}
}

func (x *slave) waitsForLock() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.waits && !x.over
}

func (x *slave) waitsFor() string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.line
}

func (x *slave) listen() {
	server, socket, err := control.Listen(x.setup.Name(), "", x)
	if err != nil {
		x.log.Warn("hopwire status will not list this slave", "error", err)
		return
	}
	x.server, x.group = server, rungroup.New(context.Background())
	x.group.Go("control of a slave", func(context.Context) error { return server.Serve(socket) })
}

// end closes the slave's control socket, logs the outcome of the wait and returns err.
func (x *slave) end(err error) error {
	defer x.cancel(nil)
	x.mu.Lock()
	x.over = true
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
		why := err
		if cause := context.Cause(x.ctx); cause != nil {
			why = cause // the log already names the lock's holder
		}
		x.storeLog().Info("stopped while waiting as slave", "why", why.Error())
	}
	return err
}

// Presence implements operate.Subject.
func (x *slave) Presence() *manage.Presence {
	return &manage.Presence{Broker: x.setup.Name(), PID: pid, Waits: x.waitsFor()}
}

// Status implements operate.Subject.
func (x *slave) Status(context.Context) (*manage.Status, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return &manage.Status{Broker: x.setup.Name(), Version: Version, PID: pid,
		Position: x.setup.options.Position, DataFolder: absolute(x.setup.StoreDirectory()),
		Database: x.setup.Database(), Waits: x.line, WaitKind: x.kind}, nil
}

// Operations implements operate.Subject.
func (x *slave) Operations() (operate.Operations, error) {
	return nil, message.Errorf(message.Unavailable, "the broker has not started yet: %s", x.waitsFor())
}

// Stop implements operate.Subject.
func (x *slave) Stop() { x.cancel(stopRequestError{}) }

// stopRequestError ends a wait at the request of hopwire stop.
type stopRequestError struct{}

func (stopRequestError) Error() string { return "requested by hopwire stop" }

// Is makes it an ErrStopped.
func (stopRequestError) Is(target error) bool { return target == ErrStopped }
