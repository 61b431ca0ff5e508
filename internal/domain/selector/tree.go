package selector

import (
	"errors"
	"math"

	"hopwire/internal/domain/message"
)

// node is a part of the tree. eval returns NULL for Unknown; an error ends the whole evaluation.
// Only functions and the + of strings allocate.
type node interface {
	eval(m Fields) (operand, error)
	isBoolean() bool // eval returns a boolean or NULL
}

// A node embeds value or condition to implement isBoolean.
type (
	value     struct{}
	condition struct{}
)

func (value) isBoolean() bool     { return false }
func (condition) isBoolean() bool { return true }

func isUnknown(v operand) bool { return v.Kind == message.NullValue }
func isTrue(v operand) bool    { return v.Kind == message.BoolValue && v.Bits != 0 }

// list is what MAKELIST and SPLIT return.
type list []any

type literal struct {
	value   any // nil, a bool, an int32, int64, *big.Int or float64, or a string
	operand operand
}

func newLiteral(v any) *literal { return &literal{value: v, operand: operandOf(v)} }

func (n *literal) isBoolean() bool {
	_, ok := n.value.(bool)
	return ok || n.value == nil
}

func (n *literal) eval(Fields) (operand, error) { return n.operand, nil }

// identifier reads a field; end is where the name ends in the text.
type identifier struct {
	value
	message.Field
	end int
}

func (n *identifier) eval(m Fields) (operand, error) {
	if p, isProjection := m.(*message.Projection); isProjection {
		return p.Read(&n.Field), nil
	}
	return m.Value(n.Name), nil
}

// truth makes a condition of an identifier: anything but the boolean true is False.
type truth struct{ *identifier }

func (truth) isBoolean() bool { return true }

func (n *truth) eval(m Fields) (operand, error) {
	v, err := n.identifier.eval(m)
	if isUnknown(v) {
		return v, err
	}
	return message.Bool(isTrue(v)), nil
}

type not struct{ arg node }

func (not) isBoolean() bool { return true }

func (n *not) eval(m Fields) (operand, error) {
	v, err := n.arg.eval(m)
	if v.Kind != message.BoolValue {
		return operand{}, err
	}
	return message.Bool(!isTrue(v)), err
}

// logical is AND (decisive is false) or OR (decisive is true). The first operand with the decisive
// value determines the result. Otherwise any Unknown operand makes the result Unknown.
type logical struct {
	condition
	decisive bool
	list     []node
}

func (n *logical) eval(m Fields) (operand, error) {
	result := message.Bool(!n.decisive)
	for _, c := range n.list {
		switch v, err := c.eval(m); {
		case err != nil:
			return operand{}, err
		case isUnknown(v):
			result = v
		case isTrue(v) == n.decisive:
			return v, nil
		}
	}
	return result, nil
}

type isNull struct {
	condition
	arg    node
	negate bool
}

func (n *isNull) eval(m Fields) (operand, error) {
	v, err := n.arg.eval(m)
	return message.Bool(isUnknown(v) != n.negate), err
}

// equal is = and <>. Nulls behave as in ActiveMQ: null = value is Unknown, value = null is False,
// and null = null is True.
type equal struct {
	condition
	left, right     node
	negate, convert bool
}

func (n *equal) eval(m Fields) (operand, error) {
	l, err := n.left.eval(m)
	if err != nil {
		return operand{}, err
	}
	r, err := n.right.eval(m)
	switch {
	case err != nil, isUnknown(l) && !isUnknown(r):
		return operand{}, err
	case isUnknown(r):
		return message.Bool(isUnknown(l) != n.negate), nil
	}
	c, ok := compare(l, r, n.convert)
	return message.Bool((ok && c == 0) != n.negate), nil
}

// order is one of < <= > >=. Its right side is evaluated only if the left one is not null.
type order struct {
	condition
	holds       [3]bool // if the left side is less, equal and greater
	left, right node
	convert     bool
}

func (n *order) eval(m Fields) (operand, error) {
	l, err := n.left.eval(m)
	if err != nil || isUnknown(l) {
		return operand{}, err
	}
	r, err := n.right.eval(m)
	if err != nil || isUnknown(r) {
		return operand{}, err
	}
	c, ok := compare(l, r, n.convert)
	return message.Bool(ok && n.holds[c+1]), nil
}

// in tests a string property; a value that is not a string makes it Unknown, negated or not.
type in struct {
	condition
	arg    *identifier
	set    map[string]bool
	negate bool
}

func (n *in) eval(m Fields) (operand, error) {
	v, err := n.arg.eval(m)
	if v.Kind != message.StringValue {
		return operand{}, err
	}
	return message.Bool(n.set[v.Text] != n.negate), nil
}

// like tests a string against a pattern; a value that is not a string is not like anything.
type like struct {
	condition
	arg     node
	pattern []likeElem
	matches func(string) bool // see likeMatcher
	negate  bool
}

func (n *like) eval(m Fields) (operand, error) {
	v, err := n.arg.eval(m)
	if err != nil || isUnknown(v) {
		return operand{}, err
	}
	isLike := v.Kind == message.StringValue && n.matches(v.Text)
	return message.Bool(isLike != n.negate), nil
}

// negative is the unary minus; a value that is not a number becomes Unknown.
type negative struct{ arg node }

func (negative) isBoolean() bool { return false }

func (n *negative) eval(m Fields) (operand, error) {
	v, err := n.arg.eval(m)
	return negate(v), err
}

// negate never gets a BigValue, because the parser folds the sign into such a literal.
func negate(v operand) operand {
	switch {
	case !isNumber(v):
		return operand{}
	case v.Kind >= message.FloatValue:
		return message.Floating(v.Kind, -v.Float())
	case v.Kind == message.LongValue:
		return operand{Kind: v.Kind, Bits: -v.Bits}
	}
	return operand{Kind: message.IntValue, Bits: int64(-int32(v.Bits))}
}

// arithmetic is one of + - * / %. With a string on the left, + concatenates. Its right side is
// evaluated only if the left one is not null.
type arithmetic struct {
	value
	op          byte
	left, right node
}

var errNotNumber = errors.New("arithmetic on a value that is not a number")

func (n *arithmetic) eval(m Fields) (operand, error) {
	l, err := n.left.eval(m)
	if err != nil || isUnknown(l) {
		return operand{}, err
	}
	r, err := n.right.eval(m)
	switch {
	case err != nil || isUnknown(r):
		return operand{}, err
	case l.Kind == message.StringValue && n.op == '+':
		return concatenate(l.Text, r)
	case !isNumber(l) || !isNumber(r):
		return operand{}, errNotNumber
	case n.op == '/':
		return message.Floating(message.DoubleValue, toFloat(l)/toFloat(r)), nil
	case n.op == '%':
		return message.Floating(message.DoubleValue, remainder(toFloat(l), toFloat(r))), nil
	case max(l.Kind, r.Kind) >= message.FloatValue:
		return message.Floating(message.DoubleValue, combine(n.op, toFloat(l), toFloat(r))), nil
	case l.Kind == message.LongValue || r.Kind == message.LongValue:
		return operand{Kind: message.LongValue, Bits: combine(n.op, l.Bits, r.Bits)}, nil
	}
	result := combine(n.op, int32(l.Bits), int32(r.Bits))
	return operand{Kind: message.IntValue, Bits: int64(result)}, nil
}

func concatenate(left string, r operand) (operand, error) {
	right := r.Text
	if right == "" {
		right = text(r.Any())
	}
	if err := checkLength(len(left) + len(right)); err != nil {
		return operand{}, err
	}
	return operand{Kind: message.StringValue, Text: left + right}, nil
}

// remainder is math.Mod, which is slow, with a shortcut for positive whole numbers.
func remainder(l, r float64) float64 {
	const exact = 1 << 53
	isSmall := l > 0 && r > 0 && l < exact && r < exact
	if isSmall && l == math.Trunc(l) && r == math.Trunc(r) {
		return float64(int64(l) % int64(r))
	}
	return math.Mod(l, r)
}

// combine applies + - or *. Integers wrap around on overflow, as in Java.
func combine[T int32 | int64 | float64](op byte, l, r T) T {
	switch op {
	case '+':
		return l + r
	case '-':
		return l - r
	}
	return l * r
}
