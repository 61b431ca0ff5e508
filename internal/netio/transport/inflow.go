package transport

import (
	"context"

	"hopwire/internal/domain/message"
)

// BytesRead returns the number of bytes that have been read from the socket.
func (c *Conn) BytesRead() uint64 { return c.socket().reads.Load() }

// Segments returns how many TCP segments with data have been sent, and how many of them were lost.
// Both counts wrap around. They are 0 for a closed connection, and on other systems than Linux.
func (c *Conn) Segments() (sent, lost uint32) { return segmentsOf(c.socket().Conn) }

// Inflow reports what waits in the socket, without reading it. It never blocks, and may be called
// from any goroutine. Only Linux reports Pending and Ended.
func (c *Conn) Inflow() message.Inflow {
	in := pollInput(c.socket().Conn)
	in.Bytes = c.BytesRead()
	return in
}

// Listening reports whether the reader waits for the peer, which means that no Hold is in force.
func (c *Conn) Listening() bool { return c.held.Load() == 0 }

// RelayInflow returns the Origin.Inflow of an adopted connection, and nil for any other.
func (c *Conn) RelayInflow() func(context.Context) message.Inflow {
	if c.origin == nil {
		return nil
	}
	return c.origin.Inflow
}
