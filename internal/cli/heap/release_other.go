//go:build !linux

package heap

// releasePages does nothing on this system. Pages that were never touched are not resident anyway.
func releasePages([]byte) {}
