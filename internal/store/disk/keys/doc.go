// Package keys defines the keys of the disk store's records in pebble. Package record encodes most
// of the values.
//
// A key starts with one byte for its kind. Numbers are 8 bytes, big-endian. dest and seq identify
// a message. Only the records marked * are ever overwritten.
//
//	h dest          * header; a prepared branch's includes its acknowledgements and is written once
//	s dest            definition of a subscription: destination, names, selector
//	m dest seq        message, with its body if that is small; in a subscription, a reference
//	x dest seq        body of a message that is larger than Options.InlineBytes
//	y dest seq n      piece n (4 bytes) of a body that is larger than Options.PieceBytes
//	b, p              x and y in formats below 11; they are only read and deleted
//	c dest seq        number of pieces
//	d dest seq      * redelivery count
//	e time dest seq   expiration, in ms since the epoch; not for topic logs and prepared branches
//	R dest peer n     dedup record
//	q dest peer     * low-water mark, below which the peer's dedup records are dropped
//	n dest producer * sequence window of a producer
//	j id            * job, with its message
//	t name time id    time index of jobs; name is a hash of the destination (16 bytes)
//	u name          * number and size of a destination's jobs
//	r key           * store.Record: a retained message, or part of an MQTT session
//	M name          * store metadata
//
// The kinds x and y sort after all others, and only their values are kept in blob files. Such a
// value begins with its own key, so that a repair needs neither a table nor the manifest to find
// out whose it is.
package keys
