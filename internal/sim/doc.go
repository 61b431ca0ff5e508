// Package sim runs networks of brokers in a simulated world. All brokers, bridges, disks and
// clients share one virtual clock and one goroutine, and all randomness comes from one seed, so
// every run can be repeated exactly.
//
// The code under test is real: broker.Broker, bridge.Manager and the in-memory store with its crash
// model. The simulation supplies time, the order of events, the connections (latency, cuts,
// congestion), the disks (delay, lost unsynced batches, lack of space) and the applications.
//
// A [World] owns everything. A [Node] is a broker and a [Client] an application. The [Ledger]
// records what happened to each message, independently of the brokers. Tests drive a world
// directly, or through the subpackages: script plays the network scripts of test/network, generate
// writes random scripts and shrinks failing ones, and check verifies the delivery guarantees.
// Package compare plays programs of clients on one broker and on a network, and compares the two.
// Package group simulates the members of a replicated store, alone or as the store of a Node.
package sim
