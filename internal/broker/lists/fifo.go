package lists

import (
	"slices"
)

// FIFO is a slice-backed queue. Popping advances start, and the items are moved to the front only
// when the array is full and at least half of it is unused.
type FIFO[T any] struct {
	list  []T // list[start:] are the items; the rest is zero
	start int
}

const (
	fifoMinMove = 64   // fewer unused slots are not worth moving the items
	fifoMaxKept = 4096 // a larger array is released when the fifo becomes empty
)

// Len returns the number of items.
func (f *FIFO[T]) Len() int { return len(f.list) - f.start }

// At returns the item at an index, counted from the front.
func (f *FIFO[T]) At(i int) *T { return &f.list[f.start+i] }

// All returns the items. The slice is valid until the next change.
func (f *FIFO[T]) All() []T { return f.list[f.start:] }

// Push adds an item at the end.
func (f *FIFO[T]) Push(it T) {
	if len(f.list) == cap(f.list) && f.start >= fifoMinMove && f.start >= len(f.list)/2 {
		n := copy(f.list, f.All())
		clear(f.list[n:])
		f.list, f.start = f.list[:n], 0
	}
	f.list = append(f.list, it)
}

// Pop removes and returns the first item.
func (f *FIFO[T]) Pop() T {
	it := *f.At(0)
	f.Drop(1)
	return it
}

// Drop removes the first n items.
func (f *FIFO[T]) Drop(n int) {
	clear(f.list[f.start : f.start+n])
	f.start += n
	switch {
	case f.start < len(f.list):
	case cap(f.list) > fifoMaxKept:
		*f = FIFO[T]{}
	default:
		f.list, f.start = f.list[:0], 0
	}
}

// Split removes and returns the items from index i on. The result takes over the array, so i should
// be small.
func (f *FIFO[T]) Split(i int) FIFO[T] {
	front := slices.Clone(f.All()[:i])
	clear(f.All()[:i])
	rest := FIFO[T]{list: f.list, start: f.start + i}
	*f = FIFO[T]{list: front}
	return rest
}

// Truncate keeps the first n items. The caller must have set the others to zero.
func (f *FIFO[T]) Truncate(n int) { f.list = f.list[:f.start+n] }
