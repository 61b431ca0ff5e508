package command

import (
	"io"
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/selector"
)

var noon = time.Date(2027, 1, 6, 12, 0, 0, 0, time.FixedZone("CET", 3600))

func TestTimesAreReadAsPeopleTypeThem(t *testing.T) {
	for want, texts := range map[string][]string{
		"2027-01-06T12:00:00+01:00": {"now", " NOW ", "0s", "12pm"},
		"2027-01-06T10:30:00+01:00": {"90m", "1h30m", "1h 30m", "-90m", "1.5h", "90 minutes ago",
			"90min", "1.5 hours", "10:30", "today 10:30:00", "10:30 AM", "9:30Z", "09:30 UTC",
			"2027-01-06T09:30:00Z", "2027-01-06 11:30+02:00", "2027-01-06 04:30 -0500",
			"2027/1/6 10:30", "6.1.2027, 10:30", "06.01.2027\u00a010:30", "1799227800", "1799227800000"},
		"2027-01-06T00:00:00+01:00":    {"today", "2027-01-06", "12am", "0:00"},
		"2027-01-05T00:00:00+01:00":    {"Yesterday", "1.5 days ago", "1d12h"},
		"2027-01-05T14:00:00+01:00":    {"yesterday 14:00", "yesterday 2pm", "yesterday 2 PM"},
		"2027-01-05T14:00:01.25+01:00": {"2027-01-05 14:00:01.250", "2027-01-05 14:00:01,250"},
	} {
		for _, text := range texts {
			got, err := ParseTime(text, noon)
			if shown := got.In(noon.Location()).Format(time.RFC3339Nano); err != nil || shown != want {
				t.Errorf("%q is %s (%v), not %s", text, shown, err, want)
			}
		}
	}
	for _, text := range []string{"", " ", "0", "9", "900", "25:00", "5/1/2027", "2027-02-30", "UTC",
		"tomorrow", "2 months", "13pm", "10:30 CEST", "10:30+99", "20270105", "9999999999h"} {
		if got, err := ParseTime(text, noon); err == nil {
			t.Errorf("%q is %s", text, got)
		}
	}
}

func TestAPeriodIncludesItsStartAndNotItsEnd(t *testing.T) {
	flags := PeriodFlags{Since: new("10:00"), Until: new("1h")}
	var note strings.Builder
	text, err := flags.Narrow("JMSPriority = 0 OR JMSPriority = 1 -- low", noon, &note)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := selector.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	start, end := noon.Add(-2*time.Hour).UnixMilli(), noon.Add(-time.Hour).UnixMilli()
	isIncluded := map[int64]bool{start - 1: false, start: true, end - 1: true, end: false}
	for arrived, want := range isIncluded {
		low := message.View{Message: &message.Message{BrokerInTime: arrived}}
		high := message.View{Message: &message.Message{BrokerInTime: arrived, Priority: 4}}
		if parsed.Matches(low) != want || parsed.Matches(high) {
			t.Errorf("%s is wrong for an arrival at %d", text, arrived)
		}
	}
	const want = "since 2027-01-06 10:00:00 +01:00 and before 2027-01-06 11:00:00 +01:00"
	if !strings.Contains(note.String(), want) {
		t.Errorf("the note is %q", note.String())
	}
}

func TestAPeriodThatCannotBeMeantIsRefused(t *testing.T) {
	for want, flags := range map[string]PeriodFlags{
		"in the future":          {Since: new("23:00")},
		"is not after":           {Since: new("2027-01-05"), Until: new("2027-01-05")},
		`--until: "" is not a t`: {Until: new("")},
	} {
		_, err := flags.Narrow("", noon, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
