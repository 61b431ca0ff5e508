package selector

import (
	"math"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
)

// oneValue is a message in which every field has the same value.
type oneValue struct{ value any }

func (m oneValue) Value(string) message.Value { return message.ValueOf(m.value) }

func TestALookupFindsEveryValueThatItsSelectorMatches(t *testing.T) {
	values := []any{nil, true, "", "7", "x", int8(7), int16(7), int32(7), int64(7), int32(-7),
		float32(7), 7.0, 7.5, float32(1 << 24), float64(1 << 24), float64(1 << 53), int64(1<<53 + 1),
		math.Copysign(0, -1), math.NaN(), math.Inf(1), float32(math.MaxInt64), false,
		"007", "+7", " 7", "-0", "TRUE", "9007199254740993", int32(1<<24 + 1), 1e30}
	texts := []string{"a = 7", "7 = a", "a = 0", "a = '7'", "a = ''", "a IN ('x', '7')",
		"a = 16777217", "a = 9007199254740993", "a = 9223372036854775807", "a = 'x' OR b = 7",
		"a = 7 AND b > 1", "a = '007'", "a = ' 7'", "a = 'TRUE'", "a = '9007199254740993'"}
	for _, text := range append(slices.Clone(texts), "a = '7.0'", "a = '1e30'", "a = '16777217'",
		"a = 'inf'") {
		texts = append(texts, convertPrefix+text)
	}
	for _, text := range texts {
		s, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		matches := 0
		for _, v := range values {
			k, ok := message.KeyOf(message.ValueOf(v))
			found := ok && slices.ContainsFunc(s.Lookup(), func(all []message.Condition) bool {
				return slices.Contains(all[0].Keys, k)
			})
			if s.Matches(oneValue{v}) {
				matches++
				if !found {
					t.Errorf("%s matches %T(%v), but its lookup does not find it", text, v, v)
				}
			}
		}
		if matches == 0 {
			t.Errorf("%s matches none of the values", text)
		}
	}
}

func TestSelectorsThatNeedAScanHaveNoLookup(t *testing.T) {
	for _, text := range []string{"", "a + b + c = d + e + f + g", "a = 7 OR JMSRedelivered", "1 = 1",
		"JMSXDeliveryCount = 1", "REGEX('x', a)", "a LIKE '" + strings.Repeat("%x", 100) + "'"} {
		s, err := Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		if got := s.Lookup(); got != nil {
			t.Errorf("the lookup of %q = %v, want none", text, got)
		}
	}
}
