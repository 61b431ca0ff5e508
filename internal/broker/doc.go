// Package broker assembles the core of one broker from the packages below it, and executes the
// commands of its connections. It owns logins and the clean stop, and little else.
//
// The core does no I/O, starts no goroutine and reads no clock. Commands come in as values
// (Connection.Handle), output goes to an Outbox, and changes go to a Storage that answers later.
// Everything runs on one loop, which calls Broker.EndIteration after each iteration.
//
// Each package imports only those further down this list:
//
//	inspect, admin     hopwire status and explain; purge and remove
//	plugin, plugin/... the plugin host and the built-in plugins
//	network/peering    bridges' subscriptions, balancing, message groups
//	network/...        its parts: indoubt, inquiry, topicroutes, temps, virtualqueues, drains
//	network/retained   retained messages in the store and in a network
//	network/sharing    shared subscriptions as one group across brokers
//	advisory           advisory messages
//	txn                local and XA transactions
//	ingress            producers, the steps of a send, flow control, duplicate detection
//	consumer           consumers, browsers, acknowledgements
//	network/sessions   the sessions and wills of MQTT clients; durable subscriptions that move
//	network/clientids  client ids that are unique in a network
//	deadletter         dead letter queues
//	dest               queues, topics, durable subscriptions, virtual destinations, the temp store
//	network/roaming    claims and broadcasts that reach all brokers
//	network/channels   the links that carry them
//	network/peers      the table of other brokers
//	conn               the table of connections
//	journal, access    batches for the store; authorization
//	core, event, lists identity, clocks and counters; log events; slice helpers
//
// Calls upwards go through small interfaces that the lower package declares and New fills in.
// Packages queue, inflight, audit, recovery, virtual, cluster, trace, traffic and usage are
// data structures that the others use.
//
// The tests in this directory drive a whole core through its connections. A file's prefix names the
// package that it mainly tests.
package broker
