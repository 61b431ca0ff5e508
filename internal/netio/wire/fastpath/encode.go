package fastpath

import (
	"encoding/binary"
	"math"

	"hopwire/internal/domain/message"
	"hopwire/openwire"
	"hopwire/openwire/primitive"
)

// Encoder encodes the outgoing frames of one connection.
type Encoder struct {
	// MaxFrameBytes is the peer's limit, without the size prefix; 0 or less is none.
	MaxFrameBytes int64
	// MaxFieldBytes is the longest body or properties that are copied into a frame.
	MaxFieldBytes int

	declined bool
	// These are allocated with the first message and the first dispatch.
	sent       *repeated[sender]
	dispatched *repeated[receiver]
}

// Message appends a message's frame with its size prefix. If it declines the message, it returns
// dst and false.
func (e *Encoder) Message(dst []byte, m *message.Message) ([]byte, bool) {
	return e.end(dst, e.message(e.begin(dst), m, m.BrokerOutTime))
}

// Dispatch is like Message for a delivery to a consumer. outTime, in ms since the epoch, becomes
// the message's brokerOutTime.
func (e *Encoder) Dispatch(dst []byte, to message.ConsumerID, from message.Destination,
	m *message.Message, redelivery int32, outTime int64,
) ([]byte, bool) {
	b := header(e.begin(dst), openwire.TypeMessageDispatch, message.Header{})
	b = e.receiver(b, to, from)
	b = e.message(append(b, present), m, outTime)
	return e.end(dst, int32To(b, redelivery))
}

const prefixBytes = 4

func (e *Encoder) begin(dst []byte) []byte {
	e.declined = false
	return int32To(dst, 0)
}

func (e *Encoder) end(dst, b []byte) ([]byte, bool) {
	size := int64(len(b) - len(dst) - prefixBytes)
	if e.declined || e.MaxFrameBytes > 0 && size > e.MaxFrameBytes {
		return dst, false
	}
	binary.BigEndian.PutUint32(b[len(dst):], uint32(size))
	return b, true
}

// supports reports whether m has only fields that this encoder writes. Strings are checked as they
// are written.
func (e *Encoder) supports(m *message.Message) bool {
	if r := m.Extra; r != nil {
		if len(r.Cluster) > maxCluster || r.TargetConsumer != (message.ConsumerID{}) {
			return false
		}
	}
	return m.Body >= message.PlainBody && m.Body < message.BlobBody && m.Empty == 0 &&
		m.Data == nil && m.ID.Text == "" && len(m.BrokerPath) <= keptPath &&
		max(len(m.Content), len(m.Properties)) <= e.MaxFieldBytes
}

func (e *Encoder) message(b []byte, m *message.Message, outTime int64) []byte {
	if !e.supports(m) {
		e.declined = true
		return b
	}
	b = header(b, byte(m.Body), m.Header)
	b = int64To(int64To(e.sender(b, m), m.ID.Sequence), m.BrokerSequence)
	if m.Extra == nil {
		b = append(b, null)
	} else {
		b = e.transaction(b, &m.Extra.OriginalTransaction)
	}
	b = int32To(e.optional(b, m.GroupID), m.GroupSequence)
	b = append(e.optional(b, m.CorrelationID), flag(m.Persistent))
	b = append(int64To(b, m.Expiration), m.Priority)
	b = int64To(e.destination(b, m.ReplyTo), m.Timestamp)
	b = bytesTo(bytesTo(e.optional(b, m.Type), m.Content), m.Properties)
	b = append(b, null, null, flag(m.Compressed)) // no dataStructure, no targetConsumerId
	b = e.brokers(int32To(b, m.RedeliveryCounter), m.BrokerPath)
	b = e.optional(int64To(b, m.Arrival), m.UserID)
	b = append(b, flag(m.ReceivedByDFBridge), flag(m.Droppable))
	if m.Extra == nil {
		b = append(b, null)
	} else {
		b = e.brokers(b, m.Extra.Cluster)
	}
	return append(int64To(int64To(b, m.BrokerInTime), outTime), flag(m.GroupFirst))
}

func (e *Encoder) brokers(b []byte, ids []message.BrokerID) []byte {
	if ids == nil {
		return append(b, null)
	}
	b = binary.BigEndian.AppendUint16(append(b, present), uint16(len(ids)))
	for _, id := range ids {
		b = e.named(b, openwire.TypeBrokerId, string(id))
	}
	return b
}

func (e *Encoder) sender(b []byte, m *message.Message) []byte {
	if e.sent == nil {
		e.sent = new(repeated[sender])
	}
	s, from := &e.sent.value, len(b)
	if len(e.sent.encoded) > 0 && s.producer == m.Producer && s.origin == m.ID.Producer &&
		s.destination == m.Destination && s.original == m.OriginalDestination &&
		s.transaction == m.Transaction {
		return append(b, e.sent.encoded...)
	}
	b = e.producer(b, &m.Producer)
	b = e.destination(b, m.Destination)
	b = e.transaction(b, &m.Transaction)
	b = e.destination(b, m.OriginalDestination)
	b = e.producer(append(b, present, openwire.TypeMessageId, null), &m.ID.Producer)
	*s = sender{producer: m.Producer, origin: m.ID.Producer, destination: m.Destination,
		original: m.OriginalDestination, transaction: m.Transaction}
	e.declined = !e.sent.keep(b[from:], e.declined)
	return b
}

func (e *Encoder) receiver(b []byte, to message.ConsumerID, d message.Destination) []byte {
	if e.dispatched == nil {
		e.dispatched = new(repeated[receiver])
	}
	r, from := &e.dispatched.value, len(b)
	if len(e.dispatched.encoded) > 0 && r.consumer == to && r.destination == d {
		return append(b, e.dispatched.encoded...)
	}
	b = e.named(b, openwire.TypeConsumerId, string(to.Connection))
	b = int64To(int64To(b, to.Session), to.Value)
	b = e.destination(b, d)
	r.consumer, r.destination = to, d
	e.declined = !e.dispatched.keep(b[from:], e.declined)
	return b
}

func (e *Encoder) text(b []byte, s string) []byte {
	if s == "" || len(s) > math.MaxUint16 || !primitive.ASCII(s) {
		e.declined = true
		return b
	}
	return append(append(b, present, byte(len(s)>>8), byte(len(s))), s...)
}

func (e *Encoder) optional(b []byte, s string) []byte {
	if s == "" {
		return append(b, null)
	}
	return e.text(b, s)
}

// named begins a structure whose first field is a string.
func (e *Encoder) named(b []byte, typeID byte, name string) []byte {
	return e.text(append(b, present, typeID), name)
}

func (e *Encoder) producer(b []byte, id *message.ProducerID) []byte {
	b = e.named(b, openwire.TypeProducerId, string(id.Connection))
	return int64To(int64To(b, id.Value), id.Session)
}

func (e *Encoder) destination(b []byte, d message.Destination) []byte {
	if d.IsZero() {
		return append(b, null)
	}
	t := byte(d.Kind-message.Queue) + openwire.TypeQueue
	e.declined = e.declined || t < openwire.TypeQueue || t > openwire.TypeTempTopic
	return e.named(b, t, d.Name)
}

func (e *Encoder) transaction(b []byte, id *message.TransactionID) []byte {
	if id.IsZero() {
		return append(b, null)
	}
	e.declined = e.declined || id.XA
	b = int64To(append(b, present, openwire.TypeLocalTransactionId), id.Value)
	return e.named(b, openwire.TypeConnectionId, string(id.Connection))
}

func header(b []byte, typeID byte, h message.Header) []byte {
	return append(int32To(append(b, typeID), h.CommandID), flag(h.ResponseRequired))
}

func bytesTo(b, field []byte) []byte {
	if field == nil {
		return append(b, null)
	}
	return append(int32To(append(b, present), int32(len(field))), field...)
}

func int32To(b []byte, v int32) []byte { return binary.BigEndian.AppendUint32(b, uint32(v)) }
func int64To(b []byte, v int64) []byte { return binary.BigEndian.AppendUint64(b, uint64(v)) }

func flag(v bool) byte {
	if v {
		return 1
	}
	return 0
}
