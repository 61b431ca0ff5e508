package selector

import (
	"cmp"
	"math"
	"math/big"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
)

// operand is the result of a node. An OtherValue has the text that + appends for it.
type operand = message.Value

// operandOf converts the value of a literal, or the result of a function.
func operandOf(v any) operand {
	switch v := v.(type) {
	case *big.Int:
		low := new(big.Int).And(v, new(big.Int).SetUint64(math.MaxUint64))
		return operand{Kind: message.BigValue, Bits: low.Int64(), Text: v.String()}
	case list:
		return operand{Kind: message.OtherValue, Text: text(v)}
	}
	return message.ValueOf(v)
}

func isNumber(v operand) bool { return v.Kind >= message.ByteValue }

func toFloat(v operand) float64 {
	switch {
	case v.Kind >= message.FloatValue:
		return v.Float()
	case v.Kind == message.BigValue:
		f, _ := strconv.ParseFloat(v.Text, 64) // beyond the range, it is infinite
		return f
	}
	return float64(v.Bits)
}

// compare orders two non-null values. ok is false if their kinds differ. With convert, a string
// that is compared with a number or boolean is converted first. Numbers are widened to the wider
// kind, but integers beyond int64 compare only with each other.
func compare(l, r operand, convert bool) (order int, ok bool) {
	if convert {
		l, r = converted(l, r.Kind), converted(r, l.Kind)
	}
	switch wide := max(l.Kind, r.Kind); {
	case l.IsInteger() && r.IsInteger():
		return cmp.Compare(l.Bits, r.Bits), true
	case l.Kind == message.StringValue:
		return strings.Compare(l.Text, r.Text), r.Kind == l.Kind
	case l.Kind == message.BoolValue:
		return cmp.Compare(l.Bits, r.Bits), r.Kind == l.Kind
	case !isNumber(l) || !isNumber(r):
		return 0, false
	case l.Kind == message.BigValue || r.Kind == message.BigValue:
		return compareDigits(l.Text, r.Text), r.Kind == l.Kind
	case wide == message.FloatValue:
		return cmp.Compare(float32(toFloat(l)), float32(toFloat(r))), true
	}
	return cmp.Compare(toFloat(l), toFloat(r)), true
}

// compareDigits orders two integers by their decimal texts.
func compareDigits(l, r string) int {
	byMagnitude := cmp.Or(cmp.Compare(len(l), len(r)), strings.Compare(l, r))
	switch leftNegative, rightNegative := strings.HasPrefix(l, "-"), strings.HasPrefix(r, "-"); {
	case leftNegative && rightNegative:
		return -byMagnitude
	case leftNegative:
		return -1
	case rightNegative:
		return 1
	}
	return byMagnitude
}

// converted converts a string v to another kind, if it can. Otherwise it returns v.
func converted(v operand, to message.ValueKind) operand {
	switch {
	case v.Kind != message.StringValue:
	case to == message.BoolValue:
		return message.Bool(strings.EqualFold(v.Text, "true"))
	case to >= message.FloatValue:
		if f, err := strconv.ParseFloat(strings.TrimSpace(v.Text), 64); err == nil {
			if to == message.FloatValue {
				f = float64(float32(f))
			}
			return message.Floating(to, f)
		}
	case to >= message.ByteValue && to <= message.LongValue:
		if n, err := strconv.ParseInt(v.Text, 10, 64); err == nil {
			return operand{Kind: message.LongValue, Bits: n}
		}
	}
	return v
}

// same reports whether two values have the same type and value, as INLIST requires.
func same(l, r any) bool {
	if _, ok := l.(list); ok {
		return false
	}
	return l == r
}

// text returns a value as Java's string conversion writes it.
func text(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case bool:
		return strconv.FormatBool(v)
	case *big.Int:
		return v.String()
	case float32:
		return floatText(float64(v), 32)
	case float64:
		return floatText(v, 64)
	case list:
		parts := make([]string, len(v))
		for i, e := range v {
			parts[i] = text(e)
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case nil:
		return "null"
	}
	if n := message.ValueOf(v); n.IsInteger() {
		return strconv.FormatInt(n.Bits, 10)
	}
	return ""
}

// floatText writes f with at least one digit after the point, and with an exponent from 1E7 and
// below 1E-3.
func floatText(f float64, bits int) string {
	switch a := math.Abs(f); {
	case math.IsNaN(f):
		return "NaN"
	case math.IsInf(f, 1):
		return "Infinity"
	case math.IsInf(f, -1):
		return "-Infinity"
	case a == 0 || 1e-3 <= a && a < 1e7:
		s := strconv.FormatFloat(f, 'f', -1, bits)
		if !strings.Contains(s, ".") {
			s += ".0"
		}
		return s
	}
	mantissa, exp, _ := strings.Cut(strconv.FormatFloat(f, 'e', -1, bits), "e")
	if !strings.Contains(mantissa, ".") {
		mantissa += ".0"
	}
	n, _ := strconv.Atoi(exp)
	return mantissa + "E" + strconv.Itoa(n)
}
