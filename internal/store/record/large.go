package record

import "hash/crc32"

// Go cannot interrupt a copy or a checksum. While its collector waits for one, timers and
// allocations in other goroutines wait too. On a machine that is short of CPU, 25 MB at once can so
// hold up the heartbeats of a replicated store for longer than an election takes. The functions in
// this file therefore work in steps.

// copyStepBytes is the most that is copied or summed at once.
const copyStepBytes = 256 << 10

// copyStep copies up to copyStepBytes. It must remain a call, because the start of a function is
// where a goroutine stops for the collector. runtime.Gosched does not look for that request.
//
//go:noinline
func copyStep(to, from []byte) int {
	return copy(to, from[:min(len(from), copyStepBytes)])
}

// CopyLarge is copy for bytes that may be many. The slices must not overlap.
func CopyLarge(to, from []byte) (n int) {
	for n < min(len(to), len(from)) {
		n += copyStep(to[n:], from[n:])
	}
	return n
}

// appendLarge is append for bytes that may be many.
func appendLarge(to, b []byte) []byte {
	if len(b) <= copyStepBytes {
		return append(to, b...)
	}
	size := len(to) + len(b)
	if size > cap(to) {
		// The spare room keeps the small appends that follow from copying everything again.
		const spareBytes = 1 << 20
		grown := make([]byte, len(to), size+len(to)/4+spareBytes)
		CopyLarge(grown, to)
		to = grown
	}
	CopyLarge(to[len(to):size], b)
	return to[:size]
}

// JoinLarge returns the parts as one new slice. Other goroutines can run between its steps.
func JoinLarge(parts ...[]byte) []byte {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	whole := make([]byte, 0, size)
	for _, part := range parts {
		whole = appendLarge(whole, part)
	}
	return whole
}

// checksumLarge returns the CRC-32C of bytes that may be many.
func checksumLarge(b []byte) (sum uint32) {
	for len(b) > copyStepBytes {
		sum = crc32.Update(sum, castagnoli, b[:copyStepBytes])
		b = b[copyStepBytes:]
	}
	return crc32.Update(sum, castagnoli, b)
}
