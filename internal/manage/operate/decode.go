package operate

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"hopwire/internal/broker/admin"
	"hopwire/internal/message"
	"hopwire/openwire/primitive"
)

var stateNames = [...]string{admin.Pending: "pending", admin.InFlight: "inFlight",
	admin.Transacted: "transacted", admin.InDoubt: "inDoubt"}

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
		ArrivedMs: m.BrokerInTime, ExpirationMs: m.Expiration,
		Body: Body{Type: bodyTypes[m.Body], Length: len(m.Content)}}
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
	if bodyBytes == 0 {
		out.Body.Truncated = out.Body.Length > 0
	} else if err := out.Body.decode(m, bodyBytes, inflateBytes); err != nil {
		out.Body.Error = "the body cannot be decoded: " + err.Error()
	}
	return out
}

func nameOf(d message.Destination) string {
	if d.IsZero() {
		return ""
	}
	return d.String()
}

func (b *Body) decode(m *message.Message, limit int, inflateBytes *int) (err error) {
	raw := m.Content
	if m.Compressed {
		inflate := primitive.Inflate
		if m.Body == message.BytesBody {
			inflate = primitive.InflateBytes
		}
		if raw, err = inflate(raw, int64(*inflateBytes)); err != nil {
			if errors.Is(err, primitive.ErrInflateLimit) {
				*inflateBytes = 0
			}
			return err
		}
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
	if len(text) <= limit {
		return text, false
	}
	for limit > 0 && !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit], true
}

// property converts a value of one of the types of a primitive.Entry.
func property(name string, value any) Property {
	p := Property{Name: name}
	switch v := value.(type) {
	case nil:
		p.Type = "null"
	case string:
		p.Type, p.Value = "string", v
	case primitive.Char:
		p.Type, p.Value = "char", string(rune(v))
	case []byte:
		p.Type, p.Value = "bytes", base64.StdEncoding.EncodeToString(v)
	case primitive.Map:
		parts := make([]string, len(v))
		for i, e := range v {
			parts[i] = e.Key + "=" + property("", e.Value).Value
		}
		p.Type, p.Value = "map", "{"+strings.Join(parts, ", ")+"}"
	case primitive.List:
		parts := make([]string, len(v))
		for i, e := range v {
			parts[i] = property("", e).Value
		}
		p.Type, p.Value = "list", "["+strings.Join(parts, ", ")+"]"
	default:
		p.Type, p.Value = scalarType(v), fmt.Sprint(v)
	}
	return p
}

func scalarType(value any) string {
	switch value.(type) {
	case bool:
		return "boolean"
	case int8:
		return "byte"
	case int16:
		return "short"
	case int32:
		return "int"
	case int64:
		return "long"
	case float32:
		return "float"
	}
	return "double"
}

// Parse returns the value of a property that is to be sent, typed as in a primitive.Entry. An empty
// type is "string".
func (p Property) Parse() (value any, err error) {
	var n int64
	var f float64
	switch p.Type {
	case "", "string":
		value = p.Value
	case "boolean":
		value, err = strconv.ParseBool(p.Value)
	case "byte":
		n, err = strconv.ParseInt(p.Value, 10, 8)
		value = int8(n)
	case "short":
		n, err = strconv.ParseInt(p.Value, 10, 16)
		value = int16(n)
	case "int":
		n, err = strconv.ParseInt(p.Value, 10, 32)
		value = int32(n)
	case "long":
		value, err = strconv.ParseInt(p.Value, 10, 64)
	case "float":
		f, err = strconv.ParseFloat(p.Value, 32)
		value = float32(f)
	case "double":
		value, err = strconv.ParseFloat(p.Value, 64)
	default:
		return nil, invalid("property %.80s: the type must be string, boolean, byte, short, int, long,"+
			" float or double", p.Name)
	}
	if err != nil {
		return nil, invalid("property %.80s: %.80q is not a value of type %s", p.Name, p.Value, p.Type)
	}
	return value, nil
}
