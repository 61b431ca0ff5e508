// Package audit detects duplicate messages. Each destination of the broker owns its tables, and
// the broker reads and writes their stored form.
//
// Records holds a duplicate-detection (dedup) record for each message that a peer forwarded. The
// record is committed in the same batch as the message, so a resend is recognised even after a
// crash. The table has the records of all peers of the destination, because a message that came
// from one peer may come again from another. Records are pruned by count: a peer does not report
// which forwards it has durably settled, since that would cost it a second sync per forward.
// A known key is not always a duplicate; multipath.go explains when it is.
//
// Producers holds a window of sequence numbers for each local producer. The windows of failover
// clients, which may resend, are stored too.
//
// IDs holds the ids that applications have given their messages, for as long as the duplicateWindow
// lasts. They are stored like the records of one more peer. ids_match.go decides whether a
// message with a known id is a repeat.
//
// Digest is a small set of recent message ids.
package audit
