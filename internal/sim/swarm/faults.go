package swarm

import (
	"slices"
	"time"
)

// faults draws what goes wrong. Most of it comes just after an application did something, while
// messages and demand are under way.
func (t *teller) faults() {
	var kinds []Feature
	for f := Cuts; f < features; f <<= 1 {
		if t.has(f) && (f >= Crashes || t.pairs != nil) {
			kinds = append(kinds, f)
		}
	}
	if kinds == nil {
		return
	}
	for range 2 + t.IntN(10+len(t.brokers)) {
		at := t.within(t.Length)
		if t.some(70) {
			at = pick(t.dice, t.steps...).at + t.within(t.millis(8, 20, 150))
		}
		over := at + t.within(t.millis(100, 4000, 4000))
		if kind := pick(t.dice, kinds...); kind < Crashes {
			t.linkFault(kind, at, over)
		} else {
			t.brokerFault(kind, at, over)
		}
	}
}

func (t *teller) linkFault(kind Feature, at, over time.Duration) {
	pair, side := pick(t.dice, t.pairs...), t.IntN(2)
	a, b := pair[side], pair[1-side]
	switch kind {
	case Lingers:
		t.at(at, "linger %s->%s for=%v", a, b, over-at)
		return
	case Cuts:
		t.at(at, "cut %s-%s noticed=%v", a, b, t.Noticed)
	case Mutes:
		t.at(at, "mute %s->%s noticed=%v", a, b, t.millis(500, 5000))
	case Clogs:
		t.at(at, "clog %s->%s", a, b)
	}
	t.at(over, "heal %s-%s", a, b)
}

func (t *teller) brokerFault(kind Feature, at, over time.Duration) {
	name := t.anyBroker()
	switch kind {
	case Crashes:
		t.at(at, "crash %s%s", name, when(t.some(50), "noticed=%v", t.Noticed))
		t.at(over, "start %s", name)
	case Stops:
		t.at(at, "stop %s for=%v", name, over-at)
	case FullDisks:
		t.at(at, "disk %s room=%d", name, 1+t.IntN(20_000))
		t.at(over, "disk %s free", name)
	case SlowDisks:
		t.at(at, "disk %s slow=%v", name, t.within(time.Second))
		t.at(over, "disk %s slow=0s", name)
	case BadReads:
		t.at(at, "disk %s unreadable=%d", name, t.IntN(101))
		t.at(over, "disk %s unreadable=0", name)
	case Jumps:
		t.at(at, "clock %s ahead=%v", name, t.within(2*time.Hour)-time.Hour)
	case Locks:
		t.at(at, "lock %s", name)
		for _, p := range t.pairs {
			if slices.Contains(p[:], name) {
				t.at(at, "reset %s-%s noticed=%v", p[0], p[1], t.Noticed)
			}
		}
		t.at(over, "unlock %s", name)
	}
}
