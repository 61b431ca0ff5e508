// Package mesh tests how brokers and clients find each other: discovery, cluster updates and the
// control of connectors. It runs Hopwire brokers in the test process, configured by activemq.xml,
// and connects to them over real sockets with the Go client. Package interop tests the same against
// real ActiveMQ.
package mesh
