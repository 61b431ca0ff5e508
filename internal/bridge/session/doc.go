// Package session is the state machine of one bridge link. It learns the peer's demand from
// advisories, subscribes for it on the local broker, forwards messages and settles them.
//
// A [Session] owns the state of one link. A [Group] owns the state that the sessions of one broker
// share, which is mainly the choice of routes. Package bridge creates both, passes the peer's
// commands to [Session.Receive], and implements [Outages] and [Orphans]. All calls happen on the
// broker's loop.
//
// # Phases
//
//  1. [AwaitingInfo]: an outbound session waits for the peer's BrokerInfo. It then logs in and
//     opens its advisory consumer, with the same sequence of commands as ActiveMQ (session.go).
//  2. [Resolving]: it queries the peer about messages that earlier links left in doubt
//     (indoubt.go). Demand is recorded meanwhile, but nothing is forwarded.
//  3. [Running]: each demand gets a network subscription (subscription.go). The broker asks the
//     subscription to decide on each message (filter.go) and delivers those that may cross. The
//     peer's responses settle them, in one batch per loop iteration (forward.go). On a busy link,
//     the subscriptions take turns (turns.go), and a large message crosses in pieces (pieces.go).
//  4. [Ended].
//
// # Why no message is lost or duplicated between Hopwire brokers
//
// The receiver of a forwarded message writes a dedup record in the same batch as the message. Its
// key is made of the message id, the destinations and the generation, which is the number of times
// the receiver appears in the message's broker path. A resend therefore has the key of the first
// arrival, whichever route it takes, while a replayed message has a new key. The exception is a
// multipath duplicate, a message that travels on two paths at once. A broker drops an arrival only
// for an earlier one with the same path hash, or for one that has never left it, so that two
// brokers never both drop the message. Queries carry the path hash too.
//
// The sender stores, ahead of time, a high-water mark of the messages forwarded to each peer. A
// message that was in flight when the link or the process ended is in doubt: no other consumer
// receives it until the peer has answered a query (network.Control). The peer answers only from
// dedup records that are on disk, and sends "later" while those wait for disk space.
//
// Settlements name the local queue entry (destination and sequence) and never the message id, so a
// late response cannot delete a message that has since been replayed to this broker.
//
// Dedup records are removed with their destination. The broker therefore keeps an unused
// destination while a peer may still query it. A peer does not report which messages it has durably
// settled, because that would cost a second disk wait per message. Instead, dedup records are
// pruned by count and by the peer's age.
//
// Brokers never wait for each other's memory indefinitely. A forwarded message that is blocked by
// flow control on a peer whose consumers have left is reclaimed with the same query (reclaim.go).
// So is a blocked message for which another consumer has room (congestion.go).
//
// A message to a virtual destination lists the queues and topics that it has already fed
// (network.FedQueue). Each link keeps the entries whose copies can follow, and the peer does not
// feed those again (virtual.go).
//
// Under a TTL, the subscriptions advertise their paths, so that the best ones are used (paths.go).
// A detour costs a message no hops, as far as the broker knows the network's connectors (ttl.go).
// A queue's message that no local consumer wants may go to any peer that its origin reaches.
// A stored copy must not depend on the connectors, which a restart forgets. So a topic's dedup
// record also holds the number of hops that the message took. If it arrives again over fewer
// hops, that copy follows the first through the network durables as a shortcut (network.Shortcut).
// It goes to no subscriber, except that it replaces the first copy where that ran out of hops.
//
// ActiveMQ cannot be queried. Unconfirmed messages are resent to it at once, and its own audit
// detects the duplicates. A replay to ActiveMQ waits until that broker has processed the
// acknowledgement of the first crossing (filter.go).
//
// # Routing
//
// Between Hopwire brokers whose connectors set no TTL, demand is a path vector
// (docs/networks/routing.md). This needs no protocol of its own. A network subscription is
// advertised like any consumer, with its broker path: the first element is the origin, and the
// length is the distance. Advisory properties add the selectors, the number of consumers and the
// mark that it is a route (network.RemoteDemand). Destination lists, permissions, windows, dedup
// records and the in-doubt protocol thus work hop by hop, as without routing. ActiveMQ never marks
// a route, and is sent TTLs of 1.
//
// There is one route per destination and origin (route.go). A session merges all advisories
// about one origin into one demand. Among the demands of all sessions, only those with the best
// rank (distance, then the peer's id) are subscribed, and only those are advertised further. The
// number of subscriptions grows with the origins, not with the paths.
//
// Routes neither loop nor hunt. A path that contains this broker is refused. The end of a route is
// advertised at once, and no worse route is taken during a hold-down of 250 ms or two round trips
// of the slowest link, in which the routes that depended on it end too. There are no sequence
// numbers: a link delivers in order, its advisories end with it, and an origin that crashes could
// not number its own end. If a link stalls for longer, a stale route may be taken, which costs a
// detour but no message. A mesh does not depend on the hold-down: its brokers advertise no route to
// a peer that is directly linked with the next hop (package advisory, mesh.go).
//
// A message names its target brokers in its cluster field (network.Targets), except on the last
// hop, so a single hop looks the same on the wire as without routing.
//
// A queue message has one target. Other routes refuse it while one leads there, so its distance
// falls with each hop. When routes change it may have to go back. That is a replay, with a new
// generation.
//
// A topic message has all origins as targets, and each broker divides them among its links
// (route_topic.go). Each target is in exactly one copy, even while brokers disagree about routes.
// All brokers rank alike, so the paths from one broker form a tree. Relaying is separate from
// publishing and has its own dedup records, so copies that meet during a change of routes each
// continue to their targets.
//
// Durable subscribers have durable routes (durable_route.go): one stored path per topic and origin,
// in the metadata and the advisory of one network durable. A target goes to the network durable of
// its live route, or else of its durable route, and is stored with the message. A network durable
// without a link hands its messages over to those of routes that open, each in one write group.
// Each broker that a stored message passes adds the targets that its origin did not know (package
// topicroutes, late.go).
//
// A hub advertises less to its spokes (package advisory). Its summary of many routes leads to a
// pseudo broker, network.Beyond, which a spoke treats like any origin. The hub replaces that target
// by real ones.
//
// The broker that owns a message group is computed, not negotiated. Among the brokers with a
// consumer, it is one that already holds the group's bucket, or else the first by rendezvous
// hashing (network.Bucket). Held buckets are advertised with the routes and outlive them by the
// lease.
//
// Temporary destinations are not flooded. Beyond the neighbours, a remote temp destination is
// created by the route to its consumer. It ends when the next broker on that route says so, or one
// to two minutes after the last route has ended.
//
// The tests in test/routing exercise all this on seeded lines, rings, stars, grids and meshes, with
// crashes and link cuts.
//
// # Durable subscriptions
//
// A network durable subscription ("network durable") is a durable subscription whose consumer is a
// bridge. The session decides when one begins and ends (durable.go, durable_sync.go). Its stored
// metadata names the peer and the path, so the broker knows which messages to keep while there is
// no link. Its messages are never in doubt, because no other consumer can receive them: they are
// simply resent, and the peer drops duplicates.
//
// # Balancing
//
// While consumers on several brokers compete for a queue, the local broker limits what each
// subscription takes (package peering). A session only advertises the prefetch of the remote
// consumers, and carries the queries about their capacity (balance.go). Their answers also let the
// broker replay a message for which the filter would need a policy.
//
// # Limits
//
// The order of one producer's messages to one destination is preserved. There is no option that
// preserves order across destinations (ActiveMQ's strictOrder): each queue dispatches on its own,
// and waiting for an older message that another queue cannot hand out would block for ever.
//
// The targets and the path of a message are lists that are scanned for each subscription and each
// durable route. The product is small in real networks, but only the frame size limits the lists
// that a faulty peer can send.
package session
