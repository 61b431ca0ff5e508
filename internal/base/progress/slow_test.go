package progress

import (
	"slices"
	"testing"
	"time"
)

func TestAStoreIsSlowIfMostOfItsRecentWritesAre(t *testing.T) {
	const ms = time.Millisecond
	times := func(n int, d time.Duration) []time.Duration {
		return slices.Repeat([]time.Duration{d}, n)
	}
	for name, c := range map[string]struct {
		writes     []time.Duration
		bytes      int64
		idle, want time.Duration
	}{
		"no write":             {},
		"just quick enough":    {writes: times(20, 99*ms)},
		"just too slow":        {writes: times(5, 100*ms), want: 100 * ms},
		"a few stalls":         {writes: times(4, time.Second)},
		"half are slow":        {writes: append(times(50, ms), times(8, 200*ms)...)},
		"most are slow":        {writes: append(times(50, ms), times(9, 200*ms)...), want: 200 * ms},
		"recovered":            {writes: append(times(50, 200*ms), times(8, ms)...)},
		"large and in time":    {writes: times(9, time.Second), bytes: 10 << 20},
		"large and too slow":   {writes: times(9, 1200*ms), bytes: 10 << 20, want: 1200 * ms},
		"idle for some time":   {writes: times(9, 200*ms), idle: 4 * time.Minute, want: 200 * ms},
		"idle for a long time": {writes: times(9, 200*ms), idle: 5 * time.Minute},
	} {
		var m Meter
		var now time.Duration
		for _, d := range c.writes {
			w := m.Begin(now, c.bytes)
			now += d
			m.End(now, w, nil)
		}
		if got := m.Slow(now + c.idle); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestAWriteThatHangsIsSlowBeforeItEnds(t *testing.T) {
	var m Meter
	first := m.Begin(0, 0)
	m.Begin(time.Second, 0)
	early, late := m.Slow(DefaultLimit-1), m.Slow(DefaultLimit)
	if early != 0 || late != DefaultLimit {
		t.Errorf("%v just before the limit, and %v at it", early, late)
	}
	m.End(DefaultLimit, first, nil)
	if got := m.Slow(DefaultLimit); got != 0 {
		t.Errorf("%v for the second write", got)
	}
}
