package load

import (
	"math"
	"math/bits"
	"time"
)

const (
	exactBits = 10                   // significant bits of a value in microseconds
	octave    = 1 << (exactBits - 1) // steps for each power of two
)

// hist is a histogram of microseconds: exact below 1,024, and at most 0.2 % off above.
type hist struct {
	steps [(32 - exactBits + 2) * octave]int64
	n     int64
}

func (h *hist) add(d time.Duration) {
	us := uint32(min(max(0, d.Microseconds()), math.MaxUint32))
	shift := max(0, bits.Len32(us)-exactBits)
	h.steps[shift*octave+int(us>>shift)]++
	h.n++
}

func (h *hist) merge(o *hist) {
	for i, n := range &o.steps {
		h.steps[i] += n
	}
	h.n += o.n
}

// quantile returns the q-quantile, or 0 for an empty histogram.
func (h *hist) quantile(q float64) time.Duration {
	want, seen := int64(q*float64(h.n)+0.999), int64(0)
	for i, n := range &h.steps {
		if seen += n; seen >= want {
			shift := max(0, i/octave-1)
			return time.Duration(i-shift*octave) << shift * time.Microsecond
		}
	}
	return 0
}
