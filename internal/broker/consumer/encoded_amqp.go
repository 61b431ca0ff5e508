package consumer

import (
	"bytes"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

// amqpSectionStart begins each section of an encoded AMQP message. A body that begins otherwise
// needs no lookup of the property JMS_AMQP_NATIVE.
var amqpSectionStart = []byte{0x00, 0x53}

// warnOfEncodedAMQP logs the first message that reaches a client of another protocol with raw AMQP
// encoding as its body. Such a client sees only garbage, and nothing else tells the user why.
func (c *Consumer) warnOfEncodedAMQP(from message.Destination, m *message.Message) {
	protocol := c.conn.Remote.Protocol
	if protocol == conn.AMQP || c.conn.IsBridge || !bytes.HasPrefix(m.Content, amqpSectionStart) {
		return
	}
	if isNative, _ := m.Property("JMS_AMQP_NATIVE"); isNative != true {
		return
	}
	c.m.hasWarnedOfAMQP = true
	c.m.rt.Emit(event.Event{Kind: event.ConsumerWarning, Dest: from,
		Text: c.Label() + " receives a message of an AMQP client over " + string(protocol) +
			", with AMQP's encoding as its body; to convert such messages, add" +
			" transport.transformer=jms to the uri of the AMQP connector"})
}
