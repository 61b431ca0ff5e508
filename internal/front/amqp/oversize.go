package amqp

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
)

// ActiveMQ ignores a receiver's max-message-size, and amqp10 relies on that: it announces 10,000
// bytes, and accepts any size. So a larger message is sent, but always unsettled. Other libraries,
// such as go-amqp, then end the link, the session or the connection with message-size-exceeded.
// The message returns to its queue, where it would end that receiver's next link too.

// withholdOversized tells the broker which messages a receiver has refused, if cause says that it
// has. only is the link that is ending, or nil if all links of the session are.
func (s *amqpSession) withholdOversized(cause *codec.Error, only *link) {
	if cause == nil || cause.Condition != codec.MessageSizeExceeded {
		return
	}
	for d := range s.unsettled.All() {
		if d.oversize > 0 && (only == nil || d.to.link == only) {
			s.c.client.Execute(&message.MessageTooLarge{Consumer: d.Consumer, Destination: d.From,
				ID: d.ID, Size: d.oversize}, nil)
		}
	}
}
