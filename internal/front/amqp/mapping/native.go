package mapping

import (
	"bytes"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/front/converter"
	"hopwire/openwire/primitive"
)

// nativeEntry is propNative with the value true, as an entry of a primitive map.
var nativeEntry = append(append([]byte{0, byte(len(propNative))}, propNative...),
	byte(primitive.CodeBool), 1)

// isNative reports whether a message claims that its body is an encoded AMQP message.
func isNative(m *message.Message) bool {
	if m.Body != message.BytesBody {
		return false
	}
	if bytes.HasSuffix(m.Properties, nativeEntry) { // fast path: Inbound appends this entry last
		return true
	}
	native, _ := m.Property(propNative)
	return native == true
}

// BytesBody returns the application's body in a bytes message that is not compressed. That is the
// whole content, unless the content is an encoded AMQP message.
func BytesBody(m *message.Message) []byte {
	if !isNative(m) {
		return m.Content
	}
	s, err := codec.SplitMessage(m.Content)
	if err != nil {
		return m.Content
	}
	if t := s.Body.Type(); s.BodyParts == 1 && (t == codec.String || t == codec.Binary) {
		return s.Body.Bytes()
	}
	return s.FromBody[:len(s.FromBody)-len(s.FromFooter)]
}

// encodeNative returns the original AMQP encoding of a message that was stored in that form. It
// changes only the header of a redelivery, the delivery id, and an expiry that no longer holds.
// The sections are validated, because any client can set propNative.
func encodeNative(m *message.Message, count uint32) (p Payload, ok bool) {
	if !isNative(m) {
		return p, false
	}
	content, err := converter.Content(m)
	if err != nil {
		return p, false
	}
	if bytes.Contains(m.Properties, []byte(propMessageFormat)) { // cheaper than a lookup
		format, _ := m.Property(propMessageFormat)
		if n, _ := wholeNumber(format); uint32(n) != 0 {
			return Payload{Tail: content, Format: uint32(n)}, true
		}
	}
	s, err := codec.SplitMessage(content)
	if err != nil {
		return p, false
	}
	p = Payload{Tail: content}
	isStale := hasStaleExpiry(m, &s)
	if count > 0 || isStale {
		h, err := codec.ParseHeader(s.Header)
		if err != nil {
			return p, false
		}
		if h.DeliveryCount < count {
			h.DeliveryCount = count
			h.FirstAcquirer = false
			p = Payload{Head: h.Append(nil), Tail: s.AfterHeader}
		}
		if isStale {
			p = withoutExpiry(&s, h)
		}
	}
	if bytes.Contains(m.Properties, []byte(message.DeliveryID)) {
		p = withDeliveryID(p, &s, m.ShortString(message.DeliveryID))
	}
	return p, true
}

// withDeliveryID sets the application property message.DeliveryID in a payload with the sections s.
func withDeliveryID(p Payload, s *codec.Sections, id []byte) Payload {
	head := append(bytes.Clone(p.Head), p.Tail[:len(p.Tail)-len(s.FromApplication)]...)
	l := codec.BeginMap(codec.AppendDescriptor(head, codec.ApplicationPropertiesSection))
	err := s.ApplicationProperties.EachEntry(func(key, value codec.Value) error {
		if !key.IsText() || string(key.Bytes()) != message.DeliveryID {
			l.Set(append(l.Next(), key...))
			l.Set(append(l.Next(), value...))
		}
		return nil
	})
	if err != nil || id == nil {
		return p
	}
	l.Set(codec.AppendString(l.Next(), message.DeliveryID))
	l.Set(codec.AppendString(l.Next(), string(id)))
	return Payload{Head: l.End(), Tail: s.FromBody}
}
