package amqp

import (
	"bytes"
	"cmp"
	"io"
	"math"
	"time"

	"hopwire/internal/base/stepwise"
	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/front/amqp/mapping"
	"hopwire/internal/netio/session"
)

const (
	// maxUnfinished limits the deliveries of a connection whose last frame has not arrived. Their
	// total size is limited to the maximum size of one message.
	maxUnfinished = 1000
	// unbudgeted is the total size of unfinished deliveries up to which no reservation from the
	// session.FrameBudget is needed.
	unbudgeted = 64 << 10
)

// frame is a protocol header, or a frame from the client other than a transfer.
type frame struct {
	message.Header
	protocol string // the protocol header, if this is one
	channel  uint16
	body     codec.Performative
	err      error // why the input is invalid; nothing is read after it
}

// linkKey identifies a link by the client's channel and handle.
type linkKey struct {
	channel uint16
	handle  uint32
}

// arrival is a delivery from the client, after its last frame.
type arrival struct {
	message.Header
	linkKey
	id, format  uint32
	frames      uint32
	settled     bool
	transaction string
	message     *message.Message // nil if it was aborted, and after an error
	err         error

	payload []byte // the parts collected so far, until the last frame arrives
}

// reader is the session.Reader of AMQP.
type reader struct {
	*Settings
	source  session.Source
	input   *session.Input
	inbound mapping.Inbound
	scratch codec.Scratch

	add       func(message.Command)
	last      message.Command // the last frame added in this call of read
	nowMS     int64           // 0 until it is needed in this call of read
	headerDue bool
	failed    bool

	unfinished      map[linkKey]*arrival
	unfinishedBytes int
	reserved        int // bytes taken from the FrameBudget in this call of read
}

func newReader(source session.Source, s *Settings) *reader {
	return &reader{Settings: s, source: source, input: session.NewInput(source), headerDue: true,
		inbound: mapping.Inbound{Transformer: s.transformer, LikeActiveMQ: s.outbound.LikeActiveMQ}}
}

// ReadBatch implements session.Reader.
func (r *reader) ReadBatch(b *session.Batch) error {
	empty := true
	err := r.read(func(c message.Command) { empty = false; b.Add(c) })
	if empty {
		b.PeerIdle()
	}
	return err
}

// HasMore implements session.Lookahead.
func (r *reader) HasMore() bool { return r.input.HasMore("") }

// read passes the next frames to add. After an invalid frame it discards all further input, while
// the connection reports the error.
//
// A FrameBudget reservation lasts for only one batch. Therefore read does not return while only
// parts of a message arrive, and the next call reserves the unfinished deliveries again.
func (r *reader) read(add func(message.Command)) error {
	if r.failed {
		_, err := io.Copy(io.Discard, r.source)
		return cmp.Or(err, io.EOF)
	}
	r.add, r.reserved = add, 0
	err := r.reserve(0)
	for err == nil && r.last == nil {
		r.nowMS = 0
		err = r.input.ReadFrames(r.parse)
		if len(r.unfinished) == 0 {
			break
		}
	}
	r.last = nil
	if r.failed {
		r.unfinished = nil
		return nil
	}
	return err
}

func (r *reader) emit(c message.Command) {
	r.last = c
	r.add(c)
}

// parse is a session.Parser.
func (r *reader) parse(buf []byte) (used, size int, err error) {
	if r.headerDue {
		return r.parseHeader(buf), codec.FrameHeaderBytes, nil
	}
	limit := session.PreLoginFrame
	if r.source.Trusted() {
		limit = max(r.frameSize, defaultFrameSize)
	}
	f, size, err := codec.SplitFrame(buf, limit)
	if err == nil && size > len(buf) {
		return 0, size, nil
	}
	if err == nil && len(f.Body) > 0 {
		err = r.parseFrame(f)
	}
	if r.failed = err != nil; r.failed {
		r.emit(&frame{err: err})
	}
	return size, 0, err
}

// parseHeader emits the protocol header. It emits fewer bytes if they cannot start a valid header.
func (r *reader) parseHeader(buf []byte) (used int) {
	header := string(buf[:min(len(buf), codec.FrameHeaderBytes)])
	n := min(len(header), len("AMQP"))
	if len(header) < codec.FrameHeaderBytes && header[:n] == "AMQP"[:n] {
		return 0
	}
	r.headerDue = false
	r.emit(&frame{protocol: header})
	return len(header)
}

func (r *reader) parseFrame(f codec.Frame) error {
	body, payload, err := f.ParseInto(&r.scratch)
	if err != nil {
		return err
	}
	switch p := body.(type) {
	case *codec.Transfer:
		err = r.transfer(linkKey{f.Channel, p.Handle}, p, payload)
		p.Tag = nil // it would keep the read buffer alive
		return err
	case *codec.Disposition:
		if r.extend(f.Channel, p) {
			return nil
		}
		body = new(*p)
	case *codec.Flow: // needs no copy, because a Flow does not refer to the read buffer
	default:
		f.Body = bytes.Clone(f.Body)
		body, _, _ = f.Parse()
	}
	switch p := body.(type) {
	case *codec.SASLInit:
		r.headerDue = !needsChallenge(p)
	case *codec.SASLResponse:
		r.headerDue = true
	case *codec.Detach:
		r.forget(linkKey{f.Channel, p.Handle})
	case *codec.End:
		for key := range r.unfinished {
			if key.channel == f.Channel {
				r.forget(key)
			}
		}
	}
	r.emit(&frame{channel: f.Channel, body: body})
	return nil
}

// extend merges a disposition into the previous one if both accept consecutive deliveries, and
// reports whether it did. Most clients send one disposition per delivery.
func (r *reader) extend(channel uint16, p *codec.Disposition) bool {
	last, ok := r.last.(*frame)
	if !ok || last.channel != channel || p.State != (codec.State{Outcome: codec.Accepted}) {
		return false
	}
	before, ok := last.body.(*codec.Disposition)
	if !ok || before.State != p.State || before.Receiver != p.Receiver ||
		before.Settled != p.Settled || p.First != before.Last+1 || p.Last != p.First ||
		before.Last-before.First > math.MaxUint16 {
		return false
	}
	before.Last = p.Last
	return true
}

// transfer adds a transfer frame to its delivery, and emits the delivery if it is complete.
func (r *reader) transfer(key linkKey, t *codec.Transfer, payload []byte) error {
	a := r.unfinished[key]
	switch {
	case !r.source.Trusted():
		return codec.Errorf(codec.IllegalState, "a transfer came before the connection was open")
	case a == nil && !t.DeliveryID.Set:
		return codec.Errorf(codec.InvalidField, "the first transfer of a delivery needs a delivery-id")
	case a == nil:
		a = &arrival{linkKey: key, id: t.DeliveryID.N, format: t.Format}
	case t.DeliveryID.Or(a.id) != a.id:
		return codec.Errorf(codec.InvalidField, "delivery %d began before delivery %d of the same link"+
			" was complete", t.DeliveryID.N, a.id)
	}
	a.frames++
	a.settled, a.transaction = a.settled || t.Settled, cmp.Or(t.State.Transaction, a.transaction)
	if a.err == nil && len(a.payload)+len(payload) > r.messageLimit {
		a.err = codec.Errorf(codec.MessageSizeExceeded, "a message exceeds %d bytes, the connector's"+
			" wireFormat.maxFrameSize", r.messageLimit)
	}
	if !t.Aborted && (t.More || a.frames > 1) {
		if err := r.collect(a, payload); err != nil || t.More {
			return err
		}
		payload = a.payload
	}
	r.forget(key)
	if !t.Aborted && a.err == nil {
		if r.nowMS == 0 {
			r.nowMS = time.Now().UnixMilli()
		}
		a.message, a.err = r.inbound.Convert(payload, a.format, r.nowMS)
	}
	r.emit(a)
	return nil
}

// collect keeps a part of a message. Once the message is refused, its parts are discarded.
func (r *reader) collect(a *arrival, part []byte) error {
	if a.frames == 1 {
		if len(r.unfinished) == maxUnfinished {
			return codec.Errorf(codec.ResourceLimitExceeded, "a connection may have %d unfinished"+
				" deliveries", maxUnfinished)
		}
		if r.unfinished == nil {
			r.unfinished = map[linkKey]*arrival{}
		}
		r.unfinished[a.linkKey] = a
	}
	if a.err == nil && r.unfinishedBytes+len(part) > r.messageLimit {
		a.err = codec.Errorf(codec.ResourceLimitExceeded, "the unfinished deliveries of a connection"+
			" exceed %d bytes; send large messages one after the other", r.messageLimit)
	}
	if a.err != nil {
		r.unfinishedBytes -= len(a.payload)
		a.payload, part = nil, nil
	}
	r.unfinishedBytes += len(part)
	if err := r.reserve(len(part)); err != nil {
		return err
	}
	a.payload = stepwise.Append(a.payload, part)
	return nil
}

// reserve extends the FrameBudget reservation to cover the unfinished deliveries; arrived is the
// number of new bytes. It reserves twice their size, because the buffers grow by copying and are
// copied once more at the end.
func (r *reader) reserve(arrived int) error {
	if r.unfinishedBytes <= unbudgeted {
		return nil
	}
	budget := r.source.FrameBudget()
	if r.reserved < r.unfinishedBytes {
		size := 2 * r.unfinishedBytes
		if err := budget.Take(size-r.reserved, size); err != nil {
			return err
		}
		r.reserved = size
	}
	budget.Came(arrived)
	return nil
}

// forget releases the unfinished delivery of a link, if there is one.
func (r *reader) forget(key linkKey) {
	if a := r.unfinished[key]; a != nil {
		r.unfinishedBytes -= len(a.payload)
		a.payload = nil
		delete(r.unfinished, key)
	}
}
