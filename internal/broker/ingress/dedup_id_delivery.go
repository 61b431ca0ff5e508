package ingress

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"

	"hopwire/internal/broker/audit"
	"hopwire/internal/domain/message"
)

// Frameworks copy the properties of a received message to whatever the consumer sends, and the
// application's id with them. So each delivery of a message with an id gets one more property,
// message.DeliveryID, which they copy too. A send that has both properties is a derived message:
// it repeats nothing but an earlier send of the same body and headers from the same message.

// deliveryID is the decoded value of message.DeliveryID. The property has these fields in
// hexadecimal, followed by 32 bits of the checksum of each application's id in the message.
type deliveryID struct {
	source uint64 // identifies the message and its subscriber, also after a redelivery
	number uint32 // is different for each delivery
	body   uint32 // from the checksum of the delivered body
}

const (
	deliveryIDBytes = 16
	idChecksumBytes = 4
)

// HasWindows reports whether any policy has a duplicateWindow.
func (in *Ingress) HasWindows() bool { return len(in.ids.properties) > 0 }

// WithDeliveryID implements consumer.DeliveryIDs.
func (in *Ingress) WithDeliveryID(m *message.Message, from message.Destination,
	subscriber string) *message.Message {
	raw := make([]byte, deliveryIDBytes, 2*deliveryIDBytes)
	// The id may be for any destination to which the consumer sends, not only for this one.
	for _, property := range in.ids.properties {
		if text := applicationID(m, property); len(text) > 0 {
			raw = binary.BigEndian.AppendUint32(raw, uint32(audit.Checksum(text)))
		}
	}
	if len(raw) == deliveryIDBytes {
		return m
	}
	body := in.bodyChecksum(m)
	source := append(append(make([]byte, 0, 128), from.Name...), subscriber...)
	if in.isUnchecked(m, from) {
		// Another message here may be the producer's repeat of this message. Both get the same source,
		// so that the window of the next destination drops one of them.
		source = binary.BigEndian.AppendUint64(source, body)
	} else {
		p := m.ID.Producer
		source = append(append(source, m.ID.Text...), p.Connection...)
		for _, n := range [...]int64{p.Session, p.Value, m.ID.Sequence} {
			source = binary.BigEndian.AppendUint64(source, uint64(n))
		}
	}
	binary.BigEndian.PutUint64(raw, audit.Checksum(source))
	binary.BigEndian.PutUint32(raw[8:], uint32(in.rt.Rand()))
	binary.BigEndian.PutUint32(raw[12:], uint32(body))
	m = m.Clone()
	m.SetShortString(message.DeliveryID, hex.EncodeToString(raw))
	return m
}

// isUnchecked reports whether a message of a destination has come straight from its producer, and
// has passed no duplicateWindow.
func (in *Ingress) isUnchecked(m *message.Message, at message.Destination) bool {
	hasWindow := func(name message.Destination) bool {
		_, p := in.windowOf(name)
		return p != nil
	}
	if hasWindow(at) || (!m.OriginalDestination.IsZero() && hasWindow(m.OriginalDestination)) {
		return false
	}
	// The messages of a periodic job are alike, but no repeats. The redeliveryPlugin uses jobs too.
	_, isRedelivery := m.Property(message.RedeliveryDelay)
	if m.ShortString("scheduledJobId") != nil && !isRedelivery {
		return false
	}
	return !slices.ContainsFunc(in.ids.properties, func(property string) bool {
		_, isDerived := deliveryOf(m, applicationID(m, property))
		return isDerived
	})
}

// deliveryOf returns the delivery from which a client has copied an application's id. found is
// false if the client has chosen the id itself, even if it has copied the other properties.
func deliveryOf(m *message.Message, id []byte) (d deliveryID, found bool) {
	raw, err := hex.AppendDecode(nil, m.ShortString(message.DeliveryID))
	if err != nil || len(raw) <= deliveryIDBytes || len(raw)%idChecksumBytes != 0 {
		return d, false
	}
	want := uint32(audit.Checksum(id))
	for checksum := range slices.Chunk(raw[deliveryIDBytes:], idChecksumBytes) {
		found = found || binary.BigEndian.Uint32(checksum) == want
	}
	return deliveryID{source: binary.BigEndian.Uint64(raw), number: binary.BigEndian.Uint32(raw[8:]),
		body: binary.BigEndian.Uint32(raw[12:])}, found
}

// bodyChecksum returns a checksum that is the same for a text and for its bytes, in any protocol.
func (in *Ingress) bodyChecksum(m *message.Message) uint64 {
	const textLengthBytes = 4
	body := m.Content
	switch {
	case m.Extras().Blob != nil:
		body = []byte(m.Extra.Blob.URL)
	case m.Compressed: // the same client compresses a repeat to the same bytes
	case m.Body == message.TextBody:
		body = body[min(textLengthBytes, len(body)):]
	case m.Body == message.BytesBody && in.cfg.BytesBody != nil:
		body = in.cfg.BytesBody(m)
	}
	return audit.Checksum(body)
}

// headerChecksum covers the headers and properties that an application sets, in any order.
func headerChecksum(m *message.Message) uint64 {
	sum := audit.Checksum([]byte(m.CorrelationID+"\n"+m.Type+"\n"+m.GroupID+"\n"+m.ReplyTo.Name)) +
		uint64(m.GroupSequence)
	for name, encoded := range m.EncodedProperties {
		if !differsInRepeats(name) {
			sum += audit.Checksum(encoded)
		}
	}
	return sum
}

// differsInRepeats reports whether brokers, frameworks or tracing libraries set a property anew for
// each delivery or each send.
func differsInRepeats(property string) bool {
	switch property {
	case message.DeliveryID, "scheduledJobId", message.RedeliveryDelay, "original-destination",
		"timestamp", "breadcrumbId", "traceparent", "tracestate", "baggage", "b3":
		return true
	}
	// JMS allows no hyphen in a name, so each library has its own spelling of names such as
	// X-B3-TraceId.
	lower := strings.ToLower(property)
	for _, word := range [...]string{"traceid", "spanid", "traceparent", "datadog"} {
		if strings.Contains(lower, word) {
			return true
		}
	}
	for _, prefix := range [...]string{"JMSX", "JMS_AMQP_FirstAcquirer", "JMS_AMQP_HEADER",
		"ActiveMQ."} {
		if strings.HasPrefix(property, prefix) {
			return true
		}
	}
	return false
}

// maxUnconfirmed is how many of a connection's latest derived messages count as possibly
// unconfirmed when the connection breaks. The repeat of an older one is delivered, and marked.
const maxUnconfirmed = 1000

// idRef names an entry in a destination's table of ids.
type idRef struct {
	at  message.Destination
	key audit.ID
}

// noteDerived remembers that a derived message has used an entry, for expectRepeats. A failover
// client needs no such note, because its resends keep their message ids.
func (s *Send) noteDerived(key audit.ID) {
	if sd := s.sender; sd != nil && !s.Conn.FailsOver() {
		sd.derived = append(sd.derived[max(0, len(sd.derived)+1-maxUnconfirmed):],
			idRef{s.identity.at, key})
	}
}

// expectRepeats is called when a connection breaks. If its client sends one of the latest derived
// messages again, that message is a repeat, and not another identical part.
func (sd *Sender) expectRepeats() {
	for _, ref := range sd.derived {
		if d := sd.in.dests.Find(ref.at); d != nil {
			sd.in.knownIDs(d).ExpectRepeat(ref.key, sd.in.windowStart(d))
		}
	}
	sd.derived = nil
}
