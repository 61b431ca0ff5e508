// Package mem implements store.Store in memory. It is the store of persistent="false" and of the
// simulation.
//
// Messages are kept as pointers, because they are never modified. A store from NewUnsynced behaves
// like a disk: an applied batch is visible at once but durable only after Sync, and CrashClone
// returns the store that a crash would leave.
package mem
