package generate

import (
	"slices"
	"strings"
	"time"
)

// faults generates the faults. Most follow closely on an application's action, while messages and
// demand are in transit.
func (t *generator) faults() {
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
		at, name := t.within(t.Length), t.anyBroker()
		if t.some(70) {
			s := pick(t.dice, t.steps...)
			at = s.at + t.within(t.millis(5, 20, 150))
			if where := strings.Fields(s.command)[1]; t.some(50) && slices.Contains(t.brokers, where) {
				name = where
			}
		}
		over := at + t.within(t.millis(100, 4000, 4000))
		if kind := pick(t.dice, kinds...); kind < Crashes {
			t.linkFault(kind, at, over)
		} else {
			t.brokerFault(kind, name, at, over)
		}
	}
}

func (t *generator) linkFault(kind Feature, at, over time.Duration) {
	pair, side := pick(t.dice, t.pairs...), t.IntN(2)
	a, b := pair[side], pair[1-side]
	switch kind {
	case Lingers:
		t.at(at, "linger %s->%s for=%v", a, b, over-at)
		return
	case Pauses:
		t.at(at, "pause %s-%s for=%v", a, b, over-at)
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

func (t *generator) brokerFault(kind Feature, name string, at, over time.Duration) {
	switch kind {
	case Crashes:
		t.at(at, "crash %s%s", name, when(t.some(50), "noticed=%v", t.Noticed))
		t.at(over, "start %s", name)
	case PileUps:
		t.at(max(0, at-t.within(time.Second/2)), "disk %s slow=6s", name)
		t.resetAll(name, at, 0)
		over += time.Second
		if t.some(60) {
			t.at(over, "restart %s", name)
		}
		t.at(over, "disk %s slow=0s", name)
	case Stops:
		t.at(at, "stop %s for=%v", name, over-at)
	case FullDisks:
		t.at(at, "disk %s room=%d", name, 1+t.IntN(20_000))
		t.at(over, "disk %s free", name)
	case Jams:
		t.at(max(0, at-t.within(time.Second)), "disk %s room=1", name)
		t.resetAll(name, at, 0)
		t.at(over+2*time.Second, "disk %s free", name)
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
		t.resetAll(name, at, t.Noticed)
		t.at(over, "unlock %s", name)
	}
}

// resetAll breaks all connections between a broker and its peers.
func (t *generator) resetAll(name string, at, noticed time.Duration) {
	for _, p := range t.pairs {
		if slices.Contains(p[:], name) {
			t.at(at, "reset %s-%s noticed=%v", p[0], p[1], noticed)
		}
	}
}
