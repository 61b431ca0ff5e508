// Package clientrelay lets every member of a replicated store take clients (relayClients). A
// [Slave] opens the member's transport connectors, and passes each client's bytes to the [Master],
// which treats the client as one of its own. Each run of a member has both, and both follow the
// member's view of its group.
//
// The slave ends TLS, because the client expects the certificate of the host that it has dialed. It
// parses no protocol above that.
//
// # The connection
//
// Each client has a connection of its own to the master's member port, so TCP does the flow
// control, and a slow client holds up nobody else. After the handshake of package peer:
//
//	slave   the length of an introduction (4 bytes, big-endian), and the introduction in JSON
//	master  a verdict (1 byte)
//	both    the client's bytes, if the verdict admits it
//
// The slave reads nothing from the client before the verdict. Until then it can still offer the
// client to the next master, which may be its own broker.
//
// # Questions
//
// Before the master replaces a silent client, it asks the slave whether the client's socket has
// unread input or has been closed. It opens the same kind of connection in the other direction, and
// sends an introduction that is marked as a question. The verdict is the answer.
//
// # The ports
//
// A slave's ports are open only while it can serve clients, because a refused connection is the
// one signal that every client and balancer understands. They open when there is a master that
// takes relayed clients, and stay open through an election.
package clientrelay
