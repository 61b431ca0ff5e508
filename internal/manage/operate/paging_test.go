package operate

import (
	"cmp"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"hopwire/internal/domain/message"
)

func TestAPageIsAPartOfTheSortedList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all []row
		for i, size := range rapid.SliceOfN(rapid.Int64Range(0, 5), 0, 200).Draw(t, "sizes") {
			all = append(all, row{value: size,
				name: message.Destination{Kind: message.Queue, Name: strconv.Itoa(i)}})
		}
		q := DestinationQuery{Sort: BySize, Descending: true,
			Offset: rapid.IntRange(0, 50).Draw(t, "offset"),
			Limit:  rapid.IntRange(1, 50).Draw(t, "limit")}
		s, err := NewSelection(q)
		if err != nil {
			t.Fatal(err)
		}
		s.rows = slices.Clone(all)
		got, total := s.Page()

		slices.SortFunc(all, func(x, y row) int {
			return cmp.Or(cmp.Compare(y.value, x.value), cmp.Compare(x.name.Name, y.name.Name))
		})
		var want []message.Destination
		for i := q.Offset; i < min(len(all), q.Offset+q.Limit); i++ {
			want = append(want, all[i].name)
		}
		if total != len(all) || !slices.Equal(got, want) {
			t.Fatalf("got %v of %d, want %v of %d", got, total, want, len(all))
		}
	})
}
