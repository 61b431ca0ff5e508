// Package importer turns ActiveMQ's KahaDB data into a Hopwire store.
//
// [Copy] writes the content that package kahadb has read to any empty store.Store. [Run] creates a
// new disk store from it, and [StateOf] says whether a starting broker should call Run.
//
// # A killed import
//
// The store is built in the subdirectory import.tmp. Its parts are then moved to the parent
// directory, in this order: the database, the format file, and the receipt (a file named
// "imported"). A broker only opens a directory with a format file, so moving that file commits the
// import. If the process is killed before that move, the next import starts from scratch. If it is
// killed afterwards, [Tidy] completes the import.
//
// # The receipt
//
// KahaDB's files stay where they are, and must not be imported twice. The receipt holds their
// fingerprint. It shows whether ActiveMQ has run on them since the import. It also stops a broker
// whose store was deleted from importing again, which would bring back consumed messages.
package importer
