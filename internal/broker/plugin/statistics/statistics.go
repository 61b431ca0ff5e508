// Package statistics is the statisticsBrokerPlugin. It answers a message to ActiveMQ.Statistics.*
// that has a ReplyTo with map messages, whose keys are ActiveMQ's.
package statistics

import (
	"slices"
	"strings"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// Prefixes of the destinations that take requests, and properties that a request may have.
const (
	requestPrefix       = "ActiveMQ.Statistics."
	BrokerRequest       = requestPrefix + "Broker"
	DestinationRequest  = requestPrefix + "Destination"
	subscriptionRequest = requestPrefix + "Subscription"
	resetProperty       = "ActiveMQ.Statistics.Broker.Reset"
	endWithNullFlag     = "ActiveMQ.Statistics.Destination.List.End.With.Null"
	firstTimestampFlag  = "ActiveMQ.Statistics.Destination.Include.First.Message.Timestamp"
)

// listSlice is how many destinations an answer examines before it yields the loop.
const listSlice = 1000

// Plugin implements plugin.Plugin and dest.MessageHandler.
type Plugin struct {
	dataDirectory string
	connectors    map[string]string
	host          *plugin.Host
}

// New creates the plugin. It only reports dataDirectory and connectors, which has an address for
// each scheme.
func New(dataDirectory string, connectors map[string]string) *Plugin {
	return &Plugin{dataDirectory: dataDirectory, connectors: connectors}
}

// Start implements plugin.Plugin.
func (p *Plugin) Start(h *plugin.Host) {
	p.host = h
	h.Dests.AddMessageHandler(p)
	h.Ingress.AddInterceptor(p)
}

// InterceptSend implements ingress.Interceptor. It refuses a request whose sender may not send to
// its ReplyTo, because the replies go there with the broker's permissions.
func (p *Plugin) InterceptSend(m *message.Message, from ingress.Origin) error {
	// The name of the request may be a member of a composite.
	if m.ReplyTo.IsZero() || !strings.Contains(m.Destination.Name, requestPrefix) {
		return nil
	}
	return p.host.Ingress.PermissionsOf(from).CheckSend(m.ReplyTo)
}

// Wants implements dest.MessageHandler.
func (p *Plugin) Wants(t dest.Target) bool {
	name := t.Dest.Name.Name
	return !t.Message.ReplyTo.IsZero() && (strings.HasPrefix(name, BrokerRequest) ||
		strings.HasPrefix(name, DestinationRequest) || strings.HasPrefix(name, subscriptionRequest))
}

// Take implements dest.MessageHandler.
func (p *Plugin) Take(t dest.Target) {
	d, request := t.Dest, t.Message
	switch name := d.Name.Name; {
	case strings.HasPrefix(name, BrokerRequest):
		if _, reset := request.Property(resetProperty); reset {
			p.host.ResetCounts()
		}
		p.reply(request, p.ofBroker())
	case strings.HasPrefix(name, subscriptionRequest):
		p.replyForConsumers(request)
	default:
		p.replyForDestinations(d, request)
	}
	// The request has created its destination, which nobody needs.
	if len(d.Consumers)+len(d.Bridges)+d.ProducerCount == 0 && (d.Queue == nil || d.Queue.Len() == 0) {
		_ = d.Remove(true) // it stays if a durable subscription or a prepared transaction needs it
	}
}

func (p *Plugin) reply(request *message.Message, body []message.Property) {
	h := p.host
	id := h.NewMessageID()
	m := &message.Message{ID: id, Producer: id.Producer, Destination: request.ReplyTo,
		Type: "Advisory", CorrelationID: request.CorrelationID, Priority: 4, Timestamp: h.Wall()}
	if err := m.SetMap(body); err != nil {
		h.Count(message.FrameTooBig)
		return
	}
	h.Ingress.SendInternal(m)
}

// replyForConsumers sends one reply for each consumer. As in ActiveMQ, durable subscribers and
// consumers of temporary destinations are left out, and the replies have no correlation id.
func (p *Plugin) replyForConsumers(request *message.Message) {
	request = &message.Message{ReplyTo: request.ReplyTo}
	for _, cn := range p.host.Conns.All() {
		for _, c := range p.host.Consumers.Of(cn) {
			if c.Durable() == nil && !c.Members()[0].IsTemp() {
				p.reply(request, p.ofConsumer(c))
			}
		}
	}
}

// replyForDestinations sends one reply for each destination that matches the rest of the request's
// name.
func (p *Plugin) replyForDestinations(to *dest.Destination, request *message.Message) {
	// As in ActiveMQ, the dot is optional.
	pattern := strings.TrimPrefix(strings.TrimPrefix(to.Name.Name, DestinationRequest), ".")
	_, endWithNull := request.Property(endWithNullFlag)
	if cut, ok := strings.CutSuffix(pattern, "."+endWithNullFlag); ok {
		pattern, endWithNull = cut, true
	}
	wanted := message.Destination{Kind: to.Name.Kind, Name: pattern}
	l := &listing{p: p, to: to, request: request, wanted: wanted, endWithNull: endWithNull}
	_, l.withTimestamp = request.Property(firstTimestampFlag)
	if wanted.IsPattern() || wanted.IsComposite() {
		l.run()
	} else if d := p.host.Dests.Find(wanted); d != nil && d != to {
		l.replyFor(d, l.end)
	} else {
		l.end()
	}
}

// listing answers a request for destinations. It examines those of a wildcard in slices.
type listing struct {
	p             *Plugin
	to            *dest.Destination // of the request
	request       *message.Message
	wanted        message.Destination
	endWithNull   bool
	withTimestamp bool
	next          store.DestID
}

func (l *listing) run() {
	h := l.p.host
	rest := h.Dests.From(l.next)
	for _, d := range slices.Clone(rest[:min(listSlice, len(rest))]) {
		l.next = d.ID + 1
		if d == l.to || d.Durable != nil || d.Gone || !policy.Matches(l.wanted, d.Name) {
			continue
		}
		if l.withTimestamp { // the reply may have to wait for the store
			l.replyFor(d, func() { h.Soon(l.run) })
			return
		}
		l.replyFor(d, func() {})
	}
	switch {
	case h.Stopping():
	case len(h.Dests.From(l.next)) > 0:
		h.Soon(l.run)
	default:
		l.end()
	}
}

// replyFor sends the reply for one destination, and then calls done.
func (l *listing) replyFor(d *dest.Destination, done func()) {
	values := l.p.ofDestination(d)
	send := func(firstMs int64) {
		if firstMs != noMessage {
			values = append(values, message.Property{Name: "firstMessageTimestamp", Value: firstMs})
		}
		l.p.reply(l.request, values)
		done()
	}
	if l.withTimestamp {
		l.p.readFirstTimestamp(d, send)
	} else {
		send(noMessage)
	}
}

func (l *listing) end() {
	if l.endWithNull {
		l.p.reply(l.request, nil)
	}
}
