package record

import "runtime"

// copyStepBytes is the most that appendLarge copies at once.
const copyStepBytes = 1 << 20

// appendLarge is append for bytes that may be many. Go cannot interrupt a copy, and its collector
// stops all other goroutines while it waits for one. On a machine that is short of CPU, one copy of
// 100 MB would so hold up the heartbeats of a replicated store for longer than an election takes.
func appendLarge(to, b []byte) []byte {
	if len(b) <= copyStepBytes {
		return append(to, b...)
	}
	if size := len(to) + len(b); size > cap(to) {
		// The spare room keeps the small appends that follow from copying everything again.
		grown := make([]byte, 0, size+len(to)/4+copyStepBytes)
		to = appendLarge(grown, to)
	}
	for len(b) > 0 {
		n := min(len(b), copyStepBytes)
		to = append(to, b[:n]...)
		b = b[n:]
		runtime.Gosched()
	}
	return to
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
		if size > copyStepBytes {
			runtime.Gosched()
		}
	}
	return whole
}
