package fastpath

import (
	"bytes"

	"hopwire/internal/domain/message"
)

// Most of a frame's header, such as its producer and destination, is the same as in the previous
// frame. Comparing or copying those fields as a whole is several times faster than one by one.

// maxRepeatedBytes limits the memory of a repeated.
const maxRepeatedBytes = 1 << 10

// repeated holds consecutive fields of the previous frame, both decoded and encoded.
type repeated[T any] struct {
	value   T
	encoded []byte // empty if value is not valid
}

// keep records the encoding of r.value. If the frame has been declined, or has to be because the
// fields are too long, it forgets the value and reports false.
func (r *repeated[T]) keep(encoded []byte, declined bool) bool {
	if declined || len(encoded) > maxRepeatedBytes {
		*r = repeated[T]{encoded: r.encoded[:0]}
		return false
	}
	r.encoded = append(r.encoded[:0], encoded...)
	return true
}

// skip reports whether the fields are next in the decoder's frame, and if so consumes them.
func (r *repeated[T]) skip(d *Decoder) bool {
	if len(r.encoded) == 0 || !bytes.HasPrefix(d.frame[d.at:], r.encoded) {
		return false
	}
	d.at += len(r.encoded)
	return true
}

// sender is the fields of a message up to its sequence number.
type sender struct {
	producer, origin      message.ProducerID
	destination, original message.Destination
	transaction           message.TransactionID
}

// receiver is the fields of a dispatch before its message, and the first of an acknowledgement.
type receiver struct {
	consumer    message.ConsumerID
	destination message.Destination
	transaction message.TransactionID // only in an acknowledgement
}
