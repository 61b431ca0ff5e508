// Package lists has helpers for the ordered slices that the core uses as sets. The core keeps
// slices where order matters, because iterating a map would make it non-deterministic.
package lists

import (
	"cmp"
	"slices"
)

// Remove deletes x from the list in place. Code that iterates the list meanwhile must use a clone.
func Remove[T comparable](list *[]T, x T) {
	if i := slices.Index(*list, x); i >= 0 {
		DeleteAt(list, i)
	}
}

// Without returns the list without x and leaves the original intact for code that is iterating it.
func Without[T comparable](list []T, x T) []T {
	if i := slices.Index(list, x); i >= 0 {
		return append(list[:i:i], list[i+1:]...)
	}
	return list
}

// AppendOnce appends x unless the list contains it.
func AppendOnce[T comparable](list []T, x T) []T {
	if slices.Contains(list, x) {
		return list
	}
	return append(list, x)
}

// shortList is the length up to which DeleteAt keeps a list's capacity.
const shortList = 64

// DeleteAt deletes an element in place. In a long list it moves the shorter side, so that deleting
// the oldest elements is as cheap as deleting the newest.
func DeleteAt[T any](list *[]T, i int) {
	l := *list
	if len(l) <= shortList || i >= len(l)/2 {
		*list = slices.Delete(l, i, i+1)
		return
	}
	copy(l[1:], l[:i])
	clear(l[:1])
	*list = l[1:]
}

// Numbered is an element of a list that may be long, and is therefore sorted. Its number is unique
// in the list and never changes. It usually grows with the time of creation.
type Numbered interface{ Number() uint64 }

func search[T Numbered](list []T, x T) (i int, found bool) {
	n := x.Number()
	if len(list) == 0 || list[len(list)-1].Number() < n {
		return len(list), false
	}
	return slices.BinarySearchFunc(list, n, func(e T, n uint64) int {
		return cmp.Compare(e.Number(), n)
	})
}

// Insert adds x to a sorted list in place, and reports whether it is new.
func Insert[T Numbered](list *[]T, x T) bool {
	i, found := search(*list, x)
	if !found {
		*list = slices.Insert(*list, i, x)
	}
	return !found
}

// Delete is Remove for a sorted list. It reports whether x was there.
func Delete[T Numbered](list *[]T, x T) bool {
	i, found := search(*list, x)
	if found {
		DeleteAt(list, i)
	}
	return found
}

// Has reports whether a list that is sorted by number contains x.
func Has[T Numbered](list []T, x T) bool {
	_, found := search(list, x)
	return found
}
