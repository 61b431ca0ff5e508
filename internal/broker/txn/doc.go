// Package txn owns local transactions and XA branches.
//
// A Manager belongs to one broker and a Set to one connection. A transaction collects sends, which
// package ingress has admitted, and consumers with acknowledgements. Its commit is one write group,
// and takes effect when that is durable. A commit is also one event on the loop, at about 1.5 µs
// per send. Slicing it would need a batch that stays open across loop iterations.
//
// # XA
//
// A branch belongs to the broker, and several connections may take part in it. A prepare stores the
// branch's messages in a destination without a name, whose header lists what the branch has
// acknowledged. The commit reads the messages back, delivers them, deletes the acknowledged ones
// and drops that destination, again in one write group. After a restart the queues withhold the
// acknowledged messages from dispatch, expiry, browsers and bridges until the outcome is durable. A
// commit waits if the store is full. A prepare is rolled back instead.
//
// # Large transactions
//
// Messages beyond 8 MiB are spilled to the store in chunks before the commit (large.go), and
// sooner if many transactions fill the memory. On a nearly full disk commits are written one at a
// time, and every send checks that its commit will fit (space.go).
package txn
