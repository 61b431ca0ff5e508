// Package member makes all decisions of one member of a replicated store. Consensus is
// go.etcd.io/raft's. Like the core, a [Member] runs on a loop, does no I/O and reads no clock, so
// the simulation runs it. Its [Host] has the disks and the network.
//
// # Writing
//
// The master proposes the batches of one Apply. Each member appends them to its log and syncs,
// which is the only sync that a confirmation awaits. When a majority has done so, each member
// writes them to its store without a sync, together with its [State]. The store is synced once a
// second, and the log is compacted only below that point.
//
// A large payload goes through raft one fragment at a time, so that no step of the loop takes
// longer for it. The master can apply only what its own log has synced, so a master whose disk is
// much slower than the others' hands over; see slowdisk.go.
//
// # Sick machines
//
// A machine can answer heartbeats and still get no work done. So each member records whether its
// writes, its reads, its links and its routes to the peers of bridges advance (work.go), and
// reports that to the others. The reports decide who is preferred as master and when a master gives
// way (handicap.go), and name the faulty links (links.go).
//
// # One master
//
// Only raft's leader can commit, but a leader may not know that it has been replaced. So it holds a
// [Lease], and the broker sends nothing to clients without one. At each tick the leader asks a
// majority whether it still leads, and the answer extends the lease to 0.9 s after the question. In
// return, a member neither campaigns nor votes for at least a second after it has heard a leader,
// or has started and so may have heard one. A longer election timeout does not lengthen the lease,
// so the members need not agree on it. A leader whose lease has run out waits for the next answer.
//
// A hand-over bypasses that wait. A master therefore gives up its lease for good before it hands
// over. A Member is master at most once: its host then closes it and starts another.
//
// Raft draws its timeouts from crypto/rand, which would make a simulation unrepeatable. So only the
// leader ticks raft, and the others decide themselves when to campaign.
//
// # Identity
//
// Raft assumes that a member never forgets. So the raft id belongs to the log, not to the address:
// a member with an empty or damaged disk comes back under a new id, joins as a learner, and takes
// the vote of its old id only when it has caught up.
//
// All members send each other a report at each tick, outside of raft. From the reports, new members
// learn that they can found a group, the leader learns of new ids, and each member knows the
// others' condition. Reports also carry what a takeover needs (readiness.go), and the news that a
// group has been replaced (recovery.go). sites.go moves the votes between two sites.
package member
