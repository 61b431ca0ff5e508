package advisory

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// withCreator returns an advisory as Hopwire peers get it. If it announces a temporary destination
// or a consumer of one, it names the user who has created that destination. The consumer's advisory
// needs the name too, because a route creates the stand-in on brokers beyond the neighbours.
func (p *Publisher) withCreator(m *message.Message) *message.Message {
	var name message.Destination
	switch data := m.Data.(type) {
	case *message.DestinationInfo:
		if data.Op == message.AddDestination {
			name = data.Destination
		}
	case *message.ConsumerInfo:
		name = data.Destination
	}
	if !name.IsTemp() {
		return m
	}
	creator := p.dests.CreatorOf(name)
	if creator == network.UnknownUser {
		return m
	}
	if last := &p.lastWithCreator; last.plain != m { // A hub sends one advisory to many peers.
		last.plain = m
		last.named = m.Clone()
		if last.named.SetProperties(network.CreatorProperty(creator)) != nil {
			p.rt.Count(message.FrameTooBig)
		}
	}
	return p.lastWithCreator.named
}
