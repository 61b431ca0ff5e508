package bridge

import (
	"fmt"

	"hopwire/internal/message"
)

// disbelieve counts and tells what no sound broker says. The link goes on without it.
func (b *Bridge) disbelieve(format string, args ...any) {
	b.count.add(message.Implausible)
	b.event(Event{Kind: Disbelieved, Reason: message.Implausible, Text: fmt.Sprintf(format, args...)})
}

// notDemand notes why a consumer of the peer makes no demand.
func (b *Bridge) notDemand(c *message.ConsumerInfo, why message.Reason) {
	switch {
	case why != message.Implausible:
		b.count.pass(why)
	case c.Destination.IsAdvisory():
		b.disbelieve("the peer advertises a consumer of %.100q, but advisory topics are not"+
			" forwarded on demand",
			c.Destination.Name)
	default:
		b.disbelieve("the peer's route to %.100q is ignored: its path has a broker twice, a broker"+
			" without an id, or more than %d brokers", c.Destination.Name, maxDistance)
	}
}

// reintroduced takes a BrokerInfo after the first. ActiveMQ may tell of other brokers so.
func (b *Bridge) reintroduced(info *message.BrokerInfo) {
	if b.hello.HopwireLevel == 0 || info.ID == b.peer.ID && info.Name == b.peer.Name {
		b.useless(message.NotTarget)
		return
	}
	b.disbelieve("the peer sent a second BrokerInfo, as %.100q (%.100q); it is still treated as %s",
		info.Name,
		info.ID, b.peer.ID)
}
