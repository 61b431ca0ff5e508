// Package importer turns ActiveMQ's KahaDB data into a Hopwire store.
//
// [Copy] writes what package kahadb has read to any empty store.Store. [Run] makes a new disk store
// of it, and [StateOf] says whether a starting broker should call that.
//
// # A killed import
//
// The store is built in the subdirectory import.tmp. Then its parts move up: the database, the
// format file, and the receipt (the file imported). A broker opens only a directory with a format
// file, so that move is the commit. Before it, the next import starts from nothing. After it,
// [Tidy] completes the rest.
//
// # The receipt
//
// KahaDB's files stay where they are, and must not be imported twice. The receipt has their
// fingerprint. It shows whether ActiveMQ has run on them since, and it keeps a broker whose store
// was deleted from bringing back messages that have been consumed.
package importer
