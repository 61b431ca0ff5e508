// Package disk implements store.Store in a directory, on pebble.
//
// Open returns the durable Store, and NewTempStore the store for non-persistent messages that do
// not fit in memory. The other parts are packages of their own:
//
//   - keys and store/record: the encoding of keys and values
//   - retryfs: the file system beneath pebble, which handles full and failing disks
//   - integrity: the directory lock, and the detection of lost or damaged files
//   - repair: offline repair
//
// # The directory
//
//	lock             locked while the store is open (on Linux the directory too); names the holder
//	format           the store format
//	ballast          a quarter of the reserve, deleted when the disk is full
//	db/              pebble's files
//	hopwire-db/      takes the place of db/ once KahaDB's files have been beside it
//	db/known         the ledger: how far pebble's manifest and write-ahead logs are durable
//	db.damaged-TIME  the database from before a repair
//	db.new, db.ready left by a repair that was killed; the next Open completes or undoes it
//
// A temp store's directory has only lock, db/ and a marker file. It exists from the first put until
// Close, is never synced, and is never opened again.
//
// # Formats
//
// A store has the lowest format that can hold everything that it has ever contained, so that a
// downgrade stays possible for as long as it is safe. A version refuses a higher format than it
// knows. The format rises with the first:
//
//	2  subscription, topic message, or header with DeliveredBelow (the first delivery to a client)
//	3  prepared XA branch
//	4  producer sequence window (the first persistent send of a failover client)
//	5  body in pieces, which now needs format 11
//	6  chunk of a large transaction, which is a prepared branch without an xid
//	7  job (a scheduled message), or header with priority bands (prioritizedMessages)
//	8  store.Record (a retained message, a persistent MQTT session, or a subscription's owner)
//	9  directory hopwire-db
//	10 write as a member of a replicated store (replica.go)
//	11 body that is not inline, and so goes into a blob file
//	12 both 10 and 11
//
// Stores that the release wrote in each format are test data; see test/released.
//
// # Records
//
// A body of up to 4 KiB is part of its message record, because pages are then read several times
// faster, at about the same cost for a commit. Larger bodies have their own records, whose values
// are kept in blob files, so that compactions do not rewrite them (blob.go).
//
// Sequences and destination ids are never reused, so no key is written again after its deletion.
// With assertions on, every put checks that. Even so, keys are never deleted with SingleDelete:
// it would save little, and makes pebble exit when a compaction meets damage behind such a delete.
//
// Tables are split at the borders of a fast-growing backlog, so that it is rarely rewritten
// (table_split.go).
//
// The memory per destination (destState) does not grow with its backlog. Open reads only headers
// and subscription definitions.
//
// # Topics
//
// A page of a subscription iterates over its references and, in step, over up to 64 of the topic
// logs that they point to. Messages of further logs are fetched singly. All use one snapshot.
//
// Most messages of a topic log are removed by advancing its head. They become invisible at once,
// and are deleted when the head has advanced by 256, or by 16 if there are separate bodies. How far
// that has been done is not stored, so after Open it starts from the beginning. Messages above the
// head that have lost their last reference are deleted in the background (reclaim.go).
//
// # Tombstones
//
// A deleted message leaves a tombstone until compactions have carried it to the lowest level, and a
// seek across a million tombstones takes most of a second. Therefore:
//
//   - No read starts below the destination's head.
//   - 256 or more consecutive deleted messages get a range tombstone, and so does the range below a
//     head after as many deletions.
//   - The scan for expired messages starts at the first expiration that the last scan found.
//   - Dedup records are dropped by raising a low-water mark, with a range tombstone every 256.
//
// Dropping a destination takes one range tombstone per kind of key. A small prepared branch is
// deleted key by key instead. Expiry keys are ordered by time, so those of a dropped destination
// are deleted when they fall due.
//
// # Disk failures
//
// Pebble never sees a write error. A write waits for space, after the ballast has been deleted, and
// any other failed write or sync blocks forever (retryfs.FS). The store then calls OnFatal once,
// returns the error from Apply and Close, and confirms nothing more. The directory stays locked
// until the process exits.
//
// # Damage
//
// Open refuses a store unless the manifest and the write-ahead logs have the lengths and checksums
// in the ledger, each table has the first and last key in the manifest, and each blob file has its
// own footer. It also refuses a store whose ledger is missing or damaged. A damaged OPTIONS file is
// only logged and recreated.
//
// A damaged table block is found when it is read. That first read is slow, because pebble searches
// for a flipped bit. A page then reports the unreadable range, and continues after it
// (read_damaged.go).
//
// A compaction that reaches a damaged block stalls there, and newer writes are compacted around it.
// Deleted messages keep their space if their table overlaps the damaged one and still has live
// records. A table without live records is dropped unread, with or without a limit, so blocked
// producers continue once the backlog is consumed (compact_damaged.go).
//
// A damaged block of a blob file affects only its bodies, and stalls no compaction. While that file
// exists, other blob files are freed only whole.
package disk
