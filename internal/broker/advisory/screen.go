package advisory

import (
	"slices"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// Most files let every user read all advisories, and some advisories contain a message. This file
// removes what an application has put into that message, unless the subscriber may read the message
// where it was. The decision needs only the advisory, so it also applies to one that a peer has
// forwarded, or that a composite destination has copied to a queue.

const (
	noConsumerPrefix = message.AdvisoryPrefix + "NoConsumer."
	// originalIDProperty has ActiveMQ's spelling.
	originalIDProperty = "orignalMessageId"
)

// ScreenForClient returns a message as a connection may see it.
func (p *Publisher) ScreenForClient(c *conn.Conn, m *message.Message) *message.Message {
	if !p.dests.GuardsTemps() && !p.cfg.Guarded {
		return m
	}
	return p.screen(m, func(d message.Destination) bool {
		return mayRead(c.Permissions, d) && !p.dests.Steals(c, d, dest.ByWildcard)
	})
}

// ScreenForBridge returns a message as a bridge's subscription may see it. A trusted peer gets all,
// and judges its own subscribers.
func (p *Publisher) ScreenForBridge(s *network.Subscription, m *message.Message) *message.Message {
	if !s.HasLoggedIn || s.As == nil {
		return m
	}
	return p.screen(m, func(d message.Destination) bool {
		perms := p.ingress.BridgePermissions(s.As, s.Peer)
		return p.channels.TrustsLogin(perms) ||
			(mayRead(perms, d) && !p.dests.IsHiddenFrom(s.As.User, d, dest.ByWildcard))
	})
}

// mayRead reports whether a user may read all that a name stands for. A message can be sent to a
// list, and to a wildcard.
func mayRead(perms *access.Permissions, d message.Destination) bool {
	isDenied := func(name message.Destination) bool { return !perms.Has(access.Read, name) }
	return !slices.ContainsFunc(policy.Probes(d), isDenied)
}

// screen returns m itself, unless m is an advisory with a message from a destination that the
// subscriber may not read.
func (p *Publisher) screen(m *message.Message, isReadable func(message.Destination) bool,
) *message.Message {
	mayNotRead := func(d message.Destination) bool {
		return slices.ContainsFunc(d.Split(), func(x message.Destination) bool { return !isReadable(x) })
	}
	if subject, isNested := m.Data.(*message.Message); isNested && m.Type == advisoryType {
		if slices.ContainsFunc(sourcesOf(subject, subject.Destination), mayNotRead) {
			return withOutlineOf(subject, m)
		}
	}
	isHidden := func(at message.Destination) bool {
		return slices.ContainsFunc(sourcesOf(m, at), mayNotRead)
	}
	if slices.ContainsFunc(p.placesWithoutConsumer(m.Destination), isHidden) {
		return outline(m)
	}
	return m
}

// sourcesOf returns the destinations whose permissions protect a message that was in at.
func sourcesOf(m *message.Message, at message.Destination) []message.Destination {
	if m.Origin() == nil && !m.OriginalDestination.IsZero() {
		// A dead letter loses its Origin in a forwarded advisory. Any sender can set the two fields that
		// are left, so they can only add a condition.
		if _, isDead := m.Property(message.DeadLetterCause); isDead {
			return []message.Destination{at, m.OriginalDestination}
		}
	}
	return []message.Destination{m.BelongsTo(at)}
}

// placesWithoutConsumer returns the destinations that a NoConsumer topic may be about, and nil for
// any other topic. The topic's name does not say whether the destination is temporary.
func (p *Publisher) placesWithoutConsumer(topic message.Destination) []message.Destination {
	suffix, isNoConsumer := strings.CutPrefix(topic.Name, noConsumerPrefix)
	if !isNoConsumer {
		return nil
	}
	kind, name, _ := strings.Cut(suffix, ".")
	plain := message.Destination{Kind: message.Queue, Name: name}
	temp := message.Destination{Kind: message.TempQueue, Name: name}
	if kind == message.Topic.String() {
		plain.Kind = message.Topic
		temp.Kind = message.TempTopic
	}
	switch isTemp := p.dests.Exists(temp) || strings.HasPrefix(name, "ID:"); {
	case !isTemp:
		return []message.Destination{plain}
	case p.dests.Exists(plain):
		return []message.Destination{plain, temp}
	}
	return []message.Destination{temp}
}

// withOutlineOf returns a copy of an advisory that has only the outline of its message.
func withOutlineOf(subject, advisory *message.Message) *message.Message {
	m := advisory.Clone()
	m.Data = outline(subject)
	hideOwnID(m, subject)
	return m
}

// hideOwnID makes an advisory name its message by the id that the broker has given it, if the
// application has chosen another. The advisory must not be shared.
func hideOwnID(advisory, subject *message.Message) {
	if _, has := advisory.Property(originalIDProperty); !has || subject.ID.Text == "" {
		return
	}
	id := message.Property{Name: originalIDProperty, Value: outline(subject).ID.String()}
	if advisory.SetProperties(id) != nil {
		advisory.Properties = nil
	}
}

// outline returns the fields of a message that carry no text of its application. It lists what
// stays, so that a field which is added to Message later is hidden.
func outline(m *message.Message) *message.Message {
	return &message.Message{
		ID:                message.MessageID{Producer: m.ID.Producer, Sequence: m.ID.Sequence},
		Producer:          m.Producer,
		Destination:       m.Destination,
		Body:              m.Body,
		Persistent:        m.Persistent,
		Priority:          m.Priority,
		Timestamp:         m.Timestamp,
		Expiration:        m.Expiration,
		RedeliveryCounter: m.RedeliveryCounter,
		BrokerInTime:      m.BrokerInTime,
		BrokerOutTime:     m.BrokerOutTime,
		BrokerSequence:    m.BrokerSequence,
		BrokerPath:        m.BrokerPath,
	}
}
