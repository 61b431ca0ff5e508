package integrity

import (
	"bytes"
	"cmp"
	"container/heap"
	"context"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Table is an input of Merge.
type Table struct {
	Path   string
	Lo, Hi []byte // the first and last key to use
	Newest uint64 // the highest pebble sequence number in the table
}

// Merge calls f, in key order, with the newest record of each key in the tables and logs, unless a
// later point or range tombstone deletes it. For equal sequence numbers the later table wins.
// Sequence numbers are 0 in the lowest level, so if an obsolete table is among the inputs, an older
// record may win. f must not keep its arguments.
//
// Merge needs neither the manifest nor the lost blocks: the records that a lost block replaced or
// deleted become the newest. fs must hide damaged blocks (see Without and RebuildTail). From the
// logs, only writes newer than all tables are used.
func (p *Salvager) Merge(ctx context.Context, fs vfs.FS, tables []Table, logs []string,
	f func(key, value []byte, seq uint64) error) error {
	m := merger{ctx: ctx, p: p, fs: fs}
	defer m.close()
	flushed := uint64(0)
	for i, t := range tables {
		flushed = max(flushed, t.Newest)
		if err := m.add(t, i); err != nil {
			return err
		}
	}
	if err := m.addLogs(logs, flushed, len(tables)); err != nil {
		return err
	}
	m.tombstones = fragment(m.tombstones)
	heap.Init(&m.sources)
	return m.run(f)
}

// entry is a record or a point tombstone.
type entry struct {
	key     []byte
	seq     uint64
	value   []byte
	deleted bool
}

// source yields entries in key order, and for one key the newest first.
type source struct {
	entry
	rank  int  // breaks ties of key and sequence number: the higher rank wins
	begun bool // false while entry is a placeholder that sorts before the real ones
	next  func() (e entry, ok bool, err error)
	close func()
}

// sources is a heap.
type sources []*source

func (h sources) Len() int      { return len(h) }
func (h sources) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h sources) Less(i, j int) bool {
	a, b := h[i], h[j]
	return cmp.Or(bytes.Compare(a.key, b.key), cmp.Compare(b.seq, a.seq),
		cmp.Compare(b.rank, a.rank)) < 0
}
func (h *sources) Push(x any) { *h = append(*h, x.(*source)) }
func (h *sources) Pop() any {
	last := len(*h) - 1
	x := (*h)[last]
	*h = (*h)[:last]
	return x
}

// tombstone deletes the older records in [lo, hi).
type tombstone struct {
	lo, hi []byte
	seq    uint64
}

type merger struct {
	ctx        context.Context
	p          *Salvager
	fs         vfs.FS
	sources    sources
	tombstones []tombstone
}

func (m *merger) close() {
	for _, s := range m.sources {
		s.close()
	}
}

// run merges all entries.
func (m *merger) run(f func(key, value []byte, seq uint64) error) error {
	var key []byte
	for len(m.sources) > 0 {
		s := m.sources[0]
		if !s.begun {
			if err := m.advance(); err != nil {
				return err
			}
			continue
		}
		key = append(key[:0], s.key...)
		for len(m.tombstones) > 0 && bytes.Compare(m.tombstones[0].hi, key) <= 0 {
			m.tombstones = m.tombstones[1:]
		}
		deleted := s.deleted || len(m.tombstones) > 0 && bytes.Compare(m.tombstones[0].lo, key) <= 0 &&
			m.tombstones[0].seq > s.seq
		if !deleted {
			if err := f(key, s.value, s.seq); err != nil {
				return err
			}
		}
		for len(m.sources) > 0 && bytes.Equal(m.sources[0].key, key) {
			if err := m.advance(); err != nil {
				return err
			}
		}
	}
	return nil
}

// advance moves the first source to its next entry.
func (m *merger) advance() error {
	s := m.sources[0]
	e, ok, err := s.next()
	if err = errors.Join(err, m.ctx.Err()); err != nil {
		return err
	}
	if !ok {
		s.close()
		heap.Pop(&m.sources)
		return nil
	}
	s.entry, s.begun = e, true
	heap.Fix(&m.sources, 0)
	return nil
}

// add adds a table. Its iterator is opened only when the merge reaches its first key.
func (m *merger) add(t Table, rank int) error {
	r, err := m.open(t)
	if err != nil {
		return err
	}
	err = m.addTombstones(r)
	if err = errors.Join(err, r.Close()); err != nil {
		return err
	}
	s := &source{rank: rank, key: t.Lo, seq: 1 << 63, close: func() {}}
	s.next = func() (entry, bool, error) {
		r, err := m.open(t)
		if err != nil {
			return entry{}, false, err
		}
		it, err := r.NewIter(sstable.NoTransforms, nil, nil, unresolvedBlobs)
		if err != nil {
			return entry{}, false, errors.Join(err, r.Close())
		}
		s.close = func() { _ = errors.Join(it.Close(), r.Close()) }
		kv := it.SeekGE(t.Lo, 0)
		// An older version of a key, kept for a snapshot, has its value in a separate value block. It is
		// used only if the newest version is lost.
		hasValueBlocks := r.Attributes.Has(sstable.AttributeValueBlocks)
		var last []byte // the last key that was returned
		s.next = func() (e entry, ok bool, err error) {
			for ; kv != nil && bytes.Compare(kv.K.UserKey, t.Hi) <= 0; kv = it.Next() {
				inValueBlock := !kv.V.IsInPlaceValue()
				if last != nil && bytes.Equal(kv.K.UserKey, last) || inValueBlock && !hasValueBlocks {
					continue
				}
				e = entry{key: kv.K.UserKey, seq: uint64(kv.SeqNum())}
				switch kv.Kind() {
				case pebble.InternalKeyKindSet, pebble.InternalKeyKindSetWithDelete:
					e.value, _, err = kv.Value(nil)
				default:
					e.deleted = true
				}
				if inValueBlock && err != nil && IsDamage(err) {
					continue // its value is lost too
				}
				last = append(last[:0], e.key...)
				return e, err == nil, err
			}
			return e, false, it.Error()
		}
		return s.next()
	}
	m.sources = append(m.sources, s)
	return nil
}

func (m *merger) open(t Table) (*sstable.Reader, error) {
	f, err := m.fs.Open(t.Path)
	if err != nil {
		return nil, err
	}
	r, err := m.p.Reader(m.ctx, f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return r, nil
}

// addTombstones collects the range tombstones of a table.
func (m *merger) addTombstones(r *sstable.Reader) error {
	it, err := r.NewRawRangeDelIter(m.ctx, sstable.NoFragmentTransforms, sstable.NoReadEnv)
	if err != nil || it == nil {
		return err
	}
	defer it.Close()
	span, err := it.First()
	for ; span != nil && err == nil; span, err = it.Next() {
		for _, k := range span.Keys {
			m.tombstones = append(m.tombstones, tombstone{bytes.Clone(span.Start), bytes.Clone(span.End),
				uint64(k.SeqNum())})
		}
	}
	return err
}

// addLogs adds the entries of the logs whose sequence number is above flushed.
func (m *merger) addLogs(paths []string, flushed uint64, rank int) error {
	var list []entry
	for _, path := range paths {
		data, err := Read(m.fs, path)
		if err != nil {
			return err
		}
		list = m.entriesOf(list, data, path, flushed)
	}
	if len(list) == 0 {
		return nil
	}
	slices.SortFunc(list, func(a, b entry) int {
		return cmp.Or(bytes.Compare(a.key, b.key), cmp.Compare(b.seq, a.seq))
	})
	m.sources = append(m.sources, &source{rank: rank, entry: list[0], begun: true,
		close: func() {},
		next: func() (entry, bool, error) {
			if list = list[1:]; len(list) == 0 {
				return entry{}, false, nil
			}
			return list[0], true, nil
		}})
	return nil
}

// entriesOf appends the entries of a log, up to the first damage.
func (m *merger) entriesOf(list []entry, data []byte, path string, flushed uint64) []entry {
	for _, rec := range records(data, fileNumber(m.fs.PathBase(path))) {
		h, ok := batchrepr.ReadHeader(rec)
		if !ok {
			continue
		}
		seq := uint64(h.SeqNum)
		for ops := batchrepr.Read(rec); ; {
			kind, key, value, ok, err := ops.Next()
			if !ok || err != nil {
				break
			}
			if kind == pebble.InternalKeyKindLogData {
				continue
			}
			switch {
			case seq <= flushed:
			case kind == pebble.InternalKeyKindRangeDelete:
				m.tombstones = append(m.tombstones, tombstone{key, value, seq})
			case kind == pebble.InternalKeyKindSet:
				list = append(list, entry{key: key, seq: seq, value: value})
			default:
				list = append(list, entry{key: key, seq: seq, deleted: true})
			}
			seq++
		}
	}
	return list
}

// fragment returns the tombstones as sorted, disjoint ranges, each with the highest sequence number
// that covers it.
func fragment(list []tombstone) (out []tombstone) {
	slices.SortFunc(list, func(a, b tombstone) int { return bytes.Compare(a.lo, b.lo) })
	var bounds [][]byte
	for _, t := range list {
		bounds = append(bounds, t.lo, t.hi)
	}
	slices.SortFunc(bounds, bytes.Compare)
	bounds = slices.CompactFunc(bounds, bytes.Equal)
	var open newestFirst
	for i := range max(0, len(bounds)-1) {
		for ; len(list) > 0 && bytes.Equal(list[0].lo, bounds[i]); list = list[1:] {
			heap.Push(&open, list[0])
		}
		for len(open) > 0 && bytes.Compare(open[0].hi, bounds[i]) <= 0 {
			heap.Pop(&open)
		}
		if len(open) > 0 {
			out = append(out, tombstone{bounds[i], bounds[i+1], open[0].seq})
		}
	}
	return out
}

// newestFirst is a heap.
type newestFirst []tombstone

func (h newestFirst) Len() int           { return len(h) }
func (h newestFirst) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h newestFirst) Less(i, j int) bool { return h[i].seq > h[j].seq }
func (h *newestFirst) Push(x any)        { *h = append(*h, x.(tombstone)) }
func (h *newestFirst) Pop() any {
	last := len(*h) - 1
	x := (*h)[last]
	*h = (*h)[:last]
	return x
}
