package selector

import (
	"maps"
	"slices"
)

// term is a necessary condition of a selector: a field is one of some strings.
type term struct {
	field  string
	values []string
}

// maxTermValues is the longest IN list that is indexed. It bounds the time to build an index.
const maxTermValues = 16

// termsOf returns the terms that a condition cannot be true without.
func termsOf(n node) (terms []term) {
	switch n := n.(type) {
	case *logical:
		for i := 0; !n.decisive && i < len(n.list); i++ { // AND
			terms = append(terms, termsOf(n.list[i])...)
		}
	case *in:
		if !n.negate && len(n.set) <= maxTermValues {
			return []term{{n.arg.name, slices.Collect(maps.Keys(n.set))}}
		}
	case *equal:
		for _, sides := range [][2]node{{n.left, n.right}, {n.right, n.left}} {
			field, isField := sides[0].(*identifier)
			if l, ok := sides[1].(*literal); ok && isField && !n.negate && !n.convert {
				if text, ok := l.value.(string); ok {
					return []term{{field.name, []string{text}}}
				}
			}
		}
	}
	return terms
}

// Index finds the few of many selectors that can match a message. It knows those of the forms
// key = 'value' and key IN ('a', 'b'), alone or in an AND. The others are always candidates.
type Index struct {
	fields []indexedField
	others []int
}

type indexedField struct {
	name    string
	byValue map[string][]int
}

// NewIndex returns the index of a list of selectors, which may be nil.
func NewIndex(selectors []*Selector) *Index {
	distinct := map[string]map[string]bool{} // the values of each field
	for _, s := range selectors {
		for _, t := range s.indexTerms() {
			if distinct[t.field] == nil {
				distinct[t.field] = map[string]bool{}
			}
			for _, v := range t.values {
				distinct[t.field][v] = true
			}
		}
	}
	x, places := &Index{}, map[string]int{}
	for i, s := range selectors {
		if len(s.indexTerms()) == 0 {
			x.others = append(x.others, i)
			continue
		}
		// The field with the most values separates the selectors best.
		best := slices.MaxFunc(s.terms, func(a, b term) int {
			return len(distinct[a.field]) - len(distinct[b.field])
		})
		place, known := places[best.field]
		if !known {
			place, places[best.field] = len(x.fields), len(x.fields)
			x.fields = append(x.fields, indexedField{best.field, map[string][]int{}})
		}
		for _, v := range best.values {
			x.fields[place].byValue[v] = append(x.fields[place].byValue[v], i)
		}
	}
	return x
}

func (s *Selector) indexTerms() []term {
	if s == nil {
		return nil
	}
	return s.terms
}

// Candidates returns the positions of the selectors that may match m, in ascending order. The
// caller must not change them.
func (x *Index) Candidates(m Fields) []int {
	found, merged := x.others, false
	for _, f := range x.fields {
		text, isText := m.Field(f.name).(string)
		switch more := f.byValue[text]; {
		case !isText || len(more) == 0:
		case len(found) == 0:
			found = more
		case !merged:
			found, merged = slices.Concat(found, more), true
		default:
			found = append(found, more...)
		}
	}
	if merged {
		slices.Sort(found)
	}
	return found
}
