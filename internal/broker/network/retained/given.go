package retained

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// given records which subscribers of a topic have received a retained message ahead of its live
// copy. It lasts as long as those subscribers, because a live copy can be late by any time.
type given struct {
	t      *Table
	opened []opening       // by ascending consumer number
	gifts  map[uint64]gift // by Consumer.Number
}

// opening is a version that all consumers with numbers in [from, to] received when they subscribed.
// A thousand subscribers of a topic thus cost as much memory as one.
type opening struct {
	time     int64
	from, to uint64
}

// gift has the times of the versions that a subscriber has been given after it subscribed.
type gift struct {
	first int64   // the version that answered the subscribe; no live copy up to it is delivered
	later []int64 // the versions given after that, ascending
	// again has the versions whose live copies the subscriber gets although it has been given them.
	again []int64
	// lastIsFinal means that the last version in later has no live copy on its way.
	lastIsFinal bool
	// keepsOlder means that the subscriber must still get live copies older than a version in later.
	keepsOlder bool
}

func (t *Table) givenOf(d *dest.Destination, e *entry) *given {
	if e.given == nil {
		e.given = &given{t: t}
	}
	if d.Repeats == nil {
		d.Repeats = e.given.repeats
	}
	return e.given
}

func (g *given) noteOpened(s *subscriber, time int64) {
	if n := len(g.opened); n > 0 && g.opened[n-1].time == time {
		g.opened[n-1].to = s.Number()
		return
	}
	g.opened = append(g.opened, opening{time: time, from: s.Number(), to: s.Number()})
}

func (g *given) noteGift(s *subscriber, o owed, first bool) {
	e, x := o.entry, g.gifts[s.Number()]
	x.keepsOlder = o.precaution || s.Durable() != nil
	switch {
	case first:
		x.first = e.time
	case !x.keepsOlder: // all older live copies are skipped anyway, so record only this version
		x.later = append(x.later[:0], e.time)
	default:
		if x.lastIsFinal { // the previous version has no live copy to recognize, so forget it
			x.later = x.later[:len(x.later)-1]
		}
		x.later = append(x.later, e.time)
		x.lastIsFinal = e.live == noCopies
	}
	if g.gifts == nil {
		g.gifts = map[uint64]gift{}
	}
	g.gifts[s.Number()] = x
}

func (g *given) openingOf(number uint64) (i int, found bool) {
	return slices.BinarySearchFunc(g.opened, number, func(o opening, number uint64) int {
		switch {
		case o.to < number:
			return -1
		case o.from > number:
			return 1
		}
		return 0
	})
}

// repeats implements dest.Destination.Repeats.
func (g *given) repeats(c dest.Consumer, m *message.Message) dest.Repeat {
	if m.Arrival == 0 { // m is not the live copy of a retained message
		return dest.NoRepeat
	}
	s := g.t.subscribers[c.Number()]
	if s == nil {
		return dest.NoRepeat
	}
	if i, found := g.openingOf(c.Number()); found && s.fromStart && m.Arrival <= g.opened[i].time {
		return dest.SkippedRepeat
	}
	x := g.gifts[c.Number()]
	i, had := slices.BinarySearch(x.later, m.Arrival)
	if had || m.Arrival <= x.first {
		return dest.SkippedRepeat
	}
	if i < len(x.later) { // a newer version has overtaken m
		if !x.keepsOlder {
			return dest.SkippedRepeat
		}
		// Deliver m, and let the newer versions' live copies follow it, or it would remain the last.
		x = gift{first: x.first, later: x.later[:i], again: slices.Concat(x.again, x.later[i:]),
			keepsOlder: true}
		g.gifts[c.Number()] = x
	}
	if i := slices.Index(x.again, m.Arrival); i >= 0 {
		x.again = slices.Delete(x.again, i, i+1)
		g.gifts[c.Number()] = x
		return dest.FlaggedRepeat
	}
	return dest.NoRepeat
}

// sweepGiven forgets the subscribers that have left.
func (t *Table) sweepGiven(e *entry) {
	g, d := e.given, t.Dests.Find(e.name)
	if g == nil {
		return
	}
	if d == nil || len(d.Consumers) == 0 {
		t.forgetGiven(e)
		return
	}
	for number := range g.gifts { // the order of iteration has no effect
		if t.subscribers[number] == nil {
			delete(g.gifts, number)
		}
	}
	if len(g.opened) < 2 { // a single element is not worth a pass over the consumers
		return
	}
	used := map[opening]bool{}
	for _, c := range d.Consumers {
		if i, found := g.openingOf(c.Number()); found {
			used[g.opened[i]] = true
		}
	}
	g.opened = slices.DeleteFunc(g.opened, func(o opening) bool { return !used[o] })
}

func (t *Table) forgetGiven(e *entry) {
	e.given = nil
	if d := t.Dests.Find(e.name); d != nil {
		d.Repeats = nil
	}
}
