package scheduler

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestCronEntriesFireAtTheirTimes(t *testing.T) {
	const thursday = "2027-01-14T10:07:31Z"
	for _, c := range []struct{ entry, zone, from, want string }{
		// ActiveMQ 5.17.2 gives the same times for these.
		{"* * * * *", "UTC", thursday, "01-14T10:08Z 01-14T10:09Z"},
		{"0/15 * * * *", "UTC", thursday, "01-14T11:00Z 01-14T12:00Z"},
		{"10-50/20 * * * *", "UTC", thursday, "01-14T10:20Z 01-14T10:40Z 01-14T11:20Z"},
		{"0 0 */2 * *", "UTC", thursday, "01-16T00:00Z 01-18T00:00Z"},
		{"0 0 1 */3 *", "UTC", thursday, "03-01T00:00Z 06-01T00:00Z"},
		{"0 0 31 * *", "UTC", thursday, "01-31T00:00Z 03-31T00:00Z 05-31T00:00Z"},
		{"30 8 * * 1-5", "UTC", thursday, "01-15T08:30Z 01-18T08:30Z"},
		// It skips some times of these.
		{"0 12 13 * 5", "UTC", "2027-02-06T00:00:00Z", "02-12T12:00Z 02-13T12:00Z 02-19T12:00Z"},
		{" 0  12 ? * 7", "UTC", thursday, "01-17T12:00Z 01-24T12:00Z"},
		{"60 24 * * *", "UTC", thursday, "01-15T00:00Z 01-16T00:00Z"},
		{"58-60 3,1 29 2 *", "UTC", thursday, "02-29T01:58Z 02-29T01:59Z 02-29T03:58Z"},
		// Local time, and changes of the clocks.
		{"0 9 * * *", "Asia/Kolkata", thursday, "01-15T09:00+05:30"},
		{"30 2 * * *", "Europe/Berlin", "2027-03-27T12:00:00Z", "03-28T03:30+02:00 03-29T02:30+02:00"},
		{"30 2 * * *", "America/New_York", "2027-03-13T12:00:00Z", "03-14T03:30-04:00 03-15T02:30-04:00"},
		{"30 1 * * *", "America/New_York", "2027-11-06T12:00:00Z", "11-07T01:30-04:00 11-08T01:30-05:00"},
		{"30 * * * *", "America/New_York", "2027-11-07T05:00:00Z",
			"11-07T01:30-04:00 11-07T01:30-05:00 11-07T02:30-05:00"},
	} {
		zone, err := time.LoadLocation(c.zone)
		if err != nil {
			t.Fatal(err)
		}
		entry, err := parseCron(c.entry)
		if err != nil {
			t.Fatalf("%q: %v", c.entry, err)
		}
		from, _ := time.Parse(time.RFC3339, c.from)
		var got []string
		for now := from.UnixMilli(); len(got) < len(strings.Fields(c.want)); {
			now = entry.next(now, zone)
			got = append(got, time.UnixMilli(now).In(zone).Format("01-02T15:04Z07:00"))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%q in %s fires at %v, want %s", c.entry, c.zone, got, c.want)
		}
	}
}

func TestImpossibleCronEntriesAreRefusedWithTheirFault(t *testing.T) {
	for entry, want := range map[string]string{
		"* * * *":                  "five fields",
		"0 0 12 * * ?":             "five fields",
		"61 * * * *":               `minute "61"`,
		"* * 0 * *":                `day of month "0"`,
		"0 9 ? * MON":              `day of week "MON"`,
		"*/0 * * * *":              `minute "*/0"`,
		"0-99999999999 * * * *":    "minute",
		"5/15 * * * *":             "matches nothing",
		"* 22-2 * * *":             "matches nothing",
		"0 0 30 2 *":               "such a day",
		strings.Repeat("1,", 1000): "bytes",
	} {
		if _, err := parseCron(entry); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", entry, err, want)
		}
	}
}

func FuzzAcceptedCronEntriesHaveANextTime(f *testing.F) {
	f.Add("0 0 29 2 *", uint32(0))
	f.Add("1,2/2 3-4 31 2 7", uint32(1<<31))
	f.Fuzz(func(t *testing.T, entry string, seconds uint32) {
		now := int64(seconds) * 1000
		if c, err := parseCron(entry); err == nil && c.next(now, time.UTC) <= now {
			t.Errorf("%q does not advance", entry)
		}
	})
}
