//go:build unix

package platform

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// CreatePrivate creates a new file that only this user and the administrator can open.
func CreatePrivate(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
}

// MakePrivateDir creates a directory that only this user and the administrator can use, with its
// parents. It leaves an existing directory as it is.
func MakePrivateDir(dir string) error { return os.MkdirAll(dir, 0o700) }

// IsPrivateDir reports whether dir is a directory, and not a link to one, that only its owner and
// the administrator can use.
func IsPrivateDir(dir string) bool {
	info, err := os.Lstat(dir)
	return err == nil && info.Mode() == os.ModeDir|0o700
}

// OwnerID returns the numeric user id of a file's owner, or -1 on a system that has none.
func OwnerID(info os.FileInfo) int {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(s.Uid)
	}
	return -1
}

// Replace renames a file, replacing any at the new path, and makes the change durable.
func Replace(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(to))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// CanCreateIn returns an error unless this user may create files in a directory. It writes nothing.
func CanCreateIn(dir string) error {
	return unix.Faccessat(unix.AT_FDCWD, dir, unix.W_OK|unix.X_OK, unix.AT_EACCESS)
}

// ProcessGone reports whether it is certain that no process has this id.
func ProcessGone(pid int) bool { return syscall.Kill(pid, 0) == syscall.ESRCH }
