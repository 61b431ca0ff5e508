package sim

import (
	"errors"
	"time"

	"hopwire/internal/broker"
	"hopwire/internal/domain/message"
)

// Socket is a client's connection for a caller that writes each command itself. The ledger knows
// nothing of its messages.
type Socket struct{ end *end }

// Dial connects a client to a broker, which must be up. receive gets the broker's commands, and
// down is called if the broker ends the connection.
func (w *World) Dial(client string, n *Node, receive func(message.Command), down func()) *Socket {
	name := "client " + client
	s := w.cable(name, n.cfg.Name).connect(name, n.cfg.Name)
	e := s.ends[0]
	e.recv = receive
	e.down = func(error) { down() }
	n.process.accept(s.ends[1], broker.Remote{Connector: "openwire"}, 0)
	return &Socket{e}
}

// Send sends a command, which the caller must not use again.
func (s *Socket) Send(cmd message.Command) { s.end.sendOwned(cmd) }

// OnDispatch calls f when the broker dispatches a message, which may never arrive.
func (s *Socket) OnDispatch(f func(*message.MessageDispatch)) { s.end.onDispatch = f }

// Close closes the socket. The broker notices after the commands that were sent before.
func (s *Socket) Close() { s.end.close() }

// Abandon closes the socket without a sign to the broker, which notices after the given time.
func (s *Socket) Abandon(noticed time.Duration) {
	s.end.closed = true
	s.end.socket.cable.w.After(noticed, func() {
		s.end.other().hangUp(errors.New("no sign of life"))
	})
}
