package stomp

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/openwire/primitive"
)

// element is a part of a body as XStream writes it, the library that ActiveMQ uses. It has either
// children or a value. One without a name stands for a field that is null, and is left out.
type element struct {
	name     string
	class    string // the actual type of a field whose declared type is more general
	children []element
	text     string
	literal  bool // text is a number or a boolean, so JSON does not quote it
	array    bool // it is a Java array or collection, which JSON encloses in brackets
}

func object(name string, children ...element) element {
	return element{name: name, children: children}
}

// field returns the element of a value of a type that a primitive.Entry can have.
func field(name string, value any) element {
	e := element{name: name}
	switch nested := value.(type) {
	case primitive.Map:
		return mapElement(name, nested)
	case primitive.List:
		for _, item := range nested {
			e.children = append(e.children, field(typeName(item), item))
		}
		return e
	}
	switch kind := typeName(value); kind {
	case "null":
	case "string", "char", "byte-array":
		e.text = message.FormatValue(value)
	default:
		e.text = message.FormatValue(value)
		e.literal = json.Valid([]byte(e.text)) // NaN is not
	}
	return e
}

// optional is field for a string that is null if it is empty.
func optional(name, text string) element {
	if text == "" {
		return element{}
	}
	return field(name, text)
}

// mapElement returns a java.util.Map: entries whose key and value are named after their types.
func mapElement(name string, entries primitive.Map) element {
	e := element{name: name, children: make([]element, len(entries))}
	for i, entry := range entries {
		e.children[i] = object("entry", field("string", entry.Key),
			field(typeName(entry.Value), entry.Value))
	}
	return e
}

// format returns the document that has e as its root.
func (e *element) format(asXML bool) []byte {
	var out bytes.Buffer
	if asXML {
		e.writeXML(&out, 0)
	} else {
		writeJSONObject(&out, "", []element{*e})
	}
	return out.Bytes()
}

func (e *element) writeXML(out *bytes.Buffer, depth int) {
	out.WriteString("<" + e.name)
	if e.class != "" {
		out.WriteString(` class="` + e.class + `"`)
	}
	if e.name == "null" {
		out.WriteString("/>")
		return
	}
	out.WriteByte('>')
	_ = xml.EscapeText(out, []byte(e.text)) // a buffer does not fail
	for i := range e.children {
		if child := &e.children[i]; child.name != "" {
			out.WriteString("\n" + strings.Repeat("  ", depth+1))
			child.writeXML(out, depth+1)
		}
	}
	if len(e.children) > 0 {
		out.WriteString("\n" + strings.Repeat("  ", depth))
	}
	out.WriteString("</" + e.name + ">")
}

func (e *element) writeJSON(out *bytes.Buffer) {
	if e.array {
		out.WriteByte('[')
		defer out.WriteByte(']')
	}
	switch {
	case len(e.children) > 0:
		writeJSONObject(out, e.class, e.children)
	case e.literal:
		out.WriteString(e.text)
	default:
		quoted, _ := json.Marshal(e.text) // a string always has an encoding
		out.Write(quoted)
	}
}

// writeJSONObject writes elements as an object. Those with the same name become an array, so a list
// of several types is sorted by type, as XStream sorts it.
func writeJSONObject(out *bytes.Buffer, class string, members []element) {
	out.WriteByte('{')
	separator := ""
	if class != "" {
		out.WriteString(`"@class":"` + class + `"`)
		separator = ","
	}
	var names []string
	byName := map[string][]element{}
	for _, e := range members {
		if e.name != "" && byName[e.name] == nil {
			names = append(names, e.name)
		}
		byName[e.name] = append(byName[e.name], e)
	}
	for _, name := range names {
		out.WriteString(separator + `"` + name + `":`)
		writeJSONValues(out, byName[name])
		separator = ","
	}
	out.WriteByte('}')
}

func writeJSONValues(out *bytes.Buffer, values []element) {
	if len(values) == 1 {
		values[0].writeJSON(out)
		return
	}
	separator := byte('[')
	for i := range values {
		out.WriteByte(separator)
		values[i].writeJSON(out)
		separator = ','
	}
	out.WriteByte(']')
}
