//go:build !linux && !windows

package integrity

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Lock takes the lock of pebble's file system. Without open file description locks, pebble itself
// excludes a second Lock in the same process.
func Lock(dir string) (lock io.Closer, holder string, err error) {
	// The file's text is not checked: closing a second descriptor would release a POSIX lock.
	held := &Held{path: filepath.Join(dir, LockName)}
	if held.Closer, err = vfs.Default.Lock(held.path); err != nil {
		return nil, "", ErrInUse
	}
	if held.file, err = os.Stat(held.path); err != nil {
		return nil, "", errors.Join(err, held.Close())
	}
	return held, "", nil
}

// Locked reports whether the lock is held, by briefly taking it.
func Locked(name string) bool {
	lock, err := vfs.Default.Lock(name)
	return err != nil || lock.Close() != nil
}

// IsOnNetwork recognises network file systems only on Linux.
func IsOnNetwork(string) bool { return false }
