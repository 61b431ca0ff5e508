//go:build linux || darwin

package transport

import "syscall"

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
