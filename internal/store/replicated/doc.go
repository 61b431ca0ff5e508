// Package replicated is a store.Store that three or five brokers keep together, each on its own
// disk. One of them is the master. [Open] runs a member, and returns when it has become that.
//
// A failover is a crash as far as the broker is concerned: the new master has a prefix of the
// batches that includes every confirmed one. A master that has been replaced fails with
// store.ErrLeaseLost, and is opened again as a slave.
//
// This package has the goroutines, the files and the copies. The other parts are:
//
//   - member: all decisions, around raft, without I/O
//   - raftlog: the log, kept in a second disk store
//   - peer: the connections between members
//
// # The directory
//
// It is a disk store of format 10 or 12 (see package disk), with these further entries:
//
//	raft/       the disk store of the log, which also has the member's identity
//	incoming/   a copy of the master's store, while it arrives
//	damaged     says why the member must not be trusted; it then neither votes nor serves
//	superseded  a member.Succession in JSON; the member then neither votes nor serves
//	current-at  when each member last had all confirmed writes, in JSON; only operators need it
//	set-aside/  the stores from before the last rebuild; they are never read again
//
// The log of a superseded member has format 2, so that releases which ignore the file superseded
// refuse the directory.
//
// # Damage
//
// The core deletes a message that it cannot decode, and replicating that would destroy the good
// copies. So no read returns damage: the master gives up instead. A slave never reads messages, so
// each member reads its whole store after its start, and then once a day.
//
// A read that fails is not damage, because the disk may only be away for a time, on all members at
// once. The member keeps its store and its vote, and reports that it cannot read.
package replicated
