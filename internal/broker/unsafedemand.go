package broker

import (
	"slices"
	"strings"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// forActiveMQ gives a consumer advisory as a bridge of ActiveMQ may get it, or nil if it may not.
// ActiveMQ cannot create a queue of a virtual topic whose topic name is empty (AMQ-9685). Its
// bridge fails on such a consumer and again after each reconnect, so that it serves no queue.
func (b *Broker) forActiveMQ(m *message.Message) *message.Message {
	info, ok := m.Data.(*message.ConsumerInfo)
	if !ok || !network.IsDemandAdvisory(m.Destination) {
		return m
	}
	members := info.Destination.Split()
	if !slices.ContainsFunc(members, b.virtual.LacksTopicName) {
		return m
	}
	var safe []string
	var last message.Destination
	for _, d := range members {
		if !b.virtual.LacksTopicName(d) {
			safe, last = append(safe, d.String()), d
			continue
		}
		b.tell(Event{Kind: DemandWithheld, Dest: d, Text: "the queue name has the prefix of a" +
			" virtual topic but no topic name, which breaks ActiveMQ's bridge (AMQ-9685); correct the" +
			" name in consumer " + info.ID.String()})
	}
	if len(safe) == 0 {
		return nil
	}
	m, info = m.Clone(), new(*info)
	info.Destination.Name, m.Data = strings.Join(safe, ","), info
	if len(safe) == 1 { // only the members of a composite may have a "queue://" in their names
		info.Destination = last
	}
	return m
}
