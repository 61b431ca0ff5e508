package stomp

import (
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/openwire/primitive"
)

// A producer's messages mostly differ only in their bodies and a few standard headers. The reader
// and the encoder therefore keep the results for the last message, and use them again for the same
// input.

// maxCached is the longest input, in bytes, whose result is kept. An idle connection keeps it too.
const maxCached = 1024

// parsedHead is the command and the headers of a valid SEND. Frames share its headers.
type parsedHead struct {
	text                  string // as it arrived; "" if there is none
	headers               []header
	bodyLength, bodyLimit int
}

// begins reports whether buf begins with this head.
func (h *parsedHead) begins(buf []byte) bool {
	return h.text != "" && len(buf) >= len(h.text) && string(buf[:len(h.text)]) == h.text
}

// propertyCache has the properties of the last SEND. Messages share encoded.
type propertyCache struct {
	headers []header
	encoded []byte
}

// encode returns headers as the properties of a message. keep allows it to refer to their texts.
func (c *propertyCache) encode(headers []header, keep bool) ([]byte, error) {
	if len(headers) == 0 {
		return nil, nil
	}
	if slices.Equal(headers, c.headers) {
		return c.encoded, nil
	}
	const countBytes, entryBytes = 4, 5 // an entry has two lengths and a type
	properties, size := make(primitive.Map, len(headers)), countBytes
	for i, h := range headers {
		value, err := propertyValue(h)
		if err != nil {
			return nil, err
		}
		properties[i] = primitive.Entry{Key: h.name, Value: value}
		size += entryBytes + len(h.name) + len(h.value)
	}
	encoded, err := primitive.AppendMap(make([]byte, 0, size), properties)
	if err != nil {
		return nil, refuse("invalid header: %w", err)
	}
	if keep {
		encoded = slices.Clip(encoded)
		clear(c.headers)
		c.headers, c.encoded = append(c.headers[:0], headers...), encoded
	}
	return encoded, nil
}

// headerCache has parts of the last MESSAGE frame. They are escaped for the connection's version,
// which does not change.
type headerCache struct {
	destination     message.Destination
	destinationLine []byte
	producer        message.ProducerID
	idStart         []byte // the header message-id up to the sequence number
	properties      []byte // a copy, because those of a message may share memory with its body
	propertyLines   []byte
}
