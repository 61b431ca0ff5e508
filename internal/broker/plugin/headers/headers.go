// Package headers overrides the delivery mode and the expiration of arriving messages. It is the
// forcePersistencyModeBrokerPlugin and the messageInterceptorStrategy of destination policies.
package headers

import (
	"slices"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// ForceMode gives every message the same delivery mode.
type ForceMode struct{ Persistent bool }

// Start implements plugin.Plugin.
func (p ForceMode) Start(h *plugin.Host) { h.Ingress.AddInterceptor(p) }

// InterceptSend implements ingress.Interceptor.
func (p ForceMode) InterceptSend(m *message.Message, _ ingress.Origin) error {
	if !m.Destination.IsAdvisory() {
		m.Persistent = p.Persistent
	}
	return nil
}

// Strategy applies the policy of the destination that a message is sent to. It runs before flow
// control, which depends on the delivery mode. The copies for the members of a composite or virtual
// destination get their own policies in dest.Registry.Resolve.
type Strategy struct{ host *plugin.Host }

// Start implements plugin.Plugin. It registers nothing unless a policy has or may get header rules.
func (p *Strategy) Start(h *plugin.Host) {
	p.host = h
	hasRules := func(e *policy.Entry) bool { return len(e.Headers) > 0 }
	if h.Reloads || slices.ContainsFunc(h.Dests.Policies().All(), hasRules) {
		h.Ingress.AddInterceptor(p)
	}
}

// InterceptSend implements ingress.Interceptor.
func (p *Strategy) InterceptSend(m *message.Message, _ ingress.Origin) error {
	dests, to := p.host.Dests, m.Destination
	if to.IsComposite() || to.IsAdvisory() {
		return nil
	}
	if d := dests.Find(to); d != nil {
		d.Policy.RewriteHeaders(m, p.host.Wall())
	} else {
		dests.Policies().Find(to).RewriteHeaders(m, p.host.Wall())
	}
	return nil
}
