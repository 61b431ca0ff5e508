package message

import (
	"encoding/binary"
	"iter"
	"math"
	"math/bits"
	"slices"
)

// maxDepth is the largest depth of a SequenceWindow.
const maxDepth = 1 << 20

// MaxSequenceDrop is how far below the highest number a resend can be. It exceeds what a client can
// send without a response, so a lower number means that the producer has restarted its count.
const MaxSequenceDrop = 1 << 20

// SequenceWindow records which sequence numbers one producer has used, from the highest down to a
// fixed depth. Older numbers are unknown. A drop of more than MaxSequenceDrop resets the window, so
// that a producer which restarts its count loses no message.
type SequenceWindow struct {
	high  int64 // -1 if empty
	words int64 // the depth, divided by 64
	// bits records sequence number n at position n % depth. The slice starts empty and grows with the
	// highest number, because a destination remembers many producers that have sent few messages.
	bits []uint64
}

// NewSequenceWindow returns an empty window, with depth rounded up to a multiple of 64.
func NewSequenceWindow(depth int) *SequenceWindow {
	return &SequenceWindow{high: -1, words: words(depth)}
}

func words(depth int) int64 { return int64(min(max(1, depth), maxDepth)+63) / 64 }

// Depth returns how many numbers the window covers.
func (w *SequenceWindow) Depth() int { return int(w.depth()) }

func (w *SequenceWindow) depth() int64 { return 64 * w.words }

// Has reports whether a number was used. It returns false for numbers below the window.
func (w *SequenceWindow) Has(n int64) bool {
	return n >= 0 && n <= w.high && w.high-n < w.depth() &&
		w.bits[n%w.depth()/64]&(1<<(n%64)) != 0
}

// Passed reports whether a number is below the window, but not so far that it would reset it.
func (w *SequenceWindow) Passed(n int64) bool {
	return w.high-n >= w.depth() && w.high-n <= MaxSequenceDrop
}

// Used iterates over the used numbers, in ascending order.
func (w *SequenceWindow) Used() iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for below := w.high - w.low(); below >= 0; below-- {
			if n := w.high - below; w.Has(n) && !yield(n) {
				return
			}
		}
	}
}

// Add records a non-negative number and reports whether it was already there.
func (w *SequenceWindow) Add(n int64) (was bool) {
	depth := w.depth()
	switch {
	case n > w.high:
		w.raise(n)
	case w.high-n > MaxSequenceDrop:
		clear(w.bits)
		w.high = n
	case w.high-n >= depth:
		return false
	case w.bits[n%depth/64]&(1<<(n%64)) != 0:
		return true
	}
	w.bits[n%depth/64] |= 1 << (n % 64)
	return false
}

// raise moves the top of the window to n without recording n.
func (w *SequenceWindow) raise(n int64) {
	w.grow(n)
	from := max(w.high, n-w.depth()) + 1
	for i := from / 64; i <= n/64; i++ {
		w.bits[i%w.words] &^= within(i, from, n)
	}
	w.high = n
}

// grow extends the slice w.bits until it can record sequence number n.
func (w *SequenceWindow) grow(n int64) {
	length := int64(len(w.bits))
	if needed := min(n/64+1, w.words); needed > length {
		longer := make([]uint64, min(max(needed, 2*length), w.words))
		copy(longer, w.bits)
		w.bits = longer
	}
}

// within returns the mask of the numbers [from, to] in word i, which holds the numbers from 64*i
// on. The word must overlap that range.
func within(i, from, to int64) uint64 {
	all := ^uint64(0)
	if i == from/64 {
		all <<= from % 64
	}
	if i == to/64 {
		all &= ^uint64(0) >> (63 - to%64)
	}
	return all
}

// low returns the lowest number of the window.
func (w *SequenceWindow) low() int64 { return max(0, w.high-w.depth()+1) }

// Join merges an earlier window of the same producer into w. It does nothing if the producer has
// since restarted its count.
func (w *SequenceWindow) Join(o *SequenceWindow) {
	if w.high >= 0 && o.high-w.high > MaxSequenceDrop {
		return
	}
	if o.high > w.high {
		w.raise(o.high)
	}
	from := max(o.low(), w.low())
	for i := from / 64; from <= o.high && i <= o.high/64; i++ {
		w.bits[i%w.words] |= o.bits[i%o.words] & within(i, from, o.high)
	}
}

// Fit returns w if it has the given depth, and otherwise a new window of that depth with the same
// numbers. A nil window is empty.
func (w *SequenceWindow) Fit(depth int) *SequenceWindow {
	if w != nil && w.words == words(depth) {
		return w
	}
	fit := NewSequenceWindow(depth)
	if w != nil {
		fit.Join(w)
	}
	return fit
}

// With is Fit followed by Add.
func (w *SequenceWindow) With(n int64, depth int) *SequenceWindow {
	w = w.Fit(depth)
	w.Add(n)
	return w
}

// Clone returns a deep copy.
func (w *SequenceWindow) Clone() *SequenceWindow {
	return &SequenceWindow{high: w.high, words: w.words, bits: slices.Clone(w.bits)}
}

// run returns the length of the run of equal bits from n downwards.
func (w *SequenceWindow) run(n int64) (length int64) {
	used, depth, low := w.Has(n), w.depth(), w.low()
	for n-length >= low {
		m := n - length
		word := w.bits[m%depth/64]
		if !used {
			word = ^word
		}
		have := m%64 + 1 // bits of this word at or below m
		same := min(int64(bits.LeadingZeros64(^(word << (64 - have)))), have, m-low+1)
		length += same
		if same < have {
			break
		}
	}
	return length
}

// Append appends the stored form of the window, as uvarints: depth/64, the highest number plus one,
// and then the lengths of the alternating runs of used and unused numbers, from the highest down to
// the lowest used one. A window without gaps takes three to five bytes. If the runs would be larger
// than the bitmap, a zero and the bitmap are written instead.
func (w *SequenceWindow) Append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(w.words))
	b = binary.AppendUvarint(b, uint64(w.high)+1) // at most 1 << 63
	runs := len(b)
	for n, low, used := w.high, w.low(), true; n >= low && w.high >= 0; used = !used {
		length := w.run(n)
		if n -= length; n < low && !used {
			break
		}
		if b = binary.AppendUvarint(b, uint64(length)); int64(len(b)-runs) > 8*w.words {
			b = append(b[:runs], 0)
			for _, word := range w.bits {
				b = binary.LittleEndian.AppendUint64(b, word)
			}
			return append(b, make([]byte, 8*(int(w.words)-len(w.bits)))...)
		}
	}
	return b
}

// ParseSequenceWindow parses the output of Append. Its error has the kind Corrupt.
func ParseSequenceWindow(rec []byte) (*SequenceWindow, error) {
	if w := parseWindow(rec); w != nil {
		return w, nil
	}
	return nil, Errorf(Corrupt, "the duplicate-detection record of a producer is invalid")
}

// parseWindow returns nil for an invalid record.
func parseWindow(rec []byte) *SequenceWindow {
	next := func() uint64 {
		n, size := binary.Uvarint(rec)
		if size <= 0 {
			rec = nil
			return math.MaxUint64
		}
		rec = rec[size:]
		return n
	}
	words, above := next(), next()
	if words == 0 || words > maxDepth/64 || above > math.MaxInt64+1 {
		return nil
	}
	w := &SequenceWindow{high: int64(above - 1), words: int64(words)}
	w.grow(w.high)
	if len(rec) > 0 && rec[0] == 0 {
		if rec = rec[1:]; uint64(len(rec)) != 8*words || w.high < 0 {
			return nil
		}
		for i := range w.bits {
			w.bits[i] = binary.LittleEndian.Uint64(rec[8*i:])
		}
		if !w.Has(w.high) {
			return nil
		}
		return w
	}
	n, low := w.high, w.low()
	if (len(rec) == 0) != (w.high < 0) {
		return nil
	}
	for used := true; len(rec) > 0; used = !used {
		length := next()
		if length == 0 || length > uint64(n-low+1) {
			return nil
		}
		first := n - int64(length) + 1
		for i := first / 64; used && i <= n/64; i++ {
			w.bits[i%w.words] |= within(i, first, n)
		}
		n = first - 1
	}
	return w
}
