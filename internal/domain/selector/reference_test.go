package selector

import (
	"cmp"
	"errors"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/openwire/primitive"
)

// reference evaluates a tree in the simplest way: each field is decoded by package primitive
// whenever it is used, and each value is a Go value of its own type. nil is Unknown.
type reference struct{ view message.View }

// opaque stands for a field whose type has no operators.
type opaque struct{}

func (r reference) field(name string) any {
	if strings.HasPrefix(name, "JMS") && name != "JMSOther" { // a header
		return r.view.Field(name)
	}
	v, _ := primitive.LookupProperty(r.view.Properties, name)
	switch v := v.(type) {
	case nil, bool, int8, int16, int32, int64, float32, float64, string:
		return v
	case primitive.Char:
		return string(rune(v))
	}
	return opaque{}
}

func (r reference) eval(n node) (any, error) {
	switch n := n.(type) {
	case *literal:
		return n.value, nil
	case *identifier:
		return r.field(n.Name), nil
	case *truth:
		return r.unary(n.identifier, func(v any) any { return v == true })
	case *not:
		return r.unary(n.arg, func(v any) any { return v != true })
	case *negative:
		return r.unary(n.arg, refNegate)
	case *like:
		return r.unary(n.arg, func(v any) any {
			s, ok := v.(string)
			return (ok && matchLike(n.pattern, s)) != n.negate
		})
	case *in:
		if s, ok := r.field(n.arg.Name).(string); ok {
			return n.set[s] != n.negate, nil
		}
		return nil, nil
	case *isNull:
		v, err := r.eval(n.arg)
		return (v == nil) != n.negate, err
	case *logical:
		return r.logical(n)
	case *equal:
		return r.equal(n)
	case *order:
		return r.binary(n.left, n.right, func(a, b any) (any, error) {
			c, ok := refCompare(a, b, n.convert)
			return ok && n.holds[c+1], nil
		})
	case *arithmetic:
		return r.binary(n.left, n.right, func(a, b any) (any, error) { return refCalculate(n.op, a, b) })
	case *call:
		return r.call(n)
	}
	panic("a node without a reference")
}

func (r reference) unary(arg node, f func(any) any) (any, error) {
	v, err := r.eval(arg)
	if v == nil || err != nil {
		return nil, err
	}
	return f(v), nil
}

func (r reference) binary(left, right node, f func(a, b any) (any, error)) (any, error) {
	a, err := r.eval(left)
	if a == nil || err != nil {
		return nil, err
	}
	b, err := r.eval(right)
	if b == nil || err != nil {
		return nil, err
	}
	return f(a, b)
}

func (r reference) logical(n *logical) (any, error) {
	var result any = !n.decisive
	for _, c := range n.list {
		v, err := r.eval(c)
		if err != nil || v == n.decisive {
			return v, err
		}
		if v == nil {
			result = nil
		}
	}
	return result, nil
}

func (r reference) equal(n *equal) (any, error) {
	a, errA := r.eval(n.left)
	b, errB := r.eval(n.right)
	switch err := errors.Join(errA, errB); {
	case err != nil || (a == nil && b != nil):
		return nil, err
	case a == nil || b == nil:
		return (a == nil) != n.negate, nil
	}
	c, ok := refCompare(a, b, n.convert)
	return (ok && c == 0) != n.negate, nil
}

func (r reference) call(c *call) (any, error) {
	var args []any
	for _, a := range c.args {
		v, err := r.eval(a)
		if err != nil {
			return nil, err
		}
		args = append(args, v)
	}
	if slices.ContainsFunc(args, func(v any) bool { return v == nil }) {
		return c.fn.missing(c.name)
	}
	return c.fn.eval(c, args)
}

func refNegate(v any) any {
	switch v := v.(type) {
	case int8, int16, int32:
		return -int32(refToInt(v))
	case int64:
		return -v
	case float32:
		return -v
	case float64:
		return -v
	case *big.Int:
		return new(big.Int).Neg(v)
	}
	return nil
}

func refCalculate(op byte, l, r any) (any, error) {
	if s, ok := l.(string); ok && op == '+' {
		return s + text(r), nil
	}
	switch lr, rr := refRank(l), refRank(r); {
	case lr == 0 || rr == 0:
		return nil, errNotNumber
	case op == '/':
		return refToFloat(l) / refToFloat(r), nil
	case op == '%':
		return math.Mod(refToFloat(l), refToFloat(r)), nil
	case lr >= refRankFloat || rr >= refRankFloat:
		return combine(op, refToFloat(l), refToFloat(r)), nil
	case lr == refRankLong || rr == refRankLong:
		return combine(op, refToInt(l), refToInt(r)), nil
	}
	return combine(op, int32(refToInt(l)), int32(refToInt(r))), nil
}

// Ranks of numbers, from narrow to wide. A comparison widens both sides to the higher rank.
// Integers beyond int64 compare only with each other.
const (
	refRankInt = iota + 1
	refRankLong
	refRankBig
	refRankFloat
	refRankDouble
)

// refRank returns the rank of a number, or 0 for other values.
func refRank(v any) int {
	switch v.(type) {
	case int8, int16, int32:
		return refRankInt
	case int64:
		return refRankLong
	case *big.Int:
		return refRankBig
	case float32:
		return refRankFloat
	case float64:
		return refRankDouble
	}
	return 0
}

// refToInt returns an integer of rank up to rankBig; a big one keeps its low 64 bits.
func refToInt(v any) int64 {
	switch v := v.(type) {
	case int8:
		return int64(v)
	case int16:
		return int64(v)
	case int32:
		return int64(v)
	case int64:
		return v
	case *big.Int:
		return new(big.Int).And(v, new(big.Int).SetUint64(math.MaxUint64)).Int64()
	}
	return 0
}

func refToFloat(v any) float64 {
	switch v := v.(type) {
	case float32:
		return float64(v)
	case float64:
		return v
	case *big.Int:
		f, _ := new(big.Float).SetInt(v).Float64()
		return f
	}
	return float64(refToInt(v))
}

// refCompare orders two non-null values. ok is false if their kinds differ. With convert, a string
// that is compared with a number or boolean is converted first.
func refCompare(l, r any, convert bool) (order int, ok bool) {
	if convert {
		l, r = refConverted(l, r), refConverted(r, l)
	}
	switch l := l.(type) {
	case string:
		r, ok := r.(string)
		return cmp.Compare(l, r), ok
	case bool:
		r, ok := r.(bool)
		switch {
		case l == r:
			return 0, ok
		case r:
			return -1, ok
		}
		return 1, ok
	}
	return refCompareNumbers(l, r)
}

func refCompareNumbers(l, r any) (order int, ok bool) {
	lr, rr := refRank(l), refRank(r)
	switch wide := max(lr, rr); {
	case lr == 0 || rr == 0:
		return 0, false
	case lr == refRankBig || rr == refRankBig:
		if lr != rr {
			return 0, false
		}
		return l.(*big.Int).Cmp(r.(*big.Int)), true
	case wide == refRankFloat:
		return cmp.Compare(float32(refToFloat(l)), float32(refToFloat(r))), true
	case wide == refRankDouble:
		return cmp.Compare(refToFloat(l), refToFloat(r)), true
	}
	return cmp.Compare(refToInt(l), refToInt(r)), true
}

// refConverted converts a string v to the kind of other, if it can. Otherwise it returns v.
func refConverted(v, other any) any {
	s, ok := v.(string)
	if !ok {
		return v
	}
	switch o := other.(type) {
	case bool:
		return strings.EqualFold(s, "true")
	case float32, float64:
		if f, err := strconv.ParseFloat(strings.TrimSpace(s), 64); err == nil {
			if _, single := o.(float32); single {
				return float32(f)
			}
			return f
		}
	case int8, int16, int32, int64:
		if n, err := strconv.ParseInt(s, 10, 64); err == nil {
			return n
		}
	}
	return v
}
