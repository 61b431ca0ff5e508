package selector

import (
	"slices"

	"hopwire/internal/domain/message"
)

// Lookup returns the conditions by which an index of messages finds those that may match. Each
// alternative of an OR needs a quick condition on a few fields, alone or in an AND. For other
// selectors, and for none, Lookup returns nil. The result must not be modified.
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
		all := conditionsOf(n)
		if all == nil {
			return nil
		}
		lookup = append(lookup, all)
	}
	return lookup
}

// conditionsOf returns conditions that must hold for a node to be true: first the equalities, and
// then one test for each set of fields that other parts read.
func conditionsOf(n node) (all []message.Condition) {
	var fieldSets [][]string
	var tested []*logical // the parts that read each of fieldSets
	for _, part := range partsOfAnd(n) {
		if terms := termsOf(part); len(terms) > 0 {
			if c, ok := terms[0].equality(); ok {
				all = append(all, c)
				continue
			}
		}
		c := costOf(part)
		if !c.suitsIndex() {
			continue
		}
		i := slices.IndexFunc(fieldSets, func(set []string) bool { return slices.Equal(set, c.fields) })
		if i < 0 && len(tested) < maxTests {
			fieldSets = append(fieldSets, c.fields)
			tested = append(tested, &logical{list: []node{part}})
		} else if i >= 0 && len(tested[i].list) < maxTestedParts {
			tested[i].list = append(tested[i].list, part)
		}
	}
	for i, and := range tested {
		within := boundsOf(and)
		bounded := max(0, slices.Index(fieldSets[i], within.field))
		all = append(all, message.Condition{Fields: fieldSets[i], Test: func(r *message.Row) bool {
			return !within.exclude(r.Values[bounded]) && holds(and, r)
		}})
	}
	return all
}

// partsOfAnd returns the operands of nested ANDs, or the node itself.
func partsOfAnd(n node) (parts []node) {
	and, ok := n.(*logical)
	if !ok || and.decisive {
		return []node{n}
	}
	for _, part := range and.list {
		parts = append(parts, partsOfAnd(part)...)
	}
	return parts
}

// An index runs many tests between two looks at the clock, so each must be short.
const (
	maxQuickSteps  = 100
	maxTestedParts = 4
	maxTests       = 4 // of one alternative
)

// cost describes the work of evaluating a node.
type cost struct {
	steps  int      // its nodes, and the characters of its patterns
	fields []string // that it reads
}

func (c cost) isQuick() bool { return c.steps <= maxQuickSteps }

// suitsIndex reports whether an index can test the node.
func (c cost) suitsIndex() bool {
	mayChange := func(field string) bool { return !message.IsIndexable(field) }
	return c.isQuick() && len(c.fields) > 0 && len(c.fields) <= message.MaxConditionFields &&
		!slices.ContainsFunc(c.fields, mayChange)
}

func costOf(n node) (c cost) {
	c.add(n)
	return c
}

func (c *cost) add(nodes ...node) {
	for _, n := range nodes {
		c.steps++
		if !c.isQuick() {
			return
		}
		switch n := n.(type) {
		case *literal:
		case *identifier:
			if !slices.Contains(c.fields, n.Name) {
				c.fields = append(c.fields, n.Name)
			}
		case *truth:
			c.add(n.identifier)
		case *not:
			c.add(n.arg)
		case *negative:
			c.add(n.arg)
		case *isNull:
			c.add(n.arg)
		case *in:
			c.add(n.arg)
		case *like:
			c.steps += len(n.pattern)
			c.add(n.arg)
		case *logical:
			c.add(n.list...)
		case *equal:
			c.add(n.left, n.right)
		case *order:
			c.add(n.left, n.right)
		case *arithmetic:
			c.add(n.left, n.right)
		default: // a function or XPATH
			c.steps += maxQuickSteps
		}
	}
}

// equality returns the keys of all values that meet the term. ok is false if an index cannot find
// them all.
func (t term) equality() (e message.Condition, ok bool) {
	e.Fields = []string{t.field}
	for _, k := range t.values {
		if k.isInteger { // a string that converts to the integer has its key too
			e.Keys = append(e.Keys, message.IntegerKey(k.integer), message.LargeFloatKey)
			continue
		}
		e.Keys = append(e.Keys, message.StringKey(k.text))
		if !t.converts {
			continue
		}
		for _, kind := range []message.ValueKind{message.BoolValue, message.FloatValue,
			message.DoubleValue} {
			other, hasKey := message.KeyOf(converted(message.ValueOf(k.text), kind))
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
