package admin

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// MovedSubscribers is what a retry needs in order to reach a durable subscriber on another broker.
type MovedSubscribers interface {
	// HasMoved reports whether a durable subscription has left this broker, and can be reached.
	HasMoved(network.DurableKey) bool
	// Wants reports whether the topic and the selector of such a subscription match a message.
	Wants(network.DurableKey, *message.Message) bool
	// ForwarderFor returns the subscription whose new messages follow such a subscriber, or nil.
	ForwarderFor(network.DurableKey) *dest.Durable
}

// movedSubscriberOf returns the durable subscription in which a dead letter has failed, and reports
// whether it has moved to another broker since.
func (s *Scan) movedSubscriberOf(m *message.Message) (key network.DurableKey, hasMoved bool) {
	o := m.Origin()
	if o == nil || o.Subscription == "" {
		return key, false
	}
	key = network.DurableKey{ClientID: o.ClientID, Name: o.Subscription}
	return key, s.a.Moved.HasMoved(key)
}
