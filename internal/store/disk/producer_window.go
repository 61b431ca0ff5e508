package disk

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
)

// readWindows reads the sequence windows of all producers of a destination.
func (s *Store) readWindows(snap *pebble.Snapshot, id store.DestID, out *store.DedupState) error {
	it, err := snap.NewIter(&pebble.IterOptions{LowerBound: keys.Dest(nil, keys.KindWindow, id),
		UpperBound: keys.Dest(nil, keys.KindWindow, id+1)})
	if err != nil {
		return s.readError(err)
	}
	defer it.Close()
	damage, err := s.fromBothEnds(it, func(value []byte) (err error) {
		producer, parsed := keys.ProducerOf(it.Key())
		p := store.ProducerWindow{Producer: producer}
		if !parsed {
			p.Damage = s.corruptKey(it.Key())
		} else if p.Window, err = message.ParseSequenceWindow(value); err != nil {
			p.Damage = s.corruptWindow(id, producer, err)
		}
		out.Producers = append(out.Producers, p)
		return nil
	})
	if err != nil {
		return err
	}
	slices.SortFunc(out.Producers, func(a, b store.ProducerWindow) int {
		return a.Producer.Compare(b.Producer)
	})
	if damage == nil {
		return nil
	}
	out.Producers = slices.CompactFunc(out.Producers, func(a, b store.ProducerWindow) bool {
		return a.Producer == b.Producer
	})
	return damage
}

func (s *Store) corruptWindow(id store.DestID, p message.ProducerID, err error) error {
	return s.corrupt(fmt.Sprintf("the duplicate detection of destination %d and producer"+
		" %v", id, p), err)
}

// windowOf returns a producer's window if this Apply has already changed it. Each window is written
// once, at the end of the Apply.
func (a *applier) windowOf(w *destWrite,
	p message.ProducerID) (used *message.SequenceWindow, known bool) {
	if used, known = w.windows[p]; !known {
		if w.windows == nil {
			w.windows = map[message.ProducerID]*message.SequenceWindow{}
		}
		w.producers = append(w.producers, p)
	}
	return used, known
}

func (a *applier) putProducerSeq(op *store.Op) error {
	w, p := a.writeFor(op.Dest), op.ID.Producer
	a.requireFormat(formatWindows)
	used, known := a.windowOf(w, p)
	if !known {
		used = a.windowCache.take(windowKey{w.d, p})
	}
	if !known && used == nil {
		a.key = keys.Window(a.key[:0], w.id, p)
		rec, done, err := a.s.db.Get(a.key)
		switch {
		case err == nil:
			used, _ = message.ParseSequenceWindow(rec) // an undecodable window starts anew; reads report it
			_ = done.Close()                           // only frees memory
		case !errors.Is(err, pebble.ErrNotFound) && !pebble.IsCorruptionError(err):
			return a.s.readError(err)
		}
	}
	w.windows[p] = used.With(op.ID.Sequence, int(op.Count))
	return nil
}

func (a *applier) dropWindow(op *store.Op) {
	w, p := a.writeFor(op.Dest), op.ID.Producer
	if _, known := a.windowOf(w, p); !known {
		a.windowCache.take(windowKey{w.d, p})
	}
	w.windows[p] = nil
}

func (a *applier) writeWindows(w *destWrite) {
	for _, p := range w.producers {
		a.key = keys.Window(a.key[:0], w.id, p)
		used := w.windows[p]
		if used == nil {
			a.delete(a.key)
			continue
		}
		a.value = used.Append(a.value[:0])
		a.set(a.key, a.value)
	}
}

// cacheWindows keeps the windows that this Apply wrote for the next one.
func (a *applier) cacheWindows() {
	for _, w := range a.order {
		for _, p := range w.producers {
			if used := w.windows[p]; used != nil && !w.dropped {
				a.windowCache.put(windowKey{w.d, p}, used)
			}
		}
		w.windows, w.producers = nil, nil // w itself lives until the next Apply
	}
}

// windowCacheBytes is the approximate size of one generation of windowCache: about 800 producers
// with windows of 10,000 sequence numbers.
const windowCacheBytes = 1 << 20

// windowKey identifies a producer's window in a destination. It uses the pointer, so that a
// destination that is dropped and created again under the same id starts empty.
type windowKey struct {
	dest     *destState
	producer message.ProducerID
}

// windowCache holds the producer windows as they were last written, so that a send does not have to
// read its window from pebble. It has two generations: when young is full, it replaces old.
type windowCache struct {
	young, old map[windowKey]*message.SequenceWindow
	bytes      int // size of young
}

// take removes a window from the cache and returns it. The caller changes it, and puts it back once
// the change is written.
func (r *windowCache) take(k windowKey) *message.SequenceWindow {
	if used := r.young[k]; used != nil {
		r.bytes -= windowSize(used)
		delete(r.young, k)
		return used
	}
	used := r.old[k]
	delete(r.old, k)
	return used
}

func (r *windowCache) put(k windowKey, used *message.SequenceWindow) {
	if r.bytes > windowCacheBytes {
		r.old, r.young, r.bytes = r.young, nil, 0
	}
	if r.young == nil {
		r.young = map[windowKey]*message.SequenceWindow{}
	}
	r.young[k] = used
	r.bytes += windowSize(used)
}

// windowSize estimates the memory of a cached window and its key.
func windowSize(used *message.SequenceWindow) int { return used.Depth()/8 + 200 }
