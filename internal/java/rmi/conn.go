// Package rmi is the server's side of JRMP, the protocol of Java's Remote Method Invocation, as the
// RMI specification defines it in chapter 10. It frames calls and their results, and builds stubs.
// The caller owns the sockets and the remote objects.
package rmi

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"

	"hopwire/internal/java/serial"
)

// The limits of a connection.
const (
	handshakeTimeout = 10 * time.Second // with that of TLS
	callTimeout      = 30 * time.Second // for reading one call
	idleTimeout      = 2 * time.Minute  // Java closes its idle connections after 15 s
	lingerTime       = time.Second      // see Abort
	maxHeaderBytes   = 2048             // of a call, with the rest of the block that contains it
)

const (
	// greeting asks for version 2 of the stream protocol. Java uses no other.
	greeting     = "JRMI\x00\x02\x4b"
	tlsHandshake = 0x16 // the first byte of TLS

	protocolAck = 0x4e
	opCall      = 0x50
	opReturn    = 0x51
	opPing      = 0x52
	opPingAck   = 0x53

	normalReturn      = 1
	exceptionalReturn = 2
	uidBytes          = 14
)

// Conn is a connection of a client. It carries one call at a time.
type Conn struct {
	// Secure means that the client has chosen TLS.
	Secure bool

	socket net.Conn
	in     *bufio.Reader
	out    *bufio.Writer
}

// peeked is a socket whose first bytes are in a buffer.
type peeked struct {
	net.Conn
	in *bufio.Reader
}

func (p peeked) Read(b []byte) (int, error) { return p.in.Read(b) }

// Accept performs the handshake on a socket. With a config, the client may begin with TLS.
func Accept(ctx context.Context, socket net.Conn, config *tls.Config) (*Conn, error) {
	c := &Conn{socket: socket, in: bufio.NewReader(socket), out: bufio.NewWriter(socket)}
	c.allow(handshakeTimeout)
	first, err := c.in.Peek(1)
	if err != nil {
		return nil, err
	}
	if first[0] == tlsHandshake && config != nil {
		secure := tls.Server(peeked{socket, c.in}, config)
		if err := secure.HandshakeContext(ctx); err != nil {
			return nil, err
		}
		c = &Conn{Secure: true, socket: socket, in: bufio.NewReader(secure), out: bufio.NewWriter(secure)}
	}
	return c, c.greet()
}

func (c *Conn) greet() error {
	var hello [len(greeting)]byte
	if _, err := io.ReadFull(c.in, hello[:]); err != nil {
		return err
	}
	if string(hello[:]) != greeting {
		return errors.New("the client does not speak RMI")
	}
	// Both sides name the client's host and port. The server has no use for the answer.
	client, _ := netip.ParseAddrPort(c.socket.RemoteAddr().String()) // it is only a hint
	ack := serial.AppendUTF([]byte{protocolAck}, client.Addr().Unmap().String())
	if err := c.send(binary.BigEndian.AppendUint32(ack, uint32(client.Port()))); err != nil {
		return err
	}
	length, err := c.in.Peek(2)
	if err == nil {
		_, err = c.in.Discard(2 + int(binary.BigEndian.Uint16(length)) + 4)
	}
	return err
}

// allow sets the time within which the following reads must finish.
func (c *Conn) allow(d time.Duration) {
	_ = c.socket.SetReadDeadline(time.Now().Add(d)) // on a closed socket, the read fails too
}

func (c *Conn) send(p []byte) error {
	_, _ = c.out.Write(p) // Flush reports the error
	return c.out.Flush()
}

// Call is a call whose arguments have not been read yet.
type Call struct {
	Object ObjectID
	// Operation is the number of a method of the registry or the collector, and otherwise -1.
	Operation int32
	// Hash identifies the method if Operation is -1; see MethodHash.
	Hash int64

	in *serial.Reader
}

// Next waits for the next call, and answers pings meanwhile.
func (c *Conn) Next() (*Call, error) {
	c.allow(idleTimeout)
	for {
		switch op, err := c.in.ReadByte(); {
		case err != nil:
			return nil, err
		case op == opPing:
			if err := c.send([]byte{opPingAck}); err != nil {
				return nil, err
			}
		case op == opCall:
			c.allow(callTimeout)
			call := &Call{in: serial.NewReader(c.in, maxHeaderBytes)}
			call.in.Data(call.Object[:])
			call.Operation, _ = call.in.Read('I').(int32)
			call.Hash, _ = call.in.Read('J').(int64)
			return call, call.in.Err()
		default:
			return nil, fmt.Errorf("the operation %#x is not one of RMI", op)
		}
	}
}

// Arguments reads the arguments of a method with a JVM descriptor, such as "(J[B)V". A call does
// not state its length, so after an error the connection must be aborted.
func (c *Call) Arguments(descriptor string, maxBytes int) ([]serial.Value, error) {
	c.in.MaxBytes = max(maxBytes, maxHeaderBytes)
	var values []serial.Value
	for _, code := range parameterCodes(descriptor) {
		values = append(values, c.in.Read(code))
	}
	return values, c.in.Err()
}

// The results that are not objects.
type (
	// Void is the result of a method that has none.
	Void struct{}
	// Boolean is a result of the primitive type.
	Boolean bool
)

// Return answers the current call with a serial.Value, Void or a Boolean.
func (c *Conn) Return(result serial.Value) error { return c.answer(normalReturn, result) }

// Throw answers the current call with an exception.
func (c *Conn) Throw(exception *serial.Object) error {
	return c.answer(exceptionalReturn, exception)
}

// Abort answers a call whose arguments have not been read. The caller must then close the socket.
func (c *Conn) Abort(exception *serial.Object) {
	if c.Throw(exception) == nil {
		// Closing a socket with unread input would reset it, and the client might lose the answer.
		c.allow(lingerTime)
		_, _ = io.Copy(io.Discard, c.in)
	}
}

func (c *Conn) answer(kind byte, result serial.Value) error {
	_ = c.out.WriteByte(opReturn) // Flush reports the error
	w := serial.NewWriter(c.out)
	// The id of an answer stays zero, because no stub asks the client to acknowledge it.
	head := make(serial.Block, 1+uidBytes, 2+uidBytes)
	head[0] = kind
	switch result := result.(type) {
	case Void:
		w.Write(head)
	case Boolean:
		head = append(head, 0)
		if result {
			head[len(head)-1] = 1
		}
		w.Write(head)
	default:
		w.Write(head)
		w.Write(result)
	}
	return c.out.Flush()
}
