package search

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"hopwire/client"
	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/manage/operate"
	"hopwire/openwire/primitive"
)

// Matcher tests messages against a filter. It is for one goroutine.
type Matcher struct {
	// Unreadable counts the bodies that could not be searched. They do not match.
	Unreadable int64

	filter operate.MessageFilter
	origin message.Destination // zero for any
	grep   []byte              // in lower case if the filter ignores case
	window []byte              // reused by index
}

// NewMatcher checks a filter.
func NewMatcher(f operate.MessageFilter) (*Matcher, error) {
	switch {
	case len(f.Grep) > operate.MaxGrepBytes || !utf8.ValidString(f.Grep):
		return nil, message.Errorf(message.IllegalState, "the text to search for must be UTF-8 of at"+
			" most %d bytes", operate.MaxGrepBytes)
	case f.Group != "" && !isGroupID(f.Group):
		return nil, message.Errorf(message.IllegalState, "%.40q is not the id of a group; hopwire"+
			" dead-letters lists them", f.Group)
	}
	x := &Matcher{filter: f}
	if f.Origin != "" {
		x.origin, _ = message.ParseDestination(f.Origin, message.Queue) // the rest is its options
	}
	x.grep = []byte(f.Grep)
	if f.IgnoreCase {
		fold(x.grep)
	}
	return x, nil
}

// MatchesStored tests a message of a queue.
func (x *Matcher) MatchesStored(m *message.Message) bool {
	if x.filter.MaxSequence > 0 && m.BrokerSequence > x.filter.MaxSequence {
		return false
	}
	if !x.origin.IsZero() && originOf(m) != x.origin {
		return false
	}
	return x.inGroup(m.OriginalDestination.String(), m) &&
		x.inBody(func() ([]byte, error) { return storedText(m) })
}

// originOf returns where a dead letter has failed. One of 0.9.0 or of ActiveMQ has no record.
func originOf(m *message.Message) message.Destination {
	if o := m.Origin(); o != nil {
		return o.Destination
	}
	return m.OriginalDestination
}

// MatchesReceived tests a message that a client has received.
func (x *Matcher) MatchesReceived(m *client.Message) bool {
	return x.inGroup(client.FormatDestination(m.OriginalDestination()), m) &&
		x.inBody(func() ([]byte, error) { return ReceivedText(m) })
}

// ReceivedText returns the form of a body in which a text is searched. It may not be UTF-8.
func ReceivedText(m *client.Message) ([]byte, error) {
	body, err := m.Body()
	return textOf(body, m), err
}

// properties is a message of either kind.
type properties interface {
	Property(name string) (value any, ok bool)
}

func (x *Matcher) inGroup(origin string, m properties) bool {
	return x.filter.Group == "" || x.filter.Group == groupKey{origin, causeOf(m)}.id()
}

func (x *Matcher) inBody(read func() ([]byte, error)) bool {
	if len(x.grep) == 0 {
		return true
	}
	text, err := read()
	if err != nil {
		x.Unreadable++
		return false
	}
	return x.index(text) >= 0
}

// windowBytes is how much of a body is copied at once to ignore its case.
const windowBytes = 64 << 10

// index returns the offset of the filter's text in a body, or -1.
func (x *Matcher) index(body []byte) int {
	if !x.filter.IgnoreCase || len(x.grep) == 0 {
		return bytes.Index(body, x.grep)
	}
	// The windows overlap, so each occurrence lies completely in the one in which it begins.
	for from := 0; from < len(body); from += windowBytes {
		to := min(len(body), from+windowBytes+len(x.grep))
		x.window = append(x.window[:0], body[from:to]...)
		fold(x.window)
		if i := bytes.Index(x.window, x.grep); i >= 0 {
			return from + i
		}
	}
	return -1
}

// fold changes a text to lower case. Every byte keeps its offset: the few letters whose lower case
// has another length, and bytes that are not UTF-8, stay as they are.
func fold(text []byte) {
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRune(text[i:])
		if lower := unicode.ToLower(r); lower != r && utf8.RuneLen(lower) == size {
			utf8.EncodeRune(text[i:], lower)
		}
		i += size
	}
}

// The bytes that an excerpt has on each side of the text that was found.
const (
	beforeBytes = 24
	afterBytes  = 120
)

// excerpt returns the first occurrence in a body, with its surroundings.
func (x *Matcher) excerpt(m *message.Message) (before, text, after string) {
	body, err := storedText(m)
	from := x.index(body)
	if err != nil || from < 0 {
		return "", "", ""
	}
	to := from + len(x.grep)
	before = strings.ToValidUTF8(string(body[max(0, from-beforeBytes):from]), "")
	if from > beforeBytes {
		before = "…" + before
	}
	return before, string(body[from:to]),
		strings.ToValidUTF8(string(body[to:min(len(body), to+afterBytes)]), "")
}

// storedText returns the searchable form of a body. It may share memory with the message.
func storedText(m *message.Message) ([]byte, error) {
	if text, ok := plainText(m); ok {
		return text, nil
	}
	body, err := operate.DecodeBody(m)
	return textOf(body, m), err
}

// plainText returns the text of a message in place, if its stored form is UTF-8 already. Java's
// encoding differs only where it is not: for NUL, and for characters beyond 16 bits.
func plainText(m *message.Message) (text []byte, ok bool) {
	const lengthBytes = 4
	if m.Body != message.TextBody || m.Compressed || len(m.Content) < lengthBytes {
		return nil, false
	}
	text = m.Content[lengthBytes:]
	return text, int64(binary.BigEndian.Uint32(m.Content)) == int64(len(text)) && utf8.Valid(text)
}

// textOf returns the searchable form of a body that has one of the types of client.Message.Body.
func textOf(body any, m properties) []byte {
	raw, isBytes := body.([]byte)
	if !isBytes {
		return appendValue(nil, body)
	}
	if native, _ := m.Property(codec.NativeProperty); native == true {
		return amqpBody(raw)
	}
	return raw
}

// appendValue appends a value as text. A map has a line NAME=VALUE for each entry, and a list a
// line for each element.
func appendValue(out []byte, value any) []byte {
	switch v := value.(type) {
	case nil:
	case string:
		out = append(out, v...)
	case []byte:
		out = append(out, v...)
	case primitive.Char:
		out = utf8.AppendRune(out, rune(v))
	case primitive.Map:
		for _, e := range v {
			out = append(appendValue(append(append(out, e.Key...), '='), e.Value), '\n')
		}
	case primitive.List:
		for _, e := range v {
			out = append(appendValue(out, e), '\n')
		}
	default:
		out = fmt.Append(out, v)
	}
	return out
}
