package websocket

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"unicode/utf8"

	ws "github.com/coder/websocket"
)

// streamMessage is the largest message of the framing Stream.
const streamMessage = 32 << 10

// conn is the transport.MessageConn of a WebSocket. Closing the socket ends its reads and writes,
// so they need no context.
type conn struct {
	net.Conn // for addresses and deadlines
	ws       *ws.Conn
	socket   *socket
	framing  Framing

	// Owned by the reader:
	in      *bufio.Reader // the library's
	message io.Reader     // nil between messages
	err     error
}

// Read returns as many messages as have arrived, so that they reach the loop in one batch.
func (c *conn) Read(p []byte) (n int, err error) {
	for c.err == nil && n < len(p) && (n == 0 || c.message == nil && c.messageBuffered()) {
		n += c.readMessage(p[n:])
	}
	if n > 0 {
		return n, nil
	}
	if ws.CloseStatus(c.err) != -1 {
		return 0, io.EOF
	}
	return 0, c.err
}

// readMessage reads until p is full or the message ends. A message that arrives in fragments may
// wait for all of them.
func (c *conn) readMessage(p []byte) (n int) {
	if c.message == nil {
		_, c.message, c.err = c.ws.Reader(context.Background())
	}
	for c.err == nil && c.message != nil && n < len(p) {
		switch more, err := c.message.Read(p[n:]); {
		case err == nil:
			n += more
		case errors.Is(err, io.EOF):
			n, c.message = n+more, nil
		default: // the library has not unmasked those bytes
			c.err = err
		}
	}
	return n
}

// messageBuffered reports whether the buffer starts with a whole message in one frame.
func (c *conn) messageBuffered() bool {
	const longLength, headerAndMask = 126, 6
	b, _ := c.in.Peek(c.in.Buffered())
	if len(b) < headerAndMask || b[0] != finalText && b[0] != finalBinary {
		return false
	}
	size := int(b[1] & 0x7f)
	if size == longLength {
		size = 2 + int(binary.BigEndian.Uint16(b[2:]))
	} else if size > longLength {
		return false
	}
	return len(b) >= headerAndMask+size
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (int, error) {
	if err := errors.Join(c.WriteMessage(p), c.Flush()); err != nil {
		return 0, err
	}
	return len(p), nil
}

// WriteMessage implements transport.MessageConn.
func (c *conn) WriteMessage(p []byte) error {
	c.socket.collect()
	kind, size := ws.MessageBinary, max(len(p), 1)
	if c.framing == Text && utf8.Valid(p) {
		kind = ws.MessageText
	} else if c.framing == Stream {
		size = streamMessage
	}
	for part := range slices.Chunk(p, size) {
		if err := c.ws.Write(context.Background(), kind, part); err != nil {
			return err
		}
	}
	return nil
}

// Flush implements transport.MessageConn.
func (c *conn) Flush() error { return c.socket.flush() }

// CloseWrite sends a close frame. Read returns io.EOF when the peer has answered it. The library's
// Close cannot be used, because it would read from the buffer at the same time as Read.
func (c *conn) CloseWrite() error { return c.socket.sendClose() }

// Close does not wait for the peer.
func (c *conn) Close() error {
	err := c.socket.Close()
	_ = c.ws.CloseNow() // frees the library's memory; its only error is the socket's
	return err
}
