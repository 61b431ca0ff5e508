package repair

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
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

// Pebble's iterators stop at damage, so a repair does not use them on the old database. It scans
// the tables one by one and merges their intact blocks with the write-ahead logs. A lost block
// therefore hides nothing else. But the records that it replaced or deleted reappear, which the
// report says.

// lostSpan is the key range of a lost block. newest is the highest pebble sequence number in its
// table.
type lostSpan struct {
	integrity.Span
	newest uint64
}

// lostTable is a table whose index or footer is damaged.
type lostTable struct {
	name   string
	lo, hi []byte // its first and last key
	bytes  int64  // in blocks that were not found
	whole  bool   // all its records were found
}

const tableSuffix = ".sst"

// scan finds the tables and write-ahead logs of the store and checks each. It reports whether
// anything is damaged.
func (r *repairer) scan() (damaged bool, err error) {
	if r.salvager, err = integrity.NewSalvager(r.ctx); err != nil {
		return false, r.error(err)
	}
	from, err := r.openOld()
	if err != nil {
		return false, err
	}
	if from == nil {
		return true, r.scanUnlisted()
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	levels, err := from.SSTables()
	if err != nil {
		return false, r.error(err)
	}
	for _, t := range r.listedTables(levels) {
		bad, err := r.scanTable(t)
		if err != nil {
			return false, r.error(err)
		}
		damaged = damaged || bad
	}
	r.logs = r.old.Logs()
	r.blobs = integrity.BlobNames(slices.Concat(levels...))
	if err := r.scanBlobs(); err != nil {
		return false, r.error(err)
	}
	if !damaged && len(r.report.Others) == 0 {
		return r.hasDuplicateNames(from)
	}
	return true, nil
}

// scanUnlisted uses every table and log in the directory, because the manifest is unusable. These
// may include obsolete tables, whose records can seem newer than they are: pebble zeroes the
// sequence numbers in the lowest level.
func (r *repairer) scanUnlisted() error {
	r.unlisted = true
	names, err := r.old.List(r.path(r.db))
	if err != nil {
		return r.error(err)
	}
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b)) // numerically
	})
	for _, name := range names {
		path := r.fs.PathJoin(r.path(r.db), name)
		switch {
		case strings.HasSuffix(name, ".log"):
			r.logs = append(r.logs, path)
		case integrity.IsBlob(name):
			r.blobs = append(r.blobs, name)
		case strings.HasSuffix(name, tableSuffix):
			if _, err := r.scanTable(integrity.Table{Path: path}); err != nil {
				return r.error(err)
			}
		}
	}
	if len(r.tables)+len(r.logs) == 0 {
		return message.Errorf(message.Corrupt, "store %s: it has no table and no write-ahead log, so"+
			" nothing can be copied: restore the directory from a backup", r.o.Dir)
	}
	r.note("the manifest is incomplete, so all tables (%d) and write-ahead logs (%d) in the"+
		" directory were used; consumed or removed messages may be delivered again",
		len(r.tables), len(r.logs))
	return nil
}

// scanTable checks a table, and hides its damaged blocks from later reads.
func (r *repairer) scanTable(t integrity.Table) (damaged bool, err error) {
	file, err := r.old.Open(t.Path)
	if err != nil {
		return false, err
	}
	bad, badTail, err := r.salvager.Check(r.ctx, file, t.Path)
	switch {
	case err != nil:
	case badTail:
		err = r.rebuildTail(t)
	case bad:
		err = r.hideDamagedBlocks(t)
	}
	if err == nil && t.Lo == nil {
		t, err = r.salvager.Bounds(r.ctx, r.old, t.Path)
	}
	r.tables = append(r.tables, t)
	return bad || badTail, err
}

// hideDamagedBlocks gives a table an index that omits its damaged blocks.
func (r *repairer) hideDamagedBlocks(t integrity.Table) error {
	file, err := r.old.Open(t.Path)
	if err != nil {
		return err
	}
	if t.Lo == nil { // its range is unknown
		t.Lo, t.Hi, t.Newest = []byte{0}, []byte{0xff}, math.MaxUint64
	}
	tail, lost, err := r.salvager.Without(r.ctx, file, t.Lo, t.Hi)
	if err != nil {
		return err
	}
	r.old.ShowTail(t.Path, tail)
	for _, span := range lost {
		r.loseSpan(span, t.Newest)
	}
	return nil
}

// loseSpan records a range of lost keys, with the highest sequence number that they can have.
func (r *repairer) loseSpan(span integrity.Span, newest uint64) {
	r.lost = append(r.lost, lostSpan{span, newest})
	slices.SortFunc(r.lost, func(a, b lostSpan) int { return bytes.Compare(a.Lo, b.Lo) })
}

// rebuildTail gives a table a new index and footer.
func (r *repairer) rebuildTail(t integrity.Table) error {
	data, err := integrity.Read(r.fs, t.Path)
	if err != nil {
		return err
	}
	tail, err := r.salvager.RebuildTail(r.ctx, data, t.Hi)
	if err != nil {
		return err
	}
	lost := lostTable{name: r.fs.PathBase(t.Path), lo: t.Lo, hi: t.Hi, bytes: tail.Lost,
		whole: tail.Complete}
	r.badTails = append(r.badTails, lost)
	r.report.Cut = r.report.Cut || !lost.whole // any of its keys may be lost
	if !lost.whole && t.Lo != nil {
		r.loseSpan(integrity.Span{Lo: t.Lo, Hi: append(bytes.Clone(t.Hi), 0)}, t.Newest)
	}
	r.old.ShowTail(t.Path, tail.Bytes)
	return nil
}

// hasDuplicateNames reports whether two destinations have the same name.
func (r *repairer) hasDuplicateNames(from pebble.Reader) (bool, error) {
	headers, _, err := r.readHeaders(from)
	return len(store.Older(maps.Values(headers))) > 0, err
}

// readHeaders reads all headers. Those with an undecodable record or definition are returned in
// undecodable.
func (r *repairer) readHeaders(from pebble.Reader) (headers map[store.DestID]store.Header,
	undecodable []store.DestID, err error) {
	headers = map[store.DestID]store.Header{}
	it, err := from.NewIter(&pebble.IterOptions{LowerBound: []byte{keys.KindHeader},
		UpperBound: []byte{keys.KindHeader + 1}})
	if err != nil {
		return nil, nil, err
	}
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		if len(it.Key()) != keys.DestSize {
			continue
		}
		id := destOf(it.Key())
		h, bad := record.DecodeHeader(id, it.Value())
		if bad == nil {
			bad = r.store.LoadDefinition(from, &h)
		}
		switch {
		case bad == nil:
			headers[id] = h
		case message.KindOf(bad) == message.Unavailable:
			err = bad
		default:
			undecodable = append(undecodable, id)
		}
	}
	return headers, undecodable, errors.Join(err, it.Close())
}

// copy copies all records from intact blocks and logs, and then reads the headers.
func (r *repairer) copy() error {
	r.counts, r.stale = map[store.DestID]int64{}, map[store.DestID]bool{}
	r.unsure, r.has = map[store.DestID]bool{}, map[byte]bool{}
	r.unsureSeqs = map[store.DestID]spans{}
	metas := map[string]bool{} // whether each copied metadata entry is known to be the newest
	lost := sweep{rest: r.lost}
	err := r.salvager.Merge(r.ctx, r.old, r.tables, r.logs, func(key, value []byte, seq uint64) error {
		older := lost.at(key, seq)
		r.has[key[0]] = true
		switch {
		case key[0] == keys.KindMessage && len(key) == keys.SeqSize:
			r.counts[destOf(key)]++
			if older {
				r.unsure[destOf(key)] = true
				r.unsureSeqs[destOf(key)] = r.unsureSeqs[destOf(key)].with(keys.SeqOf(key))
			}
		case key[0] == keys.KindHeader && len(key) == keys.DestSize:
			r.stale[destOf(key)] = older || r.unlisted
		case key[0] == keys.KindHeader, key[0] == keys.KindDefinition && len(key) != keys.DestSize:
			return nil // a malformed key is dropped
		case key[0] >= keys.KindBody && !bytes.HasPrefix(value, key):
			return nil // the value is in a blob file
		case key[0] == keys.KindMeta:
			metas[string(key)] = !older && !r.unlisted
		}
		return r.put(key, value)
	})
	if err != nil {
		return err
	}
	for _, name := range r.o.Metas {
		key := keys.Meta(name)
		hidden := (&sweep{rest: r.lost}).at(key, 0)
		if newest, copied := metas[string(key)]; !newest && (hidden || copied) {
			r.note("the metadata entry %s is unreadable or out of date", name)
		}
	}
	if err := r.commit(); err != nil {
		return err
	}
	if err := r.copyBlobs(); err != nil {
		return err
	}
	var undecodable []store.DestID
	if r.headers, undecodable, err = r.readHeaders(r.to); err != nil {
		return err
	}
	for _, id := range undecodable {
		if err := r.b.Delete(keys.Dest(nil, keys.KindHeader, id), nil); err != nil {
			return err
		}
	}
	return r.commit()
}

// spans is a set of sequences, as ascending ranges.
type spans []span

// span is the range of sequences [lo, hi).
type span struct{ lo, hi store.Seq }

// with adds a sequence that is higher than all in the set.
func (s spans) with(seq store.Seq) spans {
	if n := len(s); n > 0 && s[n-1].hi == seq {
		s[n-1].hi = seq + 1
		return s
	}
	return append(s, span{lo: seq, hi: seq + 1})
}

func (s spans) has(seq store.Seq) bool {
	_, found := slices.BinarySearchFunc(s, seq, func(one span, seq store.Seq) int {
		switch {
		case one.hi <= seq:
			return -1
		case one.lo > seq:
			return 1
		}
		return 0
	})
	return found
}

// sweep matches ascending keys against lost spans that are sorted by their first key.
type sweep struct{ rest, open []lostSpan }

// at reports whether a lost block may have held a newer record for a key.
func (w *sweep) at(key []byte, seq uint64) (newer bool) {
	for len(w.rest) > 0 && bytes.Compare(w.rest[0].Lo, key) <= 0 {
		w.open = append(w.open, w.rest[0])
		w.rest = w.rest[1:]
	}
	w.open = slices.DeleteFunc(w.open, func(s lostSpan) bool { return bytes.Compare(s.Hi, key) <= 0 })
	return slices.ContainsFunc(w.open, func(s lostSpan) bool { return s.newest >= seq })
}

// mayHaveLost reports whether a record of one of the kinds may be lost. A lost span that merely
// crosses a kind of which no record survives is assumed to have held none.
func (r *repairer) mayHaveLost(kinds ...byte) bool {
	return r.report.Cut || slices.ContainsFunc(kinds, func(kind byte) bool {
		return slices.ContainsFunc(r.lost, func(s lostSpan) bool {
			return s.Lo[0] == kind || s.Hi[0] == kind || s.Lo[0] < kind && kind < s.Hi[0] && r.has[kind]
		})
	})
}

// reportLostBlocks reports lost blocks, and tables with a damaged index or footer.
func (r *repairer) reportLostBlocks() {
	if r.unsureCopied > 0 {
		r.note("messages copied whose acknowledgements may have been in damaged blocks: %d; any that"+
			" were already consumed will be delivered again", r.unsureCopied)
	}
	if r.has[keys.KindRecord] && r.mayHaveLost(keys.KindRecord) || slices.ContainsFunc(r.lost,
		func(s lostSpan) bool { return s.Lo[0] == keys.KindRecord }) {
		r.note("retained messages and the state of MQTT sessions may be lost or out of date")
	}
	for _, t := range r.badTails {
		what := "all of its blocks were found"
		if !t.whole {
			what = fmt.Sprintf("%d bytes of it could not be read", t.bytes)
			if t.lo != nil {
				what += "; its records are from " + r.describeKey(t.lo) + " to " + r.describeKey(t.hi)
			}
			what += ": some of these may be lost, and messages that they deleted may be delivered again"
		}
		r.note("%s/%s: its index or footer is damaged; %s", r.db, t.name, what)
	}
}

// describeKey says what a key belongs to, for the report.
func (r *repairer) describeKey(key []byte) string {
	var what string
	switch key[0] {
	case keys.KindMeta:
		return "metadata"
	case keys.KindExpiry:
		return "expirations"
	case keys.KindJob, keys.KindJobTime, keys.KindJobTotal:
		return "scheduled messages"
	case keys.KindRecord:
		return "retained messages and MQTT sessions"
	case keys.KindDedup, keys.KindDedupLow:
		what = "peer duplicate-detection records of "
	case keys.KindWindow:
		what = "producer duplicate-detection records of "
	case keys.KindHeader:
		what = "the header of "
	case keys.KindDefinition:
		what = "the definition of "
	default:
		what = fmt.Sprintf("message %d of ", seqOfPrefix(key))
	}
	if h, known := r.headers[destOf(key)]; known {
		return what + nameOf(&h)
	}
	return what + "a destination whose name is lost"
}

// destOf returns the destination of a key, which may be truncated.
func destOf(key []byte) store.DestID {
	var wide [8]byte
	if len(key) > 0 {
		copy(wide[:], key[1:])
	}
	return store.DestID(binary.BigEndian.Uint64(wide[:]))
}

// seqOfPrefix returns the sequence of a key, which may be truncated.
func seqOfPrefix(key []byte) store.Seq {
	var wide [8]byte
	if len(key) > keys.DestSize {
		copy(wide[:], key[keys.DestSize:])
	}
	return store.Seq(binary.BigEndian.Uint64(wide[:]))
}

// listedTables returns the tables of the manifest, oldest first. A table that is stored under
// another table's name is used in its proper place. A table that matches no entry is skipped, and
// the keys of the entry are recorded as lost.
func (r *repairer) listedTables(levels [][]pebble.SSTableInfo) (out []integrity.Table) {
	checker := integrity.NewBoundsChecker()
	var wrong []int
	for _, level := range slices.Backward(levels) { // higher levels are newer
		for i := range level {
			t := &level[i]
			path := r.fs.PathJoin(r.path(r.db), integrity.TableName(t))
			if !t.Virtual && checker.Mismatch(r.ctx, r.old, path, t.Smallest, t.Largest) {
				wrong = append(wrong, len(out))
			}
			out = append(out, integrity.Table{Path: path, Lo: t.Smallest.UserKey, Hi: t.Largest.UserKey,
				Newest: uint64(t.LargestSeqNum)})
		}
	}
	missing := map[string]bool{}
	paths := map[int]string{} // the real files of the entries in wrong
	for _, place := range wrong {
		path := out[place].Path
		lo, hi := checker.Bounds(r.ctx, r.old, path)
		match := slices.IndexFunc(wrong, func(i int) bool {
			return lo != nil && hi != nil && bytes.Equal(lo.UserKey, out[i].Lo) &&
				bytes.Equal(hi.UserKey, out[i].Hi)
		})
		what := "; it is skipped"
		if match >= 0 && paths[wrong[match]] == "" {
			paths[wrong[match]] = path
			what = "; it is used as " + r.fs.PathBase(out[wrong[match]].Path)
		}
		r.note("%s/%s %s%s", r.db, r.fs.PathBase(path), integrity.WrongTable, what)
	}
	for _, place := range wrong {
		t := &out[place]
		if path := paths[place]; path != "" {
			t.Path = path
			continue
		}
		r.note("the contents of %s/%s are lost", r.db, r.fs.PathBase(t.Path))
		missing[t.Path] = true
		r.loseSpan(integrity.Span{Lo: t.Lo, Hi: append(bytes.Clone(t.Hi), 0)}, t.Newest)
	}
	return slices.DeleteFunc(out, func(t integrity.Table) bool { return missing[t.Path] })
}
