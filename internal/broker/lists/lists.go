// Package lists has helpers for the short ordered slices that the core uses as sets. The core keeps
// slices where order matters, because iterating a map would make it non-deterministic.
package lists

import (
	"slices"
)

// Remove deletes x from the list in place. Code that iterates the list meanwhile must use a clone.
func Remove[T comparable](list *[]T, x T) {
	if i := slices.Index(*list, x); i >= 0 {
		*list = slices.Delete(*list, i, i+1)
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
