// Package peer connects the members of a replicated store. [Listen] opens a member's port, and
// returns its replicated.Network.
//
// A member dials each member to which it sends, three times. Bulk packets have their own
// connection, so that they do not delay heartbeats. Probes have their own too, so that a probe
// neither waits behind a backlog nor blocks other packets when the network drops it.
//
// Packets flow only from the side that dialed. Each has its length before it, in 4 bytes,
// big-endian. The dialer keeps an idle connection alive with empty packets and the listener with
// single bytes, so either side notices a black hole. A stream is a further connection, without
// framing.
//
// # The handshake
//
// It follows the TLS handshake, if there is one:
//
//	both      "hopwire-member", the highest version that it knows (1 byte), a nonce (32 bytes)
//	dialer    the kind of connection (1 byte), its own address and the one that it dialed (each
//	          after its length in 1 byte), its proof
//	listener  a verdict (1 byte) and, if it accepts, its proof
//
// Both use the lower version. A proof is an HMAC-SHA256, with the token as its key, of the side
// that makes it, all the above that precedes the dialer's proof, and keying material exported from
// the TLS session. So a proof cannot be replayed, reflected, or relayed to another member or into
// another TLS session. The dialer proves first, so that one without the token gets nothing from
// which to guess it.
//
// Without TLS, nothing protects the packets and streams that follow from being read or changed.
//
// # Commands
//
// A slave passes an operator's request to its master on a further kind of connection. That always
// has TLS inside, with keys that only the holders of the token can derive from the handshake.
// A request may have a password, and may change the broker. A group without a token has no such
// connections.
//
// # Clients
//
// A slave opens one more connection for each client that it relays, which also needs a token. After
// the handshake it no longer counts against the port's limit. If the client has TLS and the members
// have none, it has TLS inside, as a connection for commands does.
package peer
