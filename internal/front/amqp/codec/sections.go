package codec

import "unicode/utf8"

// Sections are the parts of an encoded message. Each is the value inside its section, or nil if the
// section is absent.
type Sections struct {
	Header, DeliveryAnnotations, MessageAnnotations Value
	Properties, ApplicationProperties, Footer       Value

	BodyKind  Descriptor // DataSection, SequenceSection, ValueSection, or 0 without a body
	Body      Value      // the value of the first body section
	BodyParts int        // the number of body sections
	// AfterHeader is the message without its header section.
	AfterHeader []byte
	// FromApplication, FromBody and FromFooter are the message from the place of the application
	// properties, the body or the footer on, even if it lacks that section.
	FromApplication, FromBody, FromFooter []byte
}

// sectionTypes has the type of each section from HeaderSection on; Invalid allows any.
var sectionTypes = [...]Type{ListType, MapType, MapType, ListType, MapType, Binary, ListType,
	Invalid, MapType}

// SplitMessage checks the order and the types of a message's sections, but not their elements.
func SplitMessage(b []byte) (s Sections, err error) {
	s = Sections{AfterHeader: b, FromApplication: b, FromBody: b, FromFooter: b}
	for last := Descriptor(0); len(b) > 0; {
		var section Value
		if section, b, err = Split(b); err != nil {
			return s, err
		}
		d, v := section.Described()
		if d < HeaderSection || d > FooterSection {
			return s, malformed("a message has %s that is not a section", section.Type())
		}
		isBody := d >= DataSection && d <= ValueSection
		repeats := d == last && (d == DataSection || d == SequenceSection)
		if !repeats && (d <= last || isBody && s.BodyParts > 0) {
			return s, malformed("the section %s must not follow %s", d, last)
		}
		if want := sectionTypes[d-HeaderSection]; want != Invalid && v.Type() != want && !v.IsNull() {
			return s, malformed("the section %s is %s, not %s", d, v.Type(), want)
		}
		last = d
		if d == HeaderSection {
			s.AfterHeader = b
		}
		if d < ApplicationPropertiesSection {
			s.FromApplication = b
		}
		if d < DataSection {
			s.FromBody = b
		}
		if d < FooterSection {
			s.FromFooter = b
		}
		s.set(d, v)
	}
	return s, nil
}

func (s *Sections) set(d Descriptor, v Value) {
	switch d {
	case HeaderSection:
		s.Header = v
	case DeliveryAnnotationsSection:
		s.DeliveryAnnotations = v
	case MessageAnnotationsSection:
		s.MessageAnnotations = v
	case PropertiesSection:
		s.Properties = v
	case ApplicationPropertiesSection:
		s.ApplicationProperties = v
	case FooterSection:
		s.Footer = v
	default:
		if s.BodyParts++; s.BodyParts == 1 {
			s.BodyKind, s.Body = d, v
		}
	}
}

// DefaultPriority is the priority of a message that specifies none.
const DefaultPriority = 4

// Header is a message's header section.
type Header struct {
	Durable       bool
	Priority      uint8
	TTL           uint32 // ms; 0 is none
	FirstAcquirer bool
	DeliveryCount uint32 // failed attempts so far
}

// ParseHeader decodes Sections.Header.
func ParseHeader(v Value) (Header, error) {
	if v.IsNull() {
		return Header{Priority: DefaultPriority}, nil
	}
	f := FieldsOf(HeaderSection, v)
	h := Header{Durable: f.Bool("durable"),
		Priority: uint8(f.Number("priority", Ubyte).Or(DefaultPriority)), TTL: f.Uint("ttl").N,
		FirstAcquirer: f.Bool("first-acquirer"), DeliveryCount: f.Uint("delivery-count").N}
	return h, f.err
}

// Append appends the section.
func (h *Header) Append(b []byte) []byte {
	l := BeginComposite(b, HeaderSection)
	l.Flag(h.Durable)
	if h.Priority != DefaultPriority {
		l.Ubyte(h.Priority)
	} else {
		l.Null()
	}
	l.Optional(Optional{h.TTL, h.TTL > 0})
	l.Flag(h.FirstAcquirer)
	l.Optional(Optional{h.DeliveryCount, h.DeliveryCount > 0})
	return l.End()
}

// NativeProperty marks a bytes message of the broker whose body is an encoded AMQP message.
const NativeProperty = "JMS_AMQP_NATIVE"

// SimpleBody returns the body of an encoded message if that is one String or Binary, for showing it
// to an operator. Otherwise it returns null.
func SimpleBody(encoded []byte) Value {
	s, err := SplitMessage(encoded)
	if t := s.Body.Type(); err != nil || s.BodyParts != 1 ||
		t != Binary && (t != String || !utf8.Valid(s.Body.Bytes())) {
		return nil
	}
	return s.Body
}
