package message

import (
	"encoding/binary"
	"slices"
	"strings"

	"hopwire/openwire/primitive"
)

// View is a message with the redelivery count of one queue entry. Selectors are evaluated against
// it.
type View struct {
	*Message
	Redelivery int32
}

// Field returns the header or property that a selector identifier names, or nil.
func (v View) Field(name string) any {
	if len(name) > 3 && name[:3] == "JMS" {
		if value, ok := v.header(name); ok {
			return value.Any()
		}
	}
	value, _ := v.Property(name)
	if c, ok := value.(primitive.Char); ok {
		return string(rune(c))
	}
	return value
}

// Property returns a property's value, typed as in package primitive.
func (m *Message) Property(name string) (value any, ok bool) {
	if m.Properties == nil {
		return nil, false
	}
	return primitive.LookupProperty(m.Properties, name)
}

// ShortString returns the encoded text of a property that is a string of ordinary length, or nil.
// It is much faster than Property; see primitive.LookupShortString.
func (m *Message) ShortString(name string) []byte {
	return primitive.LookupShortString(m.Properties, name)
}

// EncodedProperties yields the name of each property, and an encoding of its name and value that is
// valid until the next property. Properties that do not parse are yielded together, without a name.
func (m *Message) EncodedProperties(yield func(name string, encoded []byte) bool) {
	properties, err := primitive.ParseMap(m.Properties)
	if err != nil {
		yield("", m.Properties)
		return
	}
	var encoded []byte
	for _, p := range properties {
		encoded, _ = primitive.AppendValue(append(encoded[:0], p.Key...), p.Value) // it has been parsed
		if !yield(p.Key, encoded) {
			return
		}
	}
}

// DeadLetterCause is the property in which ActiveMQ records why a message was dead-lettered.
const DeadLetterCause = "dlqDeliveryFailureCause"

// DeliveryID is the property by which duplicateWindow recognises that a consumer has copied an
// application's id from a message that it has received.
const DeliveryID = "hopwireDeliveryId"

// Property is a name with a value of a primitive type: nil, bool, int8 to int64, float32, float64,
// string or []byte.
type Property struct {
	Name  string
	Value any
}

// SetProperties adds or replaces properties. The message must not be shared yet. If its existing
// properties do not parse, they are discarded.
func (m *Message) SetProperties(set ...Property) error {
	var props primitive.Map
	if m.Properties != nil {
		if had, err := primitive.ParseMap(m.Properties); err == nil {
			props = had
		}
	}
	if props == nil {
		props = make(primitive.Map, 0, len(set))
	}
	for _, e := range set {
		props.Set(e.Name, e.Value)
	}
	const typicalPropertyBytes = 32
	raw, err := primitive.AppendMap(make([]byte, 0, len(m.Properties)+typicalPropertyBytes*len(set)),
		props)
	if err != nil {
		return Errorf(Limit, "properties of %s cannot be written: %w", m.ID, err)
	}
	m.Properties = raw
	m.Unsampled = false // it may have a trace context now
	return nil
}

// SetShortString is a faster SetProperties for one property whose name and value are short ASCII
// texts. It keeps the existing properties even if they do not parse.
func (m *Message) SetShortString(name, value string) {
	const usualBytes = 128 // so many need no allocation
	encoded := append(make([]byte, 0, usualBytes), byte(primitive.CodeString))
	encoded = append(binary.BigEndian.AppendUint16(encoded, uint16(len(value))), value...)
	if _, found := m.Property(name); found || !m.appendProperty(name, encoded...) {
		_ = m.SetProperties(Property{Name: name, Value: value}) // what has been parsed can be written
	}
}

// appendProperty adds a property with a short ASCII name and an encoded value, without parsing the
// other properties. It reports false, and adds nothing, if the message has no properties.
func (m *Message) appendProperty(name string, value ...byte) bool {
	const countBytes, lengthBytes = 4, 2
	if len(m.Properties) <= countBytes {
		return false
	}
	raw := make([]byte, 0, len(m.Properties)+lengthBytes+len(name)+len(value))
	raw = append(raw, m.Properties...)
	binary.BigEndian.PutUint32(raw, binary.BigEndian.Uint32(raw)+1)
	raw = append(binary.BigEndian.AppendUint16(raw, uint16(len(name))), name...)
	raw = append(raw, value...)
	m.Properties = raw
	return true
}

// RemoveProperty deletes a property. The message must not be shared yet.
func (m *Message) RemoveProperty(name string) error {
	props, err := primitive.ParseMap(m.Properties)
	if err != nil {
		return Errorf(Corrupt, "properties of %s cannot be read: %w", m.ID, err)
	}
	props = slices.DeleteFunc(props, func(e primitive.Entry) bool { return e.Key == name })
	if len(props) == 0 {
		m.Properties = nil
		return nil
	}
	raw, err := primitive.AppendMap(nil, props)
	if err != nil {
		return Errorf(Limit, "properties of %s cannot be written: %w", m.ID, err)
	}
	m.Properties = raw
	return nil
}

// SetMap makes the message a map message with the given entries.
func (m *Message) SetMap(entries []Property) error {
	m.Body, m.Content = MapBody, nil
	if len(entries) == 0 {
		return nil
	}
	body := make(primitive.Map, 0, len(entries))
	for _, e := range entries {
		body = append(body, primitive.Entry{Key: e.Name, Value: e.Value})
	}
	raw, err := primitive.AppendMap(nil, body)
	if err != nil {
		return Errorf(Limit, "the map of %s cannot be written: %w", m.ID, err)
	}
	m.Content = raw
	return nil
}

func (v View) header(name string) (Value, bool) {
	m := v.Message
	switch name {
	case "JMSDestination":
		if !m.OriginalDestination.IsZero() {
			return ValueOf(m.OriginalDestination.String()), true
		}
		return ValueOf(m.Destination.String()), true
	case "JMSReplyTo":
		return text(m.ReplyTo.String()), true
	case "JMSType":
		return m.nullable(m.Type, EmptyType), true
	case "JMSDeliveryMode":
		if m.Persistent {
			return ValueOf("PERSISTENT"), true
		}
		return ValueOf("NON_PERSISTENT"), true
	case "JMSPriority":
		return ValueOf(int32(m.Priority)), true
	case "JMSMessageID":
		return ValueOf(m.ID.String()), true
	case "JMSTimestamp":
		return ValueOf(m.Timestamp), true
	case "JMSCorrelationID":
		return m.nullable(m.CorrelationID, EmptyCorrelationID), true
	case "JMSExpiration":
		return ValueOf(m.Expiration), true
	case "JMSRedelivered":
		return ValueOf(v.Redelivery > 0), true
	}
	return v.extension(name)
}

func (v View) extension(name string) (Value, bool) {
	m := v.Message
	switch name {
	case "JMSXDeliveryCount":
		return ValueOf(v.Redelivery + 1), true
	case "JMSXGroupID":
		return m.nullable(m.GroupID, EmptyGroupID), true
	case "JMSXGroupSeq":
		return ValueOf(m.GroupSequence), true
	case "JMSXGroupFirstForConsumer":
		return ValueOf(m.GroupFirst), true
	case "JMSXUserID":
		return m.nullable(m.UserID, EmptyUserID), true
	case "JMSXProducerTXID":
		if t := m.Extras().OriginalTransaction; !t.IsZero() {
			return ValueOf(t.String()), true
		}
		if !m.Transaction.IsZero() {
			return ValueOf(m.Transaction.String()), true
		}
		return Value{}, true
	case "JMSActiveMQBrokerInTime":
		return ValueOf(m.BrokerInTime), true
	case "JMSActiveMQBrokerOutTime":
		return ValueOf(m.BrokerOutTime), true
	case "JMSActiveMQBrokerPath":
		path := make([]string, len(m.BrokerPath))
		for i, b := range m.BrokerPath {
			path[i] = string(b)
		}
		return text(strings.Join(path, ",")), true
	}
	return Value{}, false
}

// text maps an empty string to NULL.
func text(s string) Value {
	if s == "" {
		return Value{}
	}
	return ValueOf(s)
}
