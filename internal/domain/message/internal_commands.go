package message

// These commands exist only between a protocol front and its broker. OpenWire has no form for them.

// SharedClientID is the client id under which shared subscriptions are kept as durable ones.
const SharedClientID = "$share"

// SharedConsumerInfo opens one of several consumers of a durable subscription of SharedClientID.
type SharedConsumerInfo struct{ *ConsumerInfo }

// SendRetained gives an open consumer the retained messages of the topics that Topic matches, as
// far as its user may read them. The consumer of a virtual topic's queue gets them through the
// queue.
type SendRetained struct {
	Header
	Consumer ConsumerID
	Topic    Destination
}

// ConditionalSend is a message outside a transaction, with a function that the broker calls just
// before it delivers the message. If Accept returns false, the message is confirmed and dropped.
// Records that Accept changes are stored atomically with the message, and before it is confirmed.
type ConditionalSend struct {
	*Message
	Accept func() bool
}
