package converter

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// The numbers wrap around as AMQP's do, and some values stay while many others pass.
func TestNumberedBehavesLikeAMap(t *testing.T) {
	var table Numbered[int]
	want, random := map[uint64]*int{}, rand.New(rand.NewPCG(1, 2))
	next := uint32(math.MaxUint32 - 5000)
	for step := range 30_000 {
		number := uint64(next - random.Uint32N(8))
		switch random.IntN(10) {
		case 0, 1, 2:
			next++
			number = uint64(next)
			fallthrough
		case 3:
			want[number] = new(step)
			table.Put(number, want[number])
		case 4:
			number = uint64(next - random.Uint32N(3000))
			fallthrough
		default:
			if table.Get(number) != want[number] {
				t.Fatalf("step %d: number %d has the wrong value", step, number)
			}
			delete(want, number)
			table.Delete(number)
		}
		if table.Get(number) != want[number] || table.Len() != len(want) {
			t.Fatalf("step %d: wrong value of %d, or %d values for %d", step, number, table.Len(), len(want))
		}
	}
	byValue := func(a, b *int) int { return *a - *b }
	if !slices.Equal(slices.SortedFunc(table.All(), byValue),
		slices.SortedFunc(maps.Values(want), byValue)) {
		t.Error("All returns other values than were put")
	}
	if len(table.displaced) == 0 || len(table.slots) > 4*len(want) {
		t.Errorf("%d values have %d slots, and %d are displaced", len(want), len(table.slots),
			len(table.displaced))
	}
}
