package message

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// Lookup is what an index needs to know about some selectors. A message can match them only if it
// meets all conditions of one alternative. The nil Lookup says nothing: any message may match.
type Lookup [][]Condition

// MaxConditionFields is how many fields one Condition may read.
const MaxConditionFields = 6

// Condition is a condition on the values of some fields. An equality has one field, and the keys of
// all values that meet it. Any other condition has a Test, which is quick.
type Condition struct {
	Fields []string
	Keys   []Key
	Test   func(*Row) bool
}

// Row has the values of a Condition's fields, so that it can be tested without a message.
type Row struct {
	Fields []string
	Values [MaxConditionFields]Value
}

// Value returns the value of one of the fields.
func (r *Row) Value(name string) Value {
	if len(r.Fields) == 1 {
		return r.Values[0]
	}
	return r.Values[slices.Index(r.Fields, name)]
}

// MayHold reports whether a message may meet the condition.
func (c *Condition) MayHold(m View) bool {
	if c.Test == nil {
		k, ok := KeyOf(m.Value(c.Fields[0]))
		return ok && slices.Contains(c.Keys, k)
	}
	row := &Row{Fields: c.Fields}
	for i, field := range c.Fields {
		row.Values[i] = m.Value(field)
	}
	return c.Test(row)
}

// Key is a hash of a value. Different values may have the same key.
type Key uint64

// LargeFloatKey is the key of the floating-point values that equal several integers.
const LargeFloatKey Key = 0

// The keys of booleans, which a selector that converts can compare with any string.
const (
	falseKey Key = 2
	trueKey  Key = 3
)

// KeyOf returns the key of a value. ok is false unless the value is a string, a boolean or a whole
// number.
func KeyOf(v Value) (k Key, ok bool) {
	switch v.Kind {
	case StringValue:
		return StringKey(v.Text), true
	case BoolValue:
		if v.Bits != 0 {
			return trueKey, true
		}
		return falseKey, true
	case FloatValue:
		return floatKey(v.Float(), 1<<24)
	case DoubleValue:
		return floatKey(v.Float(), 1<<53)
	default:
		return IntegerKey(v.Bits), v.IsInteger()
	}
}

// floatKey is KeyOf for a floating-point type that has every integer below exact.
func floatKey(f, exact float64) (k Key, ok bool) {
	if math.Abs(f) >= exact {
		return LargeFloatKey, true
	}
	return IntegerKey(int64(f)), f == math.Trunc(f)
}

// StringKey returns the key of a string, which is its FNV-1a hash. The text of an integer has the
// key of that integer, because the selectors of STOMP clients take the two as equal.
func StringKey(s string) Key {
	if hasOnlyDigits := strings.TrimLeft(s, "+-0123456789") == ""; hasOnlyDigits {
		if n, err := strconv.ParseInt(s, 10, 64); err == nil {
			return IntegerKey(n)
		}
	}
	k := Key(14695981039346656037)
	for i := range len(s) {
		k = (k ^ Key(s[i])) * 1099511628211
	}
	return k
}

// IntegerKey returns the key of an integer of any width.
func IntegerKey(n int64) Key { return Key(n)*0x9e3779b97f4a7c15 + 1 }

// IsIndexable reports whether a queue may index a field: it is a property, or a header that
// applications search by and that does not change while a message waits.
func IsIndexable(field string) bool {
	switch field {
	case "JMSCorrelationID", "JMSMessageID", "JMSType", "JMSXGroupID", "JMSTimestamp", "JMSPriority",
		"JMSExpiration", "JMSDeliveryMode":
		return true
	}
	return !strings.HasPrefix(field, "JMS")
}
