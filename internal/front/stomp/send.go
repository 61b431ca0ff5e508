package stomp

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/converter"
	"hopwire/openwire/primitive"
)

const defaultPriority = 4

// convert builds the message of a SEND. Destinations that may be temporary ones of the client are
// left to the connection, which knows them.
func (r *reader) convert(f *frame, body []byte) error {
	if r.nowMS == 0 {
		r.nowMS = time.Now().UnixMilli()
	}
	m := &message.Message{Priority: defaultPriority, Timestamp: r.nowMS}
	// A client that asks for a confirmation counts on the message being kept, unless a header says
	// that it need not be.
	if _, m.Persistent = f.lookup("receipt"); m.Persistent {
		m.Marks = message.StoredUnasked
	}
	to, err := f.require("destination")
	if err == nil && !namesOwnTemp(to) {
		m.Destination, err = r.names.parse(to)
	}
	if err != nil {
		return err
	}
	const usualProperties = 8 // so many need no allocation
	properties := make([]header, 0, usualProperties)
	for i, h := range f.headers {
		if isRepeated(f.headers, i) {
			continue
		}
		isProperty, err := setHeader(m, h)
		if err != nil {
			return err
		}
		if isProperty {
			properties = append(properties, h)
		}
	}
	problem, err := setBody(m, f, body)
	if err != nil {
		return err
	}
	if problem != "" {
		properties = withHeader(properties, header{"transformation-error", problem})
	}
	keep := r.headBytes <= maxCached && problem == ""
	if m.Properties, err = r.properties.encode(properties, keep); err != nil {
		return err
	}
	f.message = m
	return nil
}

// withHeader replaces the header of h's name, or adds h.
func withHeader(headers []header, h header) []header {
	for i := range headers {
		if headers[i].name == h.name {
			headers[i] = h
			return headers
		}
	}
	return append(headers, h)
}

func isRepeated(headers []header, i int) bool {
	for _, earlier := range headers[:i] {
		if earlier.name == headers[i].name {
			return true
		}
	}
	return false
}

// setHeader sets the field of a message that a header stands for, or reports that there is none.
// Values are copied, so that the message does not keep the whole frame in memory.
func setHeader(m *message.Message, h header) (isProperty bool, err error) {
	var n int64
	switch h.name {
	case "correlation-id", "JMSCorrelationID":
		m.CorrelationID, err = shortText(h)
		m.NoteSet(m.CorrelationID, message.EmptyCorrelationID)
	case "type", "JMSType":
		m.Type, err = shortText(h)
		m.NoteSet(m.Type, message.EmptyType)
	case "JMSXGroupID":
		m.GroupID, err = shortText(h)
	case "JMSXGroupSeq":
		n, err = number(h, math.MinInt32, math.MaxInt32)
		m.GroupSequence = int32(n)
	case "expires", "JMSExpiration":
		m.Expiration, err = number(h, math.MinInt64, math.MaxInt64)
	case "timestamp", "JMSTimestamp":
		m.Timestamp, err = number(h, math.MinInt64, math.MaxInt64)
	case "priority", "JMSPriority":
		n, err = number(h, math.MinInt32, math.MaxInt32)
		m.Priority = uint8(min(max(n, 0), 9))
	case "persistent", "JMSDeliveryMode":
		m.Persistent = asksForPersistence(h)
		m.Marks &^= message.StoredUnasked
	case "JMSReplyTo":
		if !namesOwnTemp(h.value) {
			m.ReplyTo, err = parseDestination(h.value, nil)
		}
	case "reply-to":
		if !hasPrefix(h.value) { // an address of the application's own
			return true, nil
		}
		if !namesOwnTemp(h.value) {
			m.ReplyTo, err = parseDestination(h.value, nil)
		}
	case "AMQ_SCHEDULED_DELAY", "AMQ_SCHEDULED_PERIOD", "AMQ_SCHEDULED_REPEAT":
		_, err = propertyValue(h) // so that the ERROR is about the first invalid header
		return true, err
	case "destination", "receipt", "transaction", "content-length":
	case "message-id", "subscription", "ack", "redelivered", "JMSXUserID", "JMSXDeliveryCount",
		paddingHeader:
		// The broker sets these. A client that passes on a message that it got repeats them.
	default:
		return true, nil
	}
	return false, err
}

func asksForPersistence(h header) bool {
	if h.name == "JMSDeliveryMode" {
		return converter.IsPersistentMode(h.value)
	}
	return h.name == "persistent" && strings.EqualFold(h.value, "true")
}

// reliesOnDisconnect reports whether only the receipt of DISCONNECT can confirm a frame.
func (f *frame) reliesOnDisconnect() bool {
	_, wanted := f.lookup("receipt")
	return !wanted && (f.command == "COMMIT" ||
		f.command == "SEND" && slices.ContainsFunc(f.headers, asksForPersistence))
}

// maxShortText is the length in bytes that a message's text fields can have in OpenWire.
const maxShortText = math.MaxInt16 - 1

func shortText(h header) (string, error) {
	if err := checkShort(h); err != nil {
		return "", err
	}
	return strings.Clone(h.value), nil
}

// checkShort refuses a value that could not be sent to an OpenWire client or over a bridge.
func checkShort(h header) error {
	if primitive.ModifiedLen(h.value) > maxShortText {
		return refuse("header %s is longer than %d bytes", h.name, maxShortText)
	}
	return nil
}

func number(h header, low, high int64) (int64, error) {
	n, err := strconv.ParseInt(strings.TrimSpace(h.value), 10, 64)
	switch {
	case err != nil:
		return 0, refuse("header %s: %.40q is not a whole number", h.name, h.value)
	case n < low || n > high:
		return 0, refuse("header %s: %d is not from %d to %d", h.name, n, low, high)
	}
	return n, nil
}

// propertyValue returns a header's value as a property: a string, except for the scheduler's
// numbers.
func propertyValue(h header) (any, error) {
	switch h.name {
	case "AMQ_SCHEDULED_DELAY", "AMQ_SCHEDULED_PERIOD":
		return number(h, 0, math.MaxInt64)
	case "AMQ_SCHEDULED_REPEAT":
		n, err := number(h, -1, math.MaxInt32)
		return int32(n), err
	}
	return h.value, nil
}

// setBody makes a bytes message of a frame with content-length, and a text message of any other,
// unless its headers ask for something else. problem is why a transformation has failed.
func setBody(m *message.Message, f *frame, body []byte) (problem string, err error) {
	_, isBytes := f.lookup("content-length")
	if how, ok := f.lookup("transformation"); ok && !isBytes && how != jmsByte {
		err := setMap(m, how, body)
		if err == nil {
			return "", nil
		}
		problem = err.Error()
	}
	switch kind, ok := f.lookup("amq-msg-type"); {
	case !ok:
	case strings.EqualFold(kind, "text"), strings.EqualFold(kind, "bytes"):
		isBytes = strings.EqualFold(kind, "bytes")
	default:
		return "", refuse("header amq-msg-type: %.40q is neither text nor bytes", kind)
	}
	if isBytes {
		converter.SetBytes(m, body)
	} else {
		converter.SetText(m, body)
	}
	return problem, nil
}
