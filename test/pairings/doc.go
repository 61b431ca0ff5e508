// Package pairings plays the two- and three-broker scripts of test/network over TCP, with a real
// ActiveMQ broker in each position. The simulation plays each script alongside and supplies the
// expected results. Hopwire brokers alone must match them exactly. A mixed network may deviate no
// more than ActiveMQ brokers alone do. `make pairings` runs the tests, which take minutes.
//
// Only numbers that do not depend on timing are compared: how many messages the consumers of a
// queue received together and each consumer of a topic, how many of those were duplicates, the
// sizes of queues, and the numbers of network durables and temporary destinations. A crash is
// played as a clean stop, because the brokers share processes; package interop tests real kills.
package pairings
