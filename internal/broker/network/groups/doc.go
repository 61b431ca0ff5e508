// Package groups keeps the message groups of a queue in order across a network, and gives each to
// one consumer. Package dest calls a [Table] when messages and subscribers come and go, and each
// queue with groups asks its queue.Order during dispatch. The package only ever makes a message
// wait. Bridges move it as they move any other, so nothing here can lose or duplicate one.
//
// Terms:
//
//	order time  a message's position among those of its group, from a logical clock
//	band        the messages of one priority
//	place       a message's group, order time and sequence in this broker's queue
//	census      the query of one broker (the asker) about some groups, and the others' reports
//	sighting    what a report says of one group: whether it is consumed there, its oldest messages
//	owner       the broker whose consumer has a group; a group without one is free
//	lease       reserves groups for a broker that cannot be asked
//	send grant  lets a broker confirm the sends to a group without a census
//
// # Order times and censuses
//
// A message gets its order time from its first broker's logical clock (clock.go), and keeps it, in
// Message.Arrival and queue.Place.OrderTime. Within each band, a group is ordered by these times.
//
// A broker has a part in a queue while it has a consumer, a message or a recent sender there
// (parties.go). In a census, a broker asks the others that have a part about some groups: does one
// of your consumers have it, and which is your oldest message of it? The query also advances their
// clocks. Three rules follow:
//
//  1. With roamingClients, a send is confirmed after a census (senders.go). A send that begins
//     later thus gets a later order time, on any broker. A broker whose senders stay there holds a
//     send grant instead, which the others recall before they accept a message (grants.go).
//  2. A consumer gets a message after a census that has found no earlier one elsewhere. A group
//     whose messages all come by one path needs no more of them, because rule 1 announces others,
//     or a send grant for them.
//  3. A free group is dispatched like any message, but only by the broker that has its oldest
//     message. All others send theirs after it. As in the mutual exclusion of Ricart and Agrawala,
//     the order times decide, so there is no claim, vote or hand-over.
//
// The owner's queue alone cannot define the order: a group has no owner while its consumer is being
// replaced, and its backlog may be too large to move before the next send.
//
// # Why a message waits
//
// order.waitOf in wait.go gives one of these causes, and explain.go puts it into words:
//
//	forCensus   The other brokers have not answered yet. That takes one round trip.
//	forStore    An unread part of this queue may have an earlier message.
//	forEarlier  An earlier message is on another broker, on a link, or further back in this queue.
//	forRoute    A route to the group's consumer has just ended, or is about to appear.
//	forOwner    The group belongs to another consumer.
//	forLease    The group may belong to an absent broker.
//	forPause    An earlier message is in a paused queue.
//	forStop     An earlier message is on a broker that was stopped.
//
// For the first four, the subscriber takes no later message meanwhile. A message waits only for
// earlier ones, so brokers cannot wait for each other in a circle. An idle subscriber gives up on a
// message that has not moved for maxOrderWait, unless only a slow link holds that message up.
//
// # Modes
//
// A queue with a group lease has owners, and follows rules 2 and 3. With roamingClients and an
// exclusive consumer, all its messages are one group.
//
// A queue has a lease even without a setting, if the broker has a peer (default_owners.go).
// That default costs less: its censuses spare some brokers (sparing.go), consumers advertise no
// groups, a failed link holds up only the groups behind it, and outsiders get their share.
//
// Without a lease, each broker chooses the consumer for its own producers' messages, as in
// ActiveMQ. Rule 2 then orders the messages from one broker. It applies only from a change of the
// consumers until the messages that were forwarded before are gone; see order.isCalm.
//
// # Files
//
//	order.go        the type order, which is the state of one queue and its groups
//	index.go        its messages, by group and time; search.go finds the oldest that matters
//	blocks.go       the rest of a deep backlog, in blocks (ranges) that are indexed when needed
//	spans.go        what is stored about those blocks
//	subscribers.go  its consumers, and its routes (bridges' subscriptions); lease.go has absent ones
//	selectors.go    routes whose selectors are outdated
//	owner.go        who has a group, and who gets the next
//	census.go       when to ask, and what to keep; report.go answers, and flood.go carries both
//	markers.go      markers, which announce a census, so that it misses no message that is moving
//	excess.go       lets an awaited message into a full queue
//	stop.go         the groups that stay on a stopped broker
package groups
