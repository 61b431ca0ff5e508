// Package maxdestinations enforces the maxDestinations of destination policies. It refuses the
// commands and messages of clients that would create one destination too many. Destinations that
// the broker creates for dead letters, virtual destinations and bridges count towards a limit but
// are never refused, because their messages would be lost or stuck.
package maxdestinations

import (
	"fmt"
	"slices"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Plugin counts the destinations that match each limited policy entry.
type Plugin struct {
	host    *plugin.Host
	limited []*policy.Entry
	counts  map[group]int
}

// group is the set of destinations that share a limit. As in ActiveMQ, the default entry limits
// each kind of destination separately.
type group struct {
	entry *policy.Entry
	kind  message.Kind
}

// Start implements plugin.Plugin. It registers nothing unless a policy has or may get a limit.
func (p *Plugin) Start(h *plugin.Host) {
	p.host = h
	p.recount(h.Dests.Policies())
	if len(p.limited) == 0 && !h.Reloads {
		return
	}
	h.Dests.Events.PoliciesChanged.Add(p.recount)
	h.Dests.Events.Created.Add(func(d *dest.Destination) { p.count(p.counts, d.Name, 1) })
	h.Dests.Events.Removed.Add(func(d *dest.Destination) {
		if d.Durable == nil {
			p.count(p.counts, d.Name, -1)
		}
	})
	h.AddCommandInterceptor(p)
	h.Ingress.AddInterceptor(p)
}

func (p *Plugin) recount(policies *policy.Map) {
	p.counts = map[group]int{}
	p.limited = slices.DeleteFunc(policies.All(), func(e *policy.Entry) bool {
		return e.MaxDestinations < 0
	})
	for d := range p.host.Dests.Named() {
		p.count(p.counts, d.Name, 1)
	}
}

// count adds n to each group of a destination. That includes the groups of entries that match it
// but are less specific than its own policy.
func (p *Plugin) count(counts map[group]int, name message.Destination, n int) {
	if name.IsAdvisory() {
		return
	}
	matches := func(pattern message.Destination) bool { return policy.Matches(pattern, name) }
	for _, e := range p.limited {
		if e.Destination.IsZero() || slices.ContainsFunc(e.Destination.Split(), matches) {
			counts[group{e, name.Kind}] += n
		}
	}
}

// EachCount implements inspect.DestinationCounter.
func (p *Plugin) EachCount(f func(e *policy.Entry, kind message.Kind, count int)) {
	for _, e := range p.limited {
		for _, kind := range [...]message.Kind{message.Queue, message.Topic, message.TempQueue,
			message.TempTopic} {
			isNamed := !e.Destination.IsZero() && kind == e.Destination.Kind
			if count := p.counts[group{e, kind}]; count > 0 || isNamed {
				f(e, kind, count)
			}
		}
	}
}

// InterceptCommand implements plugin.CommandInterceptor.
func (p *Plugin) InterceptCommand(c *conn.Conn, cmd message.Command) error {
	if c.IsBridge || len(p.limited) == 0 {
		return nil
	}
	switch cmd := cmd.(type) {
	case *message.ProducerInfo:
		return p.check(c, cmd.Destination, false)
	case *message.ConsumerInfo:
		return p.check(c, cmd.Destination, true)
	case *message.DestinationInfo:
		if cmd.Op == message.AddDestination {
			return p.check(c, cmd.Destination, false)
		}
	}
	return nil
}

// InterceptSend implements ingress.Interceptor.
func (p *Plugin) InterceptSend(m *message.Message, from ingress.Origin) error {
	if from.Peer != nil || len(p.limited) == 0 || p.host.Dests.Exists(m.Destination) {
		return nil
	}
	err := p.check(from.Conn, m.Destination, false)
	if err == nil && m.Destination.IsComposite() && dest.CheckName(m.Destination) == nil &&
		from.Conn.Permissions.CheckSend(m.Destination) == nil {
		// A transaction would create the members at its commit, which is too late to count them.
		for _, name := range m.Destination.Split() {
			if !name.IsTemp() && !name.IsAdvisory() {
				p.host.Dests.Get(name)
			}
		}
	}
	return err
}

// check returns an error if creating a destination, or all members of a composite, exceeds a limit.
func (p *Plugin) check(c *conn.Conn, to message.Destination, consumes bool) error {
	if to.IsZero() {
		return nil
	}
	dests, added, seen := p.host.Dests, map[group]int{}, map[message.Destination]bool{}
	for _, name := range to.Split() {
		if seen[name] || name.IsAdvisory() || dests.Exists(name) ||
			consumes && name.IsPattern() && !dests.IsWildcardQueue(name) {
			continue
		}
		seen[name] = true
		p.count(added, name, 1)
		e := dests.Policies().Find(name).Written()
		if g := (group{e, name.Kind}); e.MaxDestinations >= 0 &&
			p.counts[g]+added[g] > e.MaxDestinations {
			return p.refuse(c, name, e)
		}
	}
	return nil
}

func (p *Plugin) refuse(c *conn.Conn, name message.Destination, e *policy.Entry) error {
	entry := "the default policy"
	if !e.Destination.IsZero() {
		entry = "the policy for " + e.Destination.String()
	}
	text := fmt.Sprintf("cannot create %.200s: %s has reached"+
		" maxDestinations (%d); delete unused destinations, or raise the limit", name.String(), entry,
		e.MaxDestinations)
	p.host.Report(event.Event{Kind: event.DestinationRefused, Reason: message.MaxDestinations,
		Of:   entry,
		Text: "client " + c.ClientID + " at " + c.Remote.Address + ": " + text})
	// Elsewhere ActiveMQ throws the IllegalStateException of java.lang.
	return message.WithReason(message.MaxDestinations, &message.Throwable{
		Class: "javax.jms.IllegalStateException", Message: text, Kind: message.IllegalState})
}
