package mapping

import (
	"bytes"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
)

// expiryField is the place of absolute-expiry-time in the properties section.
const expiryField = 8

// hasStaleExpiry reports whether the sections of a native message name an expiry that the broker
// has removed, as it does for a dead letter, a retry and a replay. Qpid JMS would drop the message.
func hasStaleExpiry(m *message.Message, s *codec.Sections) bool {
	if m.Expiration != 0 {
		return false
	}
	var expiresAtMs int64
	if !s.Properties.IsNull() {
		f := codec.FieldsOf(codec.PropertiesSection, s.Properties)
		f.Skip(expiryField)
		expiresAtMs = f.Time("absolute-expiry-time")
	}
	h, _ := codec.ParseHeader(s.Header)
	// The broker has never read the expiry of a raw message, which has neither property.
	return (expiresAtMs != 0 || h.TTL > 0) && (bytes.Contains(m.Properties, []byte(propHeader)) ||
		bytes.Contains(m.Properties, []byte(propProperties)))
}

// withoutExpiry returns a message with the sections s and the header h, but without an expiry.
func withoutExpiry(s *codec.Sections, h codec.Header) Payload {
	h.TTL = 0
	b := h.Append(nil)
	if s.DeliveryAnnotations != nil {
		b = append(codec.AppendDescriptor(b, codec.DeliveryAnnotationsSection), s.DeliveryAnnotations...)
	}
	if s.MessageAnnotations != nil {
		b = append(codec.AppendDescriptor(b, codec.MessageAnnotationsSection), s.MessageAnnotations...)
	}
	fields, _ := s.Properties.Elements() // none if the section is absent
	l := codec.BeginComposite(b, codec.PropertiesSection)
	for fields.Len() > 0 {
		v, _ := fields.Next()
		if l.Len() == expiryField {
			v = nil
		}
		l.Value(v)
	}
	return Payload{Head: l.End(), Tail: s.FromApplication}
}
