// Package openwire is the OpenWire codec, versions 1 to 12, tight and loose, with the object
// cache.
//
// A connection begins with two hellos (WireFormatInfo); see DecodeHello and Negotiate. The
// resulting Format configures one Encoder and one Decoder, each with the object cache of its
// direction. Neither is safe for concurrent use.
//
// A nil slice or pointer is null on the wire. So is the string "", unless its bit in the
// structure's Empty field is set.
//
// The results of a Decoder may share ids, destinations, transaction ids and slices of broker ids
// with earlier results, so these must not be modified.
//
// # Generated code
//
// spec/commands.json defines the structures and the order of their fields. For each structure,
// `go generate` writes a Go struct, and an encode and a decode function that list its fields in
// wire order with their version conditions. Both encodings share these functions. Only a few
// hand-written methods of Encoder and Decoder (flag, int32, string and so on) know the difference
// between loose and tight. The tight encoding puts its booleans in front of the data, so Encoder
// fills both parts in one pass and joins them at the end.
package openwire

//go:generate go run ./internal/gen/cmd
