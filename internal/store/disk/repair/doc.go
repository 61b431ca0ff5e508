// Package repair rebuilds a damaged disk store while no broker has it open. It is the
// implementation of `hopwire repair`. The package is frozen: it is kept working, but not extended.
//
// Run works in four steps:
//
//  1. Recover the manifest and the write-ahead logs (integrity.Recover). A single flipped bit is
//     corrected. A log is read before and after any other damage, and a missing log is skipped.
//  2. Check each table (salvage.go): those in the manifest, or all in the directory if the manifest
//     is damaged or a table is missing. Damaged blocks are left out. If a table's index, properties
//     or footer are damaged, its blocks are found by their checksums. If that table has further
//     damage and a body of over 20 KiB follows it, everything after it may be lost.
//  3. Merge the tables and logs by pebble's sequence numbers into a new database, add the bodies
//     from the blob files (blob.go), and make the records consistent (reconcile.go). Records that a
//     lost block had replaced or deleted reappear, which the Report says.
//  4. Swap the new database in (integrity.Swap). The old one is kept as db.damaged-TIME.
//
// A damaged format file is recreated too.
//
// The tests are in package disk: they arrange a store's tables through its test hooks, and most of
// them also check that Open refuses the same damage.
package repair
