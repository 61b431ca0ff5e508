package openwire

import (
	"strings"
	"unsafe"
)

// uncleared returns an empty slice with a capacity of n bytes, which must be positive. Unlike make
// it does not clear the memory, which would take a third of the time to read a large frame. So the
// caller must never expose bytes that it has not written.
//
// Only strings.Builder offers such memory. Its string is dropped here, so none is ever changed.
func uncleared(n int) []byte {
	var b strings.Builder
	b.Grow(n)
	b.WriteByte(0) // the address of an empty string is unspecified
	return unsafe.Slice(unsafe.StringData(b.String()), n)[:0]
}
