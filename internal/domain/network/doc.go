// Package network defines the types that a broker and its bridges share, so that neither imports
// the other, and encodes the data that Hopwire brokers exchange in addition to OpenWire. It has no
// state. Package bridge/session explains how the pieces work together.
//
// Between a broker and its own bridges (subscription.go, indoubt.go, durable.go):
//
//   - A bridge opens a [Subscription]. The broker asks its [Filter] about each message and passes a
//     [Delivery] to its [Sink]. The bridge ends each delivery with a [Settlement].
//   - A delivery that was in flight when its link broke becomes an [InDoubtEntry], until the bridge
//     supplies a [Resolution].
//   - A [NetworkDurable] keeps topic messages for remote durable subscribers between links.
//
// Between Hopwire brokers, all additions use OpenWire fields that ActiveMQ ignores. Their encodings
// are released and must stay compatible; docs/contributing/bridge-protocol.md lists them.
package network
