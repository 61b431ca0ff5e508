package message

// Body is the kind of a message's body, as its OpenWire type id.
type Body uint8

// The kinds of bodies.
const (
	PlainBody  Body = 23
	BytesBody  Body = 24
	MapBody    Body = 25
	ObjectBody Body = 26
	StreamBody Body = 27
	TextBody   Body = 28
	BlobBody   Body = 29
)

// Message is a message with its headers and properties. Once it is passed to the broker it is
// immutable and shared by all queue entries, which hold the state that varies, such as the
// redelivery count. Content and Properties never alias a read buffer.
//
// A field's comment gives the OpenWire name if that differs.
type Message struct {
	Header

	// A selector's scan reads these three fields of each message, so they share a line of the
	// processor's cache.
	Properties []byte // marshalledProperties, a primitive map; nil is none
	Expiration int64  // ms since the epoch; 0 is never
	Extra      *Extra // nil if all its fields are zero

	ID                  MessageID
	Producer            ProducerID // the sender on this connection; the bridge after a hop
	Destination         Destination
	OriginalDestination Destination
	Transaction         TransactionID
	ReplyTo             Destination
	GroupID             string
	CorrelationID       string
	Type                string // JMSType
	UserID              string // JMSXUserID
	Timestamp           int64  // ms since the epoch, the producer's clock
	Arrival             int64  // unused by ActiveMQ; see packages retained and groups
	BrokerInTime        int64  // ms since the epoch, set by each broker on arrival
	BrokerOutTime       int64
	BrokerSequence      int64 // messageId.brokerSequenceId
	RedeliveryCounter   int32
	GroupSequence       int32
	Priority            uint8 // 0 to 9
	Body                Body
	Empty               uint16 // which strings are empty rather than null; see Has
	Marks               Marks  // OpenWire has no such field
	Persistent          bool
	Compressed          bool
	GroupFirst          bool // jmsxGroupFirstForConsumer
	ReceivedByDFBridge  bool
	Droppable           bool
	Unsampled           bool   // known to get no span; neither stored nor sent. See trace.Mark
	Content             []byte // the raw body; nil is null
	BrokerPath          []BrokerID
	Data                Command // dataStructure; advisories only
}

// Extra holds rarely used fields, to keep Message small. Clones share it, so it must only be
// changed through Message.SetExtra.
type Extra struct {
	OriginalTransaction TransactionID
	Cluster             []BrokerID
	TargetConsumer      ConsumerID
	Blob                *Blob
	Origin              *Origin // of a dead letter; OpenWire has no such field
}

// Extras returns the rarely used fields, which are zero if Extra is nil.
func (m *Message) Extras() Extra {
	if m.Extra == nil {
		return Extra{}
	}
	return *m.Extra
}

// SetExtra replaces the rarely used fields without affecting clones.
func (m *Message) SetExtra(r Extra) {
	m.Extra = nil
	if !r.OriginalTransaction.IsZero() || r.Cluster != nil ||
		r.TargetConsumer != (ConsumerID{}) || r.Blob != nil || r.Origin != nil {
		m.Extra = new(r) // &r would allocate on every call
	}
}

// SetOriginalTransaction records t as the message's original transaction, unless it already has
// one.
func (m *Message) SetOriginalTransaction(t TransactionID) {
	if t.IsZero() {
		return
	}
	if r := m.Extras(); r.OriginalTransaction.IsZero() {
		r.OriginalTransaction = t
		m.SetExtra(r)
	}
}

// Blob holds the fields of a blob message.
type Blob struct {
	URL             string
	MIMEType        string
	DeletedByBroker bool
}

// overheadBytes is the size that ActiveMQ accounts for a message besides its body and properties.
const overheadBytes = 1024

// Size returns the bytes that the message counts against windows and limits: 1024 + properties +
// body.
func (m *Message) Size() int64 {
	return overheadBytes + int64(cap(m.Properties)) + int64(cap(m.Content))
}

// Clone returns a shallow copy, which shares the body, properties and broker path.
func (m *Message) Clone() *Message {
	c := *m
	return &c
}

// Expired reports whether the message has expired at now (ms since the epoch).
func (m *Message) Expired(now int64) bool { return m.Expiration > 0 && now >= m.Expiration }
