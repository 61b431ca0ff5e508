// Package pairings plays the network scripts of two and of three brokers (package network) over
// TCP, with the real ActiveMQ at each place. The simulation plays each script beside it and says
// what the answers should be. Hopwire brokers alone must give those; a mixture must be no further
// from them than real brokers alone are. `make pairings` runs it; it takes minutes.
//
// Compared are numbers that do not depend on who is quicker: what the consumers of a queue got
// together and each of a topic, how much of that twice, the sizes of queues, and how many proxies
// and temporary destinations there are. A crash is a clean stop here, since the brokers share
// processes; package interop kills them.
package pairings
