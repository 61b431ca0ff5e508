package backup

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strconv"
	"time"

	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// metaUnfinished is the metadata entry of a store whose restore has begun and not finished.
const metaUnfinished = "unfinishedRestore"

// ErrNotEmpty is returned by Restore for a store that has data.
var ErrNotEmpty = errors.New("it already has data")

// ErrUnfinished is returned by CheckComplete.
var ErrUnfinished = errors.New("a restore into it did not finish; run hopwire restore again")

// CheckComplete returns ErrUnfinished for a store that has only a part of a backup.
func CheckComplete(st journal.MetaReader) error {
	mark, err := st.Meta(metaUnfinished)
	if mark != nil {
		return ErrUnfinished
	}
	return err
}

// RestoreOptions are the options of Restore.
type RestoreOptions struct {
	// Now is the time of the restore.
	Now time.Time
	// Accept is called once the whole backup has been read. If it returns an error, the restore stays
	// unfinished. It may be nil.
	Accept func(*Summary) error

	exact bool // see Replicas
}

// Restore reads a backup into a store that has no destinations, jobs or records, or whose last
// restore did not finish. After an error the store is unchanged, or fails CheckComplete.
func Restore(ctx context.Context, r io.Reader, st store.Store, o RestoreOptions) (*Summary, error) {
	// Mark the store as unfinished before reading, so that an empty input does not leave an empty
	// store on which a broker would start.
	out := &batcher{ctx: ctx, to: st}
	if err := begin(out); err != nil {
		return nil, err
	}
	x, err := newReader(r)
	if err != nil {
		return nil, err
	}
	x.out, x.exact = out, o.exact
	if err := x.readAll(); err != nil {
		return nil, err
	}
	if o.Accept != nil {
		if err := o.Accept(&x.summary); err != nil {
			return nil, err
		}
	}
	if !o.exact {
		if x.meta[journal.MetaNextSequence], err = raisedSequence(metadata(x.meta), o.Now); err != nil {
			return nil, err
		}
	}
	x.meta[metaUnfinished] = nil
	for _, name := range slices.Sorted(maps.Keys(x.meta)) {
		out.add(store.Op{Kind: store.PutMeta, Name: name, Value: x.meta[name]})
	}
	if err := out.flush(); err != nil {
		return nil, err
	}
	return &x.summary, nil
}

// metadata is a journal.MetaReader.
type metadata map[string][]byte

// Meta implements journal.MetaReader.
func (m metadata) Meta(name string) ([]byte, error) { return m[name], nil }

// sequenceEpoch is the time from which nextSequence counts. It must never change.
var sequenceEpoch = time.Date(2025, time.January, 1, 0, 0, 0, 0, time.UTC)

// sequencesPerMilli exceeds the rate at which any broker allocates sequences. At this rate, the
// sequence range of one priority band lasts for 550 years.
const sequencesPerMilli = 4096

// nextSequence returns a broker sequence above all that the broker has used since the backup,
// however old the backup is and however often it was restored. A message that an operator moves or
// copies has the sequence in its id, and a peer would drop a second message with that id as a
// duplicate.
func nextSequence(stored int64, now time.Time) int64 {
	return max(stored, now.Sub(sequenceEpoch).Milliseconds()*sequencesPerMilli)
}

// raisedSequence returns the metadata entry of nextSequence for a store.
func raisedSequence(st journal.MetaReader, now time.Time) ([]byte, error) {
	next, err := journal.ReadNextSequence(st)
	return strconv.AppendInt(nil, nextSequence(next, now), 10), err
}

// begin marks the store as unfinished, and deletes its metadata and the data of an earlier
// unfinished restore. It returns ErrNotEmpty if the store has other data.
func begin(out *batcher) error {
	old, err := out.to.Snapshot()
	if err != nil {
		return err
	}
	defer func() { _ = old.Close() }() // it was only read
	names, err := old.MetaNames()
	if err != nil {
		return err
	}
	headers, err := old.Headers()
	if err != nil {
		return err
	}
	records, err := store.RecordKeys(old)
	if err != nil {
		return err
	}
	totals, err := old.JobTotals()
	if err != nil {
		return err
	}
	if len(headers)+len(records)+len(totals) > 0 && !slices.Contains(names, metaUnfinished) {
		return ErrNotEmpty
	}
	for _, name := range names {
		out.add(store.Op{Kind: store.PutMeta, Name: name})
	}
	out.add(store.Op{Kind: store.PutMeta, Name: metaUnfinished, Value: []byte("1")})
	for _, key := range records {
		out.add(store.Op{Kind: store.DeleteRecord, Name: key})
	}
	for _, total := range totals {
		err := eachJobPage(out.ctx, old, total.Destination, func(page *store.JobPage) error {
			for i := range page.Jobs {
				out.add(store.Op{Kind: store.DeleteJob, Job: &page.Jobs[i]})
			}
			return out.flush()
		})
		if err != nil {
			return err
		}
	}
	return dropDestinations(out, headers)
}

// dropDestinations deletes destinations, and their messages first. A store might otherwise keep the
// messages' expiration entries until they are due, and the next restore reuses the same ids.
func dropDestinations(out *batcher, headers []store.Header) error {
	for _, h := range headers {
		if role := record.RoleOf(&h); role == record.RoleQueue || role == record.RoleSubscription {
			for band := range h.AllBands() {
				if band.Head < band.Reserved {
					out.add(store.Op{Kind: store.DeleteRange, Dest: h.ID, Seq: band.Head, To: band.Reserved})
				}
			}
		}
	}
	if err := out.flush(); err != nil {
		return err
	}
	for _, h := range headers {
		out.add(store.Op{Kind: store.DropDestination, Dest: h.ID})
	}
	return out.flush()
}

// A batch is applied when it has reached one of these limits.
const (
	batchOps   = 8192
	batchBytes = 4 << 20
)

// batcher collects operations and applies them in batches.
type batcher struct {
	ctx   context.Context
	to    store.Store // nil discards them
	batch store.Batch
}

func (b *batcher) add(op store.Op) {
	b.batch.Ops = append(b.batch.Ops, op)
	b.batch.Bytes += int64(len(op.Value))
	switch {
	case op.Message != nil:
		b.batch.Bytes += op.Message.Size()
	case op.Job != nil:
		b.batch.Bytes += op.Job.Bytes()
	}
}

func (b *batcher) flushIfFull() error {
	if len(b.batch.Ops) < batchOps && b.batch.Bytes < batchBytes {
		return nil
	}
	return b.flush()
}

func (b *batcher) flush() error {
	err := context.Cause(b.ctx)
	if err == nil && b.to != nil && len(b.batch.Ops) > 0 {
		err = b.to.Apply([]*store.Batch{&b.batch})
	}
	if message.KindOf(err) == message.Limit {
		err = message.Errorf(message.Limit, "the store has no space for the backup: %w", err)
	}
	clear(b.batch.Ops)
	b.batch = store.Batch{Ops: b.batch.Ops[:0]}
	return err
}
