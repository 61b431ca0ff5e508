package schema

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// ParseSize reads a number of bytes with an optional unit; base 1024, without fractions.
func ParseSize(s string) (int64, error) {
	text := strings.ToLower(strings.TrimSpace(s))
	digits := strings.TrimRight(text, "bkmg ")
	unit, ok := map[string]int64{"": 1, "b": 1, "k": 1 << 10, "kb": 1 << 10, "m": 1 << 20,
		"mb": 1 << 20, "g": 1 << 30, "gb": 1 << 30}[strings.TrimSpace(text[len(digits):])]
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || !ok || n < 0 {
		return 0, fmt.Errorf("not a size")
	}
	if n > math.MaxInt64/unit {
		return 0, fmt.Errorf("too large a size")
	}
	return n * unit, nil
}

// ParseBool reads true or false, in any case.
func ParseBool(s string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(s)) {
	case "true":
		return true, nil
	case "false":
		return false, nil
	}
	return false, fmt.Errorf("neither true nor false")
}

// ParseInt reads a whole number of 64 bits.
func ParseInt(s string) (int64, error) { return strconv.ParseInt(strings.TrimSpace(s), 10, 64) }

// ParseMillis reads milliseconds; a number beyond what a time.Duration holds is the longest one.
func ParseMillis(s string) (time.Duration, error) {
	n, err := ParseInt(s)
	if err != nil {
		return 0, err
	}
	const most = math.MaxInt64 / int64(time.Millisecond)
	return time.Duration(max(min(n, most), -most)) * time.Millisecond, nil
}

// ParseTimeout parses a positive number of milliseconds. "never" and -1 give -1 ms.
func ParseTimeout(s string) (time.Duration, error) {
	if strings.EqualFold(strings.TrimSpace(s), "never") {
		return -time.Millisecond, nil
	}
	d, err := ParseMillis(s)
	if err == nil && d < time.Millisecond && d != -time.Millisecond {
		err = fmt.Errorf("neither at least 1 nor -1")
	}
	return d, err
}

// ParseFloat parses a finite decimal number.
func ParseFloat(s string) (float64, error) {
	f, err := strconv.ParseFloat(strings.TrimSpace(s), 64)
	if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
		return 0, fmt.Errorf("not a number")
	}
	return f, nil
}

// bounds returns the range of a numeric attribute.
func (a *Attribute) bounds() (least, most int64) {
	switch {
	case a.Min != 0 || a.Max != 0:
		return a.Min, a.Max
	case a.Type == Int:
		return math.MinInt32, math.MaxInt32
	}
	return math.MinInt64, math.MaxInt64
}

// bounded reports whether value, which has a's syntax, is in a's range.
func (a *Attribute) bounded(value string) bool {
	var n int64
	switch a.Type {
	case Int, Millis:
		n, _ = ParseInt(value)
	case Size:
		n, _ = ParseSize(value)
	default:
		return true
	}
	least, most := a.bounds()
	return n >= least && n <= most
}

// Syntax describes the attribute's type and range for an error message.
func (a *Attribute) Syntax() string {
	least, most := a.bounds()
	text := a.Type.String()
	switch {
	case a.Type != Int && a.Type != Millis && a.Type != Size,
		least == math.MinInt64 && most == math.MaxInt64:
		return text
	case a.Type == Size:
		text += ","
	}
	if most == math.MaxInt64 {
		return fmt.Sprintf("%s from %d", text, least)
	}
	return fmt.Sprintf("%s from %d to %d", text, least, most)
}

// Check returns an error if value is not valid for the attribute.
func (a *Attribute) Check(value string) error {
	var err error
	switch a.Type {
	case Bool:
		_, err = ParseBool(value)
	case Int, Millis:
		_, err = ParseInt(value)
	case Timeout:
		_, err = ParseTimeout(value)
	case Float:
		_, err = ParseFloat(value)
	case Size:
		_, err = ParseSize(value)
	case Percent:
		if n, perr := ParseInt(value); perr != nil || n < 0 || n > 100 {
			err = fmt.Errorf("no percentage")
		}
	}
	if err != nil || !a.bounded(value) {
		return fmt.Errorf("%q is not %s", value, a.Syntax())
	}
	if a.Choices == nil {
		return nil
	}
	for _, c := range a.Choices {
		if strings.EqualFold(c, strings.TrimSpace(value)) {
			return nil
		}
	}
	return fmt.Errorf("%q is not one of %s", value, strings.Join(a.Choices, ", "))
}

// Clamp returns the number in a's range that is nearest to value, if value is a whole number that
// ActiveMQ accepts.
func (a *Attribute) Clamp(value string) (string, bool) {
	n, err := ParseInt(value)
	least, most := a.bounds()
	if a.Type == Percent {
		least, most = 0, 100
	}
	isNumber := a.Type == Int || a.Type == Millis || a.Type == Percent
	fitsJava := most > math.MaxInt32 || n >= math.MinInt32 && n <= math.MaxInt32
	return strconv.FormatInt(min(max(n, least), most), 10), err == nil && isNumber && fitsJava &&
		!a.Strict
}

// IsDefault reports whether value equals the attribute's default at the compatibility level.
func (a *Attribute) IsDefault(value string, compat int) bool {
	def := a.DefaultAt(compat)
	if a.Type == Size && def != "" {
		v, _ := ParseSize(value)
		d, _ := ParseSize(def)
		return v == d
	}
	return strings.EqualFold(strings.TrimSpace(value), def)
}
