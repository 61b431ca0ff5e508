// Package wire is the OpenWire protocol of a session, for client connections and for bridge links
// alike. It translates between the structures of package openwire and the commands of package
// message, and implements session.Codec. The public package openwire stays free of the broker's
// types.
//
// # Translation
//
// [Decoder] turns frames into commands and [Encoder] turns commands into frames. Both reuse scratch
// structures, so a message costs two allocations on the way in (the struct, and its bytes in one
// piece) and none on the way out. Ordinary messages, acknowledgements and responses in the loose
// encoding take the hand-written package fastpath. Everything else uses the general codec, and
// tests hold both to the same result.
//
// A message leaves the broker byte for byte as it arrived. Message.Empty records the details that
// its other fields cannot express, such as a string that is empty rather than null. As in ActiveMQ,
// destination names are cut at "?"; a consumer's options after it are kept separately.
//
// Between Hopwire brokers, the reader joins the pieces of a large message (piece.go).
//
// # Handshake
//
// A connection uses the features that both sides offer. Hopwire offers the loose encoding without
// object cache: it is the cheapest to encode and decode, frames are the same for every receiver,
// and skipping a frame cannot corrupt a cache. A connector can offer more with
// wireFormat.tightEncodingEnabled=true and wireFormat.cacheEnabled=true. Frames are then about 200
// bytes smaller and cost more CPU, which pays on slow links. Stack traces are never offered.
//
// The handshake property HopwireLink identifies Hopwire brokers to each other. ActiveMQ ignores it.
package wire
