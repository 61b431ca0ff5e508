// Package primitive reads and writes the value forms that OpenWire carries inside byte fields:
// modified UTF-8, primitive maps (message properties, map bodies, the hello's options), primitive
// streams, and the message bodies made of them, compressed or not.
//
// It knows nothing of commands or connections and needs only the standard library, so any package
// that holds raw properties or a raw body can inspect them. Every decoder checks counts, lengths
// and nesting against its remaining input before it allocates.
package primitive
