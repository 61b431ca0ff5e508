package disk

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/internal/store/record"
)

// A topic log's head stops at the oldest message that a subscription needs. The reclaimer deletes
// the messages above the head that no subscription refers to, so that one old message does not keep
// all newer ones on the disk.
//
// It works by mark and sweep, in the background, and keeps nothing on disk. Apply only notes the
// sequences whose references it deleted. After an open all sequences are candidates, which covers a
// crash and stores of older versions. A message that has no reference in one consistent view of the
// database never gets one again (see store.PutReference), so it can be deleted at any later time.

const (
	// windowSeqs is how many sequences are examined in one step.
	windowSeqs = 1 << 14
	// reclaimTicks is the number of ticks between two passes while space is plentiful. Subscribers
	// that keep up have moved the head past most candidates by then.
	reclaimTicks = 10
	// reclaimTime is how long a pass works during one tick at most.
	reclaimTime = 2 * time.Second
	// fruitlessTime is how much of that may go into windows without garbage while space is plentiful.
	fruitlessTime = 25 * time.Millisecond
)

// allSeqs is every sequence.
var allSeqs = span{0, math.MaxUint64}

// reclaimer is the state of the search for unreferenced topic messages.
type reclaimer struct {
	mu       sync.Mutex
	released []span // references were deleted here since the current pass began
	merged   int    // len(released) after it was last merged

	// Only compactLoop uses these.
	pass  []span // what is left of the current pass, ascending
	ticks int    // since the current pass began
}

// release notes that references to these sequences were deleted.
func (r *reclaimer) release(seqs []span) {
	if len(seqs) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range seqs {
		r.released = appendNear(r.released, p)
	}
	if len(r.released) > 2*r.merged+64 {
		r.released = mergeNear(r.released)
		r.merged = len(r.released)
	}
}

// beginPass makes the released sequences the current pass.
func (r *reclaimer) beginPass() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pass, r.released, r.merged, r.ticks = mergeNear(r.released), nil, 0, 0
}

// appendNear appends a span, or widens the last one if the two are less than a window apart. That
// bounds the number of spans; a candidate too many only costs a lookup.
func appendNear(list []span, p span) []span {
	if n := len(list) - 1; n >= 0 {
		from, to := max(list[n].lo, p.lo), min(list[n].hi, p.hi)
		if from <= to || from-to < windowSeqs {
			list[n].join(p)
			return list
		}
	}
	return append(list, p)
}

// mergeNear sorts spans and joins those that are near each other, in place.
func mergeNear(list []span) []span {
	slices.SortFunc(list, func(a, b span) int { return cmp.Compare(a.lo, b.lo) })
	out := list[:0]
	for _, p := range list {
		out = appendNear(out, p)
	}
	return out
}

// reclaim does one tick's share of the work.
func (s *Store) reclaim(ctx context.Context) {
	r, short := &s.reclaimer, s.space.Short()
	if r.ticks++; len(r.pass) == 0 && (short || r.ticks >= reclaimTicks) {
		r.beginPass()
	}
	began, fruitless := time.Now(), time.Duration(0)
	for len(r.pass) > 0 && ctx.Err() == nil && time.Since(began) < reclaimTime &&
		(short || fruitless < fruitlessTime) {
		step := time.Now()
		found, err := s.reclaimStep(ctx)
		if err != nil {
			if ctx.Err() == nil && !s.hasFailed() {
				s.warnThrottled("cannot delete consumed topic messages yet, will retry", text(err.Error()))
			}
			return
		}
		if !found {
			fruitless += time.Since(step)
		}
	}
}

// reclaimStep examines the first window of the current pass, and reports whether it had garbage.
func (s *Store) reclaimStep(ctx context.Context) (found bool, err error) {
	r := &s.reclaimer
	rest := &r.pass[0]
	w := &window{all: *rest, next: rest.hi,
		seqs: span{rest.lo, rest.lo + min(rest.hi-rest.lo, windowSeqs)}}
	if err = s.openWindow(w); err == nil && w.it != nil {
		err = w.search()
		err = errors.Join(err, s.deleteUnreferenced(ctx, w.garbage))
	}
	if err != nil {
		return false, err
	}
	if rest.lo = w.next; rest.lo >= rest.hi {
		r.pass = r.pass[1:]
	}
	return len(w.garbage) > 0, nil
}

// window is one step of a pass: a range of sequences in one consistent view of the database.
type window struct {
	seqs span
	all  span      // the candidates that seqs is the beginning of
	next store.Seq // no log has a message between seqs and next

	it            *pebble.Iterator // nil if no log can have a message in seqs
	logs          []seqRange
	subscriptions []seqRange

	referenced [windowSeqs / 64]uint64 // a bit for each sequence
	garbage    []unreferenced
}

// seqRange is the sequences of one destination that have to be read.
type seqRange struct {
	id store.DestID
	span
}

// unreferenced is messages that follow each other in a log and have no reference.
type unreferenced struct {
	log   store.DestID
	seqs  []store.Seq
	bytes int64
}

// openWindow takes the view. No Apply runs meanwhile, so the heads in memory match the iterator.
func (s *Store) openWindow(w *window) (err error) {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	for id, d := range s.dests { // no lock: only Apply changes the map
		switch {
		case d.role == record.RoleSubscription:
			w.addSubscription(id, d)
		case d.role != record.RoleLog || d.deletedBelow >= d.reserved || !w.all.overlaps(d.deletedBelow,
			d.reserved):
		case d.deletedBelow >= w.seqs.hi:
			w.next = min(w.next, d.deletedBelow)
		default:
			w.logs = append(w.logs, seqRange{id, span{max(d.deletedBelow, w.all.lo), min(d.reserved,
				w.all.hi)}})
		}
	}
	if len(w.logs) == 0 {
		return nil
	}
	if w.it, err = s.db.NewIter(nil); err != nil {
		return s.readError(err)
	}
	s.puts = map[store.DestID]span{}
	return nil
}

// addSubscription adds the references of a subscription that may point into the window.
func (w *window) addSubscription(id store.DestID, d *destState) {
	if d.head < w.seqs.hi {
		w.subscriptions = append(w.subscriptions, seqRange{id, w.seqs.from(d.head)})
	}
	for _, band := range d.bands {
		if p := band.positions(); p.overlaps(w.seqs.lo, w.seqs.hi) {
			start := band.lo - p.lo
			w.subscriptions = append(w.subscriptions,
				seqRange{id, span{start + max(p.lo, w.seqs.lo), start + min(p.hi, w.seqs.hi)}})
		}
	}
}

// search finds the garbage of the window and closes its iterator. If references are damaged it
// finds none: a reference that cannot be read still needs its message.
func (w *window) search() error {
	err := w.mark()
	for i := 0; err == nil && i < len(w.logs); i++ {
		if err = w.sweep(w.logs[i]); pebble.IsCorruptionError(err) {
			w.next, err = w.seqs.hi, nil // where this log goes on is unknown
		}
	}
	_ = w.it.Close() // its error is err
	if pebble.IsCorruptionError(err) {
		w.next, err = w.seqs.hi, nil
	}
	return err
}

// bound limits the iterator to a range.
func (w *window) bound(r seqRange) {
	w.it.SetBounds(keys.Seq(nil, keys.KindMessage, r.id, r.lo), keys.Seq(nil, keys.KindMessage, r.id,
		r.hi))
}

// mark notes each sequence that has a reference. One counter serves all logs, so it does not matter
// which log a reference names.
func (w *window) mark() error {
	for _, r := range w.subscriptions {
		w.bound(r)
		for ok := w.it.First(); ok; ok = w.it.Next() {
			if seq := keys.SeqOf(w.it.Key()).Position(); w.seqs.has(seq) {
				w.referenced[(seq-w.seqs.lo)/64] |= 1 << ((seq - w.seqs.lo) % 64)
			}
		}
		if err := w.it.Error(); err != nil {
			return err
		}
	}
	return nil
}

// nextUnmarked returns the first sequence from seq on that is not known to have a reference.
func (w *window) nextUnmarked(seq store.Seq) store.Seq {
	for seq < w.seqs.hi && w.referenced[(seq-w.seqs.lo)/64]&(1<<((seq-w.seqs.lo)%64)) != 0 {
		seq++
	}
	return seq
}

// sweep collects the unmarked messages of a log. It seeks past marked sequences, so a backlog that
// is needed is hardly read.
func (w *window) sweep(r seqRange) error {
	w.bound(r)
	var key []byte
	seek := func(seq store.Seq) bool {
		key = keys.Seq(key[:0], keys.KindMessage, r.id, w.nextUnmarked(seq))
		return w.it.SeekGE(key)
	}
	inRun := false
	for ok := seek(r.lo); ok; {
		switch seq := keys.SeqOf(w.it.Key()); {
		case seq >= w.seqs.hi:
			w.next = min(w.next, seq)
			return nil
		case seq < w.seqs.lo: // not the key of a message
			inRun, ok = false, w.it.Next()
		case w.nextUnmarked(seq) != seq:
			inRun, ok = false, seek(seq)
		default:
			if !inRun {
				w.garbage = append(w.garbage, unreferenced{log: r.id})
			}
			run := &w.garbage[len(w.garbage)-1]
			run.seqs, run.bytes = append(run.seqs, seq), run.bytes+w.size()
			inRun, ok = true, w.it.Next()
		}
	}
	return w.it.Error()
}

// size estimates the bytes that the message at the iterator takes, including a separate body.
func (w *window) size() int64 {
	rec, _ := w.it.ValueAndErr() // a message that cannot be read is garbage all the same
	p, _ := record.DecodePrefix(rec)
	return int64(len(rec)-len(p.Rest)) + int64(min(p.BodySize(), math.MaxUint32))
}

// deleteUnreferenced deletes the garbage of a window. The write is not synced: the pass after the
// next open repeats whatever a crash undoes.
func (s *Store) deleteUnreferenced(ctx context.Context, garbage []unreferenced) error {
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	puts := s.puts
	s.puts = nil
	if len(garbage) == 0 {
		return nil
	}
	a, bytes := &applier{s: s, b: s.db.NewBatch()}, int64(0)
	for _, run := range garbage {
		d := s.dests[run.log]
		if d == nil { // dropped meanwhile
			continue
		}
		if err := a.removeRun(&destWrite{id: run.log, d: d}, run.seqs, puts[run.log]); err != nil {
			return errors.Join(err, a.b.Close())
		}
		bytes += run.bytes
	}
	if err := s.applyInBackground(ctx, a.b); err != nil {
		return err
	}
	s.compactor.deleted(bytes)
	return a.b.Close()
}

// removeRun removes messages that followed each other in a log. A long run gets a range tombstone,
// unless a message may have been put between them since.
func (a *applier) removeRun(w *destWrite, seqs []store.Seq, put span) error {
	if err := a.loadSpans(w.id, w.d); err != nil {
		return err
	}
	if lo, hi := seqs[0], seqs[len(seqs)-1]+1; len(seqs) >= maxPointDeletes && !put.overlaps(lo, hi) {
		a.removeRange(w.id, w.d, lo, hi)
		return nil
	}
	return a.removeEach(w, seqs)
}

// noteReleased notes for the reclaimer that a subscription's references in a span are deleted.
func (a *applier) noteReleased(w *destWrite, lo, hi store.Seq) {
	switch {
	case w.role != record.RoleSubscription || lo >= hi:
	case hi-lo == hi.Position()-lo.Position():
		a.released = appendNear(a.released, span{lo, hi}.positions())
	default: // it spans several bands
		a.released = appendNear(a.released, allSeqs)
	}
}
