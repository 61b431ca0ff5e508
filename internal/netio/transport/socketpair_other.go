//go:build !unix

package transport

import "net"

// socketPair returns the two ends of a connection within the process.
func socketPair() (a, b net.Conn, err error) {
	a, b = net.Pipe()
	return a, b, nil
}
