package network

import (
	"slices"
	"time"

	"hopwire/internal/message"
)

// Targets gives the brokers beyond this one for whose consumers a peer forwarded a message: one for
// a queue's, any number for a topic's, none when it has arrived. They travel and are stored in the
// field cluster, which ActiveMQ does not use. What a client writes there means nothing.
func Targets(m *message.Message) []message.BrokerID {
	if m.Rare == nil || len(m.BrokerPath) == 0 {
		return nil
	}
	targets, _ := cluster(m)
	return targets
}

// SetTargets changes the targets of a message that is not shared.
func SetTargets(m *message.Message, to []message.BrokerID) {
	if m.Rare != nil || to != nil {
		r := m.Few()
		_, fed := cluster(m)
		r.Cluster = append(slices.Clip(to), fed...)
		m.SetRare(r)
	}
}

// Addresser divides the targets of a topic's message among links.
type Addresser interface {
	// Targets gives those beyond the peer that are reached over the subscription's link. It
	// is asked together with the verdict, since routes may change while the message waits for room.
	Targets(m *message.Message, arrived time.Duration) []message.BrokerID
}
