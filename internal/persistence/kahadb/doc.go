// Package kahadb reads the files of ActiveMQ's KahaDB, and recovers the state that ActiveMQ would
// have if it started on them. It opens files only for reading. Package importer writes the result
// to a Hopwire store.
//
// # The files
//
// The journal (db-N.log, journal.go) is a sequence of checksummed batches of records (record.go): a
// message was added or acknowledged, a transaction ended, and so on. ActiveMQ deletes the files
// that it no longer needs, so the numbers have gaps. The index (db.data, index.go and pagefile.go)
// lists the remaining messages and subscriptions. Its checkpoint is the last journal record that it
// is guaranteed to include.
//
// [Read] takes the state from the index, and replays the records after the checkpoint (replay.go).
// The journal alone is not enough. Journal clean-up may delete the record that removed a queue,
// ended a subscription or committed an acknowledgement, but keep the messages that the record
// applied to. Those messages would reappear, as they do when ActiveMQ rebuilds its index. So the
// whole journal is replayed only if there is no index, with a warning.
//
// mKahaDB has one such store in each subdirectory, and a journal of commit decisions in txStore
// (source.go). The scheduler has a journal of its own (jobs.go).
//
// # Memory
//
// [Content] holds only the location of each message, in about 150 bytes, and [Content.Load] reads a
// message when it is needed. A length field is never trusted beyond the size of its file.
package kahadb
