// Package export writes messages as lines of JSON, and reads them back to send them again.
//
// hopwire browse --json and the console write this format, and hopwire producer --from reads it. A
// line can be edited: headers, scalar properties and a text body are plain text. Values that text
// cannot hold exactly are also given in OpenWire's encoding, and an edit of only the text is
// refused.
package export

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"hopwire/client"
	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/operate"
	"hopwire/internal/manage/search"
	"hopwire/openwire/primitive"
)

// version is that of the format. Lines of Hopwire 0.2.0 have none, and have no types.
const version = 1

// line is one message. Property values are text, so that a long keeps all its digits.
type line struct {
	Headers map[string]string `json:"headers"`
	// Consumed is set for a consumed message that its queue keeps. It is not sent again.
	Consumed *operate.Consumption `json:"consumed,omitempty"`

	BodyType string `json:"bodyType"` // as in operate.Body
	// PropertyTypes has the Java types of the scalar properties that are not strings.
	PropertyTypes map[string]string `json:"propertyTypes,omitempty"`
	// EncodedProperties is a primitive map of the properties that are not scalars, or not UTF-8.
	EncodedProperties []byte `json:"encodedProperties,omitempty"`
	// EncodedBody is a map or stream body, or a text that is not UTF-8.
	EncodedBody []byte `json:"encodedBody,omitempty"`
	// Error says why the message, or the rest of the export, is missing.
	Error   string `json:"error,omitempty"`
	Version int    `json:"version"`

	Properties map[string]string `json:"properties"`
	Text       *string           `json:"text,omitempty"`
	Bytes      []byte            `json:"bytes,omitempty"` // of a bytes or object message
	Body       string            `json:"body,omitempty"`  // of a map or stream message
}

// The values of the header JMSDeliveryMode.
const (
	persistent    = "persistent"
	nonPersistent = "non-persistent"
)

// Headers returns the names and values of the JMS headers that a received message has.
func Headers(m *client.Message) [][2]string { return headers(m, m.OriginalDestination()) }

func headers(m *client.Message, original *client.Destination) [][2]string {
	return slices.DeleteFunc(allHeaders(m, original), func(h [2]string) bool { return h[1] == "" })
}

// allHeaders also has the headers that a message lacks, with an empty value.
func allHeaders(m *client.Message, original *client.Destination) [][2]string {
	mode, groupSequence := nonPersistent, ""
	if m.Persistent {
		mode = persistent
	}
	if m.GroupSequence != 0 {
		groupSequence = strconv.Itoa(int(m.GroupSequence))
	}
	return [][2]string{
		{"JMSMessageID", m.ID},
		{"JMSDestination", client.FormatDestination(m.Destination)},
		{"OriginalDestination", client.FormatDestination(original)},
		{"JMSDeliveryMode", mode},
		{"JMSPriority", fmt.Sprint(m.Priority)},
		{"JMSRedelivered", fmt.Sprint(m.Redelivered())},
		{"JMSTimestamp", FormatTime(m.Timestamp)},
		{"JMSExpiration", FormatTime(m.Expiration)},
		{"JMSCorrelationID", m.CorrelationID},
		{"JMSReplyTo", client.FormatDestination(m.ReplyTo)},
		{"JMSType", m.Type},
		{"JMSXGroupID", m.GroupID},
		{"JMSXGroupSeq", groupSequence},
		{"JMSXUserID", m.UserID},
	}
}

// FormatTime returns "" for the zero time.
func FormatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// FormatValue formats the value of a property or a body for reading.
func FormatValue(value any) string {
	switch v := value.(type) {
	case []byte:
		return fmt.Sprintf("%x", v)
	case primitive.Char:
		return string(rune(v))
	case primitive.Map:
		parts := make([]string, len(v))
		for i, e := range v {
			parts[i] = e.Key + "=" + FormatValue(e.Value)
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case primitive.List:
		parts := make([]string, len(v))
		for i, e := range v {
			parts[i] = FormatValue(e)
		}
		return "[" + strings.Join(parts, ", ") + "]"
	}
	return fmt.Sprint(value)
}

var bodyTypes = map[string]string{"ActiveMQMessage": "none", "ActiveMQBytesMessage": "bytes",
	"ActiveMQMapMessage": "map", "ActiveMQObjectMessage": "object", "ActiveMQBlobMessage": "blob",
	"ActiveMQStreamMessage": "stream", "ActiveMQTextMessage": "text"}

// DecodeError says that nothing was written, because the message cannot be decoded.
type DecodeError struct{ error }

func (e DecodeError) Unwrap() error { return e.error }

// WriteReceived writes a message that a client has received.
func WriteReceived(w io.Writer, m *client.Message) error {
	x, err := receivedLine(m)
	if err != nil {
		return err
	}
	return x.write(w)
}

// WriteReadable is WriteReceived, but also gives a bytes message a "text" if its body is one, as
// most bodies from MQTT, STOMP and AMQP are.
func WriteReadable(w io.Writer, m *client.Message) error {
	x, err := receivedLine(m)
	if err != nil {
		return err
	}
	if x.BodyType == "bytes" {
		if text, err := search.ReceivedText(m); err == nil && IsText(text) {
			x.Text = new(string(text))
		}
	}
	return x.write(w)
}

// IsText reports whether a body is text: UTF-8 without a zero byte, which would end it
// for STOMP clients and C programs.
func IsText(body []byte) bool { return utf8.Valid(body) && bytes.IndexByte(body, 0) < 0 }

// WriteUndecodable writes the headers of a message, and why the rest is missing.
func WriteUndecodable(w io.Writer, m *client.Message, cause DecodeError) error {
	x := newLine(Headers(m), bodyTypes[m.Kind()])
	x.Error = "cannot decode " + cause.Error()
	return x.write(w)
}

func receivedLine(m *client.Message) (*line, error) {
	x := newLine(Headers(m), bodyTypes[m.Kind()])
	if err := x.setContent(m.Properties, m.Body); err != nil {
		return nil, DecodeError{fmt.Errorf("message %s: %w", m.ID, err)}
	}
	return x, nil
}

// WriteStored writes a message of a queue. If it cannot be decoded, its line has the error.
func WriteStored(w io.Writer, listed admin.Listed) error {
	m := listed.Message
	head := &client.Message{ID: m.ID.String(), Destination: destinationOf(m.Destination),
		ReplyTo: destinationOf(m.ReplyTo), CorrelationID: m.CorrelationID, Type: m.Type,
		GroupID: m.GroupID, GroupSequence: m.GroupSequence, UserID: m.UserID, Persistent: m.Persistent,
		Priority: int(m.Priority), Timestamp: timeOf(m.Timestamp), Expiration: timeOf(m.Expiration),
		DeliveryCount: int(listed.Redelivery) + 1}
	x := newLine(headers(head, destinationOf(m.OriginalDestination)), operate.BodyType(m))
	x.Consumed = operate.ConsumptionOf(listed)
	err := x.setContent(func() (primitive.Map, error) { return primitive.ParseMap(m.Properties) },
		func() (any, error) { return operate.DecodeBody(m) })
	if err != nil {
		x.Error = "the message cannot be decoded: " + err.Error()
	}
	return x.write(w)
}

// WriteFailure ends an export that is incomplete, so that nobody takes it for the whole.
func WriteFailure(w io.Writer, cause error) error {
	x := newLine(nil, "none")
	x.Error = "the export ended early: " + cause.Error()
	return x.write(w)
}

// destinationOf returns a destination for client.FormatDestination, which prints a name without a
// type as it is.
func destinationOf(d message.Destination) *client.Destination {
	return &client.Destination{PhysicalName: d.String()}
}

func timeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

func newLine(headers [][2]string, bodyType string) *line {
	x := &line{Headers: map[string]string{}, Properties: map[string]string{},
		PropertyTypes: map[string]string{}, BodyType: bodyType, Version: version}
	for _, h := range headers {
		x.Headers[h[0]] = h[1]
	}
	return x
}

// setContent sets the properties and the body, which has a type of client.Message.Body.
func (x *line) setContent(readProperties func() (primitive.Map, error),
	readBody func() (any, error)) error {
	properties, err := readProperties()
	if err == nil {
		err = x.setProperties(properties)
	}
	if err != nil {
		return err
	}
	body, err := readBody()
	if err != nil {
		return err
	}
	switch body := body.(type) {
	case string:
		x.Text = &body
		if !utf8.ValidString(body) {
			x.EncodedBody = primitive.AppendText(nil, body)
		}
	case []byte:
		x.Bytes = body
	case primitive.Map:
		x.Body = FormatValue(body)
		x.EncodedBody, err = primitive.AppendMap(nil, body)
	case primitive.List:
		x.Body = FormatValue(body)
		x.EncodedBody, err = primitive.AppendStream(nil, body)
	}
	return err
}

func (x *line) setProperties(properties primitive.Map) (err error) {
	var encoded primitive.Map
	for _, p := range properties {
		text, javaType := FormatValue(p.Value), message.ScalarType(p.Value)
		x.Properties[p.Key] = text
		switch {
		case javaType == "" || !utf8.ValidString(text):
			encoded = append(encoded, p)
		case javaType != "string":
			x.PropertyTypes[p.Key] = javaType
		}
	}
	if len(encoded) > 0 {
		x.EncodedProperties, err = primitive.AppendMap(nil, encoded)
	}
	return err
}
