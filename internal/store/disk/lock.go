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

// outlastHolder waits until a previous holder that lost the lock has noticed. It releases the lock
// if the wait is cancelled.
func (o *Options) outlastHolder(ctx context.Context, lock io.Closer) error {
	if o.LockKeepAlive <= 0 {
		return nil
	}
	select {
	case <-time.After(o.LockKeepAlive):
		return nil
	case <-ctx.Done():
		_ = lock.Close() // nothing was written under the lock
		return unavailable(o.Dir, context.Cause(ctx))
	}
}

// keepLockAlive stops the store when it has lost its lock. On a network file system that can happen
// without any error, and a slave then takes over the same files.
func (s *Store) keepLockAlive(ctx context.Context) error {
	lock, ok := s.lock.(*integrity.Held)
	if !ok || s.opts.LockKeepAlive <= 0 {
		return nil
	}
	tick := time.NewTicker(s.opts.LockKeepAlive)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if err := lock.Check(); err != nil {
			s.stop(fmt.Errorf("this broker has lost the lock and stops, because another broker may now be"+
				" the master (lockKeepAlivePeriod): %w", err), s.opts.OnFatal)
			return nil
		}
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

// Exists reports whether a directory contains a Hopwire store.
func Exists(dir string) bool {
	text, err := os.ReadFile(filepath.Join(dir, formatName))
	return err == nil && strings.HasPrefix(string(text), formatLine)
}

// InUse reports whether a process holds a directory's lock. It does not disturb the holder and
// writes nothing. A directory that cannot be inspected counts as in use.
func InUse(dir string) bool { return integrity.Locked(filepath.Join(dir, integrity.LockName)) }
