// Package consumer owns clients' consumers and queue browsers: their prefetch windows, their
// acknowledgements, and the topic messages that wait for them.
//
// Terms:
//
//	window      the messages that a consumer has received and not acknowledged
//	backlog     the topic messages that wait for room in a consumer's window
//	pull        the request of a consumer with prefetch 0 for one message
//	fetch       asking other brokers for a message, before a pull is answered with none
//	slow start  a new consumer's first time, in which bridges bring it few messages
//	allowance   how many messages a consumer in slow start may have had by now
//	suspect     a message whose consumer was lost or aborted, perhaps because of it
//	probation   the delivery of a suspect alone, to see whether that happens again
//
// A Manager belongs to one broker and a Set to one connection. Package broker passes the
// connection's consumer commands to its Set. Queues and topics call a Consumer through
// queue.Subscriber and dest.Consumer. A bridge's subscription is not a Consumer; see package
// peering. Nor is a Watcher, which sees messages pass and has no effect on them.
package consumer
