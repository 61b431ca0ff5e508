// Package openwireraw is either end of an OpenWire connection, built on the bare codec. It sends
// exactly what a test tells it to, and sets no deadline.
package openwireraw

import (
	"net"
	"testing"

	"hopwire/openwire"
	"hopwire/test/kit/must"
)

// Hello returns a WireFormatInfo of the newest version with the default options, after the changes
// that are not nil.
func Hello(changes ...func(*openwire.HelloOptions)) *openwire.WireFormatInfo {
	o := openwire.DefaultHelloOptions()
	for _, change := range changes {
		if change != nil {
			change(&o)
		}
	}
	return must.Value(openwire.NewHello(openwire.MaxVersion, o))
}

// HelloFrame returns the bytes of Hello.
func HelloFrame(changes ...func(*openwire.HelloOptions)) []byte {
	return must.Value(Hello(changes...).AppendFrame(nil))
}

// Conn is a connection after the handshake.
type Conn struct {
	Socket net.Conn
	Format openwire.Format // as negotiated

	t       testing.TB
	frames  *openwire.FrameReader
	encoder *openwire.Encoder
	decoder *openwire.Decoder
	unread  [][]byte
	batches int
}

// Greet sends hello, reads the other end's, and negotiates the format.
func Greet(t testing.TB, socket net.Conn, hello *openwire.WireFormatInfo) *Conn {
	t.Helper()
	c := &Conn{Socket: socket, t: t, frames: openwire.NewFrameReader(socket)}
	frame := must.Get(hello.AppendFrame(nil))(t)
	// A pipe has no buffer, and the other end may write before it reads.
	written := make(chan error, 1)
	go func() {
		_, err := socket.Write(frame)
		written <- err
	}()
	first := must.Get(c.frames.ReadBatch())(t)
	must.OK(t, <-written)
	theirs := must.Get(openwire.DecodeHello(first[0]))(t)
	c.Format = must.Get(openwire.Negotiate(hello, theirs))(t)
	c.unread = first[1:]
	c.frames.SetLimit(0)
	c.encoder = openwire.NewEncoder(c.Format)
	c.decoder = openwire.NewDecoder(c.Format)
	return c
}

// Encode returns the frames of some structures. With the marshalling cache, frames must be written
// in the order in which they were encoded.
func (c *Conn) Encode(all ...openwire.DataStructure) []byte {
	c.t.Helper()
	var frames []byte
	for _, x := range all {
		var err error
		if frames, err = c.encoder.Append(frames, x); err != nil {
			c.t.Fatal(err)
		}
	}
	return frames
}

// Write writes bytes as they are.
func (c *Conn) Write(data []byte) {
	c.t.Helper()
	must.Get(c.Socket.Write(data))(c.t)
}

// Send sends structures in one write.
func (c *Conn) Send(all ...openwire.DataStructure) {
	c.t.Helper()
	c.Write(c.Encode(all...))
}

// Read returns the next structure. A frame that cannot be decoded also fails the test, so that no
// caller takes it for the end of the connection.
func (c *Conn) Read() (openwire.DataStructure, error) {
	for len(c.unread) == 0 {
		var err error
		if c.unread, err = c.frames.ReadBatch(); err != nil {
			return nil, err
		}
		c.batches++
	}
	x, err := c.decoder.Decode(c.unread[0])
	c.unread = c.unread[1:]
	if err != nil {
		c.t.Errorf("the other end sent an invalid frame: %v", err)
	}
	return x, err
}

// Next is Read, but skips keep-alives.
func (c *Conn) Next() (openwire.DataStructure, error) {
	for {
		x, err := c.Read()
		if _, alive := x.(*openwire.KeepAliveInfo); err != nil || !alive {
			return x, err
		}
	}
}

// Batches returns how many batches of frames have been read since the handshake.
func (c *Conn) Batches() int { return c.batches }

// Await reads until a structure of type T comes.
func Await[T openwire.DataStructure](c *Conn) T {
	c.t.Helper()
	for {
		x, err := c.Read()
		if err != nil {
			c.t.Fatalf("the connection ended before a %T: %v", *new(T), err)
		}
		if x, ok := x.(T); ok {
			return x
		}
	}
}
