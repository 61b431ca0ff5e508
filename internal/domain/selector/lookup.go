package selector

import "hopwire/internal/domain/message"

// Lookup returns the equalities by which an index of messages finds those that may match. It knows
// the forms that Index knows, and an OR of them. For other selectors, and for none, it returns nil.
// The result must not be modified.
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
			if message.IsIndexable(t.field) {
				all = append(all, t.equality())
			}
		}
		if all == nil {
			return nil
		}
		lookup = append(lookup, all)
	}
	return lookup
}

func (t term) equality() message.Equality {
	e := message.Equality{Field: t.field}
	for _, k := range t.values {
		if k.isInteger {
			e.Keys = append(e.Keys, message.IntegerKey(k.integer), message.LargeFloatKey)
		} else {
			e.Keys = append(e.Keys, message.StringKey(k.text))
		}
	}
	return e
}
