package operate

import (
	"cmp"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/message"
)

func TestAPageIsAPartOfTheSortedList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all []*inspect.Gauges
		for i, size := range rapid.SliceOfN(rapid.Int64Range(0, 5), 0, 200).Draw(t, "sizes") {
			all = append(all, &inspect.Gauges{Size: size,
				Name: message.Destination{Kind: message.Queue, Name: strconv.Itoa(i)}})
		}
		q := DestinationQuery{Sort: BySize, Descending: true,
			Offset: rapid.IntRange(0, 50).Draw(t, "offset"),
			Limit:  rapid.IntRange(1, 50).Draw(t, "limit")}
		s, err := NewSelection(q)
		if err != nil {
			t.Fatal(err)
		}
		s.Collect(slices.Values(all), len(all))
		got, total := s.Page()

		slices.SortFunc(all, func(x, y *inspect.Gauges) int {
			return cmp.Or(cmp.Compare(y.Size, x.Size), cmp.Compare(x.Name.Name, y.Name.Name))
		})
		var want []message.Destination
		for i := q.Offset; i < min(len(all), q.Offset+q.Limit); i++ {
			want = append(want, all[i].Name)
		}
		if total != len(all) || !slices.Equal(got, want) {
			t.Fatalf("got %v of %d, want %v of %d", got, total, want, len(all))
		}
	})
}
