package change

import (
	"fmt"
	"strconv"
	"strings"

	"hopwire/internal/cli/command"
	"hopwire/internal/manage/operate"
)

// rateFlag slows a move, a copy or a retry down.
type rateFlag struct {
	Rate *string `placeholder:"N" help:"@messagesRate"`
}

// secondsPer has the units that may follow the slash of a rate.
var secondsPer = map[string]float64{"": 1, "s": 1, "sec": 1, "second": 1, "m": 60, "min": 60,
	"minute": 60, "h": 3600, "hour": 3600}

// perSecond returns the rate, or 0 if the flag is not given.
func (f *rateFlag) perSecond() (float64, error) {
	if f.Rate == nil {
		return 0, nil
	}
	number, unit, _ := strings.Cut(*f.Rate, "/")
	n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	seconds, isKnown := secondsPer[strings.ToLower(strings.TrimSpace(unit))]
	if err != nil || !isKnown || !operate.IsRate(n/seconds) {
		return 0, command.UsageError(fmt.Sprintf("--rate: %.60q is not a rate from 1/h to %d/s; write"+
			" 10, 10/s or 600/min", *f.Rate, operate.MaxRate))
	}
	return n / seconds, nil
}
