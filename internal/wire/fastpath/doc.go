// Package fastpath is the short way between bytes and the nouns of package message, for the frames
// that there are millions of: messages, their dispatches and acknowledgements, in the loose
// encoding without object cache from version 10 on. That is what Hopwire's hello offers, and so
// what nearly every connection speaks.
//
// It knows only what is usual: texts of ASCII that are not empty, ids that name a connection, local
// transactions, no nested command, no blob. Anything else, and anything wrong, it declines, and
// package openwire has the word. So it has no errors of its own, and one rule, which the tests of
// package wire hold it to with all golden vectors and by fuzzing: what it does not decline comes
// out exactly as by the long way. The order of the fields is that of openwire/spec.
package fastpath

import "hopwire/openwire"

// oldest is the first version whose messages and acknowledgements have the fields of the newest.
const oldest = 10

// Speaks reports whether frames of the format can take the short way.
func Speaks(f openwire.Format) bool { return !f.Tight && !f.Cache && f.Version >= oldest }

// In front of whatever may be null is a byte that says whether it is.
const (
	null    = 0
	present = 1
)
