package journal

import (
	"hopwire/internal/store"
)

// wait is a callback that runs when certain changes are durable.
type wait struct {
	f     func()
	group *Group         // waits for this group, even if it is held
	dests []store.DestID // waits for the held changes of these destinations
	all   bool           // waits for all held changes
}

// WhenDurable calls f when the open write group, if any, and all collected changes that need no
// space are durable. Like the other When methods, it calls f at once if there is nothing to wait
// for.
func (j *Journal) WhenDurable(f func()) { j.WhenDurableWith(nil, f) }

// WhenDurableOf calls f when all changes collected so far for some destinations are durable.
func (j *Journal) WhenDurableOf(dests []store.DestID, f func()) {
	if !j.hasChanges() && !j.busy && !j.retry.holdsAny(dests) {
		f()
		return
	}
	j.next.waits = append(j.next.waits, wait{f: f, dests: dests})
}

// WhenDurableWith combines WhenDurable and WhenDurableOf. Nesting the two would cost a second batch
// and let later callers overtake.
func (j *Journal) WhenDurableWith(dests []store.DestID, f func()) {
	if !j.hasChanges() && !j.busy && !j.retry.holdsAny(dests) {
		f()
		return
	}
	w := wait{f: f, dests: dests}
	if g := j.open; g != nil && len(g.ops) > 0 {
		w.group = g
		g.pinned = g.pinned || len(dests) > 0 // the wait may outlive the group
	}
	j.next.waits = append(j.next.waits, w)
}

// WhenAllDurable calls f when everything collected so far is durable.
func (j *Journal) WhenAllDurable(f func()) {
	if !j.hasChanges() && !j.busy && j.held.empty() {
		f()
		return
	}
	j.next.waits = append(j.next.waits, wait{f: f, all: true})
}

// WhenHandedOver calls f when everything collected so far, except held groups, has been handed to
// the store.
func (j *Journal) WhenHandedOver(f func()) {
	if !j.hasChanges() {
		f()
		return
	}
	j.reads = append(j.reads, f)
}
