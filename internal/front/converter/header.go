package converter

import (
	"math"
	"strconv"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/openwire/primitive"
)

// maxHeaderText is the length in bytes that a message's text fields can have in OpenWire.
const maxHeaderText = math.MaxInt16 - 1

// SetNamedHeader sets the JMS header that a property is named after, as ActiveMQ's
// setObjectProperty does. It ignores any other name, and a value that the header cannot have.
//
// JMSDeliveryMode never makes a message non-persistent, because its sender may have asked for a
// confirmation from the disk. JMSRedelivered and JMSXDeliveryCount are the broker's to set.
func SetNamedHeader(m *message.Message, name string, value any) {
	if !strings.HasPrefix(name, "JMS") || message.ScalarType(value) == "" {
		return
	}
	text := message.FormatValue(value)
	if primitive.ModifiedLen(text) > maxHeaderText {
		return
	}
	switch name {
	case "JMSCorrelationID":
		m.CorrelationID = text
		m.NoteSet(text, message.EmptyCorrelationID)
	case "JMSType":
		m.Type = text
		m.NoteSet(text, message.EmptyType)
	case "JMSXGroupID":
		m.GroupID = text
	case "JMSReplyTo":
		if to, _ := message.ParseDestination(text, message.Queue); to.Name != "" {
			m.ReplyTo = to
		}
	case "JMSDeliveryMode":
		m.Persistent = m.Persistent || IsPersistentMode(text)
	default:
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			setNumberHeader(m, name, n)
		}
	}
}

func setNumberHeader(m *message.Message, name string, n int64) {
	switch name {
	case "JMSPriority":
		m.Priority = uint8(min(max(n, 0), 9))
	case "JMSExpiration":
		m.Expiration = n
	case "JMSTimestamp":
		m.Timestamp = n
	case "JMSXGroupSeq":
		if n >= math.MinInt32 && n <= math.MaxInt32 {
			m.GroupSequence = int32(n)
		}
	}
}

// IsPersistentMode reports whether a value of JMSDeliveryMode asks for a persistent message.
func IsPersistentMode(text string) bool {
	return text == "2" || strings.EqualFold(text, "PERSISTENT") || strings.EqualFold(text, "true")
}
