package mqtt

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/converter"
	"hopwire/openwire/primitive"
)

// JMS properties that carry MQTT fields with no JMS equivalent. ActiveMQ defines the first three.
const (
	qosProperty      = "ActiveMQ.MQTT.QoS"
	retainProperty   = "ActiveMQ.Retain"   // asks the topic to retain the message; then removed
	retainedProperty = "ActiveMQ.Retained" // set on the delivery of a retained message
	// publishedProperty is the retain flag as published. Unlike retainProperty, it is never removed.
	publishedProperty   = "ActiveMQ.MQTT.Retain"
	contentTypeProperty = "ActiveMQ.MQTT.ContentType"
	topicProperty       = "ActiveMQ.MQTT.Topic" // see shorten
	// listProperty holds all user properties as JSON, [[name, value], ...]. It is set when JMS
	// properties cannot represent all of them in order.
	listProperty = "ActiveMQ.MQTT.UserProperties"
)

const (
	defaultPriority = 4
	// binaryPrefix marks a JMSCorrelationID that holds binary correlation data in base64.
	binaryPrefix = "base64:"
	// maxPropertyName limits the name of a user property that becomes a JMS property.
	maxPropertyName = 1024
)

func baseProperties(qos uint8, retain bool) primitive.Map {
	m := primitive.Map{{Key: qosProperty, Value: int32(qos)}}
	if retain {
		m.Set(retainProperty, true)
		m.Set(publishedProperty, true)
	}
	return m
}

// plainProperties holds, for each QoS, the encoded properties of a message that has no property but
// its QoS. Most messages are like that, and share these slices.
var plainProperties = func() (all [3][]byte) {
	for qos := range all {
		raw, _ := primitive.AppendMap(nil, baseProperties(uint8(qos), false)) // a number cannot fail
		all[qos] = slices.Clip(raw)
	}
	return all
}()

// message converts a PUBLISH or a will.
func (r *reader) message(to topic, qos uint8, retain bool, props *properties, payload []byte) (
	*message.Message, *refusal) {
	if to.refused != nil {
		return nil, to.refused
	}
	if r.now == 0 {
		r.now = time.Now().UnixMilli()
	}
	m := &message.Message{Destination: to.dest, Priority: defaultPriority, Timestamp: r.now,
		Persistent: qos > 0, Properties: plainProperties[qos]}
	switch {
	case props.numbers[payloadFormat] == 0:
		converter.SetBytes(m, payload)
	case !utf8.Valid(payload):
		return nil, refuse(invalidPayload, "the payload is marked as UTF-8, but is not")
	case len(payload) == 0:
		m.Body = message.TextBody // without content, so that it clears a retained message
	default:
		converter.SetText(m, payload)
	}
	if long := len(to.name) > maxLevel; long || retain || props.present&^(1<<topicAlias) != 0 {
		all := baseProperties(qos, retain)
		if long {
			all.Set(topicProperty, to.name)
		}
		if refused := r.setProperties(m, all, props); refused != nil {
			return nil, refused
		}
	}
	return m, nil
}

func (r *reader) setProperties(m *message.Message, all primitive.Map, props *properties) *refusal {
	for _, p := range props.user { // first, so that MQTT's own fields take precedence
		// The QoS decides the delivery mode, and a will's expiry counts from its timestamp. An expiry
		// that a relay has copied from an earlier message would drop this one.
		if p[0] != "JMSDeliveryMode" && p[0] != "JMSTimestamp" && p[0] != "JMSExpiration" {
			converter.SetNamedHeader(m, p[0], p[1])
		}
	}
	if props.has(messageExpiry) {
		m.Expiration = m.Timestamp + 1000*int64(props.numbers[messageExpiry])
	}
	if props.has(responseTopic) {
		to := r.parseTopic(props.responseTopic)
		if to.name == "" || to.wildcard || len(to.dest.Name) > maxName {
			return refuse(invalidTopic, "the response topic %.80q is empty, has a wildcard, or is longer"+
				" than %d bytes", to.name, maxName)
		}
		m.ReplyTo = to.dest
	}
	if props.has(correlationData) {
		m.CorrelationID = correlationID(props.correlation)
		if primitive.ModifiedLen(m.CorrelationID) > maxShortText {
			return refuse(implementationLimit, "the correlation data needs more than %d bytes as a"+
				" JMSCorrelationID", maxShortText)
		}
	}
	if props.has(contentType) {
		all.Set(contentTypeProperty, props.contentType)
	}
	listed := len(props.user) > 1
	for _, p := range props.user {
		if isReserved(p[0]) || len(p[0]) > maxPropertyName {
			listed = true
		} else {
			all.Set(p[0], p[1])
		}
	}
	if listed {
		list, _ := json.Marshal(props.user) // strings cannot fail
		all.Set(listProperty, string(list))
	}
	var err error
	if m.Properties, err = primitive.AppendMap(nil, all); err != nil {
		return refuse(implementationLimit, "the properties cannot be stored: %v", err)
	}
	return nil
}

// isReserved reports whether a property name belongs to the broker or to JMS. Such names are not
// mapped between MQTT user properties and JMS properties.
func isReserved(name string) bool {
	return name == "" || strings.HasPrefix(name, "ActiveMQ.") || strings.HasPrefix(name, "JMS")
}

func correlationID(data []byte) string {
	text := string(data)
	if text != "" && utf8.Valid(data) && isPrintable(text) && !strings.HasPrefix(text, binaryPrefix) {
		return text
	}
	return binaryPrefix + base64.StdEncoding.EncodeToString(data)
}

func correlationDataOf(id string) []byte {
	if encoded, ok := strings.CutPrefix(id, binaryPrefix); ok {
		if data, err := base64.StdEncoding.DecodeString(encoded); err == nil {
			return data
		}
	}
	return []byte(id)
}

// qosOf returns the QoS with which a message was published. A message from another protocol has QoS
// 2 if it is persistent, because the broker neither loses nor duplicates it. Otherwise it has
// QoS 1 as in ActiveMQ, so that a persistent session gets it again after a broken connection.
func qosOf(m *message.Message) uint8 {
	if value, ok := m.Property(qosProperty); ok {
		if qos, ok := value.(int32); ok && 0 <= qos && qos <= 2 {
			return uint8(qos)
		}
	}
	if m.Persistent {
		return 2
	}
	return 1
}

// isPlain reports whether a message has no properties, or only the QoS as this package encodes it.
// It compares bytes, so that the usual message needs no decoding.
func isPlain(m *message.Message) bool {
	return len(m.Properties) == 0 || slices.ContainsFunc(plainProperties[:],
		func(plain []byte) bool { return bytes.Equal(m.Properties, plain) })
}

func isSet(m *message.Message, name string) bool {
	value, _ := m.Property(name)
	return value == true
}

// appendMessageProperties appends the MQTT 5 properties of a message. isText sets the Payload
// Format Indicator.
func appendMessageProperties(b []byte, m *message.Message, isText, virtual bool) []byte {
	if isText {
		b = append(b, byte(payloadFormat), 1)
	}
	if m.Expiration > 0 {
		left := (m.Expiration - time.Now().UnixMilli() + 999) / 1000
		b = appendLongProperty(b, messageExpiry, uint32(min(max(left, 1), math.MaxUint32)))
	}
	if !m.ReplyTo.IsZero() {
		b = appendTextProperty(b, responseTopic, responseTopicOf(m.ReplyTo, virtual))
	}
	if m.CorrelationID != "" {
		if data := correlationDataOf(m.CorrelationID); len(data) <= maxString {
			b = appendString(append(b, byte(correlationData)), data)
		}
	}
	if isPlain(m) {
		return b
	}
	all, _ := primitive.ParseMap(m.Properties) // on error, still deliver the payload
	if value, ok := all.Get(contentTypeProperty); ok {
		b = appendTextProperty(b, contentType, printable(message.FormatValue(value)))
	}
	for _, p := range userProperties(all) {
		b = appendString(appendTextProperty(b, userProperty, printable(p[0])), printable(p[1]))
	}
	return b
}

// userProperties returns the user properties in listProperty, followed by the other JMS properties.
func userProperties(all primitive.Map) (user [][2]string) {
	var listed map[string]bool
	if value, ok := all.Get(listProperty); ok {
		if text, _ := value.(string); json.Unmarshal([]byte(text), &user) != nil {
			user = nil
		}
		// The publisher has copied an earlier delivery id, which the broker has replaced since.
		user = slices.DeleteFunc(user, func(p [2]string) bool { return p[0] == message.DeliveryID })
		listed = make(map[string]bool, len(user))
		for _, p := range user {
			listed[p[0]] = true
		}
	}
	for _, e := range all {
		if message.ScalarType(e.Value) != "" && !isReserved(e.Key) && !listed[e.Key] {
			user = append(user, [2]string{e.Key, message.FormatValue(e.Value)})
		}
	}
	return user
}

// payloadOf converts a body as ActiveMQ does: a map is written like Java's Map.toString, and an
// object or stream body is passed on as raw bytes. A body that cannot be decoded is also passed on
// as raw bytes.
func payloadOf(m *message.Message) (payload []byte, isText bool) {
	var err error
	switch m.Body {
	case message.TextBody:
		payload, err = converter.Text(m)
		isText = true
	case message.MapBody:
		payload, err = formatMap(m)
	default:
		payload, err = converter.Content(m)
	}
	if err != nil {
		return m.Content, false
	}
	return payload, isText
}

func formatMap(m *message.Message) ([]byte, error) {
	content, err := converter.Content(m)
	if err != nil {
		return nil, err
	}
	entries, err := primitive.ParseMap(content)
	return []byte(message.FormatValue(entries)), err
}

func appendVarint(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }
