// Package queue is the dispatch state machine of one queue or durable subscription. It owns the
// queue's entries and decides which entry is offered to which subscription, and when a refused
// entry is offered again.
//
// The broker adds entries, attaches subscriptions, and calls Dispatch after the queue has called
// Host.Wake. All calls run on the event loop. The package does no I/O: it asks its Host to read
// stored entries.
//
// # Entries
//
// An entry is either pending or held. A held entry has an owner: it is in flight to a consumer,
// belongs to a transaction, is claimed by a bridge, or is in doubt.
//
// Pending entries are in two lists, both ordered by sequence, which is the order of arrival. The
// returned list has the entries that were delivered and came back, and is dispatched first. The
// main list has all others.
//
// # Priorities
//
// A queue with prioritizedMessages has one band for each priority, and each band has its own two
// lists. The band is the top byte of an entry's sequence (see message.Bands), so everything that
// works in sequence order, such as paging and browsing, works in priority order. A cursor is
// offered the entries of a band only when it has seen those of all earlier bands, including the
// paged-out ones.
//
// # Cursors, and why no message gets stuck
//
// Each subscription has a Cursor with a position in each list. The subscription has refused every
// pending entry below that position, and each refusal names its retry trigger: never, a change of
// the consumers, or a time. A trigger rewinds the cursor or puts the entry on its retry list. So
// a refusal is not repeated without a cause, a selector finds its match behind any number of
// other messages, and an acknowledgement causes no rescan.
//
// Invariant: an idle queue has no entry that a subscription would take. Check verifies this, and
// Explain reports the same decisions that Dispatch follows.
//
// # Dispatch passes
//
// A pass moves all ready cursors through one list together, starting at the lowest of their
// positions, and offers each entry to the cursors that have not seen it. Rewinding a cursor
// restarts the pass. A Budget limits the work per loop iteration, but one entry is always offered
// to all subscriptions before the clock is checked.
//
// The cursors take turns, unless the queue has a Chooser. See chooser.go.
//
// # Indexes
//
// A new cursor would have to see the whole backlog. If its selector has conditions on a few fields,
// and the queue is deep, the queue creates an index of each field. The first pass or browser fills
// it, and it then follows the entries that come and go. A pass skips the entries that the indexes
// rule out for all its cursors, without reading them from the store. The subscribers still decide
// about every other entry, so an index can be dropped at any time. See index.go and search.go.
//
// Without an index, a pass that meets many refusals in a row scans the following entries in a
// short loop, which asks only the selectors. See scan.go.
//
// # Covers
//
// A stored entry goes to a client only if the store shows that it may have (Host.Deliverable). The
// Host keeps a Cover for that, which the queue widens and narrows for it. See cover.go.
//
// # Paging
//
// A pending entry that has a record in the store or the temp store can be evicted from memory. The
// queue keeps the sequences of such entries as paged-out ranges. Invariant: the sequence of a
// readable entry is in a paged-out range exactly if the entry is stored, pending and not in memory.
//
// A cursor that reaches a paged-out range waits there while the Host reads a page. If the read
// fails it is retried every second, and the cursor keeps waiting in order to preserve the order of
// messages. Cursors beyond the range continue, and cursors that need different pages take turns.
package queue
