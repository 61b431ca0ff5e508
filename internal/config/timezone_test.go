package config

import (
	"testing"
	"time"
	_ "time/tzdata"
)

func TestCronFollowsJavasTimeZoneFromEachVariable(t *testing.T) {
	const file = `<broker schedulerSupport="true"/>`
	noon := time.Date(2026, time.January, 1, 12, 0, 0, 0, time.UTC)
	for name, want := range map[string]string{"Asia/Kolkata": "17:30", "PST": "04:00",
		"GMT+5:45": "17:45", "GMT-0330": "08:30", "GMT+2": "14:00", "GMT+130": "13:30",
		"Mars/Olympus": "12:00"} {
		for _, variable := range []string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "ACTIVEMQ_OPTS"} {
			c, err := Parse("a.xml", []byte(file), Options{LookupEnv: func(asked string) (string, bool) {
				if asked != variable {
					return "", false
				}
				return "-Duser.timezone=" + name, true
			}})
			if err != nil {
				t.Fatal(err)
			}
			if got := noon.In(c.Broker().Scheduler.Zone).Format("15:04"); got != want {
				t.Errorf("%s in %s: it is %s at noon UTC, want %s", name, variable, got, want)
			}
		}
	}
}
