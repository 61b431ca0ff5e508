// Package pairings plays the network scripts of two brokers (package network) over TCP, with
// Hopwire and the real ActiveMQ on either side. The simulation plays each script beside it and says
// what the answers should be. Two Hopwire brokers must give those; a mixed pair must be no further
// from them than two real brokers are. `make pairings` runs it; it takes minutes of real time.
//
// Compared are numbers that do not depend on who is quicker: what the consumers of a queue got
// together and each of a topic, how much of that twice, the sizes of queues, and how many proxies
// and temporary destinations there are. A crash is a clean stop here, since the brokers share
// processes; package interop kills them.
package pairings
