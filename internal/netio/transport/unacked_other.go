//go:build !linux

package transport

import (
	"net"
	"time"
)

// unackedFor is available only on Linux.
func unackedFor(net.Conn) time.Duration { return 0 }
