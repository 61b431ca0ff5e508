// Package peers is a broker's directory of other brokers: which links are up, what the peers are
// called, and whether a peer that has no link still counts.
//
// # The state of a peer
//
// Each Hopwire broker that has had a link has a row in one table (state.go).
// Whatever waits for a peer asks [Directory.State], and listens to [Directory.Retired].
//
//	         its last link ends          an operator, its hand-over,
//	linked ----------------------> away -----------------------------> retired
//	   ^                            |     its successor, or 30 days       |
//	   '--------a link opens--------'-------------------------------------'
//
// The word of an operator or of a hand-over spreads to all brokers (retire.go). Each broker decides
// for itself that a peer is replaced or has been away for too long, because it may be the only one
// that has lost its link.
//
// # Last-seen days
//
// The directory also stores on which day each peer last exchanged messages with this broker. That
// bounds how long duplicate-detection records and forwarding marks are kept, also for an ActiveMQ
// broker, which has a new id after every restart.
package peers
