//go:build !linux

package transport

import (
	"net"

	"hopwire/internal/domain/message"
)

// pollInput reports nothing. The progress of the reader is then the only sign of input.
func pollInput(net.Conn) message.Inflow { return message.Inflow{} }
