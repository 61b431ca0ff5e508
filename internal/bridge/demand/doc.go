// Package demand tracks the remote consumers of one link, and decides which network subscriptions
// they call for.
//
// A [Table] receives the consumers that the peer advertises. It applies the destination lists, the
// consumerTTL and the loop check, and makes each remaining consumer a [Member] of one [Demand] per
// destination. A conduit is a demand with several members.
//
// The table only keeps records. Its user, package session, opens and closes the subscriptions and
// sets each demand's [State]. After a change it looks at the returned demands that have become
// empty, and at [Table.Changed]. The session keeps its own state about a demand in a struct that
// embeds Demand (see [Entry]), so that this package needs no reference back to it.
package demand
