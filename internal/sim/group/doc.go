// Package group simulates the members of a replicated store, on the clock of a world of package
// sim. The code under test is real: member.Member with raft, raftlog, the encoding of batches and
// the copies of a store. This package is their host, and behaves as package replicated does with
// goroutines, files and sockets.
//
// A [Group] has the network and a [Machine] for each member, and their methods cause the faults.
// The user of the store, a broker or a test, gets a [Master] whenever a member has become that.
//
// A group checks these rules all the time, and reports a breach to Options.Violate:
//
//   - At most one lease is open.
//   - A confirmed write is synced on a majority, and every later master has it.
//   - All stores have prefixes of one sequence of writes, and the same prefix at the same index.
//
// After a recovery, the rules hold for the old group and for its successor, each by itself.
// [Group.Unsettled] checks what must hold some time after the faults have ended.
package group
