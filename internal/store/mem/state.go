package mem

import (
	"cmp"
	"maps"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// dest is the stored state of one destination.
type dest struct {
	header   *store.Header // nil until put
	log      bool          // set at the start of the batch that puts the first header
	prepared bool          // likewise; it holds the sends of a prepared branch
	msgs     list
	dedup    map[message.BrokerID]*peerDedup
	windows  map[message.ProducerID]*message.SequenceWindow
}

// peerDedup holds the dedup records of one peer.
type peerDedup struct {
	store.PeerDedup
	low uint64 // no record may be put below it
}

// state is the content of a store at one moment.
type state struct {
	dests   map[store.DestID]*dest
	meta    map[string][]byte
	jobs    jobs
	records map[string]store.Record
	used    int64 // total size of the messages

	// expiring lists every stored message that expires, and removed ones until the next sweep.
	expiring []store.ExpiredRef
	sorted   int // expiring[:sorted] is in order
	removed  int // entries of expiring whose message is gone
	// released holds the log messages that the current batch put or deleted a reference to.
	released []logged
	accepted bool // see applyAccepted
}

func newState() *state {
	return &state{dests: map[store.DestID]*dest{}, meta: map[string][]byte{},
		records: map[string]store.Record{}}
}

func (s *state) dest(id store.DestID) *dest {
	d := s.dests[id]
	if d == nil {
		d = &dest{}
		s.dests[id] = d
	}
	return d
}

// applyAccepted applies a batch that was accepted by a state that may have been opened earlier.
func (s *state) applyAccepted(b *store.Batch) error {
	s.accepted = true
	defer func() { s.accepted = false }()
	return s.apply(b)
}

// apply applies one batch.
func (s *state) apply(b *store.Batch) error {
	for i := range b.Ops {
		if op := &b.Ops[i]; op.Kind == store.PutHeader {
			d := s.dest(op.Header.ID)
			d.log, d.prepared = op.Header.IsLog(), op.Header.Prepared != nil
		}
	}
	puts := false
	for i := range b.Ops {
		op := &b.Ops[i]
		puts = puts || op.Puts()
		if err := s.op(op); err != nil {
			return err
		}
	}
	for i := 0; puts && i < len(b.Ops); i++ {
		if op := &b.Ops[i]; op.Puts() && op.Kind != store.PutJob {
			if err := s.checkPut(op); err != nil {
				return err
			}
		}
	}
	s.reclaim()
	return nil
}

func (s *state) op(op *store.Op) error {
	switch op.Kind {
	case store.Nothing:
	case store.PutHeader:
		return s.putHeader(op.Header)
	case store.DropDestination:
		s.drop(op.Dest)
	case store.PutMessage:
		return s.put(op, entry{seq: op.Seq, msg: op.Message, noExpiry: op.NoExpiry})
	case store.PutReference:
		return s.put(op, entry{seq: op.Seq,
			ref: &reference{source: op.Source, expiration: op.Expiration}})
	case store.DeleteMessage:
		return s.remove(op)
	case store.SetRedelivery:
		if d := s.dests[op.Dest]; d != nil {
			if e := d.msgs.get(op.Seq); e != nil {
				e.redelivery = op.Count
			}
		}
	case store.DeleteRange:
		return s.removeRange(op)
	case store.PutDedup:
		return s.putDedup(op)
	case store.DropDedup:
		s.dropDedup(op)
	case store.PutProducerSeq:
		s.putProducerSeq(op)
	case store.DropProducerWindow:
		if d := s.dests[op.Dest]; d != nil {
			delete(d.windows, op.ID.Producer)
		}
	case store.PutJob:
		return s.putJob(*op.Job)
	case store.DeleteJob:
		return s.deleteJob(op.Job)
	case store.PutRecord:
		s.records[op.Name] = store.Record{Key: op.Name, Value: op.Value, Message: op.Message}
	case store.DeleteRecord:
		delete(s.records, op.Name)
	case store.PutMeta:
		if op.Value == nil {
			delete(s.meta, op.Name)
		} else {
			s.meta[op.Name] = op.Value
		}
	default:
		return message.Errorf(message.Internal, "store: unknown operation %d", op.Kind)
	}
	return nil
}

// putHeader puts a header. For a topic log, it also deletes the messages below the head.
func (s *state) putHeader(h *store.Header) error {
	d := s.dest(h.ID)
	if d.header != nil && !sameDefinition(d.header, h) {
		return message.Errorf(message.Internal,
			"store: a header of destination %d changes its subscription or prepared transaction", h.ID)
	}
	kept := *h // h points into memory that the batch reuses
	d.header = &kept
	if d.log {
		s.used -= d.msgs.removeBelow(h.Head)
	}
	return nil
}

// sameDefinition reports whether b may replace a: both have the same subscription, or none. The
// header of a prepared branch is never replaced.
func sameDefinition(a, b *store.Header) bool {
	if a.Prepared != nil || b.Prepared != nil {
		return false
	}
	if a.Subscription == nil || b.Subscription == nil {
		return a.Subscription == nil && b.Subscription == nil
	}
	return a.Destination == b.Destination && *a.Subscription == *b.Subscription
}

func (s *state) put(op *store.Op, e entry) error {
	d := s.dest(op.Dest)
	if !d.msgs.put(e) {
		return message.Errorf(message.Internal,
			"store: message %d of destination %d was put twice", op.Seq, op.Dest)
	}
	if e.msg != nil {
		s.used += e.msg.Size()
	}
	if d.log {
		s.released = append(s.released, logged{op.Dest, op.Seq})
	}
	if t := d.expiration(&e); t != 0 {
		s.expiring = append(s.expiring,
			store.ExpiredRef{Dest: op.Dest, Seq: op.Seq, Expiration: t})
	}
	return nil
}

// expiration returns the time under which an entry is indexed, or 0.
func (d *dest) expiration(e *entry) int64 {
	switch {
	case e.ref != nil:
		return e.ref.expiration
	case e.msg != nil && !d.log && !d.prepared && !e.noExpiry:
		return e.msg.Expiration
	}
	return 0
}

// checkPut validates a put against the header at the end of its batch. A message that the same
// batch has deleted again is not checked.
func (s *state) checkPut(op *store.Op) error {
	d := s.dests[op.Dest]
	if d == nil || !d.log && d.msgs.get(op.Seq) == nil {
		return nil
	}
	if err := d.fits(op.Dest, op.Seq); err != nil {
		return err
	}
	if (d.header.Subscription != nil) != (op.Kind == store.PutReference) {
		return message.Errorf(message.Internal,
			"store: %d put to %s: messages go to queues and logs, references to subscriptions",
			op.Seq, d.header.Destination)
	}
	if op.Kind == store.PutReference {
		return s.resolve(d, op)
	}
	return nil
}

// fits returns an error unless the destination's header allows seq.
func (d *dest) fits(id store.DestID, seq store.Seq) error {
	h := d.header
	if h == nil {
		return message.Errorf(message.Internal,
			"store: message %d put to destination %d, which has no header", seq, id)
	}
	if !h.Allows(seq) {
		return message.Errorf(message.Internal,
			"store: message %d put to %s outside of head %d and reserved %d",
			seq, h.Destination, h.Head, h.Reserved)
	}
	return nil
}

// resolve links a new reference to its message.
func (s *state) resolve(d *dest, op *store.Op) error {
	m := s.logged(op.Source, op.Seq.Position())
	if m == nil {
		return message.Errorf(message.Internal,
			"store: reference %d put to destination %d: destination %d is not a topic log with that message",
			op.Seq, op.Dest, op.Source)
	}
	r := *d.msgs.get(op.Seq).ref
	r.size, r.counted = m.Size(), true
	s.dests[op.Source].msgs.get(op.Seq.Position()).references++
	d.msgs.get(op.Seq).ref = &r
	d.msgs.bytes += r.size
	return nil
}

// logged returns a topic log's message at seq, or nil.
func (s *state) logged(id store.DestID, seq store.Seq) *message.Message {
	if d := s.dests[id]; d != nil && d.log {
		if e := d.msgs.get(seq); e != nil {
			return e.msg
		}
	}
	return nil
}

func (s *state) remove(op *store.Op) error {
	d := s.dests[op.Dest]
	if d == nil {
		return nil
	}
	if d.log || d.prepared {
		return message.Errorf(message.Internal,
			"store: message %d of topic log or prepared transaction %d cannot be deleted"+
				" individually", op.Seq, op.Dest)
	}
	e := d.msgs.remove(op.Seq)
	if !e.live() {
		return nil
	}
	s.release(&e)
	t := d.expiration(&e)
	if t != op.Expiration {
		return message.Errorf(message.Internal,
			"store: message %d of destination %d deleted with expiration %d, it has %d",
			op.Seq, op.Dest, op.Expiration, t)
	}
	if e.msg != nil {
		s.used -= e.msg.Size()
	}
	if t != 0 {
		s.removed++
		s.sweep()
	}
	return nil
}

func (s *state) drop(id store.DestID) {
	d := s.dests[id]
	if d == nil {
		return
	}
	for i := range d.msgs.entries {
		e := &d.msgs.entries[i]
		s.release(e)
		if d.expiration(e) != 0 {
			s.removed++
		}
		if e.msg != nil {
			s.used -= e.msg.Size()
		}
	}
	delete(s.dests, id)
	s.sweep()
}

func (s *state) putDedup(op *store.Op) error {
	d := s.dest(op.Dest)
	if d.dedup == nil {
		d.dedup = map[message.BrokerID]*peerDedup{}
	}
	p := d.dedup[op.Peer]
	if p == nil {
		p = &peerDedup{Peer: op.Peer}
		d.dedup[op.Peer] = p
	}
	i, put := p.find(op.Dedup.N)
	if put || op.Dedup.N < max(1, p.low) && !s.accepted {
		return message.Errorf(message.Internal,
			"store: duplicate-detection record %d of destination %d and peer %s was already written or"+
				" deleted", op.Dedup.N, op.Dest, op.Peer)
	}
	p.List, p.Next = slices.Insert(p.List, i, op.Dedup), max(p.Next, op.Dedup.N+1)
	return nil
}

// find returns the index of the first record whose number is at least n, and whether it is n.
func (p *peerDedup) find(n uint64) (int, bool) {
	return slices.BinarySearchFunc(p.List, n,
		func(r store.DedupRecord, n uint64) int { return cmp.Compare(r.N, n) })
}

func (s *state) dropDedup(op *store.Op) {
	d := s.dests[op.Dest]
	if d == nil || d.dedup[op.Peer] == nil {
		return
	}
	p := d.dedup[op.Peer]
	i, _ := p.find(op.Dedup.N)
	p.List, p.low = p.List[i:], max(p.low, min(op.Dedup.N, p.Next))
}

func (s *state) putProducerSeq(op *store.Op) {
	d := s.dest(op.Dest)
	if d.windows == nil {
		d.windows = map[message.ProducerID]*message.SequenceWindow{}
	}
	d.windows[op.ID.Producer] = d.windows[op.ID.Producer].With(op.ID.Sequence, int(op.Count))
}

// sweep drops the removed messages from s.expiring once they are the majority.
func (s *state) sweep() {
	if s.removed <= 64 || s.removed <= len(s.expiring)/2 {
		return
	}
	kept, sorted := s.expiring[:0], 0
	for i, r := range s.expiring {
		if s.stored(r) {
			kept = append(kept, r)
			if i < s.sorted {
				sorted++
			}
		}
	}
	s.expiring, s.sorted = kept, sorted
	s.removed = 0
}

func (s *state) stored(r store.ExpiredRef) bool {
	d := s.dests[r.Dest]
	return d != nil && d.msgs.get(r.Seq) != nil
}

func (s *state) expired(after *store.ExpiredRef, before int64, limit int) []store.ExpiredRef {
	if s.sorted < len(s.expiring) {
		slices.SortFunc(s.expiring, compareExpiring)
		s.sorted = len(s.expiring)
	}
	var out []store.ExpiredRef
	first := 0
	if after != nil {
		i, found := slices.BinarySearchFunc(s.expiring, *after, compareExpiring)
		first = i
		if found {
			first++
		}
	}
	for _, r := range s.expiring[first:] {
		if r.Expiration >= before || len(out) >= limit {
			break
		}
		if s.stored(r) {
			out = append(out, r)
		}
	}
	return out
}

func compareExpiring(a, b store.ExpiredRef) int {
	return cmp.Or(cmp.Compare(a.Expiration, b.Expiration),
		cmp.Compare(a.Dest, b.Dest), cmp.Compare(a.Seq, b.Seq))
}

func (s *state) page(r store.PageRequest) []store.Stored {
	d := s.dests[r.Dest]
	if d == nil {
		return nil
	}
	var out []store.Stored
	var bytes int64
	for i := d.msgs.find(r.From); i < len(d.msgs.entries) && d.msgs.entries[i].seq < r.To; i++ {
		e := &d.msgs.entries[i]
		if !e.live() {
			continue
		}
		st := store.Stored{Seq: e.seq, Redelivery: e.redelivery, Message: e.msg}
		if e.ref != nil {
			st.Message = s.logged(e.ref.source, e.seq.Position())
		}
		if st.Message == nil {
			st.Redelivery, st.Damage = 0, d.dangling(r.Dest, e)
			st.Expiration = d.expiration(e)
		} else {
			bytes += st.Message.Size()
		}
		out = append(out, st)
		if r.Count > 0 && len(out) >= r.Count || r.Bytes > 0 && bytes >= r.Bytes {
			break
		}
	}
	return out
}

// dangling returns the error for a reference to a missing message.
func (d *dest) dangling(id store.DestID, e *entry) error {
	return message.Errorf(message.Corrupt,
		"store: reference %d of destination %d points to a message that destination %d does not have",
		e.seq, id, e.ref.source)
}

func (s *state) headers() []store.Header {
	var out []store.Header
	for _, d := range s.dests {
		if d.header != nil {
			h := *d.header
			h.ForwardedBelow = maps.Clone(h.ForwardedBelow)
			h.Bands = slices.Clone(h.Bands)
			for i := range h.Bands {
				h.Bands[i].ForwardedBelow = maps.Clone(h.Bands[i].ForwardedBelow)
			}
			if h.Subscription != nil {
				sub := *h.Subscription
				h.Subscription = &sub
			}
			if h.Prepared != nil {
				p := *h.Prepared
				p.Acks = slices.Clone(p.Acks)
				h.Prepared = &p
			}
			out = append(out, h)
		}
	}
	slices.SortFunc(out, func(a, b store.Header) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// opened applies the rule for a reopened store: no dedup record may be put below Next.
func (s *state) opened() {
	for _, d := range s.dests {
		for _, p := range d.dedup {
			p.low = p.Next
		}
	}
}

func (s *state) clone() *state {
	c := &state{
		dests:    make(map[store.DestID]*dest, len(s.dests)),
		meta:     maps.Clone(s.meta),
		jobs:     s.jobs.clone(),
		records:  maps.Clone(s.records),
		used:     s.used,
		expiring: slices.Clone(s.expiring),
		sorted:   s.sorted,
		removed:  s.removed,
	}
	for id, d := range s.dests {
		cd := &dest{header: d.header, log: d.log, prepared: d.prepared, msgs: d.msgs.clone()}
		if d.dedup != nil {
			cd.dedup = make(map[message.BrokerID]*peerDedup, len(d.dedup))
			for peer, p := range d.dedup {
				c := *p
				c.List = slices.Clone(p.List)
				cd.dedup[peer] = &c
			}
		}
		if d.windows != nil {
			cd.windows = make(map[message.ProducerID]*message.SequenceWindow, len(d.windows))
			for producer, w := range d.windows {
				cd.windows[producer] = w.Clone()
			}
		}
		c.dests[id] = cd
	}
	return c
}
