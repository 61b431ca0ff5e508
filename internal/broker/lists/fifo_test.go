package lists

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestFifoKeepsOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var f, front FIFO[int]
		var want []int
		n := 0
		t.Repeat(map[string]func(*rapid.T){
			"push": func(t *rapid.T) {
				for range rapid.SampledFrom([]int{1, 100, 3000}).Draw(t, "n") {
					n++
					f.Push(n)
					want = append(want, n)
				}
			},
			"drop": func(t *rapid.T) {
				k := rapid.IntRange(0, len(want)).Draw(t, "n")
				f.Drop(k)
				want = want[k:]
			},
			"pop": func(t *rapid.T) {
				if len(want) == 0 {
					t.Skip()
				}
				if x := f.Pop(); x != want[0] {
					t.Fatalf("popped %d, want %d", x, want[0])
				}
				want = want[1:]
			},
			"split": func(t *rapid.T) {
				k := rapid.IntRange(0, len(want)).Draw(t, "at")
				rest := f.Split(k)
				front, f = f, rest
				front.Push(-1)
				if !slices.Equal(front.All()[:k], want[:k]) {
					t.Fatalf("the items before index %d are %v", k, front.All())
				}
				want = want[k:]
			},
			"": func(t *rapid.T) {
				if !slices.Equal(f.All(), want) || f.Len() != len(want) {
					t.Fatalf("the fifo has %d items, want %d", f.Len(), len(want))
				}
				if slices.ContainsFunc(f.list[:f.start], func(x int) bool { return x != 0 }) {
					t.Fatal("a removed item is still in the array")
				}
			},
		})
	})
}

// At a constant length of n, the items are moved about once in n pops.
func TestFifoRarelyMovesItems(t *testing.T) {
	const length, pops = 10_000, 100_000
	var f FIFO[int]
	for i := range length {
		f.Push(i)
	}
	moved := 0
	for i := range pops {
		last := f.At(f.Len() - 1)
		f.Push(i)
		f.Pop()
		if f.At(f.Len()-2) != last {
			moved++
		}
	}
	if moved > 2*pops/length {
		t.Errorf("%d of %d pops moved all %d items", moved, pops, length)
	}
}

// The front is a backlog's first page and lives long, so it must not keep the large array alive.
func TestFifoSplitCopiesFront(t *testing.T) {
	var f FIFO[int]
	for i := range 10_000 {
		f.Push(i)
	}
	rest := f.Split(100)
	if cap(f.list) > 200 || &rest.list[0] == &f.list[0] {
		t.Errorf("the front's array has capacity %d", cap(f.list))
	}
	if f.Len() != 100 || rest.Len() != 9_900 || *f.At(99) != 99 || *rest.At(0) != 100 {
		t.Errorf("the front has %d items and the rest %d", f.Len(), rest.Len())
	}
}
