// Package consumer owns clients' consumers and queue browsers: their prefetch windows, their
// acknowledgements, and the topic messages that wait for them.
//
// Terms:
//
//	window      the messages that a consumer has received and not acknowledged
//	backlog     the topic messages that wait for room in a consumer's window
//	pull        the request of a consumer with prefetch 0 for one message
//	fetch       asking other brokers for a message, before a pull is answered with none
//	slow start  the time in which a new consumer may be one that closes after one message
//	allowance   how many messages a consumer in slow start may have received by now
//	suspect     a message whose consumer was lost or aborted, perhaps because of the message
//	probation   the delivery of a suspect alone, to see whether its consumer fails again
//
// A Manager belongs to one broker and a Set to one connection. Package broker passes the
// connection's consumer commands to its Set. Queues and topics call a Consumer through
// queue.Subscriber and dest.Consumer. A bridge's subscription is not a Consumer; see package
// peering. Nor is a Watcher, which sees messages pass and has no effect on them.
package consumer
