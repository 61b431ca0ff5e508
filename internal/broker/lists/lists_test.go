package lists

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

type number uint64

func (n number) Number() uint64 { return uint64(n) }

func TestANumberedListIsASortedSet(t *testing.T) {
	r, set := rand.New(rand.NewPCG(1, 2)), map[number]bool{}
	var list []number
	for range 2000 {
		n := number(r.IntN(4 * shortList))
		had, changed := set[n], false
		if r.IntN(2) == 0 {
			set[n], changed = true, Insert(&list, n)
		} else {
			delete(set, n)
			changed = Delete(&list, n)
		}
		if changed != (had != set[n]) || !slices.Equal(list, slices.Sorted(maps.Keys(set))) {
			t.Fatalf("after %d, changed %v: %v", n, changed, list)
		}
	}
}
