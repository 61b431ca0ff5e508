// Package network defines the types that a broker and its bridges share, so that neither imports
// the other, and encodes the data that Hopwire brokers exchange in addition to OpenWire. It has no
// state. Package bridge/session explains how the parts work together.
//
// Terms:
//
//	demand           the consumers on other brokers, as advisories announce them
//	route            a subscription that leads to one broker's consumers, at any distance
//	target           the broker that a routed message is addressed to
//	network durable  a bridge's durable subscription, which keeps topic messages for its peer
//	in doubt         said of a forwarded message that the peer may or may not have
//	level            the version of Hopwire's additions to OpenWire that a link uses
//	hub, spoke       a broker with many peers; a broker whose only peer is a hub
//	loan             a shared subscription's message, sent to a member on another broker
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
