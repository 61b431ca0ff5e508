package bridge

import (
	"strings"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// subjectOf gives what an advisory tells. ActiveMQ tells of a target's consumer twice under one id,
// for the target and for the virtual destination: here these are two consumers, and the second asks
// for all of a topic, as the target keeps also what its consumer does not take.
func (b *Bridge) subjectOf(m *message.Message) message.Command {
	if b.hello.HopwireLevel > 0 || !strings.HasPrefix(m.Destination.Name, network.VirtualAdvisory) {
		return m.Data
	}
	const apart = "<virtual"
	switch c := m.Data.(type) {
	case *message.ConsumerInfo:
		second := *c
		second.ID.Connection += apart
		if c.Destination.IsTopic() {
			second.Selector = ""
		}
		return &second
	case *message.RemoveInfo:
		if id, ok := c.Object.(message.ConsumerID); ok {
			id.Connection += apart
			return &message.RemoveInfo{Object: id}
		}
	}
	return m.Data
}
