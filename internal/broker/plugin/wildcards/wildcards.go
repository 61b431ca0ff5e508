// Package wildcards is the wildcardAuthorizationPlugin. It restricts which clients may use wildcard
// and composite names, in addition to the permissions of package access.
//
// Bridges are exempt, because Hopwire's own routing makes such names. Package config therefore
// demands peerGroups, so that a client cannot pass for a bridge.
package wildcards

import (
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Plugin refuses the names that its rules do not allow.
type Plugin struct {
	Rules *policy.WildcardPermissions
	host  *plugin.Host
}

// Start implements plugin.Plugin.
func (p *Plugin) Start(h *plugin.Host) {
	p.host = h
	h.AddCommandInterceptor(p)
	h.Ingress.AddInterceptor(p)
}

// InterceptCommand implements plugin.CommandInterceptor.
func (p *Plugin) InterceptCommand(c *conn.Conn, cmd message.Command) error {
	switch cmd := cmd.(type) {
	case *message.ConsumerInfo:
		return p.check(c, policy.ToConsume, cmd.Destination)
	case *message.ProducerInfo:
		return p.check(c, policy.ToProduce, cmd.Destination)
	case *message.DestinationInfo:
		if cmd.Op == message.AddDestination {
			return p.check(c, policy.ToCreate, cmd.Destination)
		}
	}
	return nil
}

// InterceptSend implements ingress.Interceptor.
func (p *Plugin) InterceptSend(m *message.Message, from ingress.Origin) error {
	to := m.Destination
	if from.Peer != nil || (!to.IsComposite() && !to.IsPattern()) {
		return nil
	}
	if err := p.check(from.Conn, policy.ToProduce, to); err != nil {
		return err
	}
	for _, member := range to.Split() { // a send creates its destinations
		if err := p.check(from.Conn, policy.ToCreate, member); err != nil {
			return err
		}
	}
	return nil
}

// verbs are those of ActiveMQ's error messages.
var verbs = [...]string{policy.ToConsume: "consume from", policy.ToProduce: "produce to",
	policy.ToCreate: "create"}

func (p *Plugin) check(c *conn.Conn, use policy.WildcardUse, d message.Destination) error {
	if c.IsBridge || p.Rules.Allows(&c.Principal, use, d) {
		return nil
	}
	name := d.String()
	if d.IsComposite() {
		name = d.Name
	}
	err := message.Errorf(message.Denied, "User %s is not authorized to %s a composite or wildcard"+
		" destination: %s", c.Principal.User, verbs[use], name)
	p.host.Report(event.Event{Kind: event.AccessDenied, Reason: message.AccessDenied, Dest: d,
		Count: 1, Of: "user " + c.Principal.User + " " + verbs[use],
		Text: err.Error() + " (client " + c.ClientID + " at " + c.Remote.Address +
			"; wildcardAuthorizationPlugin has no entry for it)"})
	return err
}
