// Package inflight tracks the messages that were dispatched to one consumer and not yet
// acknowledged.
//
// The broker calls Add for each dispatch, and stops when Capacity is 0. For an acknowledgement it
// calls Find, and passes the range to Take, Hold (in a transaction) or MarkDelivered.
package inflight
