// Package dest owns a broker's destinations: queues, topics and durable subscriptions, the messages
// in them, and the memory that those use.
//
// A Registry finds, creates and removes destinations. Registry.Resolve maps a message to the
// destinations that get a copy, applying composites and virtual destinations, and Destination.Put
// adds one copy. Package queue decides which subscriber gets which entry of a queue. A topic has no
// queue: it offers each message to its subscribers, and a slow subscriber keeps a Backlog.
//
// A durable subscription is a queue that cannot be found by name (Durable). It therefore has the
// same prefetch, expiry, dead letter and explain behaviour as any queue.
//
// With keepConsumed, a queue has an Archive: another hidden queue, with copies of the messages that
// its clients have consumed.
//
// When memory is short, durable messages are evicted and later paged back in from the store, and
// non-persistent messages are spilled to the TempStore. A Quota limits what destinations keep in
// the store.
//
// The packages above reach this one by direct calls. It reaches them only through Hooks, which the
// broker fills in once, through the Consumer and Bridge interfaces, and through Events and
// handlers, which plugins can also use.
//
// Most long operations work in slices and yield the loop in between. These do not: publishing one
// message to all subscribers of a topic, and offering one queue entry to all subscribers.
package dest
