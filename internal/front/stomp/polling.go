package stomp

import (
	"strings"

	"hopwire/internal/domain/message"
)

// Workers that use stomp-php often read a frame only if hasDataToRead() is true. That method looks
// at the socket, but not at the library's buffers. If the library reads a MESSAGE while it waits
// for a RECEIPT, the worker never sees the message, and its prefetch of 1 lets no other follow.
//
// So the RECEIPT goes first, and the next MESSAGE is preceded by as many newlines as the library
// reads at once. STOMP allows any number of newlines between frames. Unlike a pause, they delay
// nothing, and they work however late the client reads.

const (
	// pollingReadBytes is maxReadBytes in stomp-php's Network/Connection.php.
	pollingReadBytes = 8192
	// md5Digits is the length of stomp-php's receipt ids, which are md5(microtime()).
	md5Digits = 32
)

// mayPoll reports whether a SUBSCRIBE looks like one from stomp-php, which does not name itself.
// A client of STOMP 1.0 knows no heart-beats, and so may not expect newlines between frames.
func (c *connection) mayPoll(f *frame) bool {
	id := f.get("receipt")
	isMD5 := len(id) == md5Digits && strings.Trim(id, "0123456789abcdef") == ""
	return isMD5 && f.get("activemq.prefetchSize") == "1" && c.version != v10
}

// ackReceipt is receipt for an ACK or a NACK of u. The receipt waits for the store, so the next
// message could otherwise overtake it.
func (c *connection) ackReceipt(f *frame, u *unacked) func(*message.Throwable) {
	done := c.receipt(f)
	if done == nil || !u.of.polled {
		return done
	}
	u.of.followsReceipt = true
	return c.holdDeliveriesUntil(done)
}

// appendGap appends the newlines that separate a MESSAGE from a RECEIPT. A WebSocket needs none,
// because each frame is a message of its own there.
func (e *encoder) appendGap(dst []byte) []byte {
	if e.end == frameEnd(true) {
		return dst
	}
	return append(dst, strings.Repeat("\n", pollingReadBytes)...)
}
