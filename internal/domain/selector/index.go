package selector

import (
	"cmp"
	"slices"

	"hopwire/internal/domain/message"
)

// term is a necessary condition of a selector: a field has one of some values.
type term struct {
	field  string
	values []key
	// converts is set if the selector converts strings, so that '7' equals 7; see converted.
	converts bool
}

// key is a string, or an integer of any width.
type key struct {
	text      string
	integer   int64
	isInteger bool
}

func keyOf(v operand) (k key, ok bool) {
	if v.IsInteger() {
		return key{integer: v.Bits, isInteger: true}, true
	}
	return key{text: v.Text}, v.Kind == message.StringValue
}

// maxTermValues is the longest IN list that is indexed. It bounds a selector's entries.
const maxTermValues = 16

// termsOf returns the terms that must hold for a condition to be true.
func termsOf(n node) (terms []term) {
	switch n := n.(type) {
	case *logical:
		for i := 0; !n.decisive && i < len(n.list); i++ { // AND
			terms = append(terms, termsOf(n.list[i])...)
		}
	case *in:
		if !n.negate && len(n.set) > 0 && len(n.set) <= maxTermValues {
			t := term{field: n.arg.Name}
			for text := range n.set {
				t.values = append(t.values, key{text: text})
			}
			return []term{t}
		}
	case *equal:
		for _, sides := range [][2]node{{n.left, n.right}, {n.right, n.left}} {
			field, isField := sides[0].(*identifier)
			if l, ok := sides[1].(*literal); ok && isField && !n.negate {
				if k, ok := keyOf(l.operand); ok {
					return []term{{field: field.Name, values: []key{k}, converts: n.convert}}
				}
			}
		}
	}
	return terms
}

// exactTermsOf is termsOf without the terms that convert, which an Index cannot look up.
func exactTermsOf(n node) []term {
	return slices.DeleteFunc(termsOf(n), func(t term) bool { return t.converts })
}

// Subscriber is what an Index holds. Its number is unique in the index and never changes.
type Subscriber interface{ Number() uint64 }

// Index finds the few of many subscribers whose selectors can match a message. It looks up
// selectors of the forms a = 'text', a = 7 and a IN ('x', 'y'), alone or in an AND. It evaluates
// other quick selectors, and reads each field only once for all of them. The remaining subscribers
// are always candidates. The zero value is empty.
type Index[T Subscriber] struct {
	fields []*indexedField[T]
	tested []tested[T] // sorted by number, like others
	others []T
	view   message.CachedView
}

// tested is a subscriber whose selector an Index evaluates.
type tested[T Subscriber] struct {
	root       node
	within     bounds
	subscriber T
}

func (x *Index[T]) findTested(v T) (i int, found bool) {
	return slices.BinarySearchFunc(x.tested, v, func(t tested[T], v T) int {
		return byNumber(t.subscriber, v)
	})
}

// indexedField has lists that are sorted by number.
type indexedField[T Subscriber] struct {
	name    string
	byValue map[key][]T
	// ofIntegers are the candidates for a floating-point value, which can equal several integers.
	ofIntegers []T
}

func (f *indexedField[T]) candidates(value operand) []T {
	if value.Kind >= message.FloatValue {
		return f.ofIntegers
	}
	if k, ok := keyOf(value); ok {
		return f.byValue[k]
	}
	return nil
}

func byNumber[T Subscriber](a, b T) int { return cmp.Compare(a.Number(), b.Number()) }

func with[T Subscriber](list []T, v T) []T {
	i, _ := slices.BinarySearchFunc(list, v, byNumber)
	return slices.Insert(list, i, v)
}

func without[T Subscriber](list []T, v T) []T {
	if i, found := slices.BinarySearchFunc(list, v, byNumber); found {
		return slices.Delete(list, i, i+1)
	}
	return list
}

func (x *Index[T]) fieldIndex(name string) int {
	return slices.IndexFunc(x.fields, func(f *indexedField[T]) bool { return f.name == name })
}

// sharing returns how many subscribers are indexed under the least used value of a term.
func (x *Index[T]) sharing(t term) int {
	i := x.fieldIndex(t.field)
	if i < 0 {
		return 0
	}
	least := len(x.fields[i].byValue[t.values[0]])
	for _, k := range t.values {
		least = min(least, len(x.fields[i].byValue[k]))
	}
	return least
}

// Add adds a subscriber with its selector, which may be nil.
func (x *Index[T]) Add(s *Selector, v T) {
	switch {
	case len(s.indexTerms()) > 0:
	case s != nil && s.isQuick:
		i, _ := x.findTested(v)
		x.tested = slices.Insert(x.tested, i, tested[T]{s.root, boundsOf(s.root), v})
		return
	default:
		x.others = with(x.others, v)
		return
	}
	// The term that the fewest others share separates the selectors best.
	best := slices.MinFunc(s.terms, func(a, b term) int {
		return cmp.Or(x.sharing(a)-x.sharing(b), len(b.values)-len(a.values))
	})
	i := x.fieldIndex(best.field)
	if i < 0 {
		i = len(x.fields)
		x.fields = append(x.fields, &indexedField[T]{name: best.field, byValue: map[key][]T{}})
	}
	f := x.fields[i]
	for _, k := range best.values {
		f.byValue[k] = with(f.byValue[k], v)
		if k.isInteger {
			f.ofIntegers = with(f.ofIntegers, v)
		}
	}
}

// Remove undoes Add.
func (x *Index[T]) Remove(s *Selector, v T) {
	x.others = without(x.others, v)
	if i, found := x.findTested(v); found {
		x.tested = slices.Delete(x.tested, i, i+1)
	}
	for _, t := range s.indexTerms() {
		i := x.fieldIndex(t.field)
		if i < 0 {
			continue
		}
		f := x.fields[i]
		f.ofIntegers = without(f.ofIntegers, v)
		for _, k := range t.values {
			f.byValue[k] = without(f.byValue[k], v)
			if len(f.byValue[k]) == 0 {
				delete(f.byValue, k)
			}
		}
		if len(f.byValue) == 0 {
			x.fields = slices.Delete(x.fields, i, i+1)
		}
	}
}

func (s *Selector) indexTerms() []term {
	if s == nil {
		return nil
	}
	return s.terms
}

// Candidates returns the subscribers whose selectors may match m, in the order of their numbers.
// The caller must not change the list, which is valid until the index changes.
func (x *Index[T]) Candidates(m message.View) []T {
	found, merged := x.others, false
	add := func(more []T) {
		switch {
		case len(more) == 0:
		case len(found) == 0:
			found = more
		case !merged:
			found, merged = slices.Concat(found, more), true
		default:
			found = append(found, more...)
		}
	}
	for _, f := range x.fields {
		add(f.candidates(m.Value(f.name)))
	}
	if len(x.tested) > 0 {
		add(x.matching(m))
	}
	if merged {
		slices.SortFunc(found, byNumber)
	}
	return found
}

func (x *Index[T]) matching(m message.View) (found []T) {
	x.view.Reset(m)
	for i := range x.tested {
		t := &x.tested[i]
		isExcluded := t.within.field != "" && t.within.exclude(x.view.Value(t.within.field))
		if !isExcluded && holds(t.root, &x.view) {
			found = append(found, t.subscriber)
		}
	}
	x.view.Reset(message.View{})
	return found
}
