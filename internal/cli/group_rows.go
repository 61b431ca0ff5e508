package cli

import (
	"cmp"
	"slices"
)

// examples is how many elements stand for a group that has more than maxListed.
const examples = 3

// rowGroup is the elements of a list that have one key.
type rowGroup[T any] struct {
	key   string
	shown []T
	more  int // elements that are left out
}

// groupRows shortens a list in which many elements have the same key, such as the bridges of a hub.
// The smallest groups come first, because they are the ones to read. A short list, or any if all is
// set, is returned whole as one group.
func groupRows[T any](list []T, all bool, key func(T) string) (groups []rowGroup[T]) {
	if all || len(list) <= maxListed {
		return []rowGroup[T]{{shown: list}}
	}
	index := map[string]int{}
	for _, x := range list {
		k := key(x)
		i, known := index[k]
		if !known {
			i, index[k], groups = len(groups), len(groups), append(groups, rowGroup[T]{key: k})
		}
		groups[i].shown = append(groups[i].shown, x)
	}
	slices.SortStableFunc(groups, func(x, y rowGroup[T]) int {
		return cmp.Compare(len(x.shown), len(y.shown))
	})
	for i := range groups {
		if k := &groups[i]; len(k.shown) > maxListed {
			k.shown, k.more = k.shown[:examples], len(k.shown)-examples
		}
	}
	return groups
}
