package config

import (
	"cmp"
	"regexp"
	"strconv"
	"time"
)

// javaShortZones are the three-letter names of Java that the tz database lacks.
var javaShortZones = map[string]string{"ACT": "Australia/Darwin", "AET": "Australia/Sydney",
	"AGT": "America/Argentina/Buenos_Aires", "ART": "Africa/Cairo", "AST": "America/Anchorage",
	"BET": "America/Sao_Paulo", "BST": "Asia/Dhaka", "CAT": "Africa/Harare",
	"CNT": "America/St_Johns", "CST": "America/Chicago", "CTT": "Asia/Shanghai",
	"EAT": "Africa/Addis_Ababa", "IET": "America/Indiana/Indianapolis",
	"ECT": "Europe/Paris", //nolint:misspell // Java's name
	"IST": "Asia/Kolkata", "JST": "Asia/Tokyo", "MIT": "Pacific/Apia", "NET": "Asia/Yerevan",
	"NST": "Pacific/Auckland", "PLT": "Asia/Karachi", "PNT": "America/Phoenix",
	"PRT": "America/Puerto_Rico", "PST": "America/Los_Angeles", "SST": "Pacific/Guadalcanal",
	"VST": "Asia/Ho_Chi_Minh"}

// javaOffsetZone matches Java's names for a fixed offset, such as GMT-8, GMT+0530 and GMT+5:30.
var javaOffsetZone = regexp.MustCompile(`^GMT([+-])([01]?\d|2[0-3])(?::?([0-5]\d))?$`)

// timeZone returns the zone of the system property user.timezone, or nil if that is not set.
func (b *builder) timeZone(at Pos) *time.Location {
	name := b.doc.JVMProperty("user.timezone")
	if name == "" {
		return nil
	}
	if parts := javaOffsetZone.FindStringSubmatch(name); parts != nil {
		hours, _ := strconv.Atoi(parts[1] + parts[2])
		minutes, _ := strconv.Atoi(parts[1] + cmp.Or(parts[3], "0"))
		return time.FixedZone(name, (hours*60+minutes)*60)
	}
	zone, err := time.LoadLocation(cmp.Or(javaShortZones[name], name))
	if err != nil || zone == time.Local {
		b.Risk(at, "-Duser.timezone: %.80q is not a time zone", name).
			So("cron entries follow UTC, as in ActiveMQ").Fix("write it like Europe/Berlin or GMT+05:30")
		return time.UTC
	}
	return zone
}
