//go:build !linux

package files

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Lock takes the lock that pebble's file system offers. On systems without open file
// description locks a second open by the same process is excluded by pebble itself.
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

// Locked takes the lock and gives it back.
func Locked(name string) bool {
	lock, err := vfs.Default.Lock(name)
	return err != nil || lock.Close() != nil
}
