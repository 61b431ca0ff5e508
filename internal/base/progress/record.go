package progress

import (
	"slices"
	"time"
)

// Kind is a kind of work. Members of a replicated group send these names to each other.
type Kind string

// The kinds of work. A slave relays its clients over the network path on which it replicates, so
// Replicating also says whether it can relay.
const (
	Writing      Kind = "writing"      // to the machine's disk or database
	Reading      Kind = "reading"      // from the machine's disk or database
	Replicating  Kind = "replicating"  // getting large packets from another member of a group
	Transmitting Kind = "transmitting" // sending packets to another machine without losing them
	Forwarding   Kind = "forwarding"   // reaching the peer of a bridge
)

// Key names the work that one meter watches.
type Key struct {
	Kind Kind
	Peer string // the other machine or the part of the disk, or "" if the kind says enough
}

// Fault is work that is not sound.
type Fault struct {
	Key
	Health
}

// Record holds the meters of one machine. Its zero value is ready for use.
type Record struct {
	entries []entry // a machine has few, and their order must be repeatable
}

type entry struct {
	key   Key
	meter *Meter
}

// Meter returns the meter of a kind of work, which is created at the first call. peer may be "".
func (r *Record) Meter(kind Kind, peer string) *Meter {
	key := Key{kind, peer}
	for _, e := range r.entries {
		if e.key == key {
			return e.meter
		}
	}
	m := &Meter{}
	r.entries = append(r.entries, entry{key, m})
	return m
}

// Forget removes the meters that isGone selects, such as those of a peer that was removed.
func (r *Record) Forget(isGone func(Key) bool) {
	r.entries = slices.DeleteFunc(r.entries, func(e entry) bool { return isGone(e.key) })
}

// Faults returns the work that is stuck or recovering, in the order in which the meters were
// created.
func (r *Record) Faults(now time.Duration) []Fault {
	var faults []Fault
	for _, e := range r.entries {
		if h := e.meter.Health(now); !h.IsSound() {
			faults = append(faults, Fault{e.key, h})
		}
	}
	return faults
}
