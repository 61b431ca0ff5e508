package selector

import (
	"slices"

	"hopwire/internal/domain/message"
)

// Lookup returns the equalities by which an index of messages finds those that may match. It knows
// the forms that Index knows, also with conversion, and an OR of them. For other selectors, and for
// none, it returns nil. The result must not be modified.
func (s *Selector) Lookup() message.Lookup {
	if s == nil {
		return nil
	}
	return s.lookup
}

func lookupOf(root node) (lookup message.Lookup) {
	alternatives := []node{root}
	if n, ok := root.(*logical); ok && n.decisive { // OR
		alternatives = n.list
	}
	for _, n := range alternatives {
		var all []message.Equality
		for _, t := range termsOf(n) {
			if e, ok := t.equality(); ok {
				all = append(all, e)
			}
		}
		if all == nil {
			return nil
		}
		lookup = append(lookup, all)
	}
	return lookup
}

// equality returns the keys of all values that meet the term. ok is false if an index cannot find
// them all.
func (t term) equality() (e message.Equality, ok bool) {
	e.Field = t.field
	for _, k := range t.values {
		if k.isInteger { // a string that converts to the integer has its key too
			e.Keys = append(e.Keys, message.IntegerKey(k.integer), message.LargeFloatKey)
			continue
		}
		e.Keys = append(e.Keys, message.StringKey(k.text))
		if !t.converts {
			continue
		}
		for _, kind := range []any{false, float32(0), float64(0)} {
			other, hasKey := message.KeyOf(converted(k.text, kind))
			if !hasKey {
				return e, false
			}
			if !slices.Contains(e.Keys, other) {
				e.Keys = append(e.Keys, other)
			}
		}
	}
	return e, message.IsIndexable(t.field)
}
