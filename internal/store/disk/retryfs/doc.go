// Package retryfs sits beneath a running pebble and shields it from disk errors. Pebble exits the
// process on a full disk, and after other write errors it exits, panics or carries on, depending on
// where they happen. The package knows nothing of the store's records.
//
//   - FS is a file system whose writes wait for space, and never return from any other failure.
//     It also fills a new write-ahead log with zeros ahead of its writes, which speeds up syncs.
//   - SpaceMonitor tracks the free space, and owns a ballast file that it deletes on a full disk.
//   - DamagedTables remembers the tables with bad blocks, and stalls compactions that reach one.
//   - Scheduler decides when compactions may start.
package retryfs
