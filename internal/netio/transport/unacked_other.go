//go:build !linux

package transport

import (
	"net"
	"time"
)

// unackedFor is available only on Linux.
func unackedFor(net.Conn) time.Duration { return 0 }

// segmentsOf is available only on Linux.
func segmentsOf(net.Conn) (sent, lost uint32) { return 0, 0 }
