//go:build !linux

package transport

import "net"

// direct saves wake-ups on Linux; here every read and write is an ordinary one.
type direct struct{}

func (*direct) init(net.Conn) {}

func (*direct) able() bool { return false }

func (*direct) read(c net.Conn, p []byte) (int, error) { return c.Read(p) }

func (*direct) write([]byte) int { return 0 }

func (d *direct) wakeAt(int) {}
