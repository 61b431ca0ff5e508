package consumer

import "hopwire/internal/domain/message"

// DeliveryIDs adds delivery ids to messages. Package ingress implements it, because its duplicate
// detection must recognise the ids that consumers copy into the messages that they send.
type DeliveryIDs interface {
	// HasWindows reports whether any policy has a duplicateWindow.
	HasWindows() bool
	// WithDeliveryID returns a copy of m with the property message.DeliveryID, or m itself if its
	// producer set no application id. subscriber makes the id differ between a topic's subscribers.
	WithDeliveryID(m *message.Message, from message.Destination,
		subscriber string) *message.Message
}

// SetDeliveryIDs must be called before the first delivery.
func (m *Manager) SetDeliveryIDs(ids DeliveryIDs) { m.deliveryIDs = ids }

// withDeliveryID returns a message as the consumer's client receives it.
func (c *Consumer) withDeliveryID(m *message.Message, from message.Destination) *message.Message {
	if !c.m.deliveryIDs.HasWindows() || c.conn.IsBridge {
		return m
	}
	if c.subscriber == "" && c.durable != nil {
		c.subscriber = c.durable.Key.ClientID + ":" + c.durable.Key.Name
	} else if c.subscriber == "" {
		c.subscriber = c.info.ID.String()
	}
	if from.IsQueue() { // any consumer of the queue may get the redelivery, and needs the same id
		return c.m.deliveryIDs.WithDeliveryID(m, from, "")
	}
	return c.m.deliveryIDs.WithDeliveryID(m, from, c.subscriber)
}
