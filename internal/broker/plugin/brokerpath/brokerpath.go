// Package brokerpath is the traceBrokerPathPlugin. It appends the broker's name to a property of
// each message. ActiveMQ does that at each dispatch. Doing it on arrival gives consumers the same
// list, without a copy of the message for each of them.
package brokerpath

import (
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/domain/message"
)

// Plugin stamps messages.
type Plugin struct{ property, broker string }

// New creates the plugin for the property with that name.
func New(property string) *Plugin { return &Plugin{property: property} }

// Start implements plugin.Plugin.
func (p *Plugin) Start(h *plugin.Host) {
	p.broker = h.Name
	h.Ingress.AddInterceptor(p)
}

// InterceptSend implements ingress.Interceptor.
func (p *Plugin) InterceptSend(m *message.Message, _ ingress.Origin) error {
	if m.Destination.IsAdvisory() {
		return nil
	}
	path := p.broker
	value, _ := m.Property(p.property)
	if before, ok := value.(string); ok {
		path = before + "," + path
	}
	// A message whose properties cannot be decoded is delivered without the stamp, as in ActiveMQ.
	_ = m.SetProperties(message.Property{Name: p.property, Value: path})
	return nil
}
