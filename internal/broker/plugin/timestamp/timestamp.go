// Package timestamp is the timeStampingBrokerPlugin. It moves the timestamp and the expiration of
// arriving messages to the broker's clock, so that a producer's wrong clock does not expire them.
package timestamp

import (
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Plugin implements plugin.Plugin and ingress.Interceptor.
type Plugin struct {
	rules *policy.TimeStamping
	host  *plugin.Host
}

// New creates the plugin.
func New(rules *policy.TimeStamping) *Plugin { return &Plugin{rules: rules} }

// Start implements plugin.Plugin.
func (p *Plugin) Start(h *plugin.Host) {
	p.host = h
	h.Ingress.AddInterceptor(p)
}

// InterceptSend implements ingress.Interceptor.
func (p *Plugin) InterceptSend(m *message.Message, _ ingress.Origin) error {
	p.rules.Stamp(m, p.host.Wall())
	return nil
}
