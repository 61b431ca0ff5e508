package failure

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

// refusalOf has a new client id and port for each n.
func refusalOf(host string, n int) Failure {
	return Failure{Reason: message.CommandRefused,
		Client: event.Client{ID: fmt.Sprint("id", n), Address: fmt.Sprintf("tcp://%s:%d", host, n)}}
}

func ongoing(table *Table, now time.Duration) []*Series {
	return slices.DeleteFunc(slices.Concat(table.Recent(now)...),
		func(s *Series) bool { return !s.GoesOn(now) })
}

func TestASeriesGoesOnBetweenItsFailuresAndEndsAfterThem(t *testing.T) {
	for _, c := range []struct {
		every, endsAfter time.Duration
		needs            int
	}{
		{100 * time.Millisecond, 30 * time.Second, 101},
		{2 * time.Second, 30 * time.Second, 6},
		{5 * time.Minute, 15 * time.Minute, 3},
		{time.Hour, 65 * time.Minute, 5},
	} {
		var table Table
		var now time.Duration
		for n := 1; n <= 200; n++ {
			now += c.every
			table.Add(now, refusalOf("a", n))
			if got := len(ongoing(&table, now+c.every)) == 1; got != (n >= c.needs) {
				t.Fatalf("every %v: goes on after %d = %v, want it from %d", c.every, n, got, c.needs)
			}
		}
		if got := ongoing(&table, now+c.endsAfter+1); len(got) > 0 {
			t.Errorf("every %v: it still goes on after %v", c.every, c.endsAfter)
		}
	}
}

func TestAJobThatFailsInBurstsGoesOnBetweenItsRuns(t *testing.T) {
	const period = 5 * time.Minute
	var table Table
	for run := range time.Duration(30) {
		if got := len(ongoing(&table, run*period)); run >= 3 && got != 1 {
			t.Fatalf("before run %d, %d series go on, want 1", run, got)
		}
		for n := range time.Duration(20) {
			table.Add(run*period+n*time.Second, refusalOf("a", 1))
		}
	}
}

func TestManyHostsAreOneSeriesAndDisplaceNoOtherReason(t *testing.T) {
	var table Table
	table.Add(0, Failure{Reason: message.LoginRefused})
	var now time.Duration
	for n := range 10 * MaxSeries {
		now += 100 * time.Millisecond
		table.Add(now, refusalOf(fmt.Sprint("host", n), 1))
	}
	if got := len(table.of(message.CommandRefused).byKey); got != MaxSeries {
		t.Errorf("series = %d, want %d", got, MaxSeries)
	}
	got := slices.Concat(table.Recent(now)...)
	if len(got) != 2 || !got[1].IsScattered || got[1].Count != 10*MaxSeries {
		t.Errorf("recent = %+v, want the login and one series of all refusals", got)
	}
}
