package load

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync/atomic"
)

const (
	readBytes = 128 << 10
	maxFrame  = 100 << 20
	prefetch  = 1000 // messages that a subscription may have unacknowledged
)

// client implements a protocol on one connection. Its writes are buffered until the conn is
// flushed.
type client interface {
	greet() error              // opens the connection and waits for the response
	announce() error           // registers a producer and waits for the response
	subscribe() error          // registers a consumer and requests a confirmation
	send(body []byte) error    // writes a message
	request(body []byte) error // writes a message and requests a confirmation
	confirmation() error       // waits for the next confirmation
	receive() ([]byte, error)  // returns and acknowledges a body, valid until the next call
}

func newClient(c *conn, o Options) client {
	switch o.Protocol {
	case STOMP:
		return newSTOMP(c, o)
	case AMQP:
		return newAMQP(c, o)
	case NATS:
		return newNATS(c, o)
	case MQTT:
		return newMQTT(c, o)
	case Floor:
		return floorClient{c}
	}
	return newOpenWire(c, o)
}

// conn is a socket with buffers.
type conn struct {
	name   string // unique on this machine
	socket net.Conn
	in     *bufio.Reader
	out    []byte // not yet written
	large  []byte // for frames larger than the read buffer
	idle   func() // called when the read buffer is empty
}

var connections atomic.Int64

func newConn(socket net.Conn) *conn {
	c := &conn{socket: socket, idle: func() {},
		name: fmt.Sprintf("load-%d-%d", os.Getpid(), connections.Add(1))}
	c.in = bufio.NewReaderSize(c, readBytes)
	return c
}

// Read fills c.in. It flushes first, so that it never waits for the response to an unsent request.
func (c *conn) Read(b []byte) (int, error) {
	if err := c.flush(); err != nil {
		return 0, err
	}
	c.idle()
	return c.socket.Read(b)
}

func (c *conn) flush() error {
	if len(c.out) == 0 {
		return nil
	}
	_, err := c.socket.Write(c.out)
	c.out = c.out[:0]
	return err
}

// next returns the next n bytes; they are valid until the next read.
func (c *conn) next(n int) ([]byte, error) {
	if n < 1 || n > maxFrame {
		return nil, fmt.Errorf("a frame of %d bytes", n)
	}
	if n > readBytes {
		c.large = slices.Grow(c.large[:0], n)[:n]
		_, err := io.ReadFull(c.in, c.large)
		return c.large, err
	}
	b, err := c.in.Peek(n)
	if err != nil {
		return nil, err
	}
	_, err = c.in.Discard(n)
	return b, err
}

// line returns the next line without its terminator. It is valid until the next read.
func (c *conn) line() ([]byte, error) {
	b, err := c.in.ReadSlice('\n')
	return bytes.TrimRight(b, "\r\n"), err
}

// wrap writes b between two strings.
func (c *conn) wrap(before string, b []byte, after string) {
	c.out = append(append(append(c.out, before...), b...), after...)
}
