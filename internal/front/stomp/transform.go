package stomp

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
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

// typeName returns XStream's name for the type of a value. A nested map or list becomes a string.
func typeName(value any) string {
	switch value.(type) {
	case nil:
		return "null"
	case primitive.Char:
		return "char"
	case []byte:
		return "byte-array"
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

// maxMapBytes limits a body that is transformed into a map.
const maxMapBytes = 4 << 20

// typedText is an entry's key or value.
type typedText struct{ kind, text string }

// setMap makes a map message of a body.
func setMap(m *message.Message, how string, body []byte) (err error) {
	var entries [][]typedText
	switch {
	case how != jmsMapXML && how != jmsMapJSON:
		return fmt.Errorf("the transformation %.40q is not supported", how)
	case len(body) > maxMapBytes:
		return fmt.Errorf("a map may have %d bytes", maxMapBytes)
	case how == jmsMapXML:
		entries, err = parseMapXML(body)
	default:
		entries, err = parseMapJSON(body)
	}
	if err != nil {
		return err
	}
	out := make(primitive.Map, len(entries))
	for i, e := range entries {
		if len(e) != 2 || e[0].kind != "string" {
			return errors.New("each entry needs a key of type string, and one value")
		}
		out[i].Key = e[0].text
		if out[i].Value, err = e[1].parse(); err != nil {
			return fmt.Errorf("entry %.80q: %w", e[0].text, err)
		}
	}
	content, err := primitive.AppendMap(nil, out)
	if err == nil {
		m.Body, m.Content = message.MapBody, content
	}
	return err
}

func parseMapXML(body []byte) (entries [][]typedText, err error) {
	var doc struct {
		XMLName xml.Name `xml:"map"`
		Entries []struct {
			Parts []struct {
				XMLName xml.Name
				Text    string `xml:",chardata"`
			} `xml:",any"`
		} `xml:"entry"`
	}
	err = xml.Unmarshal(body, &doc)
	for _, e := range doc.Entries {
		var parts []typedText
		for _, p := range e.Parts {
			parts = append(parts, typedText{p.XMLName.Local, p.Text})
		}
		entries = append(entries, parts)
	}
	return entries, err
}

// oneOrMany is a JSON array, or its only element.
type oneOrMany[T any] []T

// UnmarshalJSON implements json.Unmarshaler.
func (l *oneOrMany[T]) UnmarshalJSON(text []byte) error {
	if text[0] == '[' {
		return json.Unmarshal(text, (*[]T)(l))
	}
	*l = make([]T, 1)
	return json.Unmarshal(text, &(*l)[0])
}

func parseMapJSON(body []byte) (entries [][]typedText, err error) {
	var doc struct {
		Map oneOrMany[struct {
			Entry oneOrMany[map[string]oneOrMany[json.RawMessage]]
		}]
	}
	if err := json.Unmarshal(body, &doc); err != nil || len(doc.Map) != 1 {
		return nil, errors.New(`the body is not of the form {"map":{"entry":[...]}}`)
	}
	for _, e := range doc.Map[0].Entry {
		var parts []typedText
		add := func(kind string) {
			for _, raw := range e[kind] {
				text := string(raw)
				_ = json.Unmarshal(raw, &text) // a number or a boolean stays as it is written
				parts = append(parts, typedText{kind, text})
			}
		}
		add("string")
		for kind := range e {
			if kind != "string" {
				add(kind)
			}
		}
		entries = append(entries, parts)
	}
	return entries, nil
}

// parse returns the value as one of the types of a primitive.Entry.
func (t typedText) parse() (any, error) {
	switch r := []rune(t.text); {
	case t.kind == "null":
		return nil, nil
	case t.kind == "byte-array":
		return base64.StdEncoding.DecodeString(t.text)
	case t.kind == "char" && len(r) == 1 && r[0] <= 0xffff:
		return primitive.Char(r[0]), nil
	}
	return message.ParseScalar(t.kind, t.text)
}
