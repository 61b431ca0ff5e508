package mapping

import (
	"mime"
	"slices"
	"strings"
	"unicode/utf8"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/front/converter"
	"hopwire/openwire/primitive"
)

// setBody converts the AMQP body to a JMS body. It returns false if the body has no JMS form.
func (in *Inbound) setBody(s *codec.Sections) bool {
	m, encoding := in.m, int16(0)
	switch t := s.Body.Type(); {
	case s.BodyParts > 1:
		return false
	case s.BodyKind == 0:
		m.Body, encoding = in.emptyBodyKind(), encodingNull
	case s.BodyKind == codec.DataSection && t == codec.Binary:
		in.setData(s.Body.Bytes(), isUTF8Text(in.contentType))
		encoding = encodingData
	case s.BodyKind == codec.SequenceSection && t == codec.ListType:
		encoding = in.setCompound(s.Body, encodingSequence)
	case s.BodyKind != codec.ValueSection:
	case t == codec.Null:
		m.Body, encoding = message.TextBody, encodingValueNull
	case t == codec.String && utf8.Valid(s.Body.Bytes()):
		converter.SetText(m, s.Body.Bytes())
		encoding = encodingValueString
	case t == codec.Binary:
		in.setData(s.Body.Bytes(), false)
		encoding = encodingValueBinary
	case t == codec.ListType:
		encoding = in.setCompound(s.Body, encodingValueList)
	case t == codec.MapType:
		encoding = in.setCompound(s.Body, encodingValueMap)
	}
	if encoding != 0 {
		in.add(propOriginalEncoding, encoding)
	}
	return encoding != 0
}

// declaredKinds maps the values of annotationMessageType to body types.
var declaredKinds = [...]message.Body{message.PlainBody, message.ObjectBody, message.MapBody,
	message.BytesBody, message.StreamBody, message.TextBody}

func (in *Inbound) emptyBodyKind() message.Body {
	switch v := in.declaredType; {
	case v.Type() == codec.Byte && v.Uint() < uint64(len(declaredKinds)):
		return declaredKinds[v.Uint()]
	case in.contentType == serializedObject:
		return message.ObjectBody
	case in.contentType == "" || in.contentType == "application/octet-stream":
		return message.BytesBody
	case isUTF8Text(in.contentType):
		return message.TextBody
	}
	return message.PlainBody
}

func (in *Inbound) setData(data []byte, isText bool) {
	if isText && utf8.Valid(data) {
		converter.SetText(in.m, data)
		return
	}
	converter.SetBytes(in.m, data)
	if in.contentType == serializedObject {
		in.m.Body = message.ObjectBody
	}
}

// setCompound makes a map or stream message. It returns encoding, or 0 if that is impossible.
func (in *Inbound) setCompound(v codec.Value, encoding int16) int16 {
	value, err := in.convert(v, 0)
	if err != nil || in.lossy {
		return 0
	}
	switch value := value.(type) {
	case primitive.Map:
		in.m.Body = message.MapBody
		in.m.Content, err = primitive.AppendMap(nil, value)
	case primitive.List:
		if slices.ContainsFunc(value, isCompound) { // a StreamMessage cannot hold lists or maps
			return 0
		}
		in.m.Body = message.StreamBody
		in.m.Content, err = primitive.AppendStream(nil, value)
	}
	if err != nil {
		return 0
	}
	return encoding
}

func isCompound(value any) bool {
	switch value.(type) {
	case primitive.List, primitive.Map:
		return true
	}
	return false
}

// isUTF8Text reports whether a content type denotes UTF-8 text according to the AMQP JMS mapping.
func isUTF8Text(contentType string) bool {
	if contentType == "" {
		return false
	}
	mediaType, parameters, err := mime.ParseMediaType(contentType)
	if charset := parameters["charset"]; err != nil ||
		charset != "" && !strings.EqualFold(charset, "utf-8") {
		return false
	}
	switch kind, subtype, _ := strings.Cut(mediaType, "/"); {
	case kind != "application":
		return kind == "text"
	case strings.HasSuffix(subtype, "+xml"), strings.HasSuffix(subtype, "+json"):
		return true
	default:
		return slices.Contains([]string{"xml", "xml-dtd", "json", "javascript", "ecmascript"}, subtype)
	}
}

// appendBody appends the body section of a JMS message. The bytes of a text or binary body are not
// appended but returned as tail, which must be sent after head. encoding is the value of
// propOriginalEncoding, or 0.
func appendBody(b []byte, m *message.Message, encoding int16) (head, tail []byte, err error) {
	if entries, ok := advisoryBody(m.Data); ok && m.Body == message.PlainBody {
		return appendValue(codec.AppendDescriptor(b, codec.ValueSection), entries), nil, nil
	}
	if encoding == encodingNull && len(m.Content) == 0 || m.Body == message.PlainBody ||
		m.Body == message.BlobBody {
		return b, nil, nil
	}
	if m.Body == message.TextBody {
		tail, err = converter.Text(m)
	} else {
		tail, err = converter.Content(m)
	}
	value := codec.AppendDescriptor(b, codec.ValueSection)
	switch {
	case err != nil:
		return nil, nil, err
	case m.Body == message.MapBody && mapIsTooLarge(tail),
		m.Body == message.StreamBody && streamIsTooLarge(tail):
		return nil, nil, errTooManyValues
	case m.Body == message.MapBody:
		entries, err := primitive.ParseMap(tail)
		return appendValue(value, entries), nil, err
	case m.Body == message.StreamBody:
		list, err := primitive.ParseStream(tail)
		if encoding == encodingSequence {
			value = codec.AppendDescriptor(b, codec.SequenceSection)
		}
		return appendValue(value, list), nil, err
	case m.Body == message.TextBody && encoding != encodingData && tail == nil:
		return codec.AppendNull(value), nil, nil
	case m.Body == message.TextBody && encoding != encodingData:
		return codec.AppendSize(value, codec.String, len(tail)), tail, nil
	case encoding != encodingValueBinary:
		value = codec.AppendDescriptor(b, codec.DataSection)
	}
	return codec.AppendSize(value, codec.Binary, len(tail)), tail, nil
}
