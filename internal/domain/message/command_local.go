package message

// These commands exist only between the AMQP or MQTT front and its broker. OpenWire has no form
// for them.

// CredentialCheck asks whether a login with these credentials would be accepted, for a protocol
// that authenticates before it knows the client id. It grants nothing.
type CredentialCheck struct {
	Header
	UserName string
	Password string
}

// ConsumerCredit puts a consumer with prefetch 0 under link credit: it gets as many messages as
// its client allows, however many of them are unacknowledged.
type ConsumerCredit struct {
	Header
	Consumer ConsumerID
	// Limit is how many deliveries the consumer may get, counted from its start. Unlike a count from
	// now, it means the same if the command is executed late.
	Limit int64
	// Drain withdraws the rest of the credit as soon as no more messages are available. The broker
	// reports that with a MessageDispatch without a message.
	Drain bool
	// MaxMessageSize is the link's limit in bytes, or 0. See MessageTooLarge.
	MaxMessageSize uint64
}

// MessageTooLarge says that a receiver has refused a delivery because of its size. The broker then
// withholds the message from consumers whose MaxMessageSize it exceeds.
type MessageTooLarge struct {
	Header
	Consumer    ConsumerID
	Destination Destination
	ID          MessageID
	Size        uint64 // in bytes, as encoded for the receiver
}

// MessageRelease gives one delivery of a consumer with link credit back, to be delivered again.
type MessageRelease struct {
	Header
	Consumer    ConsumerID
	Destination Destination
	ID          MessageID
	// Failed counts the delivery as an attempt, which raises the redelivery count.
	Failed bool
	// Published is the message if it came from a topic, whose deliveries the broker does not keep.
	Published *Message
}

// SharedClientID is the client id under which shared subscriptions are kept as durable ones.
const SharedClientID = "$share"

// SharedConsumerInfo opens one of several consumers of a durable subscription of SharedClientID.
type SharedConsumerInfo struct{ *ConsumerInfo }

// SharedUnsubscribe ends a shared durable subscription of JMS on all brokers. Its SubscriptionName
// is that of the members.
type SharedUnsubscribe struct{ *RemoveSubscriptionInfo }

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
