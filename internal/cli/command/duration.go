package command

import (
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"time"

	"github.com/alecthomas/kong"
)

// leadingDays splits 1d12h into the days and the rest.
var leadingDays = regexp.MustCompile(`^(\d+(?:\.\d+)?)d(\d.*)?$`)

// ParseDuration is the command line's rule for a duration: Go's units, and d for 24 hours. It
// rejects a negative duration.
func ParseDuration(text string) (time.Duration, error) {
	const hoursPerDay = 24
	inGo := text
	if parts := leadingDays.FindStringSubmatch(text); parts != nil {
		days, _ := strconv.ParseFloat(parts[1], 64) // too many are infinite, which Go rejects below
		inGo = strconv.FormatFloat(days*hoursPerDay, 'f', -1, 64) + "h" + parts[2]
	}
	d, err := time.ParseDuration(inGo)
	if err == nil && d >= 0 {
		return d, nil
	}
	if err == nil {
		return 0, fmt.Errorf("%s must not be negative", text)
	}
	if _, err := strconv.ParseUint(text, 10, 64); err == nil {
		return 0, fmt.Errorf("%[1]s has no unit; write %[1]ss or %[1]sms", text)
	}
	return 0, fmt.Errorf("%q is not a duration; write it with a unit: 500ms, 10s, 1d", text)
}

// DecodeDuration reads the value of every flag of type time.Duration.
func DecodeDuration(ctx *kong.DecodeContext, target reflect.Value) error {
	token, err := ctx.Scan.PopValue("time")
	if err != nil {
		return err
	}
	d, err := ParseDuration(token.String())
	target.SetInt(int64(d))
	return err
}
