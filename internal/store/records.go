package store

import "hopwire/internal/domain/message"

// Record is a value or a message, or both, under a key that the broker chooses. The broker keeps
// all records in memory and reads them only at its start. Unlike metadata, there can be many, and
// their keys need not be known to read them.
//
// The first element of a key, up to "/", says what the record is: "retained" is a topic's retained
// message, "clock" dates those in a network, "neighbour" is a peer that has been linked, "mqtt" is
// part of an MQTT session, "will" is an MQTT client's will, "owner" is the user of a durable
// subscription, "xa" is the user of a prepared branch, "paused" is a paused queue, and "failures"
// counts the failed deliveries of a message or lists the messages of a queue that had no delivery.
// "retained-staged1" is a retained message of a commit that has not reached its topic yet.
type Record struct {
	Key     string
	Value   []byte           // empty is the same as nil
	Message *message.Message // may be nil
	// Damage is a Corrupt error if the record cannot be decoded. Value and Message are then nil.
	Damage error
}
