package cli

import (
	"cmp"
	"slices"
)

// examples is how many elements stand for a kind that has more than maxListed.
const examples = 3

// rowGroup is the elements of a list that have one key.
type rowGroup[T any] struct {
	key   string
	shown []T
	more  int // elements that are left out
}

// groupRows shortens a list in which many elements are alike, such as the bridges of a hub. The rarest
// kinds come first, because they are the ones to read. A short list, or any if all is set, is
// returned whole as one kind.
func groupRows[T any](list []T, all bool, key func(T) string) (kinds []rowGroup[T]) {
	if all || len(list) <= maxListed {
		return []rowGroup[T]{{shown: list}}
	}
	index := map[string]int{}
	for _, x := range list {
		k := key(x)
		i, known := index[k]
		if !known {
			i, index[k], kinds = len(kinds), len(kinds), append(kinds, rowGroup[T]{key: k})
		}
		kinds[i].shown = append(kinds[i].shown, x)
	}
	slices.SortStableFunc(kinds, func(x, y rowGroup[T]) int {
		return cmp.Compare(len(x.shown), len(y.shown))
	})
	for i := range kinds {
		if k := &kinds[i]; len(k.shown) > maxListed {
			k.shown, k.more = k.shown[:examples], len(k.shown)-examples
		}
	}
	return kinds
}
