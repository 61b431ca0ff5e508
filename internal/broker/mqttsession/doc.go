// Package mqttsession owns the state of an MQTT client that outlives its connections: its
// subscriptions, the packet ids of unfinished deliveries in both directions, and a will message
// that is not due yet. It also maps MQTT's names to ActiveMQ's. Package front/mqtt implements the
// protocol, and is the only user of this package.
//
// The messages of a session are in ordinary durable subscriptions or queues. A [Table] deletes
// these when the session ends.
//
// # Life cycle
//
//  1. [Table.Open] gives a connection that has logged in its [Session], an old or a new one.
//  2. The front reports subscriptions and packet ids to the Session.
//  3. When the connection closes, the Table starts the timers for the will and the expiry.
//
// # Records
//
// A session that outlives its connection is stored as these records. N is a random number, so that
// records left over from an ended session are not mistaken for those of a new session of the same
// client. Values are JSON.
//
//	mqtt/N           client id, user, expiry interval, time of the disconnect
//	mqtt/N/s/FILTER  a Subscription
//	mqtt/N/i/ID      the user, as plain text, of a PUBLISH of QoS 2 whose PUBREL has not arrived
//	mqtt/N/o/ID      a Flight of QoS 2
//
// Packet ids of QoS 1 and wills are kept only in memory.
package mqttsession
