package store

import "hopwire/internal/domain/message"

// Record is a value or a message, or both, under a key that the broker chooses. The broker reads
// all records at its start, and later only the retained messages that it has paged out. Unlike
// metadata, there can be many records, and their keys need not be known to read them.
//
// The first element of a key, up to "/", says what the record is: "retained" is a topic's retained
// message, "clock" dates those in a network, "neighbour" is a peer that has been linked, "mqtt" is
// part of an MQTT session, "will" is an MQTT client's will, "owner" is the user of a durable
// subscription, "xa" is the user of a prepared branch, "paused" is a paused queue, and "failures"
// counts the failed deliveries of a message or lists the messages of a queue that had no delivery.
// "xa-consumers" has the clients that have acknowledged messages in a prepared branch.
// "retained-staged1" is a retained message of a commit that has not reached its topic yet.
type Record struct {
	Key     string
	Value   []byte           // empty is the same as nil
	Message *message.Message // may be nil
	// Damage is a Corrupt error if the record cannot be decoded. Value and Message are then nil.
	Damage error
}

// RecordScanner reads all records of a store, which together may be larger than the memory.
type RecordScanner interface {
	// EachRecord calls f for each record, in the order of the bytes of their keys. It stops at the
	// first error, which it returns. f must not call the store.
	EachRecord(f func(Record) error) error
}

// RecordKeys returns the keys of all records, in order.
func RecordKeys(s RecordScanner) (keys []string, err error) {
	err = s.EachRecord(func(r Record) error {
		keys = append(keys, r.Key)
		return nil
	})
	return keys, err
}

// AllRecords returns all records with their messages, in the order of their keys.
func AllRecords(s RecordScanner) (all []Record, err error) {
	err = s.EachRecord(func(r Record) error {
		all = append(all, r)
		return nil
	})
	return all, err
}

// Records reads the records with some keys; see Store.Records.
func (c *Committer) Records(keys []string, done func([]Record, error)) {
	queueRead(c, done, func() ([]Record, error) { return c.store.Records(keys) })
}
