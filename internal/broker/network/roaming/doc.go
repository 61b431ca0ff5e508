// Package roaming lets the brokers of a network find the state of a client that has moved. Packages
// sessions and clientids decide what its claims and session messages mean.
//
// Terms:
//
//	claim            a broker's statement that it has, wants or has given up a client's session
//	connect time     orders the connections of one client id; the latest gets the session
//	session message  a command about a session, for one other broker
//	broadcast        a command for all brokers, which follows the advisories on each link
//	flood            to send a claim or a broadcast on from neighbour to neighbour
//	echo             the confirmation that all brokers have handled a flooded command
//	listed           said of a broker that gets only the claims for its own client ids
//	reach            the most hops that a command may make on a path with a given link
//
// A broker has a [Network] for each [Scope]: one for MQTT sessions (docs/networks/devices.md), and
// one for the client ids and durable subscriptions of other protocols (docs/networks/roaming.md).
// A third has no claims, and serves the brokers without roamingClients (demand.go).
//
// # Claims
//
// A [Claim] is flooded, and records its path, along which the answers return. The claim of a
// CONNECT is echoed: each broker confirms it once its neighbours have, so the origin knows when all
// answers have arrived.
//
// A flood leaves out the brokers that are directly linked with its sender, and goes around a link
// that fails meanwhile (flood.go).
//
// Flooding would cost a hub one command for each connect and spoke. So a broker is listed with its
// only neighbour, or with a hub (neighbours.go). It then sends all its claims there, and gets only
// those for client ids that it has claimed itself. Listed brokers carry nothing from one hub to
// another.
//
// No claim is stored. When a link opens, the sessions behind it are claimed again, and that settles
// what has happened on both sides of a partition.
//
// A broker's role on a link says which claims it asks for. A hub stays one until it stops.
//
//	                  <---it has one peer, or this peer is a hub and none relays---
//	opened --> listed -------------------------otherwise--------------------------> relay
//	              |                                                                   |
//	              '-------> hub <--------it has over network.HubLinks peers-----------'
//
// # Broadcasts
//
// With roamingClients, the same flood carries broadcasts to all brokers (broadcast.go). Their echo
// says that a new subscription is known everywhere, or that a request to the scheduler is executed.
// A removal of jobs is stored for the peers that are away (missed.go). A fetch asks for a message
// for a consumer that polls (fetch.go).
//
// # The start
//
// [Network.AwaitedPeer] says whether a broker that has just started can route a topic's messages
// yet (start.go).
//
// # Invariants
//
//  1. No command crosses a broker twice, or goes further than the reach of a link on its path.
//  2. A broker hands a flooded claim to its sessions once, by however many paths it arrives.
//  3. A broker confirms a claim only after its own answer, and after the confirmations of the
//     neighbours that it has passed the claim to.
//  4. An echo waits by the rule of channels.Link.Await. It is incomplete if a confirmation is
//     missing or incomplete, or if a broker objects.
//  5. A will is not taken from a peer once a later connection of its device is known (will.go).
//
// # Limits
//
// The Scope says which links take part. A command goes no further than the lowest TTL on its way.
// It collects what the users of those links may read ([Route.MayRead]), so that a broker in the
// middle does not lend its permissions to a peer.
package roaming
