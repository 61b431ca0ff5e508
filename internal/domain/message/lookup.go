package message

import (
	"math"
	"strconv"
	"strings"
)

// Lookup is what an index needs to know about some selectors. A message can match them only if it
// meets all equalities of one alternative. The nil Lookup says nothing: any message may match.
type Lookup [][]Equality

// Equality is the condition that KeyOf a field's value is one of some keys.
type Equality struct {
	Field string
	Keys  []Key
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

// KeyOf returns the key of a result of View.Field. ok is false unless the value is a string, a
// boolean or a whole number.
func KeyOf(value any) (k Key, ok bool) {
	switch v := value.(type) {
	case string:
		return StringKey(v), true
	case bool:
		if v {
			return trueKey, true
		}
		return falseKey, true
	case int8:
		return IntegerKey(int64(v)), true
	case int16:
		return IntegerKey(int64(v)), true
	case int32:
		return IntegerKey(int64(v)), true
	case int64:
		return IntegerKey(v), true
	case float32:
		return floatKey(float64(v), 1<<24)
	case float64:
		return floatKey(v, 1<<53)
	}
	return 0, false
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
// identifies messages and does not change while they wait.
func IsIndexable(field string) bool {
	switch field {
	case "JMSCorrelationID", "JMSMessageID", "JMSType", "JMSXGroupID":
		return true
	}
	return !strings.HasPrefix(field, "JMS")
}
