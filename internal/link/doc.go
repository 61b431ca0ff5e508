// Package link provides the connections of bridges. Dialer connects to peers for a bridge manager,
// and Peers takes over the inbound connections on which a peer asks for a duplex bridge.
//
// A link is a session.Session with the OpenWire codec, used as a bridge.Link. Every phase of a link
// has a timeout, and every failure is reported as one line with the peer's address and the phase.
// All callbacks run on the loop.
package link
