// Package record encodes the values that a store keeps: messages, references to topic messages,
// headers, and subscription definitions. It knows no keys and does no I/O, so any store can use it.
//
// The encodings are part of the store format and must stay readable. Each record starts with a
// version byte. The decoders accept arbitrary bytes, and return an error for a malformed record.
package record
