package integrity

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// advice is added when the holder of a lock is not known to be Hopwire.
const advice = " (if it is ActiveMQ, stop it first)"

// Lock takes two locks. One is on the directory itself, and survives if someone deletes the lock
// file of a running broker. The other is an open file description lock on the whole lock file.
// Unlike flock(2), it conflicts with the POSIX locks that Java takes. Both also exclude a second
// Lock in this process.
func Lock(dir string) (lock io.Closer, holder string, err error) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, "", err
	}
	// Other errors come from file systems that cannot lock a directory.
	if err := unix.Flock(int(d.Fd()), unix.LOCK_EX|unix.LOCK_NB); errors.Is(err, unix.EWOULDBLOCK) {
		holder := holderIn(filepath.Join(dir, LockName))
		if pid := flockHolder(d); holder == "" && pid != "" {
			holder = "pid " + pid + ", whose lock file was removed"
		}
		d.Close()
		return nil, holder, ErrInUse
	}
	f, holder, err := lockInside(dir)
	if err != nil {
		d.Close()
		return nil, holder, err
	}
	held := &Held{Closer: locks{f, d}, path: f.Name()}
	if held.file, err = f.Stat(); err != nil {
		return nil, "", errors.Join(err, held.Close())
	}
	signed, _ := lockText(f) // empty if the disk is full
	bypassNFSCache(f)
	held.same = func() error { return stillSigned(f, signed) }
	return held, "", nil
}

// IsOnNetwork reports whether a directory is on a file system whose server can withdraw a lock.
func IsOnNetwork(dir string) bool {
	var fs unix.Statfs_t
	if unix.Statfs(dir, &fs) != nil {
		return false
	}
	switch uint32(fs.Type) {
	case unix.NFS_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC, unix.CEPH_SUPER_MAGIC,
		unix.FUSE_SUPER_MAGIC: // GlusterFS and most other network file systems use FUSE
		return true
	}
	return false
}

// bypassNFSCache makes each read of a file on NFS ask the server. A client that holds a delegation
// would answer from its cache, even after another open and while it is cut off.
func bypassNFSCache(f *os.File) {
	var fs unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &fs) == nil && fs.Type == unix.NFS_SUPER_MAGIC {
		_, _ = unix.FcntlInt(f.Fd(), unix.F_SETFL, unix.O_DIRECT) // NFS accepts it, at any alignment
	}
}

// stillSigned checks that the lock file has the text that its holder wrote. Hopwire and ActiveMQ
// both write to the file when they get the lock.
func stillSigned(f *os.File, signed string) error {
	// Opening the file again makes the client of a file server check what it has cached.
	switch again, err := os.Open(f.Name()); {
	case err == nil:
		defer again.Close()
	case errors.Is(err, os.ErrNotExist): // since the caller has looked
		return fmt.Errorf("%s was deleted", f.Name())
	// Running out of file descriptors says nothing about the lock.
	case !errors.Is(err, unix.EMFILE) && !errors.Is(err, unix.ENFILE):
		return err
	}
	text, err := lockText(f) // NFS 4 fails this read if the server has revoked the lock
	if err == nil && text != signed {
		return fmt.Errorf("%s was written by %s", f.Name(), cmp.Or(holderIn(f.Name()), "another process"))
	}
	return err
}

// lockText returns the beginning of a lock file.
func lockText(f *os.File) (string, error) {
	text := make([]byte, 400)
	n, err := f.ReadAt(text, 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return string(text[:n]), err
}

// locks holds both locks of a directory.
type locks struct{ file, dir *os.File }

// Close implements io.Closer.
func (l locks) Close() error { return errors.Join(l.file.Close(), l.dir.Close()) }

func lockInside(dir string) (f *os.File, holder string, err error) {
	f, err = os.OpenFile(filepath.Join(dir, LockName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, "", err
	}
	err = unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EACCES) {
		defer f.Close()
		if pid := posixHolder(f); pid > 0 {
			return nil, fmt.Sprintf("pid %d, which is not Hopwire%s", pid, advice), ErrInUse
		}
		return nil, cmp.Or(holderIn(f.Name()), "another process"+advice), ErrInUse
	}
	if err != nil {
		f.Close()
		return nil, "", err
	}
	host, _ := os.Hostname()
	// The time distinguishes holders with the same pid and host name, as in containers.
	text := fmt.Sprintf("pid %d on %s\nsince %s\n", os.Getpid(), host,
		time.Now().UTC().Format(time.RFC3339Nano))
	if err := f.Truncate(0); err == nil {
		_, _ = f.WriteAt([]byte(text), 0) // a full disk is no reason to fail
		_ = f.Sync()                      // so that a previous holder on another host sees it
	}
	return f, "", nil
}

// posixHolder returns the process that holds a POSIX lock on the file, as Java does, or 0.
// Hopwire's locks are not associated with a process.
func posixHolder(f *os.File) int32 {
	held := unix.Flock_t{Type: unix.F_WRLCK}
	if unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &held) != nil || held.Type == unix.F_UNLCK {
		return 0
	}
	return held.Pid
}

// holderIn returns the holder that a lock file names, or "".
func holderIn(name string) string {
	f, err := os.Open(name)
	if err != nil {
		return ""
	}
	defer f.Close()
	text, _ := lockText(f)
	line, _, _ := strings.Cut(text, "\n")
	if !strings.HasPrefix(line, "pid ") {
		return "" // ActiveMQ writes a timestamp here
	}
	return line
}

// flockHolder returns the pid that /proc/locks lists for the lock of an open directory, or "".
func flockHolder(d *os.File) (pid string) {
	var st unix.Stat_t
	text, err := os.ReadFile("/proc/locks")
	if err != nil || unix.Fstat(int(d.Fd()), &st) != nil {
		return ""
	}
	// 1: FLOCK  ADVISORY  WRITE 4711 08:01:131 0 EOF
	at := fmt.Sprintf("%02x:%02x:%d", unix.Major(st.Dev), unix.Minor(st.Dev), st.Ino)
	for line := range strings.Lines(string(text)) {
		f := strings.Fields(line)
		if len(f) > 5 && f[1] == "FLOCK" && f[5] == at {
			return f[4]
		}
	}
	return ""
}

// Locked reports whether the lock is held, without taking it.
func Locked(name string) bool {
	f, err := os.Open(name)
	if err != nil {
		return true
	}
	defer f.Close()
	if d, err := os.Open(filepath.Dir(name)); err == nil {
		defer d.Close()
		if flockHolder(d) != "" {
			return true
		}
	}
	held := unix.Flock_t{Type: unix.F_WRLCK}
	err = unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &held)
	return err != nil || held.Type != unix.F_UNLCK
}
