//go:build !linux

package transport

import (
	"net"
	"time"
)

// unackedFor is available only on Linux.
func unackedFor(net.Conn) (since time.Duration, ok bool) { return 0, false }
