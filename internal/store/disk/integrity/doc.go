// Package integrity works on the files of a disk store. It opens no database and knows nothing of
// the store's records.
//
// For an open store it provides:
//
//   - Lock, which gives one process the directory;
//   - Ledger, which records how far pebble's manifest and write-ahead logs are durable;
//   - Verify and BoundsChecker, which detect lost, damaged or exchanged files at Open;
//   - Check, which verifies the checksum of a table block;
//   - OpenBlob, which keeps damage in a blob file away from pebble.
//
// For package repair it provides Recover (manifest and logs), Salvager (tables), SalvageBlob and
// Swap. These depend on pebble's file formats, so check them whenever pebble is upgraded.
//
// In this package "log" always means pebble's write-ahead log, never a topic log.
package integrity
