//go:build !linux && !darwin

package transport

// RaiseOpenFiles does nothing on this system.
func RaiseOpenFiles() (limit uint64, err error) { return 0, nil }

// OpenFileLimit returns 0, for unknown.
func OpenFileLimit() uint64 { return 0 }

// OpenFiles returns zeros, because there is no such limit.
func OpenFiles() (open, usable int64) { return 0, 0 }
