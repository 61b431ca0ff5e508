//go:build !linux

package control

import "net"

// peer reports that the other end of a socket is unknown: only Linux is asked.
func peer(net.Conn) (uid, pid int, known bool) { return 0, 0, false }
