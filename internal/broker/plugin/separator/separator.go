// Package separator is the destinationPathSeparatorPlugin. It replaces a separator in destination
// names with dots, before any other part of the broker sees them.
package separator

import (
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Plugin converts names.
type Plugin struct{ Separator policy.PathSeparator }

// Start implements plugin.Plugin.
func (p Plugin) Start(h *plugin.Host) {
	h.AddCommandInterceptor(p)
	h.Ingress.AddInterceptor(p)
}

// InterceptCommand implements plugin.CommandInterceptor.
func (p Plugin) InterceptCommand(_ *conn.Conn, cmd message.Command) error {
	var d *message.Destination
	switch cmd := cmd.(type) {
	case *message.MessageAck:
		d = &cmd.Destination
	case *message.ConsumerInfo:
		d = &cmd.Destination
	case *message.ProducerInfo:
		d = &cmd.Destination
	case *message.DestinationInfo:
		d = &cmd.Destination
	case *message.MessagePull:
		d = &cmd.Destination
	case *message.ConsumerControl:
		d = &cmd.Destination
	default:
		return nil
	}
	*d = p.Separator.Convert(*d)
	return nil
}

// InterceptSend implements ingress.Interceptor.
func (p Plugin) InterceptSend(m *message.Message, _ ingress.Origin) error {
	m.Destination = p.Separator.Convert(m.Destination)
	return nil
}
