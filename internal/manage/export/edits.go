package export

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hopwire/client"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/search"
)

// editedLine is a line as a person may have left it: a header or a property can be a bare number or
// boolean.
type editedLine struct {
	line
	Headers    map[string]json.RawMessage `json:"headers"`
	Properties map[string]json.RawMessage `json:"properties"`
}

// copyScalars fills in the headers and properties of the line. A bare value without an entry in
// "propertyTypes" gets the type that it has in JSON, so that a selector can compare it.
func (e *editedLine) copyScalars() error {
	x := &e.line
	x.Headers = map[string]string{}
	x.Properties = map[string]string{}
	if x.PropertyTypes == nil {
		x.PropertyTypes = map[string]string{}
	}
	e.sortOutHeaders()
	for _, name := range slices.Sorted(maps.Keys(e.Headers)) {
		text, _, err := scalarOf(e.Headers[name])
		if err != nil {
			return fmt.Errorf("header %.80s: %w", name, err)
		}
		x.Headers[name] = text
	}
	for _, name := range slices.Sorted(maps.Keys(e.Properties)) {
		text, javaType, err := scalarOf(e.Properties[name])
		if err != nil {
			return fmt.Errorf("property %.80s: %w", name, err)
		}
		x.Properties[name] = text
		x.PropertyTypes[name] = cmp.Or(x.PropertyTypes[name], javaType)
	}
	return nil
}

// sortOutHeaders corrects the case of the headers' names, and makes a property of each entry that
// is no JMS header. Spring, Camel and STOMP call every property a header. No such entry is an
// error, because scripts have always been able to send files that contain them.
func (e *editedLine) sortOutHeaders() {
	if e.Properties == nil {
		e.Properties = map[string]json.RawMessage{}
	}
	for _, written := range slices.Sorted(maps.Keys(e.Headers)) {
		value := e.Headers[written]
		text, javaType, err := scalarOf(value)
		name, isHeader := headerName(written)
		if err != nil || (isHeader && name == written) {
			continue // the caller checks these entries
		}
		delete(e.Headers, written)
		other, hasOther := e.Headers[name]
		if isHeader && (!hasOther || bytes.Equal(other, value)) && isValidHeader(name, text) {
			e.Headers[name] = value
			continue
		}
		if _, has := e.Properties[written]; has {
			continue
		}
		e.Properties[written] = value
		if _, err := message.ParseScalar(cmp.Or(e.PropertyTypes[written], javaType), text); err != nil {
			e.PropertyTypes[written] = "string"
		}
	}
}

// headerName returns the right spelling of a JMS header's name, which may be written in any case.
func headerName(written string) (name string, isHeader bool) {
	for _, h := range allHeaders(&client.Message{}, nil) {
		if strings.EqualFold(h[0], written) {
			return h[0], true
		}
	}
	return "", false
}

// isValidHeader reports whether the JMS header with this name can have this value.
func isValidHeader(name, text string) bool {
	trial := Outgoing{Message: client.NewEmpty()}
	return trial.setHeader(name, map[string]string{name: text}) == nil
}

// scalarOf returns the text of a JSON value, and the Java type that fits it.
func scalarOf(value json.RawMessage) (text, javaType string, err error) {
	switch value[0] {
	case '{', '[':
		return "", "", errors.New("the value must be a string, a number, true or false")
	case '"', 'n': // null is an empty string
		err := json.Unmarshal(value, &text)
		return text, "string", err
	case 't', 'f':
		return string(value), "boolean", nil
	}
	text = string(value)
	if strings.ContainsAny(text, ".eE") {
		return text, "double", nil
	}
	if _, tooLarge := strconv.ParseInt(text, 10, 32); tooLarge == nil {
		return text, "int", nil
	}
	return text, "long", nil
}

// explainType rewords the error for a value of the wrong type without the names of Go's types.
func explainType(err error) error {
	if _, ok := errors.AsType[base64.CorruptInputError](err); ok {
		return errors.New(`"bytes", "encodedBody" and "encodedProperties" must be in base64`)
	}
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return fmt.Errorf("not a line of hopwire browse --json: %w", err)
	}
	key := strings.TrimPrefix(wrong.Field, "line.")
	if key == "text" {
		return fmt.Errorf(`"text" must be a string in quotes, not a JSON %s`, wrong.Value)
	}
	return fmt.Errorf("%.80q cannot have a JSON %s as its value", key, wrong.Value)
}

// hasReadableBytes reports whether the line is one of WriteReadable, with a body in both forms.
func (x *line) hasReadableBytes() bool {
	return x.BodyType == "bytes" && x.Text != nil && (x.Bytes != nil || *x.Text == "")
}

// checkBodyEdit refuses a line whose readable body is not the body of m, which was made of the
// exact form. The edit would be ignored.
func (x *line) checkBodyEdit(m *client.Message) error {
	if x.hasReadableBytes() {
		if text, err := search.ReceivedText(m); err != nil || string(text) != *x.Text {
			return errors.New(`"text" and "bytes" differ; to send "text", delete "bytes" and "bodyType",` +
				` and to send "bytes", delete "text"`)
		}
		return nil
	}
	if x.EncodedBody == nil {
		return nil
	}
	body, err := m.Body()
	if err != nil {
		return err
	}
	switch exact := asInJSON(FormatValue(body)); {
	case x.Text != nil && *x.Text != exact:
		return errors.New(`"text" and "encodedBody" differ; delete the one that is not to be sent`)
	case x.Body != "" && x.Body != exact:
		return errors.New(`"body" was edited, but a map or stream is sent from "encodedBody", which` +
			` has its types; such a body cannot be edited, so undo the edit`)
	}
	return nil
}

// asInJSON returns a text as it reads after a round trip through JSON, which replaces each byte
// that is not UTF-8.
func asInJSON(text string) string { return string([]rune(text)) }
