package selector

import (
	"math"
	"strings"
	"unicode/utf8"

	"hopwire/internal/domain/message"
)

// bounds are what the parts of an AND demand of one field: a range of numbers, and the start of a
// string. They rule out most values in a tenth of the time of an evaluation. A value within the
// bounds must still be evaluated.
type bounds struct {
	field     string
	low, high float64 // inclusive
	prefix    string
}

// boundsOf returns the bounds of the first field for which a condition has any. If there is none,
// their field is "".
func boundsOf(n node) bounds {
	b := bounds{low: math.Inf(-1), high: math.Inf(1)}
	for _, part := range partsOfAnd(n) {
		b.narrow(part)
	}
	return b
}

// narrow adds what a part of the AND demands.
func (b *bounds) narrow(part node) {
	switch n := part.(type) {
	case *order:
		limit, isLiteral := n.right.(*literal)
		if !isLiteral || !fitsBounds(limit.operand) || !b.claim(n.left) {
			return
		}
		if allowsLess := n.holds[0]; allowsLess {
			b.high = min(b.high, toFloat(limit.operand))
		} else {
			b.low = max(b.low, toFloat(limit.operand))
		}
	case *like:
		var prefix []byte
		for _, c := range n.pattern {
			if c < 0 || c >= utf8.RuneSelf { // a wildcard, or not one byte
				break
			}
			prefix = append(prefix, byte(c))
		}
		if !n.negate && len(prefix) > 0 && b.claim(n.arg) {
			b.prefix = string(prefix)
		}
	}
}

// claim reports whether a node is the field of the bounds. Bounds without a field take that one.
func (b *bounds) claim(n node) bool {
	id, isField := n.(*identifier)
	if isField && b.field == "" {
		b.field = id.Name
	}
	return isField && b.field == id.Name
}

// fitsBounds reports whether comparing a number as a float64 can only err towards equality. That is
// not so for a FloatValue, with which integers are compared in 32 bits.
func fitsBounds(v operand) bool { return v.IsInteger() || v.Kind == message.DoubleValue }

func (b *bounds) exclude(v operand) bool {
	if fitsBounds(v) {
		f := toFloat(v)
		return f < b.low || f > b.high
	}
	return v.Kind == message.StringValue && !strings.HasPrefix(v.Text, b.prefix)
}
