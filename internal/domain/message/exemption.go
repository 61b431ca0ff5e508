package message

import (
	"bytes"
	"slices"

	"hopwire/openwire/primitive"
)

// RedeliveryDelay is the property in which ActiveMQ's redeliveryPlugin writes its delay, as a long.
//
// ActiveMQ's clients send a message to the dead letter queue unseen if its redelivery count exceeds
// their maximumRedeliveries, unless the message has this property (redeliveryExceeded in
// ActiveMQMessageConsumer). So the property with the byte 0 exempts a message from that check.
const RedeliveryDelay = "redeliveryDelay"

// exemption is the value of RedeliveryDelay that only exempts a message.
const exemption int8 = 0

// encodedExemption is the end of that property in a primitive map.
var encodedExemption = append([]byte(RedeliveryDelay), byte(primitive.CodeByte), byte(exemption))

// WithExemption returns the message with the property that exempts it from a client's check of
// maximumRedeliveries. A message that has RedeliveryDelay already is returned as it is.
func (m *Message) WithExemption() *Message {
	if _, found := m.Property(RedeliveryDelay); found {
		return m
	}
	m = m.Clone()
	if !m.appendProperty(RedeliveryDelay, byte(primitive.CodeByte), byte(exemption)) {
		_ = m.SetProperties(Property{Name: RedeliveryDelay, Value: exemption}) // one byte always fits
	}
	return m
}

// RemoveExemption removes what WithExemption has added, and leaves any other value of the property.
// The message must not be shared yet.
//
// The message keeps its Size, because a producer's window has been charged with that size.
func (m *Message) RemoveExemption() {
	if !bytes.Contains(m.Properties, encodedExemption) {
		return
	}
	all, err := primitive.ParseMap(m.Properties)
	if err != nil {
		return
	}
	all = slices.DeleteFunc(all, func(p primitive.Entry) bool {
		value, isByte := p.Value.(int8)
		return p.Key == RedeliveryDelay && isByte && value == exemption
	})
	if raw, err := primitive.AppendMap(make([]byte, 0, cap(m.Properties)), all); err == nil {
		m.Properties = raw
	}
}
