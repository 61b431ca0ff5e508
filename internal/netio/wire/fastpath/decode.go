package fastpath

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/openwire"
	"hopwire/openwire/primitive"
)

// Decoder decodes the incoming frames of one connection. The zero value is ready to use. It interns
// names, so a repeated name does not allocate.
type Decoder struct {
	frame    []byte
	at       int
	declined bool

	last struct { // the value of each field in the previous frame
		sender, origin, consumer, transaction string
		destination, original, reply          string
		group, jmsType, user                  string
	}
	path  []message.BrokerID // the previous broker path; immutable
	extra *message.Extra     // the previous one; immutable
	names *[keptNames]string // interned by hash; allocated when a field first changes

	// These are allocated with the first message and the first acknowledgement.
	sent  *repeated[sender]
	acked *acknowledged
}

// acknowledged is the repeated fields of acknowledgements.
type acknowledged struct {
	by     repeated[receiver]
	origin repeated[message.ProducerID] // of a message id
	// sequences are the offsets of the sequence numbers in the latest frame, if it can begin a run.
	sequences []int
	room      [2]int // for sequences
}

// Limits of the decoder's caches: the number of names, a name's length and a path's length.
const (
	keptNames     = 128
	keptNameBytes = 128
	keptPath      = 16
)

// Message fills the zero value m from a frame without its size prefix. Content and Properties alias
// the frame. If it reports false, the frame needs the general decoder and m is garbage.
func (d *Decoder) Message(frame []byte, m *message.Message) bool {
	m.Body = message.Body(d.begin(frame, &m.Header))
	d.require(m.Body >= message.PlainBody && m.Body < message.BlobBody)
	s := d.sender()
	m.Producer, m.Destination, m.OriginalDestination = s.producer, s.destination, s.original
	m.Transaction = s.transaction
	m.ID.Producer, m.ID.Sequence = s.origin, d.int64()
	m.BrokerSequence = d.int64()
	if d.flag() {
		m.Extra = d.originalTransaction(d.transaction())
	}
	if d.flag() {
		m.GroupID = d.name(&d.last.group)
	}
	m.GroupSequence = d.int32()
	if d.flag() {
		m.CorrelationID = d.text(d.raw())
	}
	m.Persistent = d.flag()
	m.Expiration = d.int64()
	m.Priority = d.byte()
	d.require(m.Priority <= 9)
	m.ReplyTo = d.destination(&d.last.reply)
	m.Timestamp = d.int64()
	if d.flag() {
		m.Type = d.name(&d.last.jmsType)
	}
	m.Content = d.bytes()
	m.Properties = d.bytes()
	d.require(!d.flag()) // dataStructure
	d.require(!d.flag()) // targetConsumerId
	m.Compressed = d.flag()
	m.RedeliveryCounter = d.int32()
	if d.flag() {
		m.BrokerPath = d.brokerPath()
	}
	m.Arrival = d.int64()
	if d.flag() {
		m.UserID = d.name(&d.last.user)
	}
	m.ReceivedByDFBridge = d.flag()
	m.Droppable = d.flag()
	if d.flag() {
		extra := m.Extras() // m.Extra may be shared
		extra.Cluster = d.cluster()
		m.SetExtra(extra)
	}
	m.BrokerInTime = d.int64()
	m.BrokerOutTime = d.int64()
	m.GroupFirst = d.flag()
	return d.end()
}

// Ack is like Message for an acknowledgement.
func (d *Decoder) Ack(frame []byte, a *message.MessageAck) bool {
	d.require(d.begin(frame, &a.Header) == openwire.TypeMessageAck)
	if d.acked == nil {
		d.acked = new(acknowledged)
	}
	d.acked.sequences = d.acked.room[:0]
	r := d.receiver()
	a.Destination, a.Transaction, a.Consumer = r.destination, r.transaction, r.consumer
	a.Type = message.AckType(d.byte())
	if a.HasFirst = d.flag(); a.HasFirst {
		d.ackedID(&a.First)
	}
	if a.HasLast = d.flag(); a.HasLast {
		d.ackedID(&a.Last)
	}
	a.Count = d.int32()
	d.require(!d.flag()) // poisonCause
	ok := d.end()
	if !ok || a.Type != message.StandardAck || a.Count != 1 || !a.HasLast || a.ResponseRequired {
		d.acked.sequences = nil
	}
	return ok
}

// NextAck reports whether frame is what session.Batch.RepeatAck stands for, without decoding it.
// before must be the frame that was last passed to Ack, or the last one that NextAck has accepted
// since.
func (d *Decoder) NextAck(before, frame []byte) bool {
	const idAt, idEnd, sequenceBytes = 1, 5, 16 // with brokerSequenceId, which is ignored
	be := binary.BigEndian
	if len(frame) != len(before) || len(d.acked.sequences) == 0 || frame[0] != before[0] ||
		be.Uint32(frame[idAt:]) != be.Uint32(before[idAt:])+1 {
		return false
	}
	from := idEnd
	for _, at := range d.acked.sequences {
		if be.Uint64(frame[at:]) != be.Uint64(before[at:])+1 ||
			!bytes.Equal(frame[from:at], before[from:at]) {
			return false
		}
		from = at + sequenceBytes
	}
	return bytes.Equal(frame[from:], before[from:])
}

// Response is like Message for a response without data.
func (d *Decoder) Response(frame []byte, r *message.Response) bool {
	d.require(d.begin(frame, &r.Header) == openwire.TypeResponse)
	r.Correlation = d.int32()
	return d.end()
}

func (d *Decoder) begin(frame []byte, h *message.Header) (typeID byte) {
	d.frame, d.at, d.declined = frame, 0, false
	typeID = d.byte()
	h.CommandID = d.int32()
	h.ResponseRequired = d.flag()
	return typeID
}

func (d *Decoder) end() bool {
	d.require(d.at == len(d.frame))
	d.frame = nil
	return !d.declined
}

// require declines the frame unless ok is true. Decoding continues, within the frame's bounds.
func (d *Decoder) require(ok bool) {
	if !ok {
		d.declined = true
	}
}

func (d *Decoder) byte() byte {
	if at := d.at; uint(at) < uint(len(d.frame)) {
		d.at++
		return d.frame[at]
	}
	d.declined = true
	return 0
}

func (d *Decoder) flag() bool { return d.byte() != null }

func (d *Decoder) uint16() int {
	if b := d.frame[d.at:]; len(b) >= 2 {
		d.at += 2
		return int(binary.BigEndian.Uint16(b))
	}
	d.declined = true
	return 0
}

func (d *Decoder) int32() int32 {
	if b := d.frame[d.at:]; len(b) >= 4 {
		d.at += 4
		return int32(binary.BigEndian.Uint32(b))
	}
	d.declined = true
	return 0
}

func (d *Decoder) int64() int64 {
	if b := d.frame[d.at:]; len(b) >= 8 {
		d.at += 8
		return int64(binary.BigEndian.Uint64(b))
	}
	d.declined = true
	return 0
}

// take returns the next n bytes. n comes from the peer and may be invalid.
func (d *Decoder) take(n int) []byte {
	if b := d.frame[d.at:]; uint(n) <= uint(len(b)) {
		d.at += n
		return b[:n:n]
	}
	d.declined = true
	return nil
}

func (d *Decoder) bytes() []byte {
	if !d.flag() {
		return nil
	}
	return d.take(int(d.int32()))
}

// raw returns the bytes of a string.
func (d *Decoder) raw() []byte { return d.take(d.uint16()) }

// text converts a non-empty ASCII string, and declines any other.
func (d *Decoder) text(raw []byte) string {
	if d.declined {
		return ""
	}
	if s := string(raw); s != "" && primitive.ASCII(s) {
		return s
	}
	d.declined = true
	return ""
}

// name reads a string that probably equals the field's previous value.
func (d *Decoder) name(last *string) string {
	raw := d.take(d.uint16())
	if len(raw) > 0 && *last == string(raw) {
		return *last
	}
	return d.otherName(raw, last)
}

// seed keeps peers from choosing names that collide.
var seed = maphash.MakeSeed()

func (d *Decoder) otherName(raw []byte, last *string) string {
	if len(raw) == 0 || len(raw) > keptNameBytes {
		return d.newName(raw)
	}
	if *last == "" {
		*last = d.newName(raw)
		return *last
	}
	if d.names == nil {
		d.names = new([keptNames]string)
	}
	kept := &d.names[maphash.Bytes(seed, raw)%keptNames]
	if *kept != string(raw) {
		*kept = d.newName(raw)
	}
	*last = *kept
	return *last
}

// newName declines a name with "?", which would introduce a destination's options.
func (d *Decoder) newName(raw []byte) string {
	s := d.text(raw)
	if strings.Contains(s, "?") {
		d.declined = true
		return ""
	}
	return s
}

// connection reads an id's type and the connection id with which every id begins.
func (d *Decoder) connection(typeID byte, last *string) message.ConnectionID {
	d.require(d.uint16() == int(typeID)<<8|present)
	return message.ConnectionID(d.name(last))
}

func (d *Decoder) producer(id *message.ProducerID, last *string) {
	d.require(d.flag())
	id.Connection = d.connection(openwire.TypeProducerId, last)
	id.Value = d.int64()
	id.Session = d.int64()
}

// origin reads a message id up to its sequence number.
func (d *Decoder) origin(id *message.ProducerID) {
	d.require(d.uint16() == int(openwire.TypeMessageId)<<8|null) // no textView
	d.producer(id, &d.last.origin)
}

func (d *Decoder) sender() *sender {
	if d.sent == nil {
		d.sent = new(repeated[sender])
	}
	s, from := &d.sent.value, d.at
	if d.sent.skip(d) {
		return s
	}
	d.producer(&s.producer, &d.last.sender)
	s.destination = d.destination(&d.last.destination)
	s.transaction = d.optionalTransaction()
	s.original = d.destination(&d.last.original)
	d.require(d.flag())
	d.origin(&s.origin)
	d.require(d.sent.keep(d.frame[from:d.at], d.declined))
	return s
}

func (d *Decoder) receiver() *receiver {
	r, from := &d.acked.by.value, d.at
	if d.acked.by.skip(d) {
		return r
	}
	r.destination = d.destination(&d.last.destination)
	r.transaction = d.optionalTransaction()
	d.require(d.flag())
	r.consumer.Connection = d.connection(openwire.TypeConsumerId, &d.last.consumer)
	r.consumer.Session = d.int64()
	r.consumer.Value = d.int64()
	d.require(d.acked.by.keep(d.frame[from:d.at], d.declined))
	return r
}

func (d *Decoder) ackedID(id *message.MessageID) {
	o := &d.acked.origin
	if from := d.at; !o.skip(d) {
		d.origin(&o.value)
		d.require(o.keep(d.frame[from:d.at], d.declined))
	}
	d.acked.sequences = append(d.acked.sequences, d.at)
	id.Producer, id.Sequence = o.value, d.int64()
	d.int64() // brokerSequenceId
}

func (d *Decoder) optionalTransaction() message.TransactionID {
	if !d.flag() {
		return message.TransactionID{}
	}
	return d.transaction()
}

func (d *Decoder) destination(last *string) message.Destination {
	if !d.flag() {
		return message.Destination{}
	}
	t := d.byte()
	d.require(t >= openwire.TypeQueue && t <= openwire.TypeTempTopic && d.flag())
	return message.Destination{Kind: message.Kind(t-openwire.TypeQueue) + message.Queue,
		Name: d.name(last)}
}

func (d *Decoder) transaction() (id message.TransactionID) {
	d.require(d.byte() == openwire.TypeLocalTransactionId)
	id.Value = d.int64()
	d.require(d.flag())
	id.Connection = d.connection(openwire.TypeConnectionId, &d.last.transaction)
	return id
}

// originalTransaction returns a value that all messages of one original transaction share.
func (d *Decoder) originalTransaction(id message.TransactionID) *message.Extra {
	d.require(len(id.Connection) <= keptNameBytes)
	if !d.declined && (d.extra == nil || d.extra.OriginalTransaction != id) {
		d.extra = &message.Extra{OriginalTransaction: id}
	}
	return d.extra
}

// maxCluster is the most entries of the cluster field that the fast path handles.
const maxCluster = 16

// cluster reads the targets and markers of a message between Hopwire brokers.
func (d *Decoder) cluster() []message.BrokerID {
	n := d.uint16()
	d.require(n > 0 && n <= maxCluster)
	if d.declined {
		return nil
	}
	entries := make([]message.BrokerID, n)
	for i := range entries {
		d.require(d.flag())
		d.require(d.uint16() == int(openwire.TypeBrokerId)<<8|present)
		entries[i] = message.BrokerID(d.text(d.raw()))
	}
	return entries
}

// brokerPath returns a shared path. It has no spare capacity, so appending to it copies it.
func (d *Decoder) brokerPath() []message.BrokerID {
	n := d.uint16()
	d.require(n > 0 && n <= keptPath)
	if d.declined {
		return nil
	}
	var path [keptPath]message.BrokerID
	copy(path[:], d.path)
	same := n == len(d.path)
	for i, was := range path[:n] {
		last := string(was)
		d.require(d.flag())
		path[i] = message.BrokerID(d.connection(openwire.TypeBrokerId, &last))
		d.require(len(path[i]) <= keptNameBytes)
		same = same && path[i] == was
	}
	if !same && !d.declined {
		d.path = make([]message.BrokerID, n)
		copy(d.path, path[:])
	}
	return d.path
}
