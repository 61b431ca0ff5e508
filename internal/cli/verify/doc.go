// Package verify is hopwire verify: it runs typical applications against brokers, and compares what
// the brokers have confirmed with what has arrived. It is an ordinary OpenWire client, so it works
// with ActiveMQ too, and it causes no fault itself.
//
// Start connects the applications, and leaves out those that a probe shows not to work. They then
// run until Finish, which waits for the last messages, deletes the destinations and returns a
// Report.
//
// An application has roles, such as a producer and two consumers. A role runs as one instance after
// another, each with a failover: connection of its own. Package ledger records the facts, and
// causes.go decides which of them break a promise of docs/about/guarantees.md.
package verify
