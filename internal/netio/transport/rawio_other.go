//go:build !linux

package transport

import "net"

// rawIO uses raw system calls on Linux. Elsewhere all reads and writes are ordinary ones.
type rawIO struct{}

func (*rawIO) init(net.Conn) {}

func (*rawIO) available() bool { return false }

func (*rawIO) read(c net.Conn, p []byte) (int, error) { return c.Read(p) }

func (*rawIO) write([]byte) int { return 0 }

func (d *rawIO) setLowWater(int) {}

func (*rawIO) acknowledge() {}
