package inspect

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/dest"
)

// Discard counts the messages of a queue or a durable subscription that a stop discards.
type Discard struct {
	Name  string
	Count int64
}

// Discards returns what a stop would discard now, the largest count first.
func (in *Inspector) Discards() (all []Discard) {
	for _, d := range in.Dests.From(0) {
		n := in.notStored(d)
		if n == 0 {
			continue
		}
		name := d.Name.String()
		if d.Durable != nil {
			name = "durable subscription " + d.Durable.String()
		}
		all = append(all, Discard{name, n})
	}
	slices.SortStableFunc(all, func(x, y Discard) int { return cmp.Compare(y.Count, x.Count) })
	return all
}

// notStored leaves out temporary queues, which end with their connections anyway.
func (in *Inspector) notStored(d *dest.Destination) int64 {
	switch {
	case d.Queue == nil, d.Name.IsTemp():
		return 0
	case !in.Runtime.Persistent:
		return d.Queue.Len()
	}
	return d.Queue.NonPersistent()
}
