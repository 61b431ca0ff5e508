package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// MetaBrokerID is the name of the metadata entry that holds the broker's id.
const MetaBrokerID = "brokerId"

// maxItems limits the destinations, subscriptions and prepared branches of a backup. Each stays in
// memory while the backup is read.
const maxItems = 4 << 20

// reader checks the frames of a backup, and turns them into operations that a store accepts.
type reader struct {
	in      *frameReader
	out     *batcher
	summary Summary
	onLoss  func(*Loss) error // may be nil
	meta    map[string][]byte
	dests   map[store.DestID]*dest
	order   []*dest
	lastJob store.Job // Message is nil before the first
	jobs    []Item
	exact   bool // see Replicas
}

// dest is the state of a destination while it is read.
type dest struct {
	header       store.Header
	role         record.Role
	count, bytes int64
	next         [message.Bands]store.Seq // the lowest sequence that may follow, by band
	lastPeer     *message.BrokerID
}

// Verify reads a backup to its end and checks all of it. onLoss, which may be nil, is called for
// each Loss; if it returns an error, Verify stops. A damaged or incomplete backup results in a
// Corrupt error.
func Verify(ctx context.Context, r io.Reader, onLoss func(*Loss) error) (*Summary, error) {
	x, err := newReader(r)
	if err != nil {
		return nil, err
	}
	x.out, x.onLoss = &batcher{ctx: ctx}, onLoss
	if err := x.readAll(); err != nil {
		return nil, err
	}
	return &x.summary, nil
}

// newReader reads the first frame.
func newReader(r io.Reader) (*reader, error) {
	in, err := newFrameReader(r)
	if err != nil {
		return nil, err
	}
	content, err := in.next()
	if err != nil {
		return nil, err
	}
	x := &reader{in: in, meta: map[string][]byte{}, dests: map[store.DestID]*dest{}}
	p := &parser{b: content[1:]}
	x.summary.Info = Info{Broker: p.text(), Version: p.text(), Time: time.UnixMilli(p.signed())}
	if kind(content[0]) != kindInfo || p.err != nil || p.more() {
		return nil, in.damaged(errors.New("it does not say which broker it is from"))
	}
	return x, nil
}

// readAll reads the other frames. It leaves the metadata in x.meta, and the last batch unapplied.
func (x *reader) readAll() error {
	for {
		content, err := x.in.next()
		if err != nil {
			return err
		}
		k, p := kind(content[0]), &parser{b: content[1:]}
		if err := x.readFrame(k, p); err != nil {
			return err
		}
		if p.more() {
			p.fail(record.ErrMalformed)
		}
		if p.err != nil {
			return x.in.damaged(fmt.Errorf("frame %q: %w", rune(k), p.err))
		}
		if k == kindEnd {
			x.finish()
			return x.in.checkEnd()
		}
		if err := x.out.flushIfFull(); err != nil {
			return err
		}
	}
}

// readFrame reports an invalid frame in p.err, and returns any other error.
func (x *reader) readFrame(k kind, p *parser) error {
	switch k {
	case kindMeta:
		name := p.text()
		x.meta[name] = append([]byte{}, p.rest()...)
		if len(x.meta) > maxItems {
			p.fail(fmt.Errorf("there are more than %d metadata entries", maxItems))
		}
	case kindHeader:
		x.readHeader(p, false)
	case kindMessage:
		d, seq, redelivery := x.dest(p, record.RoleQueue), store.Seq(p.number()), p.signed()
		x.putMessage(p, d, seq, p.message(p.rest()))
		x.setRedelivery(d, seq, redelivery)
	case kindTopic:
		x.readTopicMessage(p)
	case kindBranch:
		for d := x.readHeader(p, true); p.more(); {
			x.putMessage(p, d, store.Seq(p.number()), p.message(p.bytes()))
		}
	case kindPeer:
		return x.readPeer(p)
	case kindWindow:
		return x.readWindow(p)
	case kindJob:
		x.readJob(p)
	case kindRecord:
		r, err := record.DecodeKeyed(p.text(), p.rest())
		p.fail(err)
		x.summary.Records++
		x.out.add(store.Op{Kind: store.PutRecord, Name: r.Key, Value: bytes.Clone(r.Value),
			Message: r.Message})
	case kindLoss:
		return x.readLoss(p)
	case kindFailure:
		return message.Errorf(message.Corrupt, "the backup was not finished: %.1000s", p.text())
	case kindEnd:
	default:
		p.fail(errors.New("its kind is unknown"))
	}
	return nil
}

func (x *reader) readHeader(p *parser, prepared bool) *dest {
	h, err := record.DecodeHeader(store.DestID(p.number()), p.bytes())
	p.fail(err)
	if h.Subscription != nil {
		definition, err := record.DecodeDefinition(p.rest())
		p.fail(err)
		h.Destination, *h.Subscription = definition.Destination, definition.Subscription
	}
	switch {
	case h.ID == 0 || x.dests[h.ID] != nil || prepared != (h.Prepared != nil):
		p.fail(fmt.Errorf("destination %d is not expected here", h.ID))
	case len(x.order)+len(x.jobs) >= maxItems:
		p.fail(fmt.Errorf("there are more than %d destinations", maxItems))
	}
	d := &dest{header: h, role: record.RoleOf(&h)}
	x.dests[h.ID], x.order = d, append(x.order, d)
	x.out.add(store.Op{Kind: store.PutHeader, Header: &d.header})
	return d
}

// dest reads the id of a destination that must have one of the roles.
func (x *reader) dest(p *parser, roles ...record.Role) *dest {
	id := store.DestID(p.number())
	if d := x.dests[id]; d != nil && slices.Contains(roles, d.role) {
		return d
	}
	p.fail(fmt.Errorf("destination %d is unknown or of another kind", id))
	return &dest{}
}

// claim adds a message to the destination's counters, and checks that its sequence is in order and
// allowed by the header.
func (d *dest) claim(p *parser, seq store.Seq, m *message.Message) {
	next := &d.next[seq.Band()]
	if seq == 0 || seq < *next || !d.header.Allows(seq) {
		p.fail(fmt.Errorf("message %d is out of place in destination %d", seq, d.header.ID))
	}
	*next, d.count, d.bytes = seq+1, d.count+1, d.bytes+m.Size()
}

func (x *reader) putMessage(p *parser, d *dest, seq store.Seq, m *message.Message) {
	d.claim(p, seq, m)
	x.summary.Messages++
	x.out.add(store.Op{Kind: store.PutMessage, Dest: d.header.ID, Seq: seq, Message: m})
}

func (x *reader) setRedelivery(d *dest, seq store.Seq, count int64) {
	if count != 0 {
		x.out.add(store.Op{Kind: store.SetRedelivery, Dest: d.header.ID, Seq: seq, Count: int32(count)})
	}
}

func (x *reader) readTopicMessage(p *parser) {
	log, position := x.dest(p, record.RoleLog), store.Seq(p.number())
	list := &parser{b: p.bytes()}
	m := p.message(p.rest())
	if !list.more() || position != position.Position() {
		p.fail(record.ErrMalformed)
	}
	x.putMessage(p, log, position, m)
	for list.more() {
		d, band, redelivery := x.dest(list, record.RoleSubscription), list.number(), list.signed()
		if band >= message.Bands {
			list.fail(record.ErrMalformed)
		}
		seq := store.Seq(message.BandStart(int(band))) + position
		d.claim(list, seq, m)
		x.out.add(store.Op{Kind: store.PutReference, Dest: d.header.ID, Seq: seq,
			Source: log.header.ID, Expiration: m.Expiration})
		x.setRedelivery(d, seq, redelivery)
	}
	p.fail(list.err)
}

// dedupRoles are the destinations that can have duplicate-detection state.
var dedupRoles = []record.Role{record.RoleQueue, record.RoleLog, record.RoleSubscription}

func (x *reader) readPeer(p *parser) error {
	d, peer, next := x.dest(p, dedupRoles...), message.BrokerID(p.text()), p.number()
	if d.lastPeer != nil && peer <= *d.lastPeer {
		p.fail(fmt.Errorf("peer %.100q is out of order", peer))
	}
	d.lastPeer = &peer
	add := func(kind store.OpKind, r store.DedupRecord) {
		x.out.add(store.Op{Kind: kind, Dest: d.header.ID, Peer: peer, Dedup: r})
	}
	if !p.more() && next > 1 { // all records were dropped; their numbers must not be reused
		add(store.PutDedup, store.DedupRecord{N: next - 1})
		add(store.DropDedup, store.DedupRecord{N: next})
	}
	for last := uint64(0); p.more(); {
		r := store.DedupRecord{N: p.number()}
		copy(r.Key[:], p.take(uint64(len(r.Key))))
		if r.N <= last || r.N >= next {
			p.fail(fmt.Errorf("record %d is out of order", r.N))
		}
		if p.failed() {
			break
		}
		add(store.PutDedup, r)
		if last == 0 && r.N > 1 && !x.exact { // a replica may yet be given a lower number
			add(store.DropDedup, r)
		}
		last = r.N
		x.summary.Dedup++
		if err := x.out.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}

func (x *reader) readWindow(p *parser) error {
	d := x.dest(p, dedupRoles...)
	producer := message.ProducerID{Connection: message.ConnectionID(p.text()), Session: p.signed(),
		Value: p.signed()}
	window, err := message.ParseSequenceWindow(p.rest())
	x.summary.Dedup++
	p.fail(err)
	if p.err != nil || x.out.to == nil {
		return nil
	}
	for n := range window.Used() {
		x.out.add(store.Op{Kind: store.PutProducerSeq, Dest: d.header.ID, Count: int32(window.Depth()),
			ID: &message.MessageID{Producer: producer, Sequence: n}})
		if err := x.out.flushIfFull(); err != nil {
			return err
		}
	}
	return nil
}

func (x *reader) readJob(p *parser) {
	j, err := record.DecodeJob(store.JobID(p.number()), p.rest())
	p.fail(err)
	if p.err != nil {
		return
	}
	to, last := j.Message.Destination, x.lastJob.Message
	if j.ID == 0 || j.Due < 0 || last != nil &&
		cmp.Or(to.Compare(last.Destination), j.Compare(x.lastJob.JobKey)) <= 0 {
		p.fail(fmt.Errorf("job %d is out of order", j.ID))
	}
	if last == nil || to != last.Destination {
		if x.jobs = append(x.jobs, Item{Name: nameOfJobs(to)}); len(x.order)+len(x.jobs) > maxItems {
			p.fail(fmt.Errorf("there are more than %d destinations", maxItems))
		}
	}
	x.jobs[len(x.jobs)-1].Messages++
	x.summary.Jobs++
	x.lastJob = j
	x.out.add(store.Op{Kind: store.PutJob, Job: &j})
}

func (x *reader) readLoss(p *parser) error {
	l := Loss{What: p.text(), Messages: p.signed(), Why: p.text()}
	x.summary.LossCount++
	if len(x.summary.Losses) < maxLosses {
		x.summary.Losses = append(x.summary.Losses, l)
	}
	if p.failed() || x.onLoss == nil {
		return nil
	}
	return x.onLoss(&l)
}

// finish completes the summary, and corrects the headers of destinations that have lost messages.
func (x *reader) finish() {
	s := &x.summary
	s.BrokerID, s.Bytes = message.BrokerID(x.meta[MetaBrokerID]), x.in.offset
	for _, d := range x.order {
		switch d.role {
		case record.RoleLog:
			continue
		case record.RoleQueue:
			if _, isKept := d.header.KeptOf(); isKept {
				s.Messages -= d.count
				s.Consumed += d.count
			} else {
				s.Queues++
			}
		case record.RoleSubscription:
			s.Subscriptions++
		case record.RolePrepared:
			s.Branches++
		}
		s.Items = append(s.Items, Item{nameOf(&d.header), d.count})
		if h := d.header; d.role != record.RolePrepared && h.Count != d.count && !x.exact {
			h.Count, h.Bytes = d.count, d.bytes
			x.out.add(store.Op{Kind: store.PutHeader, Header: &h})
		}
	}
	s.Items = append(s.Items, x.jobs...)
}
