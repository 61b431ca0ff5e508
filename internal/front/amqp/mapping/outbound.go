package mapping

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"hopwire/internal/base/stepwise"
	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/front/converter"
	"hopwire/openwire/primitive"
)

// Payload is an encoded AMQP message: Head followed by Tail. Tail may be a part of the broker's
// message, so that a large body is not copied, and must not be changed.
type Payload struct {
	Head, Tail []byte
	Format     uint32 // the transfer's message-format
}

// Len returns the size of the message in bytes.
func (p *Payload) Len() int { return len(p.Head) + len(p.Tail) }

// Outbound converts the messages for the consumers of one connector.
type Outbound struct {
	// LikeActiveMQ keeps the annotations of a delay that is over, as ActiveMQ does.
	LikeActiveMQ bool
	// OmitsType leaves out the annotation that names a message's JMS class, as ActiveMQ does.
	OmitsType bool
}

// Encode returns the AMQP form of a message. redelivery is the number of earlier deliveries. Encode
// fails if the body is damaged, has too many values, or is too large once decompressed.
func (out Outbound) Encode(m *message.Message, redelivery int32, nowMS int64) (Payload, error) {
	if mapIsTooLarge(m.Properties) { // omit the properties, as if they were damaged
		m = m.Clone()
		m.Properties = nil
	}
	count := uint32(max(0, redelivery))
	if p, ok := encodeNative(m, count); ok {
		return p, nil
	}
	var o outbound
	entries, _ := primitive.ParseMap(m.Properties) // on error, still deliver the body
	for _, e := range entries {
		o.place(e)
	}
	// A client that passes the message on would otherwise have it scheduled again.
	if o.fired && !out.LikeActiveMQ {
		o.messageAnnotations = slices.DeleteFunc(o.messageAnnotations, isRelativeSchedule)
	}
	o.describe(m)
	if !out.OmitsType {
		o.declareType(m)
	}
	const typicalHead = 256
	b := o.appendHeader(make([]byte, 0, typicalHead+len(m.Properties)), m, count, nowMS)
	b = appendSection(b, codec.DeliveryAnnotationsSection, o.deliveryAnnotations)
	b = appendSection(b, codec.MessageAnnotationsSection, o.messageAnnotations)
	b = o.appendProperties(b, m)
	b = appendSection(b, codec.ApplicationPropertiesSection, o.application)
	head, tail, err := appendBody(b, m, o.encoding)
	if len(o.footer) > 0 {
		head = appendSection(stepwise.Append(head, tail), codec.FooterSection, o.footer)
		tail = nil
	}
	return Payload{Head: head, Tail: tail}, err
}

// outbound holds the properties of a JMS message, grouped by the AMQP section that they belong in.
type outbound struct {
	deliveryAnnotations, messageAnnotations, application, footer primitive.Map

	fired                                        bool // a scheduler has delivered it
	hasHeader, firstAcquirer                     bool
	contentType, contentEncoding, replyToGroupID string
	encoding                                     int16
}

func (o *outbound) place(e primitive.Entry) {
	text, _ := e.Value.(string)
	cut := func(namePrefix string, to *primitive.Map) bool {
		name, found := strings.CutPrefix(e.Key, namePrefix)
		if found {
			*to = append(*to, primitive.Entry{Key: name, Value: e.Value})
		}
		return found
	}
	switch e.Key {
	case propNative, propMessageFormat, propProperties:
	case "scheduledJobId":
		o.fired, o.application = true, append(o.application, e)
	case propOriginalEncoding:
		o.encoding, _ = e.Value.(int16)
	case propHeader:
		o.hasHeader = true
	case propFirstAcquirer:
		o.firstAcquirer, _ = e.Value.(bool)
	case propContentType:
		o.contentType = text
	case propContentEncoding:
		o.contentEncoding = text
	case propReplyToGroupID:
		o.replyToGroupID = text
	default:
		switch {
		case cut(messageAnnotationPrefix, &o.messageAnnotations):
		case cut(deliveryAnnotationPrefix, &o.deliveryAnnotations):
		case cut(footerPrefix, &o.footer):
		case strings.HasPrefix(e.Key, "AMQ_SCHEDULED_"): // omitted, or a resend would be scheduled again
		default: // also a list or a map, as in ActiveMQ, although AMQP allows only simple types here
			o.application = append(o.application, e)
		}
	}
}

// isRelativeSchedule reports whether an annotation schedules a message from the time of its send.
func isRelativeSchedule(e primitive.Entry) bool {
	return strings.HasPrefix(e.Key, "x-opt-delivery-") && e.Key != "x-opt-delivery-time"
}

// declareType adds the annotation without which Qpid JMS treats a list or map body as an
// ObjectMessage. A message that arrived over AMQP keeps the annotations of its sender. An advisory
// with a map has none, as in ActiveMQ, so that Qpid JMS reads its body.
func (o *outbound) declareType(m *message.Message) {
	_, hasMap := advisoryBody(m.Data)
	if n := slices.Index(declaredKinds[:], m.Body); n >= 0 && o.encoding == 0 && !hasMap {
		o.messageAnnotations.Set(annotationMessageType, int8(n))
	}
}

// describe adds what a JMS client needs to know of the message's destinations and content.
func (o *outbound) describe(m *message.Message) {
	o.messageAnnotations.Set(annotationDestination, int8(m.Destination.Kind-message.Queue))
	if !m.ReplyTo.IsZero() {
		o.messageAnnotations.Set(annotationReplyTo, int8(m.ReplyTo.Kind-message.Queue))
	}
	if m.Body == message.ObjectBody {
		o.contentType = cmp.Or(o.contentType, serializedObject)
	}
	if class := converter.ClassName(m.Data); class != "" && m.Body == message.PlainBody {
		o.application.Set(propDataStructureType, class)
	}
}

func (o *outbound) appendHeader(b []byte, m *message.Message, count uint32, nowMS int64) []byte {
	h := codec.Header{Durable: m.Persistent, Priority: m.Priority, DeliveryCount: count,
		FirstAcquirer: o.firstAcquirer && count == 0}
	if m.Expiration > 0 {
		h.TTL = uint32(min(max(m.Expiration-nowMS, 1), math.MaxUint32))
	}
	if !o.hasHeader && h == (codec.Header{Priority: codec.DefaultPriority}) {
		return b
	}
	return h.Append(b)
}

func (o *outbound) appendProperties(b []byte, m *message.Message) []byte {
	l := codec.BeginComposite(b, codec.PropertiesSection)
	addID(&l, m.ID.String())
	if m.UserID != "" {
		l.Binary([]byte(m.UserID))
	} else {
		l.Null()
	}
	l.String(m.Destination.String())
	l.String(m.Type)
	l.String(m.ReplyTo.String())
	if m.CorrelationID == "" && m.Empty&message.EmptyCorrelationID != 0 {
		l.Set(codec.AppendString(l.Next(), ""))
	} else {
		addID(&l, m.CorrelationID)
	}
	l.Symbol(o.contentType)
	l.Symbol(o.contentEncoding)
	l.Time(m.Expiration)
	l.Time(m.Timestamp)
	l.String(m.GroupID)
	l.Optional(codec.Optional{N: uint32(m.GroupSequence), Set: m.GroupSequence != 0})
	l.String(o.replyToGroupID)
	return l.End()
}

// appendSection appends a section that is a map, unless it is empty.
func appendSection(b []byte, section codec.Descriptor, entries primitive.Map) []byte {
	switch {
	case len(entries) == 0:
		return b
	case section == codec.ApplicationPropertiesSection:
		return appendMap(codec.AppendDescriptor(b, section), entries, codec.AppendString)
	}
	return appendMap(codec.AppendDescriptor(b, section), entries, codec.AppendSymbol)
}
