package recovery

import (
	"bytes"
	"fmt"
	"strings"

	"hopwire/internal/domain/message"
)

// The properties of retained messages. A producer sets Retain to true. A later consumer receives
// the message with Retained instead.
const (
	Retain   = "ActiveMQ.Retain"
	Retained = "ActiveMQ.Retained"
)

var retain = []byte(Retain)

// Marked reports whether the Retain property is true, as a boolean or as a string in any case. It
// does not decode the properties of a message that lacks the name.
func Marked(m *message.Message) bool {
	if !bytes.Contains(m.Properties, retain) {
		return false
	}
	value, ok := m.Property(Retain)
	return ok && strings.EqualFold(fmt.Sprint(value), "true")
}

// IsImage reports whether a message is the version that Unmark has made for later consumers.
func IsImage(m *message.Message) bool {
	if !bytes.Contains(m.Properties, retain) { // Retained begins with Retain
		return false
	}
	value, _ := m.Property(Retained)
	return value == true
}

// Unmark returns two versions of a marked message: plain for current consumers, and image for later
// ones. image is nil if the body is empty, which clears the retained message.
func Unmark(m *message.Message) (plain, image *message.Message, err error) {
	plain = m.Clone()
	if err := plain.RemoveProperty(Retain); err != nil {
		return nil, nil, err
	}
	if len(m.Content) == 0 {
		return plain, nil, nil
	}
	image = plain.Clone()
	image.Arrival = 0 // it marks the copy for current consumers; see package retained
	if err := image.SetProperties(message.Property{Name: Retained, Value: true}); err != nil {
		return nil, nil, err
	}
	return plain, image, nil
}

// PagedOut returns what stays in memory of a retained message whose body is only in the store: the
// headers that identify it and say when it expires.
func PagedOut(m *message.Message) *message.Message {
	return &message.Message{ID: m.ID, Destination: m.Destination, Persistent: m.Persistent,
		Expiration: m.Expiration, BrokerInTime: m.BrokerInTime, BrokerSequence: m.BrokerSequence}
}

// IsPagedOut reports whether a topic's retained message is a result of PagedOut. Any other retained
// message has a body, because a message without one clears the topic.
func IsPagedOut(m *message.Message) bool { return len(m.Content) == 0 }
