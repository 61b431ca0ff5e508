package progress

import (
	"errors"
	"testing"
	"time"
)

const second = time.Second

var errDisk = errors.New("input/output error")

func expect(t *testing.T, m *Meter, now time.Duration, want State) Health {
	t.Helper()
	h := m.Health(now)
	if h.State != want {
		t.Errorf("at %v the work is %q, want %q", now, h.State, want)
	}
	return h
}

func TestWorkIsStalledOnlyIfItWaitsWithoutAdvancing(t *testing.T) {
	var m Meter
	expect(t, &m, time.Hour, Sound)
	w := m.Begin(time.Hour, 0)
	m.Begin(time.Hour+second, 0) // more work is no progress
	expect(t, &m, time.Hour+DefaultLimit-1, Sound)
	if h := expect(t, &m, time.Hour+DefaultLimit, Stalled); h.For != DefaultLimit || h.Faults != 1 {
		t.Errorf("%+v", h)
	}
	m.End(time.Hour+DefaultLimit, w, nil)
	expect(t, &m, time.Hour+2*DefaultLimit-1, Recovering)
	expect(t, &m, time.Hour+2*DefaultLimit, Stalled)
}

func TestSlowWorkThatMovesBytesIsNotStalled(t *testing.T) {
	var large, parts Meter
	large.Begin(0, 60<<20)
	expect(t, &large, time.Minute, Sound)
	expect(t, &large, time.Minute+DefaultLimit, Stalled)

	for now := time.Duration(0); now < time.Hour; now += DefaultLimit - 1 {
		parts.Observe(now, true)
		expect(t, &parts, now, Sound)
		parts.Advance(now)
	}
}

func TestWorkIsFailingIfItsErrorsGoOnForTheLimit(t *testing.T) {
	for name, c := range map[string]struct {
		errors int
		gap    time.Duration
		want   State
	}{
		"a burst":              {100, time.Millisecond, Sound},
		"just under the limit": {6, second - 1, Sound},
		"for the limit":        {6, second, Failing},
		"only two":             {2, 6 * second, Sound},
		"rare, but in series":  {3, failureGap - 1, Failing},
		"too rare":             {30, failureGap, Sound},
	} {
		t.Run(name, func(t *testing.T) {
			var m Meter
			var now time.Duration
			for range c.errors {
				now += c.gap
				m.End(now, m.Begin(now, 0), errDisk)
				m.End(now, m.Begin(now, 0), nil) // another sector is readable
			}
			if h := expect(t, &m, now, c.want); c.want == Failing && !errors.Is(h.Err, errDisk) {
				t.Errorf("the error is %v", h.Err)
			}
			expect(t, &m, now+failureGap+firstRecovery, Sound)
		})
	}
}

func TestEachRelapseDoublesTheRecovery(t *testing.T) {
	var m Meter
	var now time.Duration
	stall := func() {
		m.Observe(now, true)
		now += DefaultLimit
		m.Observe(now, false) // nobody has asked during the stall
	}
	for _, seconds := range []time.Duration{10, 20, 40, 80, 160, 160} {
		stall()
		now += seconds * second
		expect(t, &m, now-1, Recovering)
		expect(t, &m, now, Sound)
	}
	now += faultMemory
	stall()
	if h := expect(t, &m, now+firstRecovery, Sound); h.Faults != 1 {
		t.Errorf("%d faults are remembered", h.Faults)
	}
}

func TestARecordListsTheWorkThatIsNotSound(t *testing.T) {
	var r Record
	r.Meter(Writing, "")
	r.Meter(Replicating, "a").Observe(0, true)
	r.Meter(Replicating, "b").Observe(0, true)
	r.Forget(func(k Key) bool { return k.Peer == "a" })
	faults := r.Faults(DefaultLimit)
	if len(faults) != 1 || faults[0].Key != (Key{Replicating, "b"}) || !faults[0].IsStuck() {
		t.Errorf("%+v", faults)
	}
}
