// Package codec reads and writes the types and frames of AMQP 1.0, as parts 1 and 2 of the OASIS
// standard define them. It knows nothing of connections or of the broker.
//
// A [Value] is an encoded value, and is decoded only as far as the caller asks. Therefore no count
// or size in the input makes this package allocate, and a message's body is never copied or
// traversed. Writers append to a slice, and [List] builds the composite types.
//
// Every failure is an [*Error] with one of the standard's conditions.
package codec
