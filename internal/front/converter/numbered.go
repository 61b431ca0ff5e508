package converter

import "iter"

// Numbered maps numbers that are given out one after the other to values, such as the deliveries
// that a client has to acknowledge. It costs less than a map while values leave in about the order
// in which they came. The zero value is empty.
type Numbered[T any] struct {
	slots     []slot[T]     // a number's slot is the number modulo their count, a power of two
	displaced map[uint64]*T // the values whose slot a later number has taken
	count     int
}

type slot[T any] struct {
	number uint64
	value  *T // nil if the slot is free
}

// Len returns the number of values.
func (t *Numbered[T]) Len() int { return t.count }

func (t *Numbered[T]) slotOf(number uint64) *slot[T] {
	return &t.slots[number&uint64(len(t.slots)-1)]
}

// Get returns the value of a number, or nil.
func (t *Numbered[T]) Get(number uint64) *T {
	if t.count == 0 {
		return nil
	}
	if s := t.slotOf(number); s.value != nil && s.number == number {
		return s.value
	}
	return t.displaced[number]
}

// Put sets the value of a number. value must not be nil.
func (t *Numbered[T]) Put(number uint64, value *T) {
	t.Delete(number)
	if t.count == len(t.slots) {
		old := t.slots
		t.slots = make([]slot[T], max(1, 2*len(old)))
		for _, s := range old {
			if s.value != nil {
				*t.slotOf(s.number) = s
			}
		}
	}
	s := t.slotOf(number)
	if s.value != nil {
		if t.displaced == nil {
			t.displaced = map[uint64]*T{}
		}
		t.displaced[s.number] = s.value
	}
	*s = slot[T]{number, value}
	t.count++
}

// Delete removes the value of a number, if it has one.
func (t *Numbered[T]) Delete(number uint64) {
	if t.Get(number) == nil {
		return
	}
	t.count--
	if s := t.slotOf(number); s.value != nil && s.number == number {
		s.value = nil
	} else {
		delete(t.displaced, number)
	}
}

// All returns the values in no particular order. The caller may delete values meanwhile.
func (t *Numbered[T]) All() iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for i := range t.slots {
			if v := t.slots[i].value; v != nil && !yield(v) {
				return
			}
		}
		for _, v := range t.displaced {
			if !yield(v) {
				return
			}
		}
	}
}
