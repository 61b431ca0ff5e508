// Package store defines the contract between a broker and its storage: ordered batches of which a
// prefix survives a crash, pages of messages, and a few metadata entries.
//
// # Topics
//
// A topic message is stored once, in the topic's log. Each durable subscription is a destination of
// its own that holds references to messages in one log or, if it subscribes to a pattern, in
// several. A message and its references have the same sequence. These sequences are sparse, because
// all topics share one counter. Once a batch ends without a reference to a log's message, the store
// deletes that message by itself, at once or later.
//
// # Scheduled messages
//
// A scheduled message is a Job. Jobs are kept apart from the destinations, and are read by id or,
// for one destination, in the order of time.
//
// # Records
//
// State that belongs to no queue, such as retained messages and MQTT sessions, is a set of Records.
// The store need not understand them.
//
// # Using and implementing a store
//
// A Store blocks, so the broker's loop never calls it directly. One Committer drives it: it merges
// the batches of many loop iterations into one sync, and posts the results back to the loop. An
// Overlay adds the temp store's messages to the reads.
//
// A Snapshot is the content at one moment, which package backup reads while the broker goes on.
//
// Packages disk and mem implement Store. A new implementation can encode its values with package
// record, and must pass the conformance suite in package storetest.
package store
