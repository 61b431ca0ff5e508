package journal

import (
	"iter"
	"slices"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/store"
)

// Group is a list of changes that are written together or held together.
//
// The duplicate-detection record of a message is in the message's group. If the record became
// durable first, a crash would lose the message. If it became durable after the message was
// consumed, a crash would duplicate the message.
type Group struct {
	ops          []*op
	waits        []func() // callbacks, while the group is held
	puts         int      // ops that add a message or a reference and are not cancelled
	logPuts      int      // ops that add to a topic log
	pendingBytes int64
	// after lists the groups that consumed this group's messages before they were written. This
	// group must not become durable before them.
	after []*Group
	// ackDeadline is until when its write waits for consumers, or 0; see LingerForConsumers.
	ackDeadline time.Duration
	stage       stage
	// shared marks a group of unrelated changes that add nothing, such as acknowledgements. It is
	// never held.
	shared    bool
	mayLinger bool // it is a send that gets no response
	pinned    bool // something may still point to the group, so it is not recycled
}

type stage uint8

const (
	collecting stage = iota
	held
	handedOver // in flight or durable
)

// HandedOver reports whether the group is in flight or durable.
func (g *Group) HandedOver() bool { return g.stage == handedOver }

// needsSpace reports whether the group must be held while the store is full.
func (g *Group) needsSpace() bool {
	return g.puts > 0 || slices.ContainsFunc(g.after, func(other *Group) bool {
		return other.stage != handedOver && other.needsSpace()
	})
}

// op is one change.
type op struct {
	store.Op
	group     *Group
	dest      *State       // the destination whose header counts the change, or nil
	entry     *queue.Entry // the entry that it puts, or changes while the put is in flight
	size      int64        // of the message that it puts or deletes
	logged    *LogPut      // for a message in a topic log, and for references to it
	cancelled bool
	unseen    bool // it deletes an entry with ExpiredUnseen
	// redelivery is the update of the redelivery count that follows this unwritten put. It is
	// cancelled with the put.
	redelivery *op
}

// putsEntry reports whether the op stores a queue entry, as a message or as a reference.
func (o *op) putsEntry() bool { return o.entry != nil && o.Puts() }

// batch is the content of one write, without the headers.
type batch struct {
	groups  []*Group
	meta    []store.Op // never held
	drops   []store.Op // of duplicate-detection records; never held, and written before the groups
	waits   []wait
	logPuts int
	lazy    int // how many of drops are no reason to write
}

func (b *batch) empty() bool { return len(b.groups)+len(b.drops)+len(b.waits) == 0 }

func (b *batch) add(g *Group, s stage) {
	g.stage = s
	b.groups = append(b.groups, g)
	b.logPuts += g.logPuts
}

// join appends another batch.
func (b *batch) join(other batch) {
	for _, g := range other.groups {
		b.add(g, collecting)
		b.takeWaits(g)
	}
	b.meta = append(b.meta, other.meta...)
	b.drops = append(b.drops, other.drops...)
	b.waits = append(b.waits, other.waits...)
	b.lazy += other.lazy
}

func (b *batch) takeWaits(g *Group) {
	for _, f := range g.waits {
		b.waits = append(b.waits, wait{f: f, group: g})
	}
	g.waits = nil
}

// changes iterates over the ops that are not cancelled.
func (b *batch) changes() iter.Seq[*op] {
	return func(yield func(*op) bool) {
		for _, g := range b.groups {
			for _, o := range g.ops {
				if !o.cancelled && !yield(o) {
					return
				}
			}
		}
	}
}

// Begin opens a write group, unless one is open already. Pass its result to End.
func (j *Journal) Begin() bool {
	if j.open != nil {
		return false
	}
	j.open = j.freeGroups.get()
	return true
}

// End closes the write group if the matching Begin opened it.
func (j *Journal) End(opened bool) {
	if opened {
		if g := j.open; len(g.ops) == 0 && !g.pinned {
			j.freeGroups.put(g)
		}
		j.open = nil
	}
}

// Separately runs f in a new write group, even if one is open, and returns the new group.
func (j *Journal) Separately(f func()) *Group {
	outer := j.open
	j.open = &Group{pinned: true}
	f()
	g := j.open
	j.open = outer
	return g
}

// Unheld runs f outside the open write group, if there is one. The changes of f must add no
// message. A full store then does not hold them back together with the open group.
func (j *Journal) Unheld(f func()) {
	outer := j.open
	j.open = nil
	f()
	j.open = outer
}

// Withdraw cancels a group that has not been handed over, or that the store has refused.
func (j *Journal) Withdraw(g *Group) {
	for _, o := range g.ops {
		j.cancel(o)
	}
}

// groupFor returns the group for a change that names none.
func (j *Journal) groupFor(shared bool) *Group {
	if j.open != nil {
		return j.open
	}
	if n := len(j.next.groups); shared && n > 0 && j.next.groups[n-1].shared {
		return j.next.groups[n-1]
	}
	g := j.freeGroups.get()
	g.shared = shared
	return g
}

// change adds a change to a group. Both g and d may be nil.
func (j *Journal) change(g *Group, d *State, x *store.Op, size int64) *op {
	if g == nil {
		g = j.groupFor(!x.Puts())
	}
	if len(g.ops) == 0 {
		j.next.add(g, collecting)
	}
	o := j.freeOps.get()
	o.Op = *x
	o.dest = d
	o.size = size
	o.cancelled = false
	o.unseen = false
	o.group = g
	g.ops = append(g.ops, o)
	if o.Puts() {
		g.puts++
	}
	if g.stage == held {
		j.retry.count(o, 1)
	}
	return o
}

// cancel takes back a change that has not been handed over. A message in a topic log is cancelled
// with its last reference.
func (j *Journal) cancel(o *op) {
	if o.cancelled {
		return
	}
	o.cancelled = true
	g := o.group
	if g.stage == held {
		j.retry.count(o, -1)
	}
	if o.Puts() {
		if g.puts--; g.puts == 0 && g.stage == held {
			j.retry.emptied = append(j.retry.emptied, g)
		}
		if o.redelivery != nil {
			j.cancel(o.redelivery)
		}
	}
	if l := o.logged; l != nil && o.Kind == store.PutReference {
		if l.refs--; l.refs == 0 {
			j.cancel(l.put)
		}
	}
}

// cancelPut cancels an unwritten put because its entry is removed in group by, which may be nil.
func (j *Journal) cancelPut(put *op, by *Group) {
	if g := put.group; by != nil && by != g {
		g.after = append(g.after, by)
		by.pinned = true
	}
	j.cancel(put)
}

// unwrittenPut returns the put of an entry if it has not been handed over, else nil.
func unwrittenPut(e *queue.Entry) *op {
	if e == nil {
		return nil
	}
	if o, _ := e.PendingWrite.(*op); o != nil && o.group.stage != handedOver {
		return o
	}
	return nil
}
