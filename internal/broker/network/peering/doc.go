// Package peering is the core's side of a network of brokers. Package bridge talks to the peers and
// decides what to subscribe to. This package connects those subscriptions to queues and topics, and
// keeps the state that must be stored with the messages. Peering implements bridge.Local.
//
// Terms:
//
//	route          a bridge's subscription that leads to the consumers on one broker
//	summary route  a hub's route that stands for the consumers on all its other spokes
//	pool           a queue's routes to one broker, which share their credit
//	credit         how many messages a paced pool may forward until its next capacity report
//	idle report    a broker's report of its idle consumers, which lets forwarded messages move on
//	return rule    whether a message may go back to a broker that it has visited
//	slow start     the time in which a new consumer is suspected of closing after one message
//	claimed        said of an entry that is reserved for a bridge until it is on disk
//
//	subscription*.go  a bridge's subscription: what it takes, its window, settling forwards
//	decide.go         whether a queue's message leaves on a subscription
//	follow.go         whether such a message could have reached a peer from its origin
//	returns.go        what keeps such a message from going to and fro
//	balance.go        the credit of bridges whose consumers compete with others for a queue
//	capacity.go       the queries and reports from which that credit follows
//	congestion.go     leaving messages to other consumers while a peer is blocked
//	fetch.go          a message for a consumer that would otherwise hear that its queue is empty
//	share.go          passing forwarded messages on, or back, to consumers that are free
//	share_summary.go  a hub's search for free consumers on its spokes
//	inbound*.go       a peer's bridge that has connected to this broker
//	durable*.go       network durable subscriptions, and the handover of clients' ones
//	route_groups.go   the subscriptions that lead to the owners of message groups
//	temp_barrier.go   requests that wait until ActiveMQ knows their reply consumer
//	parts.go          the calls that are passed on to the packages below
//	stop.go           what a clean stop waits for
//
// Those packages are groups, indoubt, inquiry, topicroutes, temps, virtualqueues and drains.
// Duplicates from peers are detected in package ingress.
//
// Each queue serves its subscriptions independently, so there is no option to keep the arrival
// order across all destinations of a connector. Waiting for an older message of another queue,
// which that queue may be unable to dispatch, would leave messages stuck. The order of one
// producer's messages to one destination is kept.
//
// # What holds a queue's message back
//
//	what                    reason code                       file
//	the link and its window LINK_FULL, REMOTE_WINDOW_FULL     subscription_queue.go
//	credit                  REMOTE_BUSY                       balance.go
//	preferLocalConsumers    REMOTE_BUSY                       prefer_local.go
//	a message group         GROUP_ELSEWHERE                   package groups
//	the bridge's filter     EXCLUDED, SELECTOR_NO_MATCH,      session/filter.go
//	                        TTL_MESSAGE, REPLAY_*, RATE_LIMIT
//	a path within the TTL   OTHER_ROUTE                       session/ttl.go
//	its target              OTHER_ROUTE                       decide.go
//	no idle report          REMOTE_BUSY, REMOTE_SILENT        decide.go, share.go
//	congestion              REMOTE_WINDOW_FULL                congestion.go
//
// # Balancing
//
// A queue has a creditPool for each remote broker whose consumers advertise a prefetch. A pool is
// paced while other consumers compete with its own, or while its own are in slow start. A paced
// pool needs credit for each message (balance.go):
//
//	unpaced <--> has credit --half is used--> query scheduled --pause--> query sent
//	                 ^                              ^                       |
//	                 |                              +--little or no credit--+
//	                 +-----------------report, or queryTimeout--------------+
//
// Credit is not enough for a message that a peer has forwarded here, if a local consumer or another
// route wants it. Such a message needs an idle report (share.go):
//
//	no idleState ---a message is refused--> polling --a report with room--> has a report
//	      ^                                  |   ^                              |
//	      +---------no message waits---------+   +----used up, or replaced------+
//
// These invariants hold:
//
//  1. A paced pool without credit and without an idle report takes no message.
//  2. A report replaces the credit, less the messages that its query did not account for. Errors
//     therefore do not accumulate.
//  3. A paced pool without credit repeats its query, so it cannot miss that consumers are free.
//  4. A broker that relays a query subtracts the messages that it still has to send that way.
//  5. An idle report was requested while a message waited for it, and lasts until the next. A
//     message that a local consumer wants goes back to a broker that it has visited only on such a
//     report.
//  6. Credit and idle reports decide only where a message waits. They never remove a message.
package peering
