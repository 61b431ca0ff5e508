// Package indoubt tracks the queue messages that were forwarded to a peer and have no answer. Its
// Table owns the queues' forwarding marks, and the stored timeouts and runs of peers. A bridge
// calls List and Resolve when its link starts. Without a link, the Table asks the peer through
// other brokers (detour.go).
//
// Before a stored message goes to a Hopwire peer, the queue's mark for that peer is durably raised
// above it. After a crash, every remaining message below the mark is in doubt, as is every
// unconfirmed forward after a link breaks. Nobody receives such a message until the peer has said
// whether it has it.
package indoubt
