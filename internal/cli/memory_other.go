//go:build !linux

package cli

// releasePages does nothing on this system. Pages that were never touched are not resident anyway.
func releasePages([]byte) {}
