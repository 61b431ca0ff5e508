// Package relay tests replicated groups whose slaves pass clients on to the master (relayClients),
// with real processes. Suites that need other tools have further cases: protocols has each protocol
// and WebSocket, interop the JMS scenarios and Joram, upgrade an older master, and docs HAProxy and
// DNS.
package relay
