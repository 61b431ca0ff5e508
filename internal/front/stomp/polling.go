package stomp

import (
	"strings"

	"hopwire/internal/domain/message"
)

// Workers that use stomp-php often read a frame only if hasDataToRead() is true. That method looks
// at the socket, but not at the library's buffers. If the library reads a MESSAGE while it waits
// for a RECEIPT, the worker never sees the message, and its prefetch of 1 lets no other follow.
//
// So the RECEIPT goes first, and the next MESSAGE is padded until it is longer than what the
// library reads at once. Unlike a pause, padding delays nothing, and it works however late the
// client reads.
//
// Any other client can be mistaken for stomp-php, so the padding is a header, which a client
// ignores if it does not know it. Newlines between the frames are legal too, but stomp.py discards
// the frame that follows two of them.

const (
	// pollingReadBytes is maxReadBytes in stomp-php's Network/Connection.php.
	pollingReadBytes = 8192
	// md5Digits is the length of stomp-php's receipt ids, which are md5(microtime()).
	md5Digits = 32

	paddingHeader = "hopwire-padding"
	// paddingLines divides the padding, because some parsers limit a line to 1,024 bytes.
	paddingLines = 9
)

// mayPoll reports whether a SUBSCRIBE looks like one from stomp-php, which does not name itself.
// STOMP 1.0 does not define repeated headers, so its clients get no padding.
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

// padding appends the headers that keep the end of a MESSAGE out of the read that takes a RECEIPT.
// The first of repeated headers counts, so an application sees only the short one.
func (w *headerWriter) padding() {
	w.text(paddingHeader, "-")
	value := strings.Repeat("-", pollingReadBytes/paddingLines)
	for range paddingLines {
		w.text(paddingHeader, value)
	}
}
