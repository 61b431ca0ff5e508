package selector

import "slices"

// term is a necessary condition of a selector: a field has one of some values.
type term struct {
	field  string
	values []key
}

// key is a string, or an integer of any width.
type key struct {
	text      string
	integer   int64
	isInteger bool
}

func keyOf(v any) (k key, ok bool) {
	switch v := v.(type) {
	case string:
		return key{text: v}, true
	case int8, int16, int32, int64:
		return key{integer: toInt(v), isInteger: true}, true
	}
	return key{}, false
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
			t := term{field: n.arg.name}
			for text := range n.set {
				t.values = append(t.values, key{text: text})
			}
			return []term{t}
		}
	case *equal:
		for _, sides := range [][2]node{{n.left, n.right}, {n.right, n.left}} {
			field, isField := sides[0].(*identifier)
			if l, ok := sides[1].(*literal); ok && isField && !n.negate && !n.convert {
				if k, ok := keyOf(l.value); ok {
					return []term{{field.name, []key{k}}}
				}
			}
		}
	}
	return terms
}

// Index finds the few of many selectors that can match a message. It knows those of the forms
// a = 'text', a = 7 and a IN ('x', 'y'), alone or in an AND. The others are always candidates.
type Index struct {
	fields []indexedField
	others []int
}

type indexedField struct {
	name    string
	byValue map[key][]int
	// ofIntegers are the candidates for a floating-point value, which can equal several integers.
	ofIntegers []int
}

func (f *indexedField) candidates(value any) []int {
	switch value.(type) {
	case float32, float64:
		return f.ofIntegers
	}
	if k, ok := keyOf(value); ok {
		return f.byValue[k]
	}
	return nil
}

// NewIndex returns the index of a list of selectors, which may be nil.
func NewIndex(selectors []*Selector) *Index {
	distinct := map[string]map[key]bool{} // the values of each field
	for _, s := range selectors {
		for _, t := range s.indexTerms() {
			if distinct[t.field] == nil {
				distinct[t.field] = map[key]bool{}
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
			x.fields = append(x.fields, indexedField{name: best.field, byValue: map[key][]int{}})
		}
		f := &x.fields[place]
		for _, v := range best.values {
			if f.byValue[v] = append(f.byValue[v], i); v.isInteger {
				f.ofIntegers = append(f.ofIntegers, i)
			}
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
	for i := range x.fields {
		switch more := x.fields[i].candidates(m.Field(x.fields[i].name)); {
		case len(more) == 0:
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
