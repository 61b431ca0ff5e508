package disk

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/disk/keys"
	"hopwire/internal/store/record"
)

func (s *Store) readError(err error) error {
	if kind := message.KindOf(err); kind == message.Corrupt || kind == message.Unavailable {
		return err
	}
	kind := message.Unavailable
	if pebble.IsCorruptionError(err) {
		kind = message.Corrupt
	}
	if bad := new(integrity.UnreadableError); errors.As(err, &bad) {
		return message.Errorf(kind, "%s: %w", s.opts.name(), s.withRemedy(bad))
	}
	return message.Errorf(kind, "%s: cannot read: %w", s.opts.name(), oneLine{err})
}

// oneLine wraps a pebble error so that its text has a single line.
type oneLine struct{ err error }

func (e oneLine) Error() string { return toOneLine(e.err.Error()) }
func (e oneLine) Unwrap() error { return e.err }

func toOneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func (s *Store) corrupt(what string, err error) error {
	return message.Errorf(message.Corrupt, "store %s: the record of %s is damaged: %w",
		s.opts.Dir, what, err)
}

func (s *Store) corruptKey(key []byte) error {
	return s.corrupt(fmt.Sprintf("the key %q", key), record.ErrMalformed)
}

// whileOpen calls read, unless the store is closed, and keeps the store from closing meanwhile.
func whileOpen[T any](s *Store, read func() (T, error)) (none T, err error) {
	if err := s.acquireDB(); err != nil {
		return none, err
	}
	defer s.releaseDB()
	return read()
}

// fromSnapshot is whileOpen for a read of several records that must be consistent.
func fromSnapshot[T any](s *Store, read func(*pebble.Snapshot) (T, error)) (T, error) {
	return whileOpen(s, func() (T, error) {
		snap := s.db.NewSnapshot()
		defer snap.Close()
		return read(snap)
	})
}

// readKind decodes all records of one kind, in the order of their keys.
func readKind[T any](s *Store, from pebble.Reader, kind byte,
	decode func(key, value []byte) (T, error)) (out []T, err error) {
	it, err := from.NewIter(&pebble.IterOptions{LowerBound: []byte{kind},
		UpperBound: []byte{kind + 1}})
	if err != nil {
		return nil, s.readError(err)
	}
	defer it.Close()
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			return nil, s.readError(err)
		}
		x, err := decode(it.Key(), value)
		if err != nil {
			return nil, err
		}
		out = append(out, x)
	}
	if err := it.Error(); err != nil {
		return nil, s.readError(err)
	}
	return out, nil
}

// loadHeaders reads the headers, which is all that Open reads.
func (s *Store) loadHeaders() error {
	headers, err := s.Headers()
	if message.KindOf(err) == message.Corrupt {
		return message.Errorf(message.Corrupt, "%w; the list of queues and subscriptions cannot be"+
			" read: %s", err, remedy)
	}
	for _, h := range headers {
		d := &destState{header: true, role: record.RoleOf(&h), head: h.Head, reserved: h.Reserved,
			bands: bandSpans(&h), definition: record.DefinitionOf(&h)}
		s.compactor.live.Add(d.updateSize(&h))
		if d.role != record.RoleLog { // how far a topic log was deleted is not stored
			d.deletedBelow = h.Head
		}
		s.dests[h.ID] = d
	}
	return err
}

// Headers implements store.Store.
func (s *Store) Headers() ([]store.Header, error) { return fromSnapshot(s, s.readHeaders) }

func (s *Store) readHeaders(snap *pebble.Snapshot) ([]store.Header, error) {
	return readKind(s, snap, keys.KindHeader, func(key, value []byte) (h store.Header, err error) {
		if len(key) != keys.DestSize {
			return h, s.corruptKey(key)
		}
		id := store.DestID(binary.BigEndian.Uint64(key[1:]))
		if h, err = record.DecodeHeader(id, value); err != nil {
			return h, s.corrupt(fmt.Sprintf("destination %d", id), err)
		}
		err = s.loadDefinition(snap, &h)
		return h, err
	})
}

// Meta implements store.Store.
func (s *Store) Meta(name string) ([]byte, error) {
	return whileOpen(s, func() ([]byte, error) { return s.get(s.db, keys.Meta(name)) })
}

// get returns a copy of a value, or nil if the key does not exist.
func (s *Store) get(from pebble.Reader, key []byte) (copied []byte, err error) {
	_, err = viewValue(from, key, nil, func(value []byte) { copied = exactCopy(value) })
	if err != nil {
		return nil, s.readError(err)
	}
	return copied, nil
}

// viewValue calls use with a value, without the prefix that it must have. The value is valid only
// during that call, and counts only if found is true.
func viewValue(from pebble.Reader, key, prefix []byte, use func([]byte)) (found bool, err error) {
	value, done, err := from.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	value, hasPrefix := bytes.CutPrefix(value, prefix)
	use(value)
	// If a value outside its key's block cannot be read, Get returns an empty one. Only Close tells.
	if err := done.Close(); err != nil {
		return false, err
	}
	if !hasPrefix {
		return false, fmt.Errorf("the key %q has the value of another: %w", key, pebble.ErrCorruption)
	}
	return true, nil
}

// exactCopy returns a copy without spare capacity, which would count as part of a message's size.
func exactCopy(b []byte) []byte { return slices.Clip(append([]byte{}, b...)) }

// Page implements store.Store. It never reads below the destination's head, where the tombstones
// are.
func (s *Store) Page(r store.PageRequest) ([]store.Stored, error) {
	if err := s.acquireDB(); err != nil {
		return nil, err
	}
	s.mu.RLock()
	d := s.dests[r.Dest]
	var head store.Seq
	var redeliveries, isLog bool
	if d != nil {
		head, isLog = d.head, d.role == record.RoleLog
		redeliveries = !d.loaded || d.redeliveries.overlaps(r.From, r.To)
	}
	s.mu.RUnlock()
	r.From = max(r.From, head)
	if d == nil || r.From >= r.To {
		s.releaseDB()
		return nil, nil
	}
	snap := s.db.NewSnapshot()
	defer s.endPage(snap)
	p := &pager{s: s, snap: snap, r: r}
	if isLog {
		if _, err := p.startAtHead(); err != nil {
			return nil, err
		}
	}
	return p.page(redeliveries)
}

// endPage closes the snapshot of a page, and then calls releaseDB. Closing a snapshot waits while
// pebble syncs its manifest. A member reads its log on the loop that also sends its heartbeats, so
// on a slow disk that wait would cause an election. A member's stores therefore wait elsewhere.
func (s *Store) endPage(snap *pebble.Snapshot) {
	end := func(context.Context) error {
		defer s.releaseDB()
		_ = snap.Close() // it cannot fail
		return nil
	}
	if !s.opts.Replica || !s.run.Go("end of a page", end) {
		_ = end(context.Background()) // it returns nil
	}
}

// page reads the page. redeliveries says whether there may be redelivery records in its range.
func (p *pager) page(redeliveries bool) ([]store.Stored, error) {
	if err := p.open(redeliveries); err != nil {
		return nil, errors.Join(p.s.readError(err), p.close())
	}
	out, err := p.read()
	if err == nil && p.undecodable > 0 {
		err = p.findExpirations(out)
	}
	return out, errors.Join(err, p.close())
}

// pager reads one page. It uses a snapshot, so that the records of a message are consistent.
type pager struct {
	s            *Store
	snap         *pebble.Snapshot
	old          bool // the snapshot may be older than the Store's state in memory
	r            store.PageRequest
	msgs         *pebble.Iterator
	redeliveries *pebble.Iterator // nil if there are no more redelivery records
	bodies       *pebble.Iterator // nil until a separate body is read
	logs         []logIter        // for a subscription: iterators over its topic logs
	band         int              // of the references that logs follow
	key          []byte           // scratch

	undecodable int  // the number of messages whose record cannot be decoded
	countsLost  bool // the redelivery records are damaged, so every message counts as redelivered
}

func (p *pager) open(redeliveries bool) (err error) {
	if p.msgs, err = p.iter(keys.KindMessage, p.r.From); err != nil || !redeliveries {
		return err
	}
	if p.redeliveries, err = p.iter(keys.KindRedelivery, p.r.From); err != nil {
		return err
	}
	if !p.redeliveries.First() {
		return p.closeRedeliveries()
	}
	return nil
}

// closeRedeliveries is called when the redelivery records end or cannot be read.
func (p *pager) closeRedeliveries() error {
	err := p.redeliveries.Close()
	p.redeliveries = nil
	if pebble.IsCorruptionError(err) {
		p.countsLost, err = true, nil
	}
	return err
}

func (p *pager) iter(kind byte, from store.Seq) (*pebble.Iterator, error) {
	it, err := p.snap.NewIter(&pebble.IterOptions{
		LowerBound: keys.Seq(nil, kind, p.r.Dest, from),
		UpperBound: keys.Seq(nil, kind, p.r.Dest, p.r.To)})
	if err != nil {
		return nil, p.s.readError(err)
	}
	return it, nil
}

func (p *pager) close() (err error) {
	if p.msgs != nil {
		err = p.msgs.Close()
	}
	if p.redeliveries != nil {
		err = errors.Join(err, p.redeliveries.Close())
	}
	if p.bodies != nil {
		_ = p.bodies.Close() // body has dealt with its errors
	}
	for _, l := range p.logs {
		err = errors.Join(err, l.Close())
	}
	if err != nil {
		return p.s.readError(err)
	}
	return nil
}

func (p *pager) read() (out []store.Stored, err error) {
	var size int64
	from, ok := p.r.From, p.msgs.First()
	for {
		st := store.Stored{Seq: from}
		switch {
		case ok:
			st.Seq = keys.SeqOf(p.msgs.Key())
			if err = p.readCurrent(&st); err == nil && st.Message != nil {
				size += st.Message.Size()
			}
		case pebble.IsCorruptionError(p.msgs.Error()):
			err = p.skipDamage(&st)
		default:
			return out, nil // close returns any other error of the iterator
		}
		if err != nil {
			return nil, err
		}
		if out == nil {
			out = make([]store.Stored, 0, p.expectedCount(size))
		}
		out = append(out, st)
		from = st.Next()
		if p.r.Count > 0 && len(out) >= p.r.Count || p.r.Bytes > 0 && size >= p.r.Bytes ||
			from >= p.r.To {
			return out, nil
		}
		if ok {
			ok = p.msgs.Next()
		} else {
			ok = p.msgs.First()
		}
	}
}

// expectedCount estimates the length of the page from the size of its first message.
func (p *pager) expectedCount(size int64) int64 {
	if size == 0 {
		return 1
	}
	n := min(p.r.Bytes/size+1, int64(min(p.r.To-p.r.From, maxPrealloc)))
	if p.r.Count > 0 {
		return min(n, int64(p.r.Count))
	}
	return n
}

// maxPrealloc is the largest page for which memory is allocated in advance.
const maxPrealloc = 1024

// readCurrent reads the message at the iterator's position into st.
func (p *pager) readCurrent(st *store.Stored) error {
	value, err := p.msgs.ValueAndErr()
	if err == nil {
		st.Damage, err = p.fill(st, value)
	}
	switch {
	case err == nil && st.Damage == nil:
		return nil
	case pebble.IsCorruptionError(err):
		st.Damage = p.s.readError(err)
	case err != nil:
		return p.s.readError(err)
	}
	st.Message, st.Redelivery = nil, 0
	if pebble.IsCorruptionError(st.Damage) {
		st.To = st.Seq + 1 // the block is damaged, and a later read may succeed
	} else {
		p.undecodable++
	}
	return nil
}

// fill reads a message and its redelivery count. damage concerns only this message, while err ends
// the page.
func (p *pager) fill(st *store.Stored, value []byte) (damage, err error) {
	if record.IsReference(value) {
		st.Message, damage, err = p.resolve(st.Seq, value)
	} else {
		st.Message, damage, err = p.message(p.r.Dest, st.Seq, value)
	}
	if damage != nil || err != nil {
		return damage, err
	}
	st.Redelivery, err = p.redelivery(st.Seq)
	switch {
	case errors.Is(err, record.ErrMalformed):
		return p.damaged(p.r.Dest, st.Seq, err), nil
	case err != nil:
		return nil, p.s.readError(err)
	case p.countsLost:
		st.Redelivery = 1
	}
	return nil, nil
}

func (p *pager) damaged(id store.DestID, seq store.Seq, err error) error {
	return p.s.corrupt(fmt.Sprintf("message %d of destination %d", seq, id), err)
}

// message decodes a message record, and reads its body if that is stored separately.
func (p *pager) message(id store.DestID, seq store.Seq, rec []byte) (m *message.Message,
	damage, err error) {
	m, damage = record.DecodeMessage(rec, func(want uint64) (body []byte, missing error) {
		if want > 0 {
			body, err = p.pieces(id, seq, want)
		} else {
			body, err = p.body(id, seq)
		}
		if body == nil {
			missing = errNoBody
		}
		return body, missing
	})
	switch {
	case message.KindOf(err) == message.Corrupt: // the block with the body is damaged
		return nil, p.damaged(id, seq, err), nil
	case err != nil:
		return nil, nil, err
	case damage != nil:
		return nil, p.damaged(id, seq, damage), nil
	}
	return m, nil, nil
}

var errNoBody = errors.New("its body is missing")

// redelivery returns the redelivery count of a message. Calls must be in ascending order.
func (p *pager) redelivery(seq store.Seq) (int32, error) {
	for p.redeliveries != nil {
		switch at := keys.SeqOf(p.redeliveries.Key()); {
		case at > seq:
			return 0, nil
		case at == seq:
			value, err := p.redeliveries.ValueAndErr()
			if pebble.IsCorruptionError(err) {
				return 0, p.closeRedeliveries()
			}
			if err != nil {
				return 0, err
			}
			n, err := record.DecodeUvarint(value)
			if err == nil && n > math.MaxUint32 {
				err = record.ErrMalformed
			}
			return int32(uint32(n)), err
		}
		if !p.redeliveries.Next() {
			return 0, p.closeRedeliveries()
		}
	}
	return 0, nil
}
