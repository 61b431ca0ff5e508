package sim

import (
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

type sentCommand struct {
	at      time.Duration
	command message.Command
}

// noteCommand records the arrival of a command on a connection of a bridge or of a client.
func (w *World) noteCommand(command message.Command, isOfBridge bool) {
	switch {
	case isKeepAlive(command):
	case isOfBridge:
		w.lastBridgeCommand = sentCommand{w.now, command}
	default:
		w.lastClientCommand = w.now
	}
}

// LastClientCommand returns when a client has last sent or received more than a keep-alive.
func (w *World) LastClientCommand() time.Duration { return w.lastClientCommand }

// LastBridgeCommand returns the latest command between two brokers that was no keep-alive, and when
// it arrived.
func (w *World) LastBridgeCommand() (at time.Duration, command message.Command) {
	return w.lastBridgeCommand.at, w.lastBridgeCommand.command
}

// isKeepAlive reports whether a command belongs to the regular round trips of an idle link. Those
// between Hopwire brokers also read the peer's clock.
func isKeepAlive(command message.Command) bool {
	if c, ok := command.(*message.ControlCommand); ok {
		const clockFields = 3 // The network clock travels as the header of an empty command.
		kind, body, _ := network.ParseLevel4(c.Command)
		isClock := kind == "retained" && len(strings.Fields(body)) == clockFields
		return isClock || strings.HasPrefix(c.Command, network.TimeRequest)
	}
	_, ok := command.(*message.KeepAliveInfo)
	return ok
}
