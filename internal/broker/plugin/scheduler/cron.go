package scheduler

import (
	"errors"
	"fmt"
	"math/bits"
	"strconv"
	"strings"
	"time"
)

// cron is a parsed cron entry. Each field has a bit for each value that matches.
type cron struct{ minutes, hours, days, months, weekdays uint64 }

// cronField is the range of one field. As in ActiveMQ, minutes go up to 60 and hours up to 24.
type cronField struct {
	name     string
	low, top int
}

var cronFields = [...]cronField{{"minute", 0, 60}, {"hour", 0, 24}, {"day of month", 1, 31},
	{"month", 1, 12}, {"day of week", 0, 7}}

// The fields that match every value.
const (
	everyHour    = 1<<24 - 1
	everyDay     = 1<<32 - 2
	everyWeekday = 1<<7 - 1
)

// maxCronBytes is more than an entry needs to list every value of every field.
const maxCronBytes = 1024

func parseCron(text string) (*cron, error) {
	if len(text) > maxCronBytes {
		return nil, fmt.Errorf("it has more than %d bytes", maxCronBytes)
	}
	words := strings.Fields(text)
	if len(words) != len(cronFields) {
		return nil, errors.New("it needs five fields: minute, hour, day of month, month, day of week")
	}
	var sets [len(cronFields)]uint64
	for i, f := range cronFields {
		var ok bool
		if sets[i], ok = f.parse(words[i]); !ok {
			return nil, fmt.Errorf("the %s %.40q is not valid: use *, numbers from %d to %d, A-B, lists"+
				" and /N", f.name, words[i], f.low, f.top)
		}
		if sets[i] == 0 {
			return nil, fmt.Errorf("the %s %.40q matches nothing: A-B needs A <= B, and /N keeps only the"+
				" multiples of N", f.name, words[i])
		}
	}
	c := &cron{minutes: wrap(sets[0], 60), hours: wrap(sets[1], 24), days: sets[2], months: sets[3],
		weekdays: (sets[4] | sets[4]>>7) & everyWeekday}
	if c.weekdays == everyWeekday && !c.hasDate() {
		return nil, errors.New("none of its months has such a day")
	}
	return c, nil
}

// wrap handles minute 60 and hour 24. Alone they mean 0, and as the end of a range nothing.
func wrap(set uint64, top int) uint64 { return max(1, set&^(1<<top)) }

func (c *cron) hasDate() bool {
	const leapYear = 2024
	for month := time.January; month <= time.December; month++ {
		length := time.Date(leapYear, month+1, 0, 0, 0, 0, 0, time.UTC).Day()
		if has(c.months, int(month)) && bits.TrailingZeros64(c.days) <= length {
			return true
		}
	}
	return false
}

// parse returns the values of a field. As in ActiveMQ, a step applies to everything before it, and
// selects multiples: 10-50/20 is 20 and 40.
func (f cronField) parse(word string) (set uint64, ok bool) {
	list, stepText, hasStep := strings.Cut(word, "/")
	step := 1
	if hasStep {
		var err error
		if step, err = strconv.Atoi(stepText); err != nil || step < 1 {
			return 0, false
		}
	}
	for item := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		from, to, ok := f.parseRange(item)
		if !ok {
			return 0, false
		}
		for n := from; n <= to; n++ {
			if n%step == 0 {
				set |= 1 << n
			}
		}
	}
	return set, true
}

func (f cronField) parseRange(item string) (from, to int, ok bool) {
	if item == "*" || item == "?" {
		if f.top == 7 { // 7 is only another name for Sunday
			return f.low, 6, true
		}
		return f.low, f.top, true
	}
	first, last, isRange := strings.Cut(item, "-")
	if !isRange {
		last = first
	}
	from, err1 := strconv.Atoi(first)
	to, err2 := strconv.Atoi(last)
	return from, to, err1 == nil && err2 == nil && min(from, to) >= f.low && max(from, to) <= f.top
}

func has(set uint64, n int) bool { return set>>n&1 != 0 }

// matchesDay reports whether the entry fires on a date. If both day fields are restricted, one
// match is enough.
func (c *cron) matchesDay(t time.Time) bool {
	day, weekday := has(c.days, t.Day()), has(c.weekdays, int(t.Weekday()))
	if c.days == everyDay || c.weekdays == everyWeekday {
		return has(c.months, int(t.Month())) && day && weekday
	}
	return has(c.months, int(t.Month())) && (day || weekday)
}

// next returns the first matching minute after now. Both are in ms since the epoch.
//
// An entry for every hour follows real time when the clocks change. Any other fires once for each
// local time: a repeated time fires once, and a skipped one as much later as the clocks have moved.
func (c *cron) next(now int64, zone *time.Location) int64 {
	local := time.UnixMilli(now).In(zone)
	if c.hours == everyHour {
		t := local.Truncate(time.Minute)
		for range 60 {
			if t = t.Add(time.Minute); has(c.minutes, t.Minute()) && c.matchesDay(t) {
				return t.UnixMilli()
			}
		}
	}
	// The loop ends within eight years, because parseCron has checked that the date exists.
	day := time.Date(local.Year(), local.Month(), local.Day(), 0, 0, 0, 0, time.UTC)
	for from := local.Hour()*60 + local.Minute() + 1; ; day, from = day.AddDate(0, 0, 1), 0 {
		if !c.matchesDay(day) {
			continue
		}
		for minute := from; minute < 24*60; minute++ {
			if !has(c.hours, minute/60) || !has(c.minutes, minute%60) {
				continue
			}
			if t := instant(day, minute, zone); t > now {
				return t
			}
		}
	}
}

// instant returns when the clocks of a zone show a minute of a day.
func instant(day time.Time, minute int, zone *time.Location) int64 {
	t := time.Date(day.Year(), day.Month(), day.Day(), 0, minute, 0, 0, zone)
	// For a time that the clocks skip, time.Date may return one before the change.
	_, offset := t.Zone()
	shown := t.Add(time.Duration(offset) * time.Second)
	early := day.Add(time.Duration(minute) * time.Minute).Sub(shown)
	return t.Add(max(0, early)).UnixMilli()
}
