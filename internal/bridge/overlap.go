package bridge

import (
	"iter"
	"slices"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/policy"
)

// sharing gives the demands that have a name in common with a topic, or with a pattern of topics.
// It is small enough to be inlined: else whoever has such a loop allocates with each call.
func (t *table) sharing(topic message.Destination) iter.Seq[*demand] {
	return func(yield func(*demand) bool) { t.eachSharing(topic, yield) }
}

func (t *table) eachSharing(topic message.Destination, yield func(*demand) bool) (all bool) {
	lists := [2][]*demand{t.by[topic], t.patterns}
	if topic.IsPattern() {
		lists = [2][]*demand{t.demands}
	}
	for _, list := range lists {
		for _, x := range list {
			if (x.dest == topic || policy.Overlap(x.dest, topic)) && !yield(x) {
				return false
			}
		}
	}
	return true
}

// markOverlaps finds topic demands that share names: each message crosses once, whoever wants it.
func (t *table) markOverlaps(n *demand) {
	if !n.dest.IsTopic() {
		return
	}
	if n.dest.IsPattern() {
		t.patterns = append(t.patterns, n)
	}
	for x := range t.sharing(n.dest) {
		if x != n {
			x.overlaps, n.overlaps = true, true
		}
	}
}

// unmarkOverlaps notes that a demand is out of the table. A pattern stays marked: to be sure that
// it is alone would take a look at all.
func (t *table) unmarkOverlaps(d *demand) {
	if d.dest.IsPattern() {
		t.patterns = slices.DeleteFunc(t.patterns, func(x *demand) bool { return x == d })
	}
	if !d.overlaps {
		return
	}
	for x := range t.sharing(d.dest) {
		x.overlaps = x.dest.IsPattern() || t.shared(x)
	}
}

func (t *table) shared(d *demand) bool {
	for x := range t.sharing(d.dest) {
		if x != d {
			return true
		}
	}
	return false
}

// carries reports whether asking is the demand that carries a topic message that came at arrived,
// of those that have a copy of it: the older. What a proxy keeps is offered to none of them.
func (t *table) carries(asking *demand, dest message.Destination, arrived time.Duration) bool {
	for d := range t.sharing(dest) {
		before := !d.durable && d.number < asking.number
		if before && d.state == active && d.since < arrived && policy.Matches(d.dest, dest) {
			return false
		}
	}
	return true
}
