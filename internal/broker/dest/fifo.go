package dest

import (
	"slices"
)

// fifo is a slice-backed queue. Popping advances start, and the items are moved to the front only
// when the array is full and at least half of it is unused.
type fifo[T any] struct {
	list  []T // list[start:] are the items; the rest is zero
	start int
}

const (
	fifoMinMove = 64   // fewer unused slots are not worth moving the items
	fifoMaxKept = 4096 // a larger array is released when the fifo becomes empty
)

func (f *fifo[T]) len() int { return len(f.list) - f.start }

func (f *fifo[T]) at(i int) *T { return &f.list[f.start+i] }

// all returns the items. The slice is valid until the next change.
func (f *fifo[T]) all() []T { return f.list[f.start:] }

func (f *fifo[T]) push(it T) {
	if len(f.list) == cap(f.list) && f.start >= fifoMinMove && f.start >= len(f.list)/2 {
		n := copy(f.list, f.all())
		clear(f.list[n:])
		f.list, f.start = f.list[:n], 0
	}
	f.list = append(f.list, it)
}

func (f *fifo[T]) pop() T {
	it := *f.at(0)
	f.drop(1)
	return it
}

// drop removes the first n items.
func (f *fifo[T]) drop(n int) {
	clear(f.list[f.start : f.start+n])
	f.start += n
	switch {
	case f.start < len(f.list):
	case cap(f.list) > fifoMaxKept:
		*f = fifo[T]{}
	default:
		f.list, f.start = f.list[:0], 0
	}
}

// split removes and returns the items from index i on. The result takes over the array, so i should
// be small.
func (f *fifo[T]) split(i int) fifo[T] {
	front := slices.Clone(f.all()[:i])
	clear(f.all()[:i])
	rest := fifo[T]{list: f.list, start: f.start + i}
	*f = fifo[T]{list: front}
	return rest
}
