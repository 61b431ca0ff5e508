package replicated

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/replicated/member"
)

// Options configures a member. The callbacks may be nil. They are called on any goroutine and must
// return quickly.
type Options struct {
	// Member describes the member and its group. What comes from the directory is ignored.
	Member member.Options
	// Disk configures the member's store. Its NoWait, Replica, OnDamage and OnFatal are ignored.
	Disk disk.Options
	// Listen opens the member's port. It is not needed offline.
	Listen func(Receiver) (Network, error)
	Copier Copier
	Log    *slog.Logger

	// Readiness implements member.Host.
	Readiness func() *member.Readiness
	// OnStart gets a member that has started. A later call replaces it.
	OnStart func(Recoverer)
	// OnStatus gets the member's view of the group at each tick, from its start until Close.
	OnStatus func(*member.Status)
	// OnLease reports that the master's lease was extended.
	OnLease func()
	// OnFatal reports that an open Store cannot continue.
	OnFatal func(error)
}

// Network connects a member with the others, which it has authenticated.
type Network interface {
	// Send implements member.Host.
	Send(to string, packet []byte, bulk bool)
	// SendProbe implements member.Host.
	SendProbe(to string, packet []byte)
	// Packets implements member.Host.
	Packets(to string) (sent, lost int)
	// Dial opens a stream to the Receiver of another member.
	Dial(ctx context.Context, to string) (Stream, error)
	// Fault says why the last attempt to connect to a member failed, or returns "".
	Fault(to string) string
	// Close ends all connections, and waits until no method of the Receiver is running.
	Close() error
}

// Stream is a connection of its own between two members. Its methods fail if they make no progress
// for a long time.
type Stream interface {
	io.ReadWriteCloser
	// CloseWrite makes the other end read io.EOF.
	CloseWrite() error
}

// Receiver takes what other members send. Its methods are called on any goroutine.
type Receiver interface {
	// Receive may keep the packet.
	Receive(from string, packet []byte)
	// Serve returns when it is done with a stream. The network then closes that.
	Serve(from string, s Stream)
}

// Copier knows the content of a store. Package backup has the implementation.
type Copier interface {
	// Export writes the whole content. It returns a Corrupt error if the store is damaged.
	Export(ctx context.Context, w io.Writer, from store.Snapshotter) error
	// Import reads the content into an empty store, exactly.
	Import(ctx context.Context, r io.Reader, into store.Store) error
	// CheckComplete returns an error for a store whose restore has not finished.
	CheckComplete(st store.Store) error
	// RaiseSequence returns the change that a store needs if it may lack the last writes.
	RaiseSequence(st store.Store, now time.Time) (store.Op, error)
}

func (o *Options) fs() vfs.FS { return cmp.Or(o.Disk.FS, vfs.Default) }

func (o *Options) path(name string) string { return o.fs().PathJoin(o.Disk.Dir, name) }

// errorf returns an error about the member's directory, of the same kind as err.
func (o *Options) errorf(err error) error {
	return message.Errorf(message.KindOf(err), "store %s: %w", o.Disk.Dir, err)
}

// errRebuild ends a member that can start again with empty stores.
var errRebuild = errors.New("the member rebuilds itself")

// Open runs a member until it has become the master, and returns its store. Until then the member
// is a slave, and keeps its copy up to date. ctx applies only to that time.
func Open(ctx context.Context, o Options) (*Store, error) {
	for {
		n, err := start(ctx, o)
		if err != nil {
			return nil, err
		}
		select {
		case <-n.master:
		case <-n.ended:
		case <-ctx.Done():
		}
		if n.isMaster() { // OnFatal has been called if it has ended since
			return &Store{n: n}, nil
		}
		if err := errors.Join(context.Cause(ctx), n.close()); err != nil {
			return nil, err
		}
		switch {
		case errors.Is(n.cause, errRebuild):
			if err := o.setAside(); err != nil {
				return nil, err
			}
			o.Disk.Prepare = nil // it would import old data into the empty store
			what := "the damaged store was set aside and can be deleted; this member gets a new copy"
			if n.data.Load() != nil {
				what = "the store of the old group was set aside; delete it when this member has its new copy"
			}
			o.Log.Warn(what, "folder", o.path(asideName))
		case !errors.Is(n.cause, store.ErrLeaseLost):
			return nil, n.cause
		}
	}
}
