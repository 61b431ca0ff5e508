package heap

import "golang.org/x/sys/unix"

// releasePages returns the pages of b to the system, after which b reads as zeros. If that fails,
// they just stay resident.
func releasePages(b []byte) { _ = unix.Madvise(b, unix.MADV_DONTNEED) }
