package integrity

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/windows"
)

// Lock locks the first byte of the lock file. ActiveMQ's lock begins at that byte too, so the two
// exclude each other, and so does a second Lock in this process. Nobody else can read a locked
// byte, so the name of the holder follows it. The file cannot be deleted while it is open.
func Lock(dir string) (lock io.Closer, holder string, err error) {
	f, err := os.OpenFile(filepath.Join(dir, LockName), os.O_RDWR|os.O_CREATE, 0o600)
	if errors.Is(err, windows.ERROR_SHARING_VIOLATION) {
		return nil, "another process", ErrInUse
	}
	if err != nil {
		return nil, "", err
	}
	if err := lockFirstByte(f, windows.LOCKFILE_EXCLUSIVE_LOCK); err != nil {
		defer f.Close()
		if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
			return nil, holderOf(f), ErrInUse
		}
		return nil, "", err
	}
	host, _ := os.Hostname()
	if err := f.Truncate(0); err == nil { // a full disk is no reason to fail
		_, _ = f.WriteAt(fmt.Appendf(nil, "\npid %d on %s\n", os.Getpid(), host), 0)
		_ = f.Sync()
	}
	held := &Held{Closer: lockedFile{f}, path: f.Name()}
	if held.file, err = f.Stat(); err != nil {
		return nil, "", errors.Join(err, held.Close())
	}
	// A file server that has dropped the session, and with it the lock, fails this read.
	held.same = func() error {
		if _, err := f.ReadAt(make([]byte, 1), 0); !errors.Is(err, io.EOF) {
			return err
		}
		return nil
	}
	return held, "", nil
}

func lockFirstByte(f *os.File, flags uint32) error {
	return windows.LockFileEx(windows.Handle(f.Fd()), flags|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0,
		new(windows.Overlapped))
}

// lockedFile is a file whose first byte is locked.
type lockedFile struct{ file *os.File }

// Close unlocks first, because Windows may take its time to release the locks of a closed file.
func (l lockedFile) Close() error {
	err := windows.UnlockFileEx(windows.Handle(l.file.Fd()), 0, 1, 0, new(windows.Overlapped))
	return errors.Join(err, l.file.Close())
}

// holderOf returns the holder that a lock file names. ActiveMQ locks the whole file.
func holderOf(f *os.File) string {
	text := make([]byte, 400)
	n, _ := f.ReadAt(text, 1)
	if line, _, _ := strings.Cut(string(text[:n]), "\n"); strings.HasPrefix(line, "pid ") {
		return line
	}
	return "another process (if it is ActiveMQ, stop it first)"
}

// Locked reports whether the lock is held, by briefly taking a shared one.
func Locked(name string) bool {
	f, err := os.Open(name)
	if err != nil {
		return true
	}
	if lockFirstByte(f, 0) != nil {
		f.Close()
		return true
	}
	return lockedFile{f}.Close() != nil
}

// IsOnNetwork recognises network file systems only on Linux.
func IsOnNetwork(string) bool { return false }
