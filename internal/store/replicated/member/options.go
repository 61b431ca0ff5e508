package member

import (
	"cmp"
	"time"

	"hopwire/internal/store"
	"hopwire/internal/store/replicated/raftlog"
)

// Options configures a member. Addresses are compared as text.
type Options struct {
	Address string // its own, which is in Voters or Learners
	// Voters and Learners are the members of a new group. Later they only say whom to report to.
	Voters, Learners []string
	Weight           int    // a higher one is preferred as master
	Version          string // of Hopwire
	Tuning           Tuning
	// TakesRelayed says that, as master, it takes the clients that its slaves relay.
	TakesRelayed bool

	Log     raftlog.Store
	State   State // as stored
	HasData bool  // see the function of that name; it matters only without a group
	// Damage says why the member's disk cannot be used, or is nil. Log and State are then not needed.
	Damage error
	// Superseded is what Host.Superseded has recorded. It is ignored if State has another group.
	Superseded Succession
	// Behind has Info.Behind by address, as far as the host knows it from earlier runs.
	Behind map[string]time.Duration
}

// Tuning has the times and sizes of a member. Except for ElectionTimeout, only tests change them.
type Tuning struct {
	Tick time.Duration // default 100 ms
	// ElectionTimeout is how long a leader may be silent, at least Promise. The default is 1 s.
	ElectionTimeout time.Duration
	// Promise is the least ElectionTimeout that any member of the group may have, and so what a lease
	// can rely on. All members must have the same. The default is 1 s.
	Promise time.Duration
	// StartWait is how long a member neither votes nor campaigns after its start. The default is
	// Promise; less is safe only if no earlier master runs.
	StartWait     time.Duration
	FragmentBytes int // default 1 MiB
	// LogBytes is how much log is kept for members that lag, in addition to the size of the store,
	// beyond which a snapshot is cheaper. The default is 1 GiB.
	LogBytes int64
}

// WithDefaults fills in the values that are zero.
func (t Tuning) WithDefaults() Tuning {
	t.Tick = cmp.Or(t.Tick, 100*time.Millisecond)
	t.Promise = cmp.Or(t.Promise, time.Second)
	t.ElectionTimeout = max(t.ElectionTimeout, t.Promise)
	t.StartWait = cmp.Or(t.StartWait, t.Promise)
	t.FragmentBytes = cmp.Or(t.FragmentBytes, 1<<20)
	t.LogBytes = cmp.Or(t.LogBytes, 1<<30)
	return t
}

// Host does a member's I/O. The member calls it on the loop, and no method may block or call the
// member. The callbacks run later, on the loop.
type Host interface {
	// Send sends a packet to the Receive of another member, or loses it. Bulk packets are large, and
	// should not delay the others. The member does not use the packet's memory again.
	Send(to string, packet []byte, bulk bool)
	// SendProbe is Send for a large packet that tests the network. It must not wait behind others.
	SendProbe(to string, packet []byte)
	// Packets returns how many of the network's packets have gone to a member since the previous call,
	// and how many were lost. lost is negative if packets that were taken for lost have arrived.
	Packets(to string) (sent, lost int)
	// Write applies committed payloads to the store, atomically with a state. Without payloads, a
	// state that is older than the stored one is not written. With sync, the store is durable
	// afterwards. Writes and Install run in order.
	Write(payloads []Payload, s State, sync bool, done func())
	// SendSnapshot copies the store, as it is now or later, to another member's host. That host asks
	// WantsSnapshot, keeps the copy beside its store, and calls Restore.
	SendSnapshot(to string, offer []byte, done func(error))
	// Install durably replaces the store by the copy for which Restore was called.
	Install(done func())
	// Space is that of the store.
	Space() store.Space
	// Reads describes the reads of the store.
	Reads() Reads
	// Readiness never returns nil.
	Readiness() *Readiness
	// FoundSuccessor is a Write with a sync, for a store that may lack the last confirmed writes.
	FoundSuccessor(payloads []Payload, s State, done func())

	// Lease reports the end of the lease. It takes effect before the call returns.
	Lease(until Lease)
	// Status reports the member's view of the group, at each tick.
	Status(s *Status)
	// Master reports that the store has every committed batch, and that Propose may be called.
	Master()
	// Deposed reports that the member will not be master, or not any more. The host calls Leave,
	// closes the stores and starts a new member.
	Deposed(why error)
	// Damaged reports that the disk cannot be trusted. The host records that durably, and from then
	// on starts the member with Options.Damage. Deposed follows.
	Damaged(why error)
	// Superseded reports that the group has been replaced. The host records that durably, and from
	// then on starts the member with Options.Superseded. Deposed follows.
	Superseded(s Succession)
	// Failed reports an error after which the broker must stop.
	Failed(err error)
	// Rebuild reports that the group has a leader without this damaged or superseded member. The host
	// sets the stores aside, and starts a new member on empty ones.
	Rebuild()
}

// Lease is the time until which no other member can become master. It has ended when either clock
// has reached it, because the monotonic clock stands still while a machine is suspended. The zero
// value is no lease.
type Lease struct {
	Mono time.Duration // see loop.Env
	Wall int64
}
