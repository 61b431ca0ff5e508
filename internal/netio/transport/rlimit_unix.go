//go:build linux || darwin

package transport

import (
	"math"
	"os"
	"runtime"
	"syscall"
)

// RaiseOpenFiles raises the process's soft limit of open files to the hard limit, and returns the
// resulting limit. Each connection needs one file.
func RaiseOpenFiles() (limit uint64, err error) {
	var r syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &r); err != nil {
		return 0, err
	}
	if r.Cur >= r.Max {
		return r.Cur, nil
	}
	before := r.Cur
	r.Cur = r.Max
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &r); err != nil {
		return before, err
	}
	return r.Cur, nil
}

// OpenFileLimit returns the process's limit of open files, or 0 if it is unknown.
func OpenFileLimit() uint64 {
	var r syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &r) != nil {
		return 0
	}
	return r.Cur
}

// OpenFiles returns how many files the process has open, and the number from which listeners refuse
// connections. Both are 0 if they are unknown.
func OpenFiles() (open, usable int64) {
	limit := OpenFileLimit()
	if limit == 0 || limit > math.MaxInt32 {
		return 0, 0
	}
	usable = int64(limit - ReservedFiles(limit))
	dir := "/dev/fd"
	if runtime.GOOS == "linux" {
		dir = "/proc/self/fd"
		// From Linux 6.2 on the directory's size is the count, which spares reading it.
		if info, err := os.Stat(dir); err == nil && info.Size() > 0 {
			return info.Size(), usable
		}
	}
	f, err := os.Open(dir)
	if err != nil {
		return 0, 0
	}
	defer f.Close()
	names, err := f.Readdirnames(-1)
	if err != nil {
		return 0, 0
	}
	return int64(len(names)) - 1, usable // without f itself
}
