package client

import (
	"fmt"
	"math"
	"time"

	"hopwire/openwire"
	"hopwire/openwire/primitive"
)

// inflateLimit is the largest size in bytes of a decompressed body, as in ActiveMQ 6.3.
const inflateLimit = 100 << 20

// Message is a message to send, or one that was received. As in JMS, Send overwrites ID,
// Destination, Persistent, Priority, Timestamp and Expiration. To set them, use the producer's
// destination and the options To, Persistent, NonPersistent, Priority, TTL and NoTimestamp. A
// Message may be sent repeatedly, and a received one may be sent on.
type Message struct {
	ID            string // JMSMessageID
	Destination   *Destination
	ReplyTo       *Destination
	CorrelationID string
	Type          string // JMSType
	GroupID       string // JMSXGroupID; messages of a group go to one consumer
	GroupSequence int32  // JMSXGroupSeq
	UserID        string // JMSXUserID, if the broker sets it
	Persistent    bool
	Priority      int       // 0 to 9
	Timestamp     time.Time // when it was sent; zero if the sender set none
	Expiration    time.Time // zero is never
	DeliveryCount int       // JMSXDeliveryCount: 1 at the first delivery

	wire       openwire.Message // type, body and properties
	properties primitive.Map
	changed    bool // properties has changes that wire lacks
	delivery   *delivery
}

// NewText returns a text message.
func NewText(text string) *Message {
	m := new(Message)
	m.wire.SetText(text)
	return m
}

// NewBytes returns a bytes message. It does not copy b.
func NewBytes(b []byte) *Message {
	m := new(Message)
	m.wire.SetBytes(b)
	return m
}

// NewMap returns a map message. An int becomes an int32, or an int64 if it does not fit. A value
// that is not of a primitive type is an error.
func NewMap(body primitive.Map) (*Message, error) {
	m := new(Message)
	if err := m.wire.SetMap(sizeInts(body).(primitive.Map)); err != nil {
		return nil, err
	}
	return m, nil
}

// NewStream returns a stream message. It accepts the same values as NewMap.
func NewStream(body primitive.List) (*Message, error) {
	m := new(Message)
	if err := m.wire.SetStream(sizeInts(body).(primitive.List)); err != nil {
		return nil, err
	}
	return m, nil
}

// NewObject returns an object message whose body is a Java serialization stream. It does not copy
// b.
func NewObject(b []byte) *Message {
	m := new(Message)
	m.wire.SetObject(b)
	return m
}

// NewEmpty returns a message without a body.
func NewEmpty() *Message {
	return &Message{wire: openwire.Message{Type: openwire.TypeMessage}}
}

// Body decodes the body by the message's type: string for text, []byte for bytes and object,
// primitive.Map, primitive.List for stream, nil for none.
func (m *Message) Body() (any, error) {
	switch m.wire.Type {
	case openwire.TypeTextMessage:
		return m.wire.Text(inflateLimit)
	case openwire.TypeBytesMessage:
		return m.wire.Bytes(inflateLimit)
	case openwire.TypeMapMessage:
		return m.wire.Map(inflateLimit)
	case openwire.TypeStreamMessage:
		return m.wire.Stream(inflateLimit)
	case openwire.TypeObjectMessage:
		return m.wire.Object(inflateLimit)
	}
	return nil, nil
}

// Text returns the body of a text message, and an error for any other type.
func (m *Message) Text() (string, error) {
	body, err := m.Body()
	text, ok := body.(string)
	if err == nil && !ok {
		return "", fmt.Errorf("message %s is a %s, not text", m.ID, m.Kind())
	}
	return text, err
}

// Kind returns the protocol's name of the message type, such as "ActiveMQTextMessage".
func (m *Message) Kind() string { return openwire.TypeName(m.wire.Type) }

// String describes the message briefly, without its content.
func (m *Message) String() string {
	text := m.Kind()
	if m.ID != "" {
		text += " " + m.ID
	}
	if m.Destination != nil {
		text += " of " + FormatDestination(m.Destination)
	}
	return text
}

// OriginalDestination returns where the message was sent before a broker moved it, for example to a
// dead letter queue. It returns nil if the message was not moved.
func (m *Message) OriginalDestination() *Destination { return m.wire.OriginalDestination }

// Redelivered reports whether the message may have been delivered before.
func (m *Message) Redelivered() bool { return m.DeliveryCount > 1 }

// Structure returns the subject of an advisory message, such as a *openwire.ConsumerInfo, and nil
// for other messages.
func (m *Message) Structure() openwire.DataStructure { return m.wire.DataStructure }

// Properties returns all properties in wire order. Their values are nil, bool, int8, int16, int32,
// int64, float32, float64 or string.
func (m *Message) Properties() (primitive.Map, error) {
	if m.changed || m.properties != nil {
		return m.properties, nil
	}
	p, err := m.wire.Properties()
	m.properties = p
	return p, err
}

// Property returns one property, and whether it exists.
func (m *Message) Property(name string) (value any, ok bool) {
	if m.changed || m.properties != nil {
		return m.properties.Get(name)
	}
	return m.wire.Property(name)
}

// SetProperty sets a property. The value is an int or has one of the types listed at Properties.
// JMS headers are fields of Message, not properties.
func (m *Message) SetProperty(name string, value any) error {
	if _, err := m.Properties(); err != nil {
		return err
	}
	value = sizeInts(value)
	if _, err := primitive.AppendValue(nil, value); err != nil {
		return fmt.Errorf("property %s: %w", name, err)
	}
	m.properties.Set(name, value)
	m.changed = true
	return nil
}

// sizeInts returns a copy of value in which each int, a type that OpenWire lacks, is an int32 or
// int64.
func sizeInts(value any) any {
	switch v := value.(type) {
	case int:
		if v >= math.MinInt32 && v <= math.MaxInt32 {
			return int32(v)
		}
		return int64(v)
	case primitive.Map:
		out := make(primitive.Map, len(v))
		for i, e := range v {
			out[i] = primitive.Entry{Key: e.Key, Value: sizeInts(e.Value)}
		}
		return out
	case primitive.List:
		out := make(primitive.List, len(v))
		for i, x := range v {
			out[i] = sizeInts(x)
		}
		return out
	}
	return value
}

// Ack acknowledges a received message. With IndividualAck it acknowledges only this message, with
// ClientAck all that the session has delivered so far, and in other modes it does nothing. The
// broker does not confirm an acknowledgement. If a failover has happened since the delivery, the
// broker's resend of the message is suppressed.
func (m *Message) Ack() error {
	if m.delivery == nil {
		return fmt.Errorf("ack: the message was not received by a consumer")
	}
	k := m.delivery.consumer
	s := k.session
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	if k.err != nil {
		return k.err
	}
	switch s.mode {
	case IndividualAck:
		for _, d := range k.delivered {
			if d == m.delivery {
				return k.consumedLocked([]*delivery{d}, openwire.AckIndividual)
			}
		}
		return nil // already acknowledged or recovered
	case ClientAck:
		for _, other := range s.consumers {
			if err := other.consumedLocked(other.delivered, openwire.AckStandard); err != nil {
				return err
			}
		}
	case AutoAck, DupsOKAck, Transacted:
	}
	return nil
}

// received returns the Message that the program sees for a delivery.
func (d *delivery) received() *Message {
	w := d.message
	m := &Message{
		Destination: d.destination, ReplyTo: w.ReplyTo, CorrelationID: w.CorrelationID,
		Type: w.JMSType, GroupID: w.GroupID, GroupSequence: w.GroupSequence, UserID: w.UserID,
		Persistent: w.Persistent, Priority: int(w.Priority),
		DeliveryCount: int(d.counter) + 1, wire: *w, delivery: d,
	}
	m.ID = formatID(w.MessageID)
	if w.Timestamp != 0 {
		m.Timestamp = time.UnixMilli(w.Timestamp)
	}
	if w.Expiration > 0 {
		m.Expiration = time.UnixMilli(w.Expiration)
	}
	return m
}

// formatID returns the text form of a message id.
func formatID(id *openwire.MessageId) string {
	if id == nil {
		return ""
	}
	if id.TextView != "" || id.ProducerID == nil {
		return id.TextView
	}
	p := id.ProducerID
	return fmt.Sprintf("%s:%d:%d:%d", p.ConnectionID, p.SessionID, p.Value, id.ProducerSequenceID)
}
