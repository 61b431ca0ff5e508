// Package mesh tests how brokers and clients find each other: Hopwire brokers in the test's own
// process, from activemq.xml and over real sockets, with the Go client. Discovery, cluster updates
// and the control of connectors are here; package interop has the same with real ActiveMQ.
package mesh
