package importer

import (
	"cmp"
	"context"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Target is the part of a store.Store that an import writes to.
type Target interface {
	Apply(batches []*store.Batch) error
}

// A batch is applied when it has this many bytes or operations.
const (
	batchBytes = 8 << 20
	batchOps   = 20_000
)

// writer collects changes into batches, and keeps the headers in step with them.
type writer struct {
	target  Target
	batch   store.Batch
	touched []*list
	lastID  store.DestID
}

// list is a destination of the new store.
type list struct {
	header  store.Header
	touched bool
	bands   [message.Bands]store.Band // band 0 is in header
}

func (w *writer) newList(h store.Header) *list {
	w.lastID++
	h.ID, h.Head, h.Reserved = w.lastID, 1, 1
	l := &list{header: h}
	w.touch(l)
	return l
}

func (w *writer) touch(l *list) {
	if !l.touched {
		l.touched = true
		w.touched = append(w.touched, l)
	}
}

// claim adds a message to the counters in a list's header, and returns its sequence. position must
// be higher than all earlier ones.
func (w *writer) claim(l *list, m *message.Message, position int64, prioritized bool) store.Seq {
	h, seq := &l.header, store.Seq(position)
	if prioritized {
		band := message.PriorityBand(m.Priority)
		seq += store.Seq(message.BandStart(band))
		b := &l.bands[band]
		b.Head = cmp.Or(b.Head, seq)
		b.Reserved = seq + 1
	} else {
		h.Reserved = seq + 1
	}
	h.Count++
	h.Bytes += m.Size()
	w.touch(l)
	return seq
}

// next returns the position for the next message of a queue or a prepared branch.
func (l *list) next(m *message.Message, prioritized bool) int64 {
	if prioritized {
		return int64(max(l.bands[message.PriorityBand(m.Priority)].Reserved.Position(), 1))
	}
	return int64(l.header.Reserved)
}

func (w *writer) add(op store.Op, bytes int64) {
	w.batch.Ops = append(w.batch.Ops, op)
	w.batch.Bytes += bytes
}

func (w *writer) put(l *list, seq store.Seq, m *message.Message) {
	w.add(store.Op{Kind: store.PutMessage, Dest: l.header.ID, Seq: seq, Message: m}, m.Size())
}

// flushIfFull writes the batch to the store once it has reached batchBytes or batchOps.
func (w *writer) flushIfFull(ctx context.Context) error {
	if w.batch.Bytes < batchBytes && len(w.batch.Ops)+len(w.touched) < batchOps {
		return nil
	}
	return w.flush(ctx)
}

func (w *writer) flush(ctx context.Context) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	for _, l := range w.touched {
		h := l.header
		for _, b := range l.bands {
			if b.Head != 0 {
				h.Bands = append(h.Bands, b)
			}
		}
		l.touched = false
		if h.IsLog() {
			h.Count, h.Bytes = 0, 0
		}
		w.add(store.Op{Kind: store.PutHeader, Dest: h.ID, Header: &h}, 0)
	}
	err := w.target.Apply([]*store.Batch{&w.batch})
	clear(w.batch.Ops)
	w.batch, w.touched = store.Batch{Ops: w.batch.Ops[:0]}, w.touched[:0]
	return err
}
