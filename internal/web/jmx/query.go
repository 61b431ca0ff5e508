package jmx

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/java/serial"
	"hopwire/internal/web/mbean"
)

// The limits of a QueryExp.
const (
	maxTerms        = 200  // a term that occurs twice counts twice
	maxPatternBytes = 4096 // of Query.match
)

// A condition or an operand fails for an MBean that lacks an attribute, or whose attribute has
// another type. As in a JVM, that MBean is then not selected, even under a Query.not.
type (
	condition func(mbean.Bean) (holds, ok bool)
	operand   func(mbean.Bean) serial.Value // nil if it fails
)

// compiler converts the expressions that javax.management.Query builds.
type compiler struct {
	view  *mbean.View
	terms int
	err   error
}

// compileQuery returns the test for a QueryExp, which may be null. What it cannot evaluate is an
// error, because ignoring a condition would select the wrong MBeans.
func compileQuery(view *mbean.View, expression serial.Value) (func(mbean.Bean) bool, error) {
	if expression == nil {
		return func(mbean.Bean) bool { return true }, nil
	}
	c := &compiler{view: view}
	test := c.condition(expression)
	return func(b mbean.Bean) bool {
		holds, ok := test(b)
		return holds && ok
	}, c.err
}

// term returns a term and the short name of its class, which is "" after an error.
func (c *compiler) term(v serial.Value) (*serial.Object, string) {
	o, isObject := v.(*serial.Object)
	if c.terms++; c.err == nil && (c.terms > maxTerms || !isObject) {
		c.err = throw(illegalArgument, "a query must have 1 to %d terms, and none may be null", maxTerms)
	}
	if c.err != nil {
		return nil, ""
	}
	return o, strings.TrimPrefix(o.Class.Name, management)
}

func (c *compiler) refuse(what string) {
	if c.err == nil {
		c.err = throw(unsupportedOperation, "Hopwire does not support %.100s in a query; use a name"+
			" pattern, or compare attributes with constants", what)
	}
}

func (c *compiler) condition(v serial.Value) condition {
	o, kind := c.term(v)
	switch kind {
	case "AndQueryExp", "OrQueryExp":
		first, second := c.condition(o.Field("exp1")), c.condition(o.Field("exp2"))
		return func(b mbean.Bean) (bool, bool) {
			if holds, ok := first(b); !ok || holds == (kind == "OrQueryExp") {
				return holds, ok
			}
			return second(b)
		}
	case "NotQueryExp":
		inner := c.condition(o.Field("exp"))
		return func(b mbean.Bean) (bool, bool) {
			holds, ok := inner(b)
			return !holds, ok
		}
	case "ObjectName":
		pattern, err := parseName(o)
		c.err = err
		return func(b mbean.Bean) (bool, bool) { return pattern.Matches(b.Name), true }
	case "BinaryRelQueryExp":
		return c.relation(o)
	case "BetweenQueryExp":
		return c.comparison(func(orders []int) bool { return orders[0] >= 0 && orders[1] <= 0 },
			o.Field("exp1"), o.Field("exp2"), o.Field("exp3"))
	case "InQueryExp":
		list, _ := serial.Elements(o.Field("valueList"))
		return c.comparison(func(orders []int) bool { return slices.Contains(orders, 0) },
			o.Field("val"), list...)
	case "MatchQueryExp":
		return c.match(o)
	case "InstanceOfQueryExp":
		className := c.operand(o.Field("classNameValue"))
		return func(b mbean.Bean) (bool, bool) {
			name, isText := className(b).(string)
			return b.Class.Implements(name), isText
		}
	}
	c.refuse(kind)
	return nil
}

func (c *compiler) relation(o *serial.Object) condition {
	// The orders that fulfil Query.GT, LT, GE, LE and EQ.
	relations := [][]int{{1}, {-1}, {0, 1}, {-1, 0}, {0}}
	i, _ := o.Field("relOp").(int32)
	if i < 0 || int(i) >= len(relations) {
		c.refuse("this relation")
	}
	return c.comparison(func(orders []int) bool { return slices.Contains(relations[i], orders[0]) },
		o.Field("exp1"), o.Field("exp2"))
}

// comparison compares one operand with each of the others, and lets judge decide by the results.
func (c *compiler) comparison(judge func(orders []int) bool, first serial.Value,
	others ...serial.Value) condition {
	left := c.operand(first)
	var rights []operand
	for _, other := range others {
		rights = append(rights, c.operand(other))
	}
	return func(b mbean.Bean) (_, ok bool) {
		value, orders := left(b), make([]int, len(rights))
		for i, right := range rights {
			if orders[i], ok = compare(value, right(b)); !ok {
				return false, false
			}
		}
		return judge(orders), true
	}
}

func (c *compiler) match(o *serial.Object) condition {
	value := c.operand(o.Field("exp"))
	pattern, _ := o.Field("pattern").(string)
	if len(pattern) > maxPatternBytes || strings.ContainsAny(pattern, `[\`) {
		c.refuse(`a long pattern, or one with [ or \`)
	}
	return func(b mbean.Bean) (bool, bool) {
		v := value(b)
		text, isText := v.(string)
		return isText && mbean.Glob(pattern, text), v != nil
	}
}

func (c *compiler) operand(v serial.Value) operand {
	o, kind := c.term(v)
	switch kind {
	case "NumericValueExp", "StringValueExp", "BooleanValueExp":
		return func(mbean.Bean) serial.Value { return o.Field("val") }
	case "ClassAttributeValueExp":
		return func(b mbean.Bean) serial.Value { return b.Class.Name }
	case "AttributeValueExp", "QualifiedAttributeValueExp":
		name, _ := o.Field("attr").(string)
		className, isQualified := o.Field("className").(string)
		return func(b mbean.Bean) serial.Value {
			if isQualified && className != b.Class.Name {
				return nil
			}
			return toJava(c.view.Values(b, []string{name})[name])
		}
	}
	c.refuse(kind)
	return nil
}

// compare orders two strings, two booleans or two numbers.
func compare(a, b serial.Value) (order int, ok bool) {
	switch a := a.(type) {
	case string:
		other, ok := b.(string)
		return cmp.Compare(a, other), ok
	case bool:
		other, ok := b.(bool)
		if a == other {
			return 0, ok
		} else if a {
			return 1, ok
		}
		return -1, ok
	case int64:
		if other, ok := b.(int64); ok { // a float64 would lose digits
			return cmp.Compare(a, other), true
		}
	}
	x, isNumber := asFloat(a)
	y, ok := asFloat(b)
	return cmp.Compare(x, y), isNumber && ok
}

func asFloat(v serial.Value) (float64, bool) {
	switch n := v.(type) {
	case int8:
		return float64(n), true
	case int32:
		return float64(n), true
	case int64:
		return float64(n), true
	case float32:
		return float64(n), true
	case float64:
		return n, true
	}
	return 0, false
}
