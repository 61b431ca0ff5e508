package stomp

import (
	"cmp"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/converter"
	"hopwire/openwire/primitive"
)

// The values of the header transformation that are supported. A map is written as XStream writes a
// java.util.Map: a list of entries, each with a key and a value that are named after their types.
const (
	jmsByte    = "jms-byte"
	jmsMapXML  = "jms-map-xml"
	jmsMapJSON = "jms-map-json"

	jmsAdvisoryXML  = "jms-advisory-xml"
	jmsAdvisoryJSON = "jms-advisory-json"
)

// body is a message's body as a STOMP client gets it.
type body struct {
	content        []byte
	binary         bool
	transformation string // the one that was applied
	problem        string // why the body is not what the client has asked for
}

// bodyOf converts a body. Without a transformation, ActiveMQ drops any body other than text and
// bytes. Hopwire sends a map as JSON instead, and an object or stream as its bytes.
func bodyOf(m *message.Message, transformation string) (b body) {
	var err error
	asXML := strings.HasSuffix(transformation, "xml")
	switch m.Body {
	case message.TextBody:
		b.content, err = converter.Text(m)
	case message.BytesBody:
		b.binary = true
		b.content, err = converter.Content(m)
	case message.MapBody:
		b.transformation = jmsMapJSON
		if asXML {
			b.transformation = jmsMapXML
		}
		b.content, err = formatMap(m, asXML)
	case message.ObjectBody, message.StreamBody:
		b.binary, b.problem = true, "an ObjectMessage or StreamMessage is passed on as its bytes"
		b.content, err = converter.Content(m)
	case message.PlainBody:
		if m.Type == "Advisory" && (m.Data != nil || m.Destination.IsAdvisory()) {
			data := advisoryElement(m.Data)
			b.content, b.transformation = data.format(asXML), jmsAdvisoryJSON
			if asXML {
				b.transformation = jmsAdvisoryXML
			}
		}
	case message.BlobBody:
	}
	if err != nil {
		return body{content: m.Content, binary: true,
			problem: "the body cannot be decoded, and is passed on as it was stored: " + err.Error()}
	}
	return b
}

// typeName returns XStream's name for the type of a value.
func typeName(value any) string {
	switch value.(type) {
	case nil:
		return "null"
	case primitive.Char:
		return "char"
	case []byte:
		return "byte-array"
	case primitive.Map:
		return "map"
	case primitive.List:
		return "list"
	}
	return cmp.Or(message.ScalarType(value), "string")
}

func formatMap(m *message.Message, asXML bool) ([]byte, error) {
	content, err := converter.Content(m)
	if err != nil {
		return nil, err
	}
	entries, err := primitive.ParseMap(content)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 && !asXML {
		return []byte(`{"map":{"entry":[]}}`), nil
	}
	root := mapElement("map", entries)
	return root.format(asXML), nil
}
