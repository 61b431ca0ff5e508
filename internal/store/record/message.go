package record

import (
	"encoding/binary"
	"math"

	"hopwire/internal/base/stepwise"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// The first byte of every record is its version, which also distinguishes its variants.
const (
	recordVersion       = 1
	referenceVersion    = 2 // a reference in the place of a message
	subscriptionVersion = 2 // the header of a subscription
	preparedVersion     = 3 // the header of a prepared branch
)

// The flags of a message record. A field whose flag is not set has its zero value. The flags are
// stored, so new ones go at the end.
const (
	flagBodySeparate = 1 << iota // the body is in a separate record
	flagPersistent
	flagCompressed
	flagGroupFirst
	flagDFBridge
	flagDroppable
	flagProperties // not nil
	flagContent    // not nil
	flagOwnProducer
	flagDestination
	flagOriginalDestination
	flagTransaction
	flagOriginalTransaction
	flagReplyTo
	flagGroup
	flagCorrelation
	flagType
	flagUser
	flagExpiration
	flagTimestamp
	flagArrival
	flagBrokerTimes
	flagBrokerSequence
	flagRedelivery
	flagPath
	flagCluster
	flagTarget
	flagBlob
	flagForeignID
	flagEmpty
	flagPieces // the body is in several records
	flagsEnd
)

// A message record is
//
//	version, flags, len(head), head, len(properties), len(content), properties, content
//
// head holds all other fields, in the order of encodeHead. Numbers are varints, and strings have a
// length prefix.

// Placement says where the body of a message, which is its properties and content, is stored.
type Placement uint64

// The placements of a body.
const (
	Inline   Placement = 0                // at the end of the message record
	Separate Placement = flagBodySeparate // in one record of its own
	Pieces   Placement = flagPieces       // split over several records
)

// AppendMessage appends a message record to buf, without the properties and content. If the
// placement is Inline, the caller appends these two. head is a scratch buffer, which is returned
// for the next call.
func AppendMessage(buf, head []byte, m *message.Message, where Placement) (rec, scratch []byte) {
	flags := flagsOf(m) | uint64(where)
	head = encodeHead(head[:0], m, flags)
	buf = append(buf, recordVersion)
	buf = binary.AppendUvarint(buf, flags)
	buf = binary.AppendUvarint(buf, uint64(len(head)))
	buf = append(buf, head...)
	buf = binary.AppendUvarint(buf, uint64(len(m.Properties)))
	return binary.AppendUvarint(buf, uint64(len(m.Content))), head
}

func flagsOf(m *message.Message) uint64 {
	var f uint64
	set := func(flag uint64, on bool) {
		if on {
			f |= flag
		}
	}
	set(flagPersistent, m.Persistent)
	set(flagCompressed, m.Compressed)
	set(flagGroupFirst, m.GroupFirst)
	set(flagDFBridge, m.ReceivedByDFBridge)
	set(flagDroppable, m.Droppable)
	set(flagProperties, m.Properties != nil)
	set(flagContent, m.Content != nil)
	set(flagOwnProducer, m.Producer != m.ID.Producer)
	set(flagDestination, !isZero(m.Destination))
	set(flagOriginalDestination, !isZero(m.OriginalDestination))
	set(flagTransaction, !m.Transaction.IsZero())
	few := m.Extras()
	set(flagOriginalTransaction, !few.OriginalTransaction.IsZero())
	set(flagReplyTo, !isZero(m.ReplyTo))
	set(flagGroup, m.GroupID != "" || m.GroupSequence != 0)
	set(flagCorrelation, m.CorrelationID != "")
	set(flagType, m.Type != "")
	set(flagUser, m.UserID != "")
	set(flagExpiration, m.Expiration != 0)
	set(flagTimestamp, m.Timestamp != 0)
	set(flagArrival, m.Arrival != 0)
	set(flagBrokerTimes, m.BrokerInTime != 0 || m.BrokerOutTime != 0)
	set(flagBrokerSequence, m.BrokerSequence != 0)
	set(flagRedelivery, m.RedeliveryCounter != 0)
	set(flagPath, len(m.BrokerPath) > 0)
	set(flagCluster, len(few.Cluster) > 0 || few.Origin != nil || m.Marks != 0)
	set(flagTarget, few.TargetConsumer != message.ConsumerID{})
	set(flagBlob, few.Blob != nil)
	set(flagForeignID, m.ID.Text != "")
	set(flagEmpty, m.Empty != 0)
	return f
}

func isZero(d message.Destination) bool { return d == message.Destination{} }

func encodeHead(b []byte, m *message.Message, flags uint64) []byte {
	has := func(flag uint64) bool { return flags&flag != 0 }
	b = append(b, m.Priority, byte(m.Body))
	b = appendProducer(b, m.ID.Producer)
	b = binary.AppendVarint(b, m.ID.Sequence)
	if has(flagForeignID) {
		b = appendText(b, m.ID.Text)
	}
	if has(flagOwnProducer) {
		b = appendProducer(b, m.Producer)
	}
	if has(flagDestination) {
		b = appendDestination(b, m.Destination)
	}
	if has(flagOriginalDestination) {
		b = appendDestination(b, m.OriginalDestination)
	}
	if has(flagTransaction) {
		b = appendTransaction(b, m.Transaction)
	}
	if has(flagOriginalTransaction) {
		b = appendTransaction(b, m.Extra.OriginalTransaction)
	}
	if has(flagReplyTo) {
		b = appendDestination(b, m.ReplyTo)
	}
	if has(flagGroup) {
		b = binary.AppendVarint(appendText(b, m.GroupID), int64(m.GroupSequence))
	}
	if has(flagCorrelation) {
		b = appendText(b, m.CorrelationID)
	}
	if has(flagType) {
		b = appendText(b, m.Type)
	}
	if has(flagUser) {
		b = appendText(b, m.UserID)
	}
	return encodeNumbers(b, m, has)
}

// encodeNumbers is the second half of encodeHead.
func encodeNumbers(b []byte, m *message.Message, has func(uint64) bool) []byte {
	if has(flagExpiration) {
		b = binary.AppendVarint(b, m.Expiration)
	}
	if has(flagTimestamp) {
		b = binary.AppendVarint(b, m.Timestamp)
	}
	if has(flagArrival) {
		b = binary.AppendVarint(b, m.Arrival)
	}
	if has(flagBrokerTimes) {
		b = binary.AppendVarint(binary.AppendVarint(b, m.BrokerInTime), m.BrokerOutTime)
	}
	if has(flagBrokerSequence) {
		b = binary.AppendVarint(b, m.BrokerSequence)
	}
	if has(flagRedelivery) {
		b = binary.AppendVarint(b, int64(m.RedeliveryCounter))
	}
	if has(flagPath) {
		b = appendPath(b, m.BrokerPath)
	}
	if has(flagCluster) {
		b = appendPath(b, m.Marks.AddTo(m.Extras().ClusterWithOrigin()))
	}
	if has(flagTarget) {
		b = appendProducer(b, message.ProducerID(m.Extra.TargetConsumer))
	}
	if has(flagBlob) {
		blob := m.Extra.Blob
		b = appendText(appendText(b, blob.URL), blob.MIMEType)
		b = append(b, boolByte(blob.DeletedByBroker))
	}
	if has(flagEmpty) {
		b = binary.AppendUvarint(b, uint64(m.Empty))
	}
	return b
}

// DecodeMessage decodes a message record. If the body is not inline, it calls loadBody for the
// properties followed by the content, in memory that the message may keep. want is their total size
// for the placement Pieces, and 0 for Separate.
func DecodeMessage(rec []byte,
	loadBody func(want uint64) ([]byte, error)) (*message.Message, error) {
	p, err := DecodePrefix(rec)
	if err != nil {
		return nil, err
	}
	m, flags, props, content := p.Message, p.flags, p.props, p.content
	var body []byte
	if p.Placement() == Inline {
		body = stepwise.Clone(p.Rest)
	} else {
		want := uint64(0)
		if flags&flagPieces != 0 {
			want = props + content
		}
		if len(p.Rest) != 0 || flags&flagPieces != 0 && (want == 0 || want < props) {
			return nil, ErrMalformed
		}
		if body, err = loadBody(want); err != nil {
			return nil, err
		}
	}
	size := uint64(len(body))
	if props > size || content != size-props ||
		props > 0 && flags&flagProperties == 0 || content > 0 && flags&flagContent == 0 {
		return nil, ErrMalformed
	}
	if flags&flagProperties != 0 {
		m.Properties = body[:props:props]
	}
	if flags&flagContent != 0 {
		m.Content = body[props:]
	}
	return m, nil
}

// Prefix is a message record that is decoded up to its body.
type Prefix struct {
	Message *message.Message // without Properties and Content
	Rest    []byte           // the rest of the record: the body, if it is inline

	flags, props, content uint64
}

// BodySize returns the size of the properties and content, as the record states it.
func (p *Prefix) BodySize() uint64 { return p.props + p.content }

// Placement returns where the body is stored.
func (p *Prefix) Placement() Placement {
	switch {
	case p.flags&flagBodySeparate != 0:
		return Separate
	case p.flags&flagPieces != 0:
		return Pieces
	}
	return Inline
}

// DecodePrefix decodes a message record without its body.
func DecodePrefix(rec []byte) (Prefix, error) {
	if len(rec) == 0 || rec[0] != recordVersion {
		return Prefix{}, errVersion(rec, recordVersion)
	}
	rest := rec[1:]
	flags, ok1 := cutUvarint(&rest)
	headLen, ok2 := cutUvarint(&rest)
	if !ok1 || !ok2 || flags >= flagsEnd || headLen > uint64(len(rest)) {
		return Prefix{}, ErrMalformed
	}
	m := &message.Message{}
	h := reader{s: string(rest[:headLen])} // one copy, which all strings of the message share
	h.head(m, flags)
	if err := h.end(); err != nil {
		return Prefix{}, err
	}
	rest = rest[headLen:]
	props, ok1 := cutUvarint(&rest)
	content, ok2 := cutUvarint(&rest)
	if !ok1 || !ok2 {
		return Prefix{}, ErrMalformed
	}
	return Prefix{Message: m, Rest: rest, flags: flags, props: props, content: content}, nil
}

func (r *reader) head(m *message.Message, flags uint64) {
	has := func(flag uint64) bool { return flags&flag != 0 }
	m.Persistent, m.Compressed = has(flagPersistent), has(flagCompressed)
	m.GroupFirst, m.ReceivedByDFBridge = has(flagGroupFirst), has(flagDFBridge)
	m.Droppable = has(flagDroppable)
	m.Priority, m.Body = r.byte(), message.Body(r.byte())
	m.ID.Producer, m.ID.Sequence = r.producer(), r.varint()
	if has(flagForeignID) {
		m.ID.Text = r.text()
	}
	m.Producer = m.ID.Producer
	if has(flagOwnProducer) {
		m.Producer = r.producer()
	}
	if has(flagDestination) {
		m.Destination = r.destination()
	}
	if has(flagOriginalDestination) {
		m.OriginalDestination = r.destination()
	}
	if has(flagTransaction) {
		m.Transaction = r.transaction()
	}
	if has(flagOriginalTransaction) {
		m.SetExtra(message.Extra{OriginalTransaction: r.transaction()})
	}
	if has(flagReplyTo) {
		m.ReplyTo = r.destination()
	}
	if has(flagGroup) {
		m.GroupID, m.GroupSequence = r.text(), r.int32()
	}
	if has(flagCorrelation) {
		m.CorrelationID = r.text()
	}
	if has(flagType) {
		m.Type = r.text()
	}
	if has(flagUser) {
		m.UserID = r.text()
	}
	r.numbers(m, has)
}

// numbers is the second half of head.
func (r *reader) numbers(m *message.Message, has func(uint64) bool) {
	if has(flagExpiration) {
		m.Expiration = r.varint()
	}
	if has(flagTimestamp) {
		m.Timestamp = r.varint()
	}
	if has(flagArrival) {
		m.Arrival = r.varint()
	}
	if has(flagBrokerTimes) {
		m.BrokerInTime, m.BrokerOutTime = r.varint(), r.varint()
	}
	if has(flagBrokerSequence) {
		m.BrokerSequence = r.varint()
	}
	if has(flagRedelivery) {
		m.RedeliveryCounter = r.int32()
	}
	if has(flagPath) {
		m.BrokerPath = r.path()
	}
	if has(flagCluster | flagTarget | flagBlob) {
		r.extra(m, has)
	}
	if has(flagEmpty) {
		m.Empty = uint16(r.uvarint())
	}
}

// extra reads the fields that few messages have.
func (r *reader) extra(m *message.Message, has func(uint64) bool) {
	few := m.Extras()
	if has(flagCluster) {
		few.Cluster, few.Origin = message.CutOrigin(r.path())
		few.Cluster, m.Marks = message.CutMarks(few.Cluster)
	}
	if has(flagTarget) {
		few.TargetConsumer = message.ConsumerID(r.producer())
	}
	if has(flagBlob) {
		few.Blob = &message.Blob{URL: r.text(), MIMEType: r.text(), DeletedByBroker: r.bool()}
	}
	m.SetExtra(few)
}

// AppendReference appends the record that a subscription has in the place of a message:
// referenceVersion, and the id of the topic log that holds the message under the same sequence.
func AppendReference(b []byte, source store.DestID) []byte {
	return binary.AppendUvarint(append(b, referenceVersion), uint64(source))
}

// IsReference reports whether a record is a reference rather than a message.
func IsReference(rec []byte) bool { return len(rec) > 0 && rec[0] == referenceVersion }

// DecodeReference returns the topic log of a record for which IsReference is true.
func DecodeReference(rec []byte) (store.DestID, error) {
	source, err := DecodeUvarint(rec[1:])
	return store.DestID(source), err
}

// DecodePieceCount decodes the record that holds the number of pieces of a body.
func DecodePieceCount(rec []byte) (n uint64, ok bool) {
	n, err := DecodeUvarint(rec)
	return n, err == nil && n > 0 && n <= math.MaxUint32
}
