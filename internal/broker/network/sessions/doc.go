// Package sessions owns the state of a client that outlives its connections, and moves it to the
// broker that the client uses next.
//
// Terms:
//
//	claim, echo    a request to all brokers for a client's session; the news that all have answered
//	connect time   orders the connections of one client id, on all brokers
//	successor      the session on the client's later broker; the earlier session has then "left"
//	session state  the subscriptions, history and sources that a session sends its successor
//	source, pull   a place where messages wait for a session; the successor's request for them
//	history        what the client has acknowledged and unsubscribed
//	listing        a broker's record of a durable subscription on a neighbour
//	namesake       a subscription on another broker that may be the same client's, without proof
//	kept messages  those that wait in a network durable subscription for an absent neighbour
//
// The session of an MQTT client is a [Device]. It has the client's subscriptions, the packet ids of
// unfinished deliveries in both directions, and a will message that is not due yet. Its messages
// are in ordinary durable subscriptions or queues, which [Devices] deletes when the session ends.
// The package also maps MQTT's names to ActiveMQ's. Package front/mqtt implements the protocol.
//
// A durable subscription of another protocol is a session with one subscription. These sessions
// have a table of their own, [Subscribers]. By default they move only with proof
// (subscriber_proof.go), and are otherwise copied (subscriber_namesake.go). For both kinds,
// identity.go decides whether the sessions on two brokers belong to one client.
//
// Both kinds of session move in the same way, so they share most of their code:
//
//	shared               MQTT                  other protocols
//	table                Devices               Subscribers        receive claims and messages
//	session              Device                subscriber         implement client (client.go)
//	  history              PacketIDs, will       historyGap
//	  arrival, departure
//
// # Life cycle
//
//  1. [Devices.Claim] asks the other brokers for the session of a connection that has logged in.
//     [Devices.Open] then gives the connection its [Device], an old or a new one.
//  2. The front reports subscriptions and packet ids to the Device.
//  3. When the connection closes, Devices starts the timers for the will and the expiry.
//
// # Moving between brokers
//
// The session belongs to the connection with the highest connect time (claim.go). A broker that
// hears a higher claim (package roaming) closes its connection and sends its session state. Its
// session has then left (departure.go): it still gets what is published, and keeps it until the
// successor has stored it. The successor merges the states (takeover.go), and answers each with a
// pull (arrival.go). Every claim, even one that is repeated when a link opens, starts this exchange
// again, so no session message needs to be resent. An MQTT session's first move is in preview.go.
//
// For the order, a session has a list of sources. Its own durable subscription is frozen (it gets
// no published messages), and takes the sources' messages one source after another. Meanwhile a
// live part gets what is published; it is the last source. A part is any further durable
// subscription of the same filter (parts.go). A session that leaves before it has finished names
// its frozen subscription as a source, followed by its remaining sources. The first live source has
// all later messages, because the publishers' brokers have never ceased to know it. It is read
// until they know the successor too.
//
// Sources may hold the same messages. A successor drops those that it has had, and those that the
// client has acknowledged on any broker (history.go). If the history on some broker is out of
// reach, the session has a gap, and messages in the gap get the redelivered flag
// (subscriber_history.go).
//
// These are the phases of a session on one broker. A new connect leads from any of them to
// "claiming". The expiry, or a clean start on another broker, ends the session early.
//
//	claiming ---a later state than its own---------> arriving
//	   |                                              |    |
//	   | no such state                                |    |
//	   v                                              |    |
//	here, connected or not <---the sources are done---'    |
//	   |                                                   |
//	   | a higher claim                                    |
//	   v                                                   |
//	left <--------------------a higher claim---------------'
//	   |  ^
//	   |  | a handover fails, or the successor does not answer
//	   v  |
//	forwarding, after a pull ---two complete echoes, and empty--------> ended
//
// A move from broker a to broker b is this exchange:
//
//	b -> all  claim       a closes the connection, and stores that the session has left
//	a -> b    state       b opens the session, and stores it with its sources
//	b -> a    pull(Only)  a hands that source over, and reports its progress until it is done
//	b -> a    pull(All)   after the last source; a forwards whatever still reaches it
//
// # Invariants
//
//  1. A connect gets a higher connect time than each earlier connection that its echo has shown,
//     whatever the clocks say. Only the loser of two simultaneous connects keeps a lower one.
//  2. A session leaves only for a higher connect time. Its connection then closes without its will.
//  3. A session that has left keeps each message until the successor has stored it. Unless it ends
//     early, it ends only when it is empty and two echoes in a row were complete.
//  4. A successor sends its first pull only after it has stored the session.
//  5. The client gets the sources in their order. Only a source that cannot be reached, or that
//     makes no progress on a free route, is overtaken. Its messages follow later.
//  6. What the client has acknowledged or unsubscribed travels with the session state, so an older
//     copy of the session brings neither back.
//  7. An expired message becomes one dead letter at most, and none if the client has had it. The
//     sources pass it on, and the successor decides (freeze in parts.go).
//
// # Outages
//
// Timers start queries and retries, and may cost the order. These rules need no timer:
//
//   - Two connections are different devices only if the older one answers a probe (twins.go).
//     Their sessions then stay, and copy each other's backlogs (device_namesake.go).
//   - While another broker may have an older copy of a session, the session is "unsettled": it
//     stores all that its client acknowledges and unsubscribes (history.go).
//   - A session that has left ends only if its successor answers, and no broker has messages on
//     their way to it (objection.go).
//   - Each broker has a directory of listings for its neighbours' sessions (directory.go). A
//     device whose broker has died therefore gets what waits for it on the next one
//     (device_backlog.go).
//
// With roamingClients, the directory also makes a session independent of its broker. A neighbour
// hands kept messages over from a stand-in, which is a session that it creates for this purpose.
// The MQTT sessions of a retired neighbour are adopted even without that setting.
//
//	kept.go               each neighbour of an absent broker is a source, wherever the subscriber is
//	kept_spare.go         a neighbour stops keeping messages when all subscribers have moved
//	retire.go             others adopt the subscriptions of a broker that leaves, or loses its disk
//	directory_restore.go  and those that a broker has forgotten, because it is restored
//	kept_device.go        what all this needs for a Device
//	kept_subscriber.go    and for a subscriber
//
// # Records
//
// A session that outlives its connection is stored as these records. N is a random number, so that
// records left over from an ended session are not mistaken for those of a new session of the same
// client. Values are JSON.
//
//	mqtt/N           client id, user, expiry interval, time of the disconnect, lineage
//	mqtt/N/s/FILTER  a Subscription
//	mqtt/N/i/ID      the user, as plain text, of a PUBLISH of QoS 2 whose PUBREL has not arrived
//	mqtt/N/o/ID      a Flight of QoS 2
//	mqtt/N/c/I/FILTER  the I-th chunk of the acknowledged messages, as runs of an audit.Digest
//	mqtt/N/u/FILTER  the connect time of the connection that has unsubscribed
//	mqtt-peer/HASH  a directoryRecord, which belongs to no session of this broker
//
// The records of Subscribers begin with jms1/ and jms1-peer/.
//
// Packet ids of QoS 1 are kept only in memory. The wills of all sessions have records of their own
// (will_stored.go).
package sessions
