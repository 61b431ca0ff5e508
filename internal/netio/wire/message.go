package wire

import (
	"hopwire/internal/domain/message"
	"hopwire/openwire"
)

// Bits of Message.Empty above the codec's six. Each marks a structure that is present although all
// its fields are null or zero, or a string that is empty rather than null.
const (
	codecBits        uint16 = 1<<6 - 1
	nullsProducer    uint16 = 1 << (5 + iota) // producerId
	nullsID                                   // messageId
	nullsIDProducer                           // messageId.producerId
	emptyIDText                               // messageId.textView
	nullsTransaction                          // transactionId
	nullsOriginal                             // originalTransactionId
	nullsTarget                               // targetConsumerId
)

// messageIn translates x into m. The two share their content and properties.
func (d *Decoder) messageIn(x *openwire.Message, m *message.Message) *message.Message {
	*m = message.Message{
		Header:              headIn(&x.BaseCommand),
		ID:                  messageIDIn(x.MessageID),
		Producer:            producerIn(x.ProducerID),
		Destination:         d.names.in(x.Destination),
		OriginalDestination: d.names.in(x.OriginalDestination),
		Transaction:         transactionIn(x.TransactionID),
		ReplyTo:             d.names.in(x.ReplyTo),
		GroupID:             x.GroupID,
		CorrelationID:       x.CorrelationID,
		Type:                x.JMSType,
		UserID:              x.UserID,
		Expiration:          x.Expiration,
		Timestamp:           x.Timestamp,
		Arrival:             x.Arrival,
		BrokerInTime:        x.BrokerInTime,
		BrokerOutTime:       x.BrokerOutTime,
		RedeliveryCounter:   x.RedeliveryCounter,
		GroupSequence:       x.GroupSequence,
		Priority:            uint8(min(max(x.Priority, 0), 9)),
		Body:                message.Body(x.Type),
		Empty:               uint16(x.Empty),
		Persistent:          x.Persistent,
		Compressed:          x.Compressed,
		GroupFirst:          x.JMSXGroupFirstForConsumer,
		ReceivedByDFBridge:  x.ReceivedByDFBridge,
		Droppable:           x.Droppable,
		Content:             x.Content,
		Properties:          x.MarshalledProperties,
		BrokerPath:          d.paths.in(x.BrokerPath),
	}
	if x.MessageID != nil {
		m.BrokerSequence = x.MessageID.BrokerSequenceID
	}
	if x.DataStructure != nil {
		m.Data = nestedIn(d, x.DataStructure)
	}
	if x.OriginalTransactionID != nil || x.Cluster != nil || x.TargetConsumerID != nil ||
		x.Type == openwire.TypeBlobMessage {
		m.SetExtra(d.extraIn(x))
	}
	m.Empty |= nulls(x)
	return m
}

func (d *Decoder) extraIn(x *openwire.Message) message.Extra {
	r := message.Extra{OriginalTransaction: transactionIn(x.OriginalTransactionID),
		Cluster: d.clusters.in(x.Cluster), TargetConsumer: consumerIn(x.TargetConsumerID)}
	if x.Type == openwire.TypeBlobMessage {
		r.Blob = &message.Blob{URL: x.RemoteBlobURL, MIMEType: x.MIMEType,
			DeletedByBroker: x.DeletedByBroker}
	}
	return r
}

// nulls returns the bits for structures that are present but would translate to a zero value.
func nulls(x *openwire.Message) (bits uint16) {
	if p := x.ProducerID; p != nil && producerIn(p) == (message.ProducerID{}) {
		bits |= nullsProducer
	}
	if id := x.MessageID; id != nil {
		if messageIDIn(id) == (message.MessageID{}) {
			bits |= nullsID
		}
		if id.Empty&openwire.EmptyMessageIdTextView != 0 {
			bits |= emptyIDText
		}
		if id.ProducerID != nil && producerIn(id.ProducerID) == (message.ProducerID{}) {
			bits |= nullsIDProducer
		}
	}
	if x.TransactionID != nil && transactionIn(x.TransactionID).IsZero() {
		bits |= nullsTransaction
	}
	if x.OriginalTransactionID != nil && transactionIn(x.OriginalTransactionID).IsZero() {
		bits |= nullsOriginal
	}
	if c := x.TargetConsumerID; c != nil && consumerIn(c) == (message.ConsumerID{}) {
		bits |= nullsTarget
	}
	return bits
}

// copyBody copies a message's content and properties out of the read buffer, into one allocation.
func copyBody(m *message.Message) {
	n, p := len(m.Content), len(m.Properties)
	if n+p == 0 {
		if m.Content != nil {
			m.Content = []byte{}
		}
		if m.Properties != nil {
			m.Properties = []byte{}
		}
		return
	}
	content := m.Content
	both := make([]byte, n+p)
	copy(both, content) // the compiler omits zeroing if copy of a plain variable follows make
	copy(both[n:], m.Properties)
	if m.Content != nil {
		m.Content = both[:n:n]
	}
	if m.Properties != nil {
		m.Properties = both[n : n+p : n+p]
	}
}

// destinationCache holds the last translated destinations. The codec returns the same pointer for
// equal destinations, so that is the key.
type destinationCache struct {
	last [4]struct {
		x *openwire.Destination
		d message.Destination
	}
	next uint8
}

func (n *destinationCache) in(x *openwire.Destination) message.Destination {
	if x == nil {
		return message.Destination{}
	}
	for i := range n.last {
		if n.last[i].x == x {
			return n.last[i].d
		}
	}
	e := &n.last[n.next&3]
	n.next++
	e.x, e.d = x, plainIn(x)
	return e.d
}

// pathCache does the same for broker paths, which are immutable on both sides.
type pathCache struct {
	x []*openwire.BrokerId
	d []message.BrokerID
}

func (p *pathCache) in(x []*openwire.BrokerId) []message.BrokerID {
	if len(x) == 0 {
		return pathIn(x)
	}
	if len(p.x) != len(x) || &p.x[0] != &x[0] {
		p.x, p.d = x, pathIn(x)
	}
	return p.d
}

// scratch holds reusable OpenWire structures. The codec keeps no reference to them.
type scratch struct {
	msg               openwire.Message
	id                openwire.MessageId
	producer, origin  openwire.ProducerId
	dest, orig, reply openwire.Destination
	target            openwire.ConsumerId
	tx, originalTx    scratchTx
	path, cluster     scratchPath
	dispatch          openwire.MessageDispatch
	consumer          openwire.ConsumerId
	dispatchedTo      openwire.Destination
}

type scratchTx struct {
	local openwire.LocalTransactionId
	conn  openwire.ConnectionId
}

type scratchPath struct {
	ids  []openwire.BrokerId
	ptrs []*openwire.BrokerId
}

func (p *scratchPath) out(path []message.BrokerID) []*openwire.BrokerId {
	if len(path) == 0 {
		return emptyPath(path)
	}
	if cap(p.ids) < len(path) {
		p.ids = make([]openwire.BrokerId, len(path), 2*len(path))
		p.ptrs = make([]*openwire.BrokerId, len(path), 2*len(path))
	}
	p.ids, p.ptrs = p.ids[:len(path)], p.ptrs[:len(path)]
	for i, id := range path {
		p.ids[i], p.ptrs[i] = openwire.BrokerId{}, &p.ids[i]
		switch id {
		case missingBroker:
			p.ptrs[i] = nil
		case "":
			p.ids[i].Empty = openwire.EmptyBrokerIdValue
		default:
			p.ids[i].Value = string(id)
		}
	}
	return p.ptrs
}

func (t *scratchTx) out(id message.TransactionID, nulls bool) openwire.TransactionId {
	switch {
	case id.XA:
		return transactionOut(id)
	case id.IsZero() && !nulls:
		return nil
	}
	t.local = openwire.LocalTransactionId{Value: id.Value}
	if id.Connection != "" {
		t.conn = openwire.ConnectionId{}
		t.conn.Value, t.conn.Empty = textOut(id.Connection)
		t.local.ConnectionID = &t.conn
	}
	return &t.local
}

func destinationTo(x *openwire.Destination, d message.Destination) *openwire.Destination {
	if d.IsZero() {
		return nil
	}
	*x = openwire.Destination{Type: kindOut(d.Kind), PhysicalName: d.Name}
	return x
}

func producerTo(x *openwire.ProducerId, id message.ProducerID, nulls bool) *openwire.ProducerId {
	if id == (message.ProducerID{}) && !nulls {
		return nil
	}
	*x = openwire.ProducerId{SessionID: id.Session, Value: id.Value}
	x.ConnectionID, x.Empty = textOut(id.Connection)
	return x
}

func consumerTo(x *openwire.ConsumerId, id message.ConsumerID, nulls bool) *openwire.ConsumerId {
	if id == (message.ConsumerID{}) && !nulls {
		return nil
	}
	*x = openwire.ConsumerId{SessionID: id.Session, Value: id.Value}
	x.ConnectionID, x.Empty = textOut(id.Connection)
	return x
}

// noExtra stands in for a nil Message.Extra.
var noExtra message.Extra

// message translates m into the scratch message, which is valid until the next call.
func (s *scratch) message(m *message.Message) *openwire.Message {
	is := func(bit uint16) bool { return m.Empty&bit != 0 }
	extra := m.Extra
	if extra == nil {
		extra = &noExtra
	}
	s.msg = openwire.Message{
		BaseCommand:               headOut(&m.Header),
		Type:                      byte(m.Body),
		ProducerID:                producerTo(&s.producer, m.Producer, is(nullsProducer)),
		Destination:               destinationTo(&s.dest, m.Destination),
		TransactionID:             s.tx.out(m.Transaction, is(nullsTransaction)),
		OriginalDestination:       destinationTo(&s.orig, m.OriginalDestination),
		MessageID:                 s.messageID(m),
		OriginalTransactionID:     s.originalTx.out(extra.OriginalTransaction, is(nullsOriginal)),
		GroupID:                   m.GroupID,
		GroupSequence:             m.GroupSequence,
		CorrelationID:             m.CorrelationID,
		Persistent:                m.Persistent,
		Expiration:                m.Expiration,
		Priority:                  int8(m.Priority),
		ReplyTo:                   destinationTo(&s.reply, m.ReplyTo),
		Timestamp:                 m.Timestamp,
		JMSType:                   m.Type,
		Content:                   m.Content,
		MarshalledProperties:      m.Properties,
		TargetConsumerID:          consumerTo(&s.target, extra.TargetConsumer, is(nullsTarget)),
		Compressed:                m.Compressed,
		RedeliveryCounter:         m.RedeliveryCounter,
		BrokerPath:                s.path.out(m.BrokerPath),
		Arrival:                   m.Arrival,
		UserID:                    m.UserID,
		ReceivedByDFBridge:        m.ReceivedByDFBridge,
		Droppable:                 m.Droppable,
		Cluster:                   s.cluster.out(extra.Cluster),
		BrokerInTime:              m.BrokerInTime,
		BrokerOutTime:             m.BrokerOutTime,
		JMSXGroupFirstForConsumer: m.GroupFirst,
		Empty:                     openwire.EmptyStrings(m.Empty & codecBits),
	}
	if m.Body == 0 {
		s.msg.Type = openwire.TypeMessage
	}
	if m.Data != nil {
		s.msg.DataStructure = nestedOut(m.Data)
	}
	if x := extra.Blob; x != nil {
		s.msg.RemoteBlobURL, s.msg.MIMEType = x.URL, x.MIMEType
		s.msg.DeletedByBroker = x.DeletedByBroker
	}
	return &s.msg
}

func (s *scratch) messageID(m *message.Message) *openwire.MessageId {
	if m.ID == (message.MessageID{}) && m.BrokerSequence == 0 && m.Empty&nullsID == 0 {
		return nil
	}
	s.id = openwire.MessageId{
		TextView: m.ID.Text, ProducerSequenceID: m.ID.Sequence,
		BrokerSequenceID: m.BrokerSequence,
		ProducerID:       producerTo(&s.origin, m.ID.Producer, m.Empty&nullsIDProducer != 0),
	}
	if m.Empty&emptyIDText != 0 {
		s.id.Empty = openwire.EmptyMessageIdTextView
	}
	return &s.id
}
