package groups

import (
	"math"
	"testing"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/core"
)

// stoppedEnv is a loop whose clocks stand at one second after 1970.
type stoppedEnv struct{ loop.Env }

func (stoppedEnv) Wall() int64 { return 1000 }

func (stoppedEnv) Mono() time.Duration { return 0 }

func stoppedClock(stored string) clock {
	return newClock(&core.Runtime{Env: stoppedEnv{}, ID: "a"}, nil, []byte(stored))
}

func TestAClockResumesFromItsStoredLimitOrLead(t *testing.T) {
	for stored, want := range map[string]int64{
		"":                     1_000_000,
		"\x80\x92\xf4\x01\x0a": 2_000_000, // a limit of 2 s, and a lead of 5 µs
		"\x02\x0a":             1_000_005,
		"\x80":                 1_000_000, // damaged
	} {
		if c := stoppedClock(stored); c.micros() != want {
			t.Errorf("the record %q gives %d µs, want %d", stored, c.micros(), want)
		}
	}
}

func TestAClockFollowsOnlyStampsWithinItsLimits(t *testing.T) {
	const now = 1_000_000
	other := stoppedClock("")
	for _, c := range []struct {
		stamp            stamp
		isTrusted, valid bool
	}{
		{other.stampOf(now + yearMicros), false, true},
		{other.stampOf(now + yearMicros + 1), false, false},
		{other.stampOf(now + maxLead), true, true},
		{other.stampOf(now + maxLead + 1), true, false},
		{math.MaxInt64, true, false},
	} {
		own := stoppedClock("")
		valid := own.observe(c.stamp, c.isTrusted)
		if follows := own.next() > c.stamp; valid != c.valid || follows != c.valid {
			t.Errorf("%+v: valid %t, followed %t", c, valid, follows)
		}
	}
}
