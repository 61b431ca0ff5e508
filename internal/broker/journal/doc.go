// Package journal collects the core's changes into batches for the store and calls back when they
// are durable. It owns the pending batch, the stored header of each destination (State), and the
// numbers of destinations in the store.
//
// # Batches
//
// One batch is in flight at a time, and later changes collect in the next one. This gives group
// commit for free. It also lets an acknowledgement cancel the write of a message that has not been
// handed to the store yet. A batch has no size limit of its own. Instead, package ingress blocks
// sends while more than 64 MiB are waiting for the disk (Journal.Backlogged).
//
// A small batch that nobody waits for lingers, so that it can share a later sync. See linger.go. So
// does a large message while its consumer is faster than the disk. See linger_consumer.go.
//
// # Write groups
//
// A Group is a list of changes that must be atomic: a send with its duplicate-detection record, a
// transaction, or a dead letter with the deletion of its original. Callers bracket such changes
// with
//
//	defer j.End(j.Begin())
//
// # Redelivery marks
//
// A queue's header and a record say which of its messages a client may have received, so that these
// and no others are marked as redelivered after a crash. See delivered.go.
//
// # A full store
//
// The store refuses a batch that does not fit. The groups in it that add messages are then held and
// retried together, while all other changes go on, because acknowledgements are what frees space.
// See retry.go.
//
// # Waiting
//
//	WhenDurable      the caller's own write group and all headers; does not wait for held groups
//	WhenDurableOf    also the held groups of some destinations; for confirming a duplicate
//	WhenAllDurable   everything, including held groups
//	WhenHandedOver   the next batch has gone to the store, so that a read sees it
package journal
