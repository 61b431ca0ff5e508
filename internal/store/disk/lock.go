package disk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store/disk/integrity"
)

// acquire takes the directory's lock, waiting for it unless NoWait is set.
func (o *Options) acquire(ctx context.Context) (io.Closer, error) {
	waited := false
	for {
		lock, holder, err := o.tryLock()
		if err == nil && waited {
			return lock, o.outlastHolder(ctx, lock)
		}
		if err == nil {
			return lock, nil
		}
		if !errors.Is(err, integrity.ErrInUse) {
			return nil, message.Errorf(message.Unavailable, "store %s: cannot lock it: %w", o.Dir, err)
		}
		holder = cmp.Or(holder, "another process")
		if o.NoWait {
			return nil, message.Errorf(message.Unavailable,
				"store %s: in use by %s: stop it or use another directory", o.Dir, holder)
		}
		if !waited && o.OnWait != nil {
			o.OnWait(fmt.Sprintf("store %s: in use by %s: waiting as slave until it is free",
				o.Dir, holder))
		}
		waited = true
		select {
		case <-ctx.Done():
			return nil, message.Errorf(message.Unavailable,
				"store %s: still in use by %s: %w", o.Dir, holder, context.Cause(ctx))
		case <-time.After(o.Poll):
		}
	}
}

// networkLockPeriod is the period of the check on a network file system, unless the user sets one.
const networkLockPeriod = 2 * time.Second

// lockPeriod returns how often the store checks its lock, or 0 for never.
func (o *Options) lockPeriod(isOnNetwork func(dir string) bool) time.Duration {
	if o.LockKeepAlive == 0 && o.ChecksNetworkLock && isOnNetwork(o.Dir) {
		return networkLockPeriod
	}
	return o.LockKeepAlive
}

// outlastHolder waits until a previous holder that lost the lock has noticed. It releases the lock
// if the wait is cancelled.
func (o *Options) outlastHolder(ctx context.Context, lock io.Closer) error {
	period := o.lockPeriod(integrity.IsOnNetwork)
	if period <= 0 {
		return nil
	}
	select {
	case <-time.After(period):
		return nil
	case <-ctx.Done():
		_ = lock.Close() // nothing was written under the lock
		return unavailable(o.Dir, context.Cause(ctx))
	}
}

// ErrLockLost is wrapped by the failure of a store whose directory may belong to another broker.
var ErrLockLost = errors.New("this broker has lost the lock")

// minLockDeadline is the least time that a check of the lock may take. It must be shorter than the
// lease of a file server, which is 90 s for Linux's NFS.
const minLockDeadline = 10 * time.Second

// checkedLock is a lock that can be lost, as integrity.Held is.
type checkedLock interface{ Check() error }

// keepLockAlive stops the store when it has lost its lock. On a network file system that can happen
// without any error, and a slave then takes over the same files.
func (s *Store) keepLockAlive(ctx context.Context) error {
	lock, ok := s.lock.(checkedLock)
	period := s.opts.lockPeriod(integrity.IsOnNetwork)
	if !ok || period <= 0 {
		return nil
	}
	tick := time.NewTicker(period)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if err := s.checkLock(ctx, lock); err != nil {
			s.stop(fmt.Errorf("%w and stops, because another broker may now be the master"+
				" (lockKeepAlivePeriod): %w", ErrLockLost, err), s.opts.OnFatal)
			return nil
		}
	}
}

// checkLock is lock.Check with a deadline. A call on a hard NFS mount waits for as long as its
// server is out of reach, and meanwhile that server gives the lock to a slave.
func (s *Store) checkLock(ctx context.Context, lock checkedLock) error {
	result := make(chan error, 1)
	s.watch.Go("store lock check", func(context.Context) error {
		result <- lock.Check()
		return nil
	})
	deadline := max(s.opts.LockKeepAlive, minLockDeadline)
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return nil
	case <-time.After(deadline):
		return fmt.Errorf("the file system has not confirmed the lock within %v", deadline)
	}
}

// tryLock takes the lock without waiting. If it is held, tryLock returns integrity.ErrInUse and the
// holder, if known.
func (o *Options) tryLock() (lock io.Closer, holder string, err error) {
	if o.FS == nil {
		return integrity.Lock(o.Dir)
	}
	lock, err = o.FS.Lock(o.FS.PathJoin(o.Dir, integrity.LockName))
	if err != nil {
		return nil, "", integrity.ErrInUse
	}
	return lock, "", nil
}

// FormatFile returns the path of a file that a store's directory has for as long as it exists.
func FormatFile(dir string) string { return filepath.Join(dir, formatName) }

// Exists reports whether a directory contains a Hopwire store.
func Exists(dir string) bool {
	text, err := os.ReadFile(FormatFile(dir))
	return err == nil && strings.HasPrefix(string(text), formatLine)
}

// InUse reports whether a process holds a directory's lock. It does not disturb the holder and
// writes nothing. A directory that cannot be inspected counts as in use.
func InUse(dir string) bool { return integrity.Locked(filepath.Join(dir, integrity.LockName)) }
