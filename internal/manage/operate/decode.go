package operate

import (
	"errors"
	"strconv"

	"hopwire/internal/base/clip"
	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
	"hopwire/openwire/primitive"
)

var stateNames = [...]string{admin.Pending: "pending", admin.InFlight: "inFlight",
	admin.Transacted: "transacted", admin.InDoubt: "inDoubt", admin.Consumed: "consumed"}

var bodyTypes = map[message.Body]string{message.PlainBody: "none", message.BytesBody: "bytes",
	message.MapBody: "map", message.ObjectBody: "object", message.StreamBody: "stream",
	message.TextBody: "text", message.BlobBody: "blob"}

// FromListed converts a message of a queue, with at most bodyBytes of its body. names has the names
// of the brokers that are known. inflateBytes is what is left of the budget for decompression,
// which the messages of one page share.
func FromListed(x admin.Listed, bodyBytes int, names map[message.BrokerID]string,
	inflateBytes *int) Message {
	m := x.Message
	out := Message{ID: m.ID.String(), State: stateNames[x.State], Destination: nameOf(m.Destination),
		OriginalDestination: nameOf(m.OriginalDestination), ReplyTo: nameOf(m.ReplyTo),
		CorrelationID: m.CorrelationID, Type: m.Type, GroupID: m.GroupID,
		GroupSequence: m.GroupSequence, UserID: m.UserID, Persistent: m.Persistent,
		Priority: int(m.Priority), Redeliveries: x.Redelivery, TimestampMs: m.Timestamp,
		ArrivedMs: m.BrokerInTime, ExpirationMs: m.Expiration, Consumed: ConsumptionOf(x),
		Body: Body{Type: bodyTypes[m.Body], Length: len(m.Content)}}
	if x.Entry != 0 {
		out.Entry = strconv.FormatUint(x.Entry, 10)
	}
	if o := m.Origin(); o != nil {
		out.Origin = &Origin{Destination: nameOf(o.Destination), Subscription: o.Subscription}
		if o.Subscription != "" {
			out.Origin.ClientID = o.ClientID
		}
	}
	for _, id := range m.BrokerPath {
		out.Route = append(out.Route, RouteStep{ID: string(id), Name: names[id]})
	}
	properties, err := primitive.ParseMap(m.Properties)
	if err != nil {
		out.Body.Error = "the properties cannot be decoded: " + err.Error()
	}
	for _, p := range properties {
		out.Properties = append(out.Properties, property(p.Key, p.Value))
	}
	if m.Body == message.TextBody && !m.Compressed {
		out.Body.Length = max(0, len(m.Content)-4) // without the length prefix
	}
	if v := amqpBody(m, properties); v != nil {
		out.Body.setAMQP(v, bodyBytes)
	} else if bodyBytes == 0 {
		out.Body.Truncated = out.Body.Length > 0
	} else if err := out.Body.decode(m, bodyBytes, inflateBytes); err != nil {
		out.Body.Error = "the body cannot be decoded: " + err.Error()
	}
	return out
}

// amqpBody returns the string or binary inside a message that is stored as AMQP has encoded it, or
// nil.
func amqpBody(m *message.Message, properties primitive.Map) codec.Value {
	if native, _ := properties.Get(codec.NativeProperty); native != true ||
		m.Body != message.BytesBody || m.Compressed {
		return nil
	}
	return codec.SimpleBody(m.Content)
}

func (b *Body) setAMQP(v codec.Value, limit int) {
	data := v.Bytes()
	b.Length = len(data)
	if v.Type() == codec.Binary {
		b.Bytes, b.Truncated = data[:min(limit, len(data))], len(data) > limit
		return
	}
	b.Type = bodyTypes[message.TextBody]
	b.Text, b.Truncated = cut(string(data[:min(limit+1, len(data))]), limit)
}

func nameOf(d message.Destination) string {
	if d.IsZero() {
		return ""
	}
	return d.String()
}

// BodyType returns the Type of a message's Body.
func BodyType(m *message.Message) string { return bodyTypes[m.Body] }

// DecodeBody returns a body as client.Message.Body does. It inflates at most MaxBrowseBytes.
func DecodeBody(m *message.Message) (any, error) {
	raw, err := inflated(m, MaxBrowseBytes)
	if err != nil {
		return nil, err
	}
	switch m.Body {
	case message.TextBody:
		return primitive.Text(raw)
	case message.BytesBody, message.ObjectBody:
		return raw, nil
	case message.MapBody:
		return primitive.ParseMap(raw)
	case message.StreamBody:
		return primitive.ParseStream(raw)
	case message.PlainBody, message.BlobBody:
	}
	return nil, nil
}

func inflated(m *message.Message, limit int) ([]byte, error) {
	switch {
	case !m.Compressed:
		return m.Content, nil
	case m.Body == message.BytesBody:
		return primitive.InflateBytes(m.Content, int64(limit))
	}
	return primitive.Inflate(m.Content, int64(limit))
}

func (b *Body) decode(m *message.Message, limit int, inflateBytes *int) (err error) {
	raw, err := inflated(m, *inflateBytes)
	if errors.Is(err, primitive.ErrInflateLimit) {
		*inflateBytes = 0
	}
	if err != nil {
		return err
	}
	if m.Compressed {
		*inflateBytes -= len(raw)
	}
	switch m.Body {
	case message.TextBody:
		b.Text, err = primitive.Text(raw)
		b.Text, b.Truncated = cut(b.Text, limit)
	case message.BytesBody, message.ObjectBody:
		b.Bytes, b.Truncated = raw[:min(limit, len(raw))], len(raw) > limit
	case message.MapBody:
		entries, err := primitive.ParseMap(raw)
		b.setEntries(entries, limit)
		return err
	case message.StreamBody:
		values, err := primitive.ParseStream(raw)
		entries := make(primitive.Map, 0, min(len(values), limit+1))
		for i, v := range values[:cap(entries)] {
			entries = append(entries, primitive.Entry{Key: strconv.Itoa(i), Value: v})
		}
		b.setEntries(entries, limit)
		return err
	case message.PlainBody, message.BlobBody:
	}
	return err
}

// setEntries converts entries until their names and values have limit bytes together.
func (b *Body) setEntries(entries primitive.Map, limit int) {
	for _, e := range entries {
		if limit -= max(1, len(e.Key)); limit < 0 {
			b.Truncated = true
			return
		}
		p := property(e.Key, e.Value)
		p.Value, b.Truncated = cut(p.Value, limit)
		b.Entries, limit = append(b.Entries, p), limit-len(p.Value)
		if b.Truncated {
			return
		}
	}
}

// cut shortens a text to at most limit bytes, between two characters.
func cut(text string, limit int) (short string, wasCut bool) {
	return clip.Bytes(text, limit), len(text) > limit
}

// property converts a value of one of the types of a primitive.Entry.
func property(name string, value any) Property {
	p := Property{Name: name, Value: message.FormatValue(value)}
	switch value.(type) {
	case nil:
		p.Type = "null"
		p.Value = ""
	case primitive.Char:
		p.Type = "char"
	case []byte:
		p.Type = "bytes"
	case primitive.Map:
		p.Type = "map"
	case primitive.List:
		p.Type = "list"
	default:
		p.Type = message.ScalarType(value)
	}
	return p
}

// Parse returns the value of a property that is to be sent, typed as in a primitive.Entry. An empty
// type is "string".
func (p Property) Parse() (value any, err error) {
	if value, err = message.ParseScalar(p.Type, p.Value); err != nil {
		return nil, invalid("property %.80s: %w", p.Name, err)
	}
	return value, nil
}
