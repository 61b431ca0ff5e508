// Package ingress takes messages into the broker. It owns producers, flow control and duplicate
// detection.
//
// A message from a client (Sender.Send) or from a peer (Ingress.Receive) first passes the
// interceptors, and then these steps, which are listed in send.go:
//
//  1. checkName: the destination is valid. A reply may wait here for its temporary destination.
//  2. authorize: the user may send to it. With roamingClients, checkResend then asks the other
//     brokers about the sends that follow a failover or have an id (dedup_roaming.go), and holds
//     back those to topics while the broker starts (flow_start.go). It also holds back the message
//     of a group while another broker holds the send grant for that group (flow_recall.go).
//  3. loadDedup: waits until the destination's duplicate-detection records are in memory.
//  4. awaitSpace: flow control. Blocks or refuses the send if memory, the store, its disk or the
//     temp store is full (flow.go, flow_blocked.go), or the destination (flow_quota.go).
//  5. checkDuplicate: drops a resend from a client or a peer (dedup_*.go), and a message that an
//     application repeats within the duplicateWindow (dedup_id.go).
//  6. stamp: sets the broker sequence and the arrival time.
//  7. deliver: puts a copy into each destination, or stores a scheduled message (scheduled.go).
//
// Steps 5 to 7 run in one event and one write group, so a message and its duplicate-detection
// record are stored atomically. The sender is confirmed when every stored copy is durable or
// consumed. A send in a transaction stops after step 4, and package txn runs the rest at the
// commit.
//
// # Back-pressure
//
// Blocked sends stay in memory. They are bounded by not reading their connections, and never by a
// refusal, which a client that sends asynchronously would miss (flow_pause.go). A client's share
// shrinks as the sends of all clients grow. A connection that could free space itself, by an
// acknowledgement, a commit or a pull, is read on from a reserve. A client that floods a queue and
// opens the queue's only consumer later on the same connection waits, as it does with ActiveMQ.
//
// A waiting send outlives its connection if its client will not repeat it, and a clean stop stores
// it in spite of the limits (flow_stop.go).
//
// A peer's window counts messages, not bytes. When too many forwards wait, those that the peer
// keeps are refused, and for any other the link is paused.
//
// # Duplicates from peers
//
// The receiver of a forward stores a record under a key made of the message id, the destination,
// the original destination and the number of times that the message has visited this broker. A
// resend has the same key by any route; a replayed message has a new one. The records of all peers
// are loaded together, because a message may come again by another peer or from its producer. They
// are pruned by count, and dropped for a peer that has not been seen for peers.RetentionDays. A
// peer does not report what it has settled durably, because that would cost a second sync for each
// forward. Topics with durable subscriptions keep more records (dedup_detour.go).
package ingress
