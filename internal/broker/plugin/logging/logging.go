// Package logging is the loggingBrokerPlugin. It logs one line for each command or event of the
// selected kinds. The lines name messages by id, and never contain bodies, properties or passwords.
package logging

import (
	"fmt"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Plugin logs events.
type Plugin struct {
	kinds policy.Logging
	host  *plugin.Host
}

// New creates the plugin.
func New(kinds policy.Logging) *Plugin { return &Plugin{kinds: kinds} }

// none is the destination of an event that has none.
var none message.Destination

// Start implements plugin.Plugin.
func (p *Plugin) Start(h *plugin.Host) {
	p.host = h
	h.AddCommandInterceptor(p)
	if p.kinds.Connections {
		h.Conns.Opened.Add(func(c *conn.Conn) {
			p.log(none, "connection %s added: %s, user %q", c.ID, client(c), c.Principal.User)
		})
		h.Conns.Closed.Add(func(c *conn.Conn) {
			p.log(none, "connection %s removed: %s", c.ID, client(c))
		})
	}
	if p.kinds.Producers {
		p.watchProducers()
	}
	if p.kinds.Consumers {
		p.watchConsumers()
	}
	if p.kinds.Consumers || p.kinds.Internal {
		h.Dests.Events.Dispatched.Add(func(e dest.Dispatched) {
			p.log(e.Dest.Name, "message %s dispatched to consumer %s", e.Message.ID, e.Consumer)
		})
		h.Consumers.Events.Slow.Add(func(e consumer.Slow) {
			p.log(e.Dest.Name, "consumer %s is slow", e.Consumer.Info().ID)
		})
	}
	if p.kinds.Internal {
		p.watchDestinations()
	}
}

func (p *Plugin) watchProducers() {
	in := p.host.Ingress
	in.AddInterceptor(p)
	in.Events.ProducerOpened.Add(func(x *ingress.Producer) {
		p.log(x.Info.Destination, "producer %s added: %s", x.Info.ID, client(x.Conn))
	})
	in.Events.ProducerClosed.Add(func(x *ingress.Producer) {
		p.log(x.Info.Destination, "producer %s removed", x.Info.ID)
	})
}

func (p *Plugin) watchConsumers() {
	events := &p.host.Consumers.Events
	events.Opened.Add(func(c *consumer.Consumer) {
		i := c.Info()
		p.log(i.Destination, "consumer %s added: %s, selector %q", i.ID, client(c.Conn()), i.Selector)
	})
	events.Closed.Add(func(c *consumer.Consumer) {
		p.log(c.Info().Destination, "consumer %s removed", c.Info().ID)
	})
}

func (p *Plugin) watchDestinations() {
	events := &p.host.Dests.Events
	events.Created.Add(func(d *dest.Destination) { p.log(d.Name, "destination added") })
	events.Removed.Add(func(d *dest.Destination) { p.log(d.Name, "destination removed") })
	events.Expired.Add(func(t dest.Target) { p.log(t.Dest.Name, "message %s expired", t.Message.ID) })
	events.DeadLettered.Add(func(t dest.Target) {
		p.log(t.Dest.Name, "message %s moved to the dead letter queue", t.Message.ID)
	})
	p.host.Consumers.Events.Discarded.Add(func(e consumer.Discarded) {
		p.log(e.Dest.Name, "message %s discarded for consumer %s", e.Message.ID, e.Consumer.Info().ID)
	})
}

// InterceptSend implements ingress.Interceptor.
func (p *Plugin) InterceptSend(m *message.Message, from ingress.Origin) error {
	var sender string
	if from.Peer != nil {
		sender = "broker " + p.host.Peers.Label(from.Peer.ID)
	} else {
		sender = client(from.Conn)
	}
	p.log(m.Destination, "message %s sent by %s: %d bytes, persistent %t, priority %d", m.ID, sender,
		m.Size(), m.Persistent, m.Priority)
	return nil
}

// InterceptCommand implements plugin.CommandInterceptor.
func (p *Plugin) InterceptCommand(c *conn.Conn, cmd message.Command) error {
	switch cmd := cmd.(type) {
	case *message.SessionInfo:
		if p.kinds.Sessions {
			p.log(none, "session %s added", cmd.ID)
		}
	case *message.RemoveInfo:
		if id, ok := cmd.Object.(message.SessionID); ok && p.kinds.Sessions {
			p.log(none, "session %s removed", id)
		}
	case *message.TransactionInfo:
		if p.kinds.Transactions {
			p.log(none, "transaction %s: %s by %s", cmd.ID, operations[cmd.Type], client(c))
		}
	case *message.MessageAck:
		if p.kinds.Consumers {
			p.log(cmd.Destination, "consumer %s acknowledged up to message %s: count %d, type %d",
				cmd.Consumer, cmd.Last, cmd.Count, cmd.Type)
		}
	case *message.MessagePull:
		if p.kinds.Consumers {
			p.log(cmd.Destination, "consumer %s pulls a message", cmd.Consumer)
		}
	case *message.RemoveSubscriptionInfo:
		if p.kinds.Consumers {
			p.log(none, "durable subscription %q unsubscribed by %s", cmd.SubscriptionName, client(c))
		}
	}
	return nil
}

var operations = map[message.TransactionType]string{
	message.Begin: "begin", message.Prepare: "prepare", message.CommitOnePhase: "commit",
	message.CommitTwoPhase: "commit", message.Rollback: "rollback", message.Recover: "recover",
	message.Forget: "forget", message.End: "end",
}

func client(c *conn.Conn) string { return "client " + c.ClientID + " at " + c.Remote.Address }

func (p *Plugin) log(d message.Destination, format string, args ...any) {
	p.host.Emit(event.Event{Kind: event.Logged, Dest: d, Text: fmt.Sprintf(format, args...)})
}
