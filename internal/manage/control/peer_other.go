//go:build !linux

package control

import "net"

// peer reports the other end of a socket as unknown. The lookup is implemented only for Linux.
func peer(net.Conn) (uid, pid int, known bool) { return 0, 0, false }
