// Package fastpath encodes and decodes the frequent OpenWire frames by hand, directly between bytes
// and the types of package message: messages, dispatches, acknowledgements and plain responses. The
// general codec and its intermediate structures would take over a third of a message's CPU time.
//
// It supports the loose encoding without object cache, from version 10 on. Hopwire's handshake
// offers that, so nearly every connection uses it. It handles only the common case: non-empty ASCII
// strings, ids with a connection id, local transactions, no nested command and no blob. It declines
// anything else, including invalid input, and package openwire then decides. So it has no errors of
// its own.
//
// Its one rule is that a frame it accepts gives exactly the result of the general codec. The tests
// of package wire check that with all golden vectors and by fuzzing. The field order is that of
// openwire/spec.
package fastpath

import "hopwire/openwire"

// minVersion is the first version whose messages and acknowledgements have today's fields.
const minVersion = 10

// Supports reports whether frames of a format can use this package.
func Supports(f openwire.Format) bool { return !f.Tight && !f.Cache && f.Version >= minVersion }

// Values of the marker byte before each nullable field.
const (
	null    = 0
	present = 1
)
