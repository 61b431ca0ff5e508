// Package kahadb reads the files of ActiveMQ's KahaDB: what a broker would have if it started on
// them. It opens files only for reading. Package importer writes the result to a Hopwire store.
//
// # The files
//
// The journal (db-N.log, journal.go) is a sequence of checksummed batches of records (record.go):
// a message was added or acknowledged, a transaction ended, and so on. ActiveMQ deletes the files
// that it no longer needs, so the numbers have gaps. The index (db.data, index.go and pagefile.go)
// lists the remaining messages and subscriptions, and names the last record that it is sure to
// include, its checkpoint.
//
// [Read] takes the state from the index, and replays the records after the checkpoint (replay.go).
// The journal alone is not enough. Clean-up may delete the record that removed a queue, ended a
// subscription or committed an acknowledgement, and keep the messages that it applied to. Those
// would come back, as they do when ActiveMQ rebuilds its index. So the whole journal is replayed
// only if there is no index, with a warning.
//
// mKahaDB has one such store in each subdirectory, and a journal of commit decisions in txStore
// (source.go). The scheduler has a journal of its own (jobs.go).
//
// # Memory
//
// [Content] has the location of each message, about 150 bytes, and [Content.Load] reads a message
// when it is needed. No length in a file is believed beyond the size of that file.
package kahadb
