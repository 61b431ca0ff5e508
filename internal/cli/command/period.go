package command

import (
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/base/terminal"
)

// PeriodFlags select messages by the time of their arrival in the queue. For a dead letter that is
// the time of its failure, and for a kept message the time of its consumption.
type PeriodFlags struct {
	// Pointers keep an empty value, as from an unset variable, from selecting every message.
	Since *string `placeholder:"TIME" help:"@periodSince"`
	Until *string `placeholder:"TIME" help:"@periodUntil"`
}

// HasPeriod reports whether any of the flags is given.
func (f *PeriodFlags) HasPeriod() bool { return *f != PeriodFlags{} }

// arrival is the header with the time of arrival. ActiveMQ's selectors know it too.
const arrival = "JMSActiveMQBrokerInTime"

// timeLayout shows a time in a form that ParseTime reads.
const timeLayout = "2006-01-02 15:04:05 -07:00"

// Narrow returns a selector, which may be "", with the conditions of the flags added. It tells the
// operator on errOut how it has read the times.
func (f *PeriodFlags) Narrow(selector string, now time.Time, errOut io.Writer) (string, error) {
	if !f.HasPeriod() {
		return selector, nil
	}
	var terms, words []string
	if strings.TrimSpace(selector) != "" {
		terms = append(terms, "("+selector+"\n)") // the selector may end with a comment
	}
	var since time.Time
	if f.Since != nil {
		var err error
		if since, err = ParseTime(*f.Since, now); err != nil {
			return "", UsageError("--since: " + err.Error())
		}
		if since.After(now) {
			return "", UsageError("--since: " + since.Format(timeLayout) + " is in the future; add the" +
				" day, as in 'yesterday 23:00'")
		}
		terms = append(terms, fmt.Sprintf("%s >= %d", arrival, since.UnixMilli()))
		words = append(words, "since "+since.Format(timeLayout))
	}
	if f.Until != nil {
		until, err := ParseTime(*f.Until, now)
		if err != nil {
			return "", UsageError("--until: " + err.Error())
		}
		if f.Since != nil && !until.After(since) {
			return "", UsageError(fmt.Sprintf("--until %s is not after --since %s; a day without a time"+
				" means its start", until.Format(timeLayout), since.Format(timeLayout)))
		}
		terms = append(terms, fmt.Sprintf("%s < %d", arrival, until.UnixMilli()))
		words = append(words, "before "+until.Format(timeLayout))
	}
	terminal.Fprintln(errOut, "hopwire: only the messages "+strings.Join(words, " and "))
	return strings.Join(terms, " AND "), nil
}

var (
	// spokenAge matches "90 minutes" or "2 days".
	spokenAge = regexp.MustCompile(
		`^(\d+(?:\.\d+)?) ?(seconds?|secs?|minutes?|mins?|hours?|hrs?|days?|[smhd])$`)
	// dayAndClock splits a time into the day, the time of day and the zone, which are all optional.
	// It has no form like 5/1/2027, whose meaning differs between countries.
	dayAndClock = regexp.MustCompile(
		`^(?:(today|yesterday|\d{4}[-/]\d\d?[-/]\d\d?|\d\d?\.\d\d?\.\d{4})(?:,? |t|$))?` +
			`(\d[\d:.,]* ?(?:am|pm)?)? ?(z|utc|[+-]\d\d(?::?\d\d)?)?$`)
)

// ParseTime reads a time as people type it: an age such as "2h" or "10 minutes ago", a day, a time
// of day or both, or the seconds or milliseconds since 1970. The default zone is that of now.
func ParseTime(typed string, now time.Time) (time.Time, error) {
	text := strings.ToLower(strings.Join(strings.Fields(typed), " "))
	if text == "now" {
		return now, nil
	}
	const digitsOfSeconds, digitsOfMilliseconds = 10, 13
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n > 0 {
		switch len(text) {
		case digitsOfSeconds:
			return time.Unix(n, 0).In(now.Location()), nil
		case digitsOfMilliseconds:
			return time.UnixMilli(n).In(now.Location()), nil
		}
	}
	if age, ok := parseAge(text); ok {
		return now.Add(-age), nil
	}
	if t, ok := parseDayAndClock(text, now); ok {
		return t, nil
	}
	return time.Time{}, fmt.Errorf("%.60q is not a time; write 2h, 09:00, 'yesterday 14:30' or"+
		" '2027-01-05 14:30'", typed)
}

func parseAge(text string) (time.Duration, bool) {
	text = strings.TrimPrefix(strings.TrimSuffix(text, " ago"), "-")
	if parts := spokenAge.FindStringSubmatch(text); parts != nil {
		text = parts[1] + parts[2][:1]
	}
	age, err := ParseDuration(strings.ReplaceAll(text, " ", ""))
	return age, err == nil && text != "0" // Go's only duration without a unit
}

func parseDayAndClock(text string, now time.Time) (time.Time, bool) {
	parts := dayAndClock.FindStringSubmatch(text)
	if parts == nil || parts[1]+parts[2] == "" {
		return time.Time{}, false
	}
	dayText, clockText, zoneText := parts[1], strings.ReplaceAll(parts[2], " ", ""), parts[3]
	hasDay, hasClock, hasZone := true, true, true
	if zoneText != "" {
		var zone time.Time
		zone, hasZone = parseAny(strings.Replace(strings.ToUpper(zoneText), "UTC", "Z", 1),
			"Z07:00", "Z0700", "Z07")
		_, offset := zone.Zone()
		now = now.In(time.FixedZone("", offset))
	}
	day := now
	switch dayText {
	case "", "today":
	case "yesterday":
		day = now.AddDate(0, 0, -1)
	default:
		day, hasDay = parseAny(dayText, "2006-1-2", "2006/1/2", "2.1.2006")
	}
	var clock time.Time
	if clockText != "" {
		clock, hasClock = parseAny(clockText, "15:04:05", "15:04", "3:04:05pm", "3:04pm", "3pm")
	}
	return time.Date(day.Year(), day.Month(), day.Day(), clock.Hour(), clock.Minute(), clock.Second(),
		clock.Nanosecond(), now.Location()), hasDay && hasClock && hasZone
}

// parseAny parses a text with the first layout that fits.
func parseAny(text string, layouts ...string) (time.Time, bool) {
	for _, layout := range layouts {
		if t, err := time.Parse(layout, text); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}
