package stomp

import (
	"bytes"
	"strconv"
	"strings"
	"unicode/utf8"

	"hopwire/internal/base/stepwise"
	"hopwire/internal/domain/message"
	"hopwire/internal/front/converter"
	"hopwire/internal/netio/transport"
	"hopwire/openwire/primitive"
)

// reply is a frame to the client that carries no message.
type reply struct {
	message.Header
	version version
	command string
	headers []header
	body    string
}

// QueuedBytes implements session.Sized.
func (r *reply) QueuedBytes() int {
	n := len(r.body)
	for _, h := range r.headers {
		n += len(h.value)
	}
	return n
}

// delivery is a MESSAGE frame.
type delivery struct {
	message.Header
	converter.Delivery
	version version
	padded  bool // see polling.go
	to      *subscription
	ack     ackKey // zero if it is not to be acknowledged
	// The client's own names of its temporary destinations, or "".
	destination, replyTo string
}

// encoder encodes the frames of one connection.
type encoder struct {
	apart func(at int, body []byte) // session.Stream.WriteApart
	end   string                    // see frameEnd
	last  headerCache
}

// append is a session.FrameEncoder.
func (e *encoder) append(dst []byte, frame message.Command) ([]byte, error) {
	switch f := frame.(type) {
	case *delivery:
		return e.appendMessage(dst, f), nil
	case *reply:
		w := headerWriter{append(append(dst, f.command...), '\n'), f.version}
		for _, h := range f.headers {
			w.header(h.name, h.value)
		}
		w.b = append(append(w.b, '\n'), strings.ReplaceAll(f.body, "\x00", "\uFFFD")...)
		return append(w.b, e.end...), nil
	case *message.KeepAliveInfo:
		return append(dst, '\n'), nil
	}
	return dst, nil
}

// frameEnd returns the end of a frame. ActiveMQ adds a newline except over WebSocket, and some old
// clients wait for it.
func frameEnd(webSocket bool) string {
	if webSocket {
		return "\x00"
	}
	return "\x00\n"
}

func (e *encoder) appendMessage(dst []byte, d *delivery) []byte {
	w, m := headerWriter{append(dst, "MESSAGE\n"...), d.version}, d.Message
	if d.destination != "" {
		w.text("destination", d.destination)
	} else {
		w.destination(m.Destination, &e.last)
	}
	switch {
	case d.ack.id != "":
		w.text("message-id", d.ack.id)
	case m.ID.Text != "":
		w.text("message-id", d.to.messageID(m))
	default:
		w.messageID(&m.ID, &e.last)
	}
	if d.ack.serial != 0 {
		w.b = append(append(w.b, "ack:"...), d.to.ackPrefix...)
		w.b = append(strconv.AppendUint(w.b, d.ack.serial, 10), '\n')
	}
	if d.to.hasID {
		w.text("subscription", d.to.id)
	}
	body := bodyOf(m, d.to.transformation)
	if body.binary || stepwise.Contains(body.content, 0) {
		w.number("content-length", int64(len(body.content)))
	}
	w.optional("transformation", body.transformation)
	w.optional("transformation-error", body.problem)
	w.jmsHeaders(d)
	w.properties(d, &body, &e.last)
	if d.padded && e.end != frameEnd(true) { // a WebSocket keeps the frames apart by itself
		w.padding()
	}
	w.b = append(w.b, '\n')
	if len(body.content) >= transport.ApartBytes {
		e.apart(len(w.b), body.content)
	} else {
		w.b = append(w.b, body.content...)
	}
	return append(w.b, e.end...)
}

// headerWriter appends headers to a frame.
type headerWriter struct {
	b       []byte
	version version
}

func (w *headerWriter) destination(d message.Destination, last *headerCache) {
	if d != last.destination || last.destinationLine == nil {
		line := headerWriter{last.destinationLine[:0], w.version}
		line.text("destination", formatDestination(d))
		last.destination, last.destinationLine = d, line.b
	}
	w.b = append(w.b, last.destinationLine...)
}

// messageID appends an id that consists of a producer and a sequence.
func (w *headerWriter) messageID(id *message.MessageID, last *headerCache) {
	if id.Producer != last.producer || last.idStart == nil {
		start := headerWriter{append(last.idStart[:0], "message-id:"...), w.version}
		start.escape(id.Producer.String(), false)
		start.escape(":", false)
		last.producer, last.idStart = id.Producer, start.b
	}
	w.b = append(strconv.AppendInt(append(w.b, last.idStart...), id.Sequence, 10), '\n')
}

func (w *headerWriter) jmsHeaders(d *delivery) {
	m := d.Message
	w.number("expires", m.Expiration)
	w.number("priority", int64(m.Priority))
	w.number("timestamp", m.Timestamp)
	if m.Persistent {
		w.text("persistent", "true")
	}
	if d.Redelivery > 0 {
		w.text("redelivered", "true")
	}
	if d.replyTo == "" && !m.ReplyTo.IsZero() {
		d.replyTo = formatDestination(m.ReplyTo)
	}
	if !m.OriginalDestination.IsZero() {
		w.text("original-destination", formatDestination(m.OriginalDestination))
	}
	w.optional("reply-to", d.replyTo)
	if m.Has(m.CorrelationID, message.EmptyCorrelationID) {
		w.text("correlation-id", m.CorrelationID)
	}
	if m.Has(m.Type, message.EmptyType) {
		w.text("type", m.Type)
	}
	w.optional("JMSXUserID", m.UserID)
	w.optional("JMSXGroupID", m.GroupID)
	if m.GroupSequence != 0 {
		w.number("JMSXGroupSeq", int64(m.GroupSequence))
	}
	if m.GroupFirst {
		w.text("JMSXGroupFirstForConsumer", "true")
	}
}

// properties appends the message's properties. Many clients let the last of two headers count, so
// a property is left out if it could pass for a header of the broker.
func (w *headerWriter) properties(d *delivery, body *body, last *headerCache) {
	m := d.Message
	if len(m.Properties) == 0 {
		return
	}
	if bytes.Equal(m.Properties, last.properties) {
		w.b = append(w.b, last.propertyLines...)
		return
	}
	start, reusable := len(w.b), len(m.Properties) <= maxCached
	entries, _ := primitive.ParseMap(m.Properties) // without them, the body is still of use
	for _, p := range entries {
		taken, varies := d.hasHeader(strings.TrimSpace(p.Key), body)
		reusable = reusable && !varies
		if !taken {
			w.header(p.Key, message.FormatValue(p.Value))
		}
	}
	if reusable {
		last.properties = append(last.properties[:0], m.Properties...)
		last.propertyLines = append(last.propertyLines[:0], w.b[start:]...)
	}
}

// hasHeader reports whether a name is taken by a header of the broker, and whether that varies
// between deliveries.
func (d *delivery) hasHeader(name string, body *body) (taken, varies bool) {
	switch m := d.Message; name {
	case "", "destination", "message-id", "subscription", "ack", "content-length", "expires",
		"priority", "timestamp", "persistent", "redelivered", "JMSXUserID":
		return true, false
	case "browser":
		return d.to.info.Browser, true
	case "reply-to":
		return d.replyTo != "", true
	case "original-destination":
		return !m.OriginalDestination.IsZero(), true
	case "correlation-id":
		return m.Has(m.CorrelationID, message.EmptyCorrelationID), true
	case "type":
		return m.Has(m.Type, message.EmptyType), true
	case "JMSXGroupID":
		return m.GroupID != "", true
	case "JMSXGroupSeq":
		return m.GroupSequence != 0, true
	case "transformation":
		return body.transformation != "", true
	case "transformation-error":
		return body.problem != "", true
	}
	return false, false
}

func (w *headerWriter) number(name string, n int64) {
	w.b = append(strconv.AppendInt(append(append(w.b, name...), ':'), n, 10), '\n')
}

func (w *headerWriter) optional(name, value string) {
	if value != "" {
		w.text(name, value)
	}
}

// text appends a header whose name needs no escapes.
func (w *headerWriter) text(name, value string) {
	w.b = append(append(w.b, name...), ':')
	w.escape(value, false)
	w.b = append(w.b, '\n')
}

// header appends a header with any name.
func (w *headerWriter) header(name, value string) {
	w.escape(name, true)
	w.text("", value)
}

// escape appends a header's name or value so that it cannot end the header or the frame. STOMP 1.0
// has no escapes, so there the characters that would do that are written as in 1.2, and arrive
// changed. No version can carry NUL, and 1.1 has no escape for CR.
func (w *headerWriter) escape(text string, isName bool) {
	for _, r := range text { // bytes that are not UTF-8 become U+FFFD
		switch {
		case r >= ' ' && r < utf8.RuneSelf && r != ':' && r != '\\':
			w.b = append(w.b, byte(r))
		case r == '\n':
			w.b = append(w.b, `\n`...)
		case r == '\r' && w.version == v11:
			w.b = append(w.b, `\\r`...)
		case r == '\r':
			w.b = append(w.b, `\r`...)
		case r == ':' && (isName || w.version != v10):
			w.b = append(w.b, `\c`...)
		case r == '\\' && w.version != v10:
			w.b = append(w.b, `\\`...)
		case r == 0:
			w.b = append(w.b, "\uFFFD"...)
		default:
			w.b = utf8.AppendRune(w.b, r)
		}
	}
}
