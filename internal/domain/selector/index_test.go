package selector_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/selector"
)

type properties map[string]any

func (p properties) view() message.View {
	m := &message.Message{}
	for name, value := range p {
		if err := m.SetProperties(message.Property{Name: name, Value: value}); err != nil {
			panic(err)
		}
	}
	return message.View{Message: m}
}

func parseAll(t interface{ Fatal(...any) }, texts []string) (all []*selector.Selector) {
	for _, text := range texts {
		s, err := selector.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, s)
	}
	return all
}

// position is that of a selector in a list.
type position int

func (p position) Number() uint64 { return uint64(p) }

func indexOf(all []*selector.Selector) *selector.Index[position] {
	index := &selector.Index[position]{}
	for i, s := range all {
		index.Add(s, position(i))
	}
	return index
}

func TestTheIndexLeavesOutNoSelectorThatMatches(t *testing.T) {
	clause := rapid.SampledFrom([]string{"a = 'x'", "'y' = a", "b = ''", "b = '1'", "b = 1",
		"a <> 'x'", "a IN ('x', 'y')", "b NOT IN ('x')", "NOT (a = 'x')", "a = b", "a IS NULL",
		"c = 'x'", "(a = 'x' OR b = 'y')", "(a = 'y' AND c = 'x')", "a + 'x' = 'xx'",
		"0 = b", "a = 1.0", "a = -1", "c = 16777217", "c = 4294967297", "c = TRUE", "a > 0",
		"b LIKE '_'", "REGEX('x', c)"})
	text := rapid.Custom(func(t *rapid.T) string {
		form := rapid.SampledFrom([]string{"%[1]s", "%s AND %s", "%s OR %s", "NOT (%s AND %s)",
			"convert_string_expressions:%[1]s"}).Draw(t, "form")
		return fmt.Sprintf(form, clause.Draw(t, "first"), clause.Draw(t, "second"))
	})
	value := rapid.SampledFrom([]any{nil, "x", "y", "", "1", int32(1), true, int8(1),
		int64(1), int16(0), int32(-1), 1.0, float32(1), float32(16777216), int64(4294967297)})
	rapid.Check(t, func(t *rapid.T) {
		all := append(parseAll(t, rapid.SliceOfN(text, 0, 30).Draw(t, "selectors")), nil)
		index := indexOf(all)
		removed := map[int]bool{}
		for range 5 {
			m := properties{"a": value.Draw(t, "a"), "b": value.Draw(t, "b"), "c": value.Draw(t, "c")}
			got := index.Candidates(m.view())
			if !slices.IsSorted(got) || len(slices.Compact(slices.Clone(got))) != len(got) {
				t.Fatalf("candidates %v", got)
			}
			for i, s := range all {
				has := slices.Contains(got, position(i))
				if removed[i] && has || !removed[i] && !has && s.Matches(m.view()) {
					t.Fatalf("%q for %v: removed %v, a candidate %v", s.Text(), m, removed[i], has)
				}
			}
			i := rapid.IntRange(0, len(all)-1).Draw(t, "removed")
			index.Remove(all[i], position(i))
			removed[i] = true
		}
	})
}

func TestTheIndexUsesTheFieldThatSeparatesBest(t *testing.T) {
	texts := []string{"size > 5"}
	for i := range 100 {
		texts = append(texts, fmt.Sprintf("kind = 'order' AND shop IN ('s%d', 'all')", i+1))
	}
	index := indexOf(parseAll(t, texts))
	got := index.Candidates(properties{"kind": "order", "shop": "s7", "size": int32(6)}.view())
	if !slices.Equal(got, []position{0, 7}) {
		t.Errorf("candidates %v, want 0 and 7", got)
	}
}

func TestTheIndexFindsAnIntegerOfAnyWidth(t *testing.T) {
	index := indexOf(parseAll(t, []string{"k = 0", "k = 1", "k = '1'", "k = 2"}))
	for _, one := range []any{int8(1), int16(1), int32(1), int64(1)} {
		got := index.Candidates(properties{"k": one}.view())
		if !slices.Equal(got, []position{1}) {
			t.Errorf("%T: candidates %v, want 1", one, got)
		}
	}
}

func BenchmarkRangesOf500Subscribers(b *testing.B) {
	var texts []string
	for i := range 500 {
		texts = append(texts, fmt.Sprintf("order > %d AND order < %d", i-1, i+1))
	}
	index := indexOf(parseAll(b, texts))
	m := properties{"order": int32(7), "customer": "c-7-x", "region": "eu", "amount": 7.5}.view()
	for b.Loop() {
		if got := index.Candidates(m); len(got) != 1 {
			b.Fatalf("candidates %v", got)
		}
	}
}
