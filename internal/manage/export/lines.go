package export

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"

	"hopwire/client"
	"hopwire/internal/manage/operate"
)

// This file reads the lines that a broker has just written, and that nobody has edited.

// FailureOf reports whether a line is that of WriteFailure, and returns its text.
func FailureOf(text []byte) (why string, failed bool) {
	var x line
	// Every message has headers, and they come first.
	if !bytes.HasPrefix(text, []byte(`{"headers":{},`)) || json.Unmarshal(text, &x) != nil {
		return "", false
	}
	return x.Error, true
}

// IdentityOf returns a text that is the same for a message on both ends of a bridge. It reads only
// the beginning of the line.
func IdentityOf(text []byte) string {
	var headers map[string]string
	rest := bytes.TrimPrefix(text, []byte(`{"headers":`))
	if json.NewDecoder(bytes.NewReader(rest)).Decode(&headers) != nil {
		return string(text)
	}
	return headers["JMSMessageID"] + "\x00" + headers["OriginalDestination"]
}

// Shown is a message as text.
type Shown struct {
	ID          string
	Destination string
	Consumed    *operate.Consumption // nil for any other message
	Headers     [][2]string          // names and values, in the order of the function Headers
	// Properties are sorted by name.
	Properties []ShownProperty
	// Text is the body of a text message, Bytes that of a bytes or object message, and Body that of a
	// map or stream message.
	Text  *string
	Bytes []byte
	Body  string
	Error string // why the properties or the body are missing
}

// ShownProperty is a property as text.
type ShownProperty struct {
	Name, Value string
	IsString    bool
}

// Show decodes a line for a person to read.
func Show(text []byte) (*Shown, error) {
	var x line
	if err := json.Unmarshal(text, &x); err != nil {
		return nil, err
	}
	s := &Shown{ID: x.Headers["JMSMessageID"], Text: x.Text, Bytes: x.Bytes, Body: x.Body,
		Error: x.Error, Consumed: x.Consumed, Destination: x.Headers["JMSDestination"]}
	for _, h := range allHeaders(&client.Message{}, nil) {
		if value, has := x.Headers[h[0]]; has {
			s.Headers = append(s.Headers, [2]string{h[0], value})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(x.Properties)) {
		s.Properties = append(s.Properties,
			ShownProperty{Name: name, Value: x.Properties[name], IsString: x.PropertyTypes[name] == ""})
	}
	return s, nil
}
