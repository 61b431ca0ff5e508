package demand

import (
	"iter"
	"slices"

	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Overlapping returns the demands that have a topic name in common with a topic or topic pattern.
// It must stay small enough to be inlined, or every loop over it would allocate.
func (t *Table[E]) Overlapping(topic message.Destination) iter.Seq[E] {
	return func(yield func(E) bool) { t.EachOverlapping(topic, yield) }
}

// EachOverlapping calls yield for the demands of Overlapping, and reports whether it reached the
// end without yield returning false.
func (t *Table[E]) EachOverlapping(topic message.Destination, yield func(E) bool) bool {
	if topic.IsPattern() {
		return eachOverlapping(nameindex.Overlapping(&t.topics, topic), topic, yield)
	}
	for _, e := range t.byDestination[topic] {
		if !yield(e) {
			return false
		}
	}
	if topic.IsComposite() {
		return eachOverlapping(nameindex.Overlapping(&t.patterns, topic.Split()...), topic, yield)
	}
	// This is the path of a message. yield may look up a topic too, and so must not find the buffer.
	candidates := nameindex.Into(&t.patterns, t.buffer, topic)
	t.buffer = nil
	stopped := slices.ContainsFunc(candidates, func(e E) bool {
		return policy.Matches(e.base().Dest, topic) && !yield(e)
	})
	clear(candidates)
	t.buffer = candidates
	return !stopped
}

func eachOverlapping[E Entry](candidates []E, topic message.Destination, yield func(E) bool) bool {
	for _, e := range candidates {
		if dest := e.base().Dest; (dest == topic || policy.Overlap(dest, topic)) && !yield(e) {
			return false
		}
	}
	return true
}

// IsOverlapped reports whether another demand overlaps e. Unlike Demand.Overlaps it is exact.
func (t *Table[E]) IsOverlapped(e E) bool {
	for x := range t.Overlapping(e.base().Dest) {
		if x != e {
			return true
		}
	}
	return false
}

// markOverlaps sets Overlaps for a new topic demand and for those that it overlaps. The session
// uses the mark to forward each message once, however many demands match it.
func (t *Table[E]) markOverlaps(e E) {
	d := e.base()
	if !d.Dest.IsTopic() {
		return
	}
	if d.Dest.IsPattern() {
		nameindex.Add(&t.patterns, d.Dest, e)
	}
	for _, name := range d.Dest.Split() {
		nameindex.Add(&t.topics, name, e)
	}
	for x := range t.Overlapping(d.Dest) {
		if x != e {
			x.base().Overlaps, d.Overlaps = true, true
		}
	}
}

// unmarkOverlaps updates the marks after a demand was dropped. A pattern stays marked, because
// a wide one would otherwise list all its overlaps whenever one of them ends.
func (t *Table[E]) unmarkOverlaps(e E) {
	d := e.base()
	if !d.Dest.IsTopic() {
		return
	}
	nameindex.Remove(&t.patterns, d.Dest, e)
	for _, name := range d.Dest.Split() {
		nameindex.Remove(&t.topics, name, e)
	}
	if !d.Overlaps {
		return
	}
	for x := range t.Overlapping(d.Dest) {
		x.base().Overlaps = x.base().Dest.IsPattern() || t.IsOverlapped(x)
	}
}
