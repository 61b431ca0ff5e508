package sqlstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// reader has the reads of a store and of a snapshot.
type reader struct {
	snapshot bool
	query    func(work time.Duration, f attempt) error
	// lastCommit returns the number of the latest commit, which a read must see.
	lastCommit func() int64
}

// pageTime is what a slow database may need for a page.
const pageTime = 5 * time.Second

// read repeats a read until it has seen the last commit. A load balancer may send it to a standby,
// where messages that are missing would be taken for lost.
func read[T any](r *reader, f func(ctx context.Context, conn Conn, last int64) ([]T, error),
) (all []T, err error) {
	err = r.query(pageTime, func(ctx context.Context, conn Conn) error {
		last := r.lastCommit()
		all, err = f(ctx, conn, last)
		return r.explainStale(ctx, conn, last, err)
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// explainStale returns a read's error, or a lostWritesError if even the primary lacks a commit.
func (r *reader) explainStale(ctx context.Context, conn Conn, last int64, err error) error {
	if !errors.Is(err, ErrStale) || r.snapshot {
		return err
	}
	commits, err := conn.PrimaryCommits(ctx)
	if err == nil && commits < last {
		return lostWritesError(last - commits)
	}
	return ErrStale
}

// entries returns the entries of some kinds, ordered by destination, kind and name.
func (r *reader) entries(kinds ...Kind) ([]Entry, error) {
	all, err := read(r, func(ctx context.Context, conn Conn, last int64) ([]Entry, error) {
		return conn.Entries(ctx, last, kinds)
	})
	slices.SortFunc(all, compareEntries)
	return all, err
}

func compareEntries(a, b Entry) int {
	return cmp.Or(cmp.Compare(a.Dest, b.Dest), cmp.Compare(a.Kind, b.Kind),
		bytes.Compare(a.Name, b.Name))
}

// Headers implements store.Store.
func (r *reader) Headers() (headers []store.Header, err error) {
	all, err := r.entries(HeaderEntry, DefinitionEntry)
	for i, e := range all {
		if e.Kind != HeaderEntry {
			continue
		}
		h, err := record.DecodeHeader(store.DestID(e.Dest), e.Value)
		if err == nil && h.Subscription != nil {
			var rec []byte
			if i+1 < len(all) && all[i+1].Dest == e.Dest {
				rec = all[i+1].Value
			}
			var d record.Definition
			d, err = record.DecodeDefinition(rec)
			h.Destination, *h.Subscription = d.Destination, d.Subscription
		}
		if err != nil {
			return nil, corrupt(fmt.Sprintf("destination %d", e.Dest), err)
		}
		headers = append(headers, h)
	}
	return headers, err
}

// Meta implements store.Store.
func (r *reader) Meta(name string) ([]byte, error) {
	values, err := read(r, func(ctx context.Context, conn Conn, last int64) ([][]byte, error) {
		return conn.Values(ctx, last, MetaEntry, []int64{0}, [][]byte{hash(name)})
	})
	if len(values) == 0 {
		return nil, err
	}
	return values[0], nil
}

// MetaNames implements store.Snapshot.
func (r *reader) MetaNames() (names []string, err error) {
	all, err := r.entries(MetaEntry)
	for _, e := range all {
		names = append(names, string(e.Name))
	}
	return names, err
}

// Page implements store.Store.
func (r *reader) Page(q store.PageRequest) ([]store.Stored, error) {
	count, bytes := cmp.Or(int64(q.Count), math.MaxInt64), cmp.Or(q.Bytes, math.MaxInt64)
	// No more messages than this can fit. The second extra one allows for an unreadable message.
	count = min(count, bytes/emptySize+2)
	query := PageQuery{int64(q.Dest), bigint(q.From), bigint(q.To), count, bytes}
	page, err := read(r, func(ctx context.Context, conn Conn, last int64,
	) (page []store.Stored, err error) {
		err = conn.Page(ctx, last, query,
			func(row MessageRow) { page = append(page, row.decode(q.Dest)) })
		return page, err
	})
	for i, st := range page {
		if st.Message != nil {
			if bytes -= st.Message.Size(); bytes <= 0 {
				return page[:i+1], nil
			}
		}
	}
	return page, err
}

// decode returns a message that shares no memory with the row.
func (row MessageRow) decode(dest store.DestID) store.Stored {
	damaged := store.Stored{Seq: store.Seq(row.Seq), Expiration: row.Expiration}
	if row.Record == nil {
		damaged.Damage = message.Errorf(message.Corrupt, "store: reference %d of destination %d points"+
			" to a message that destination %d does not have", row.Seq, dest, row.Log)
		return damaged
	}
	m, err := record.DecodeMessage(row.Record,
		func(uint64) ([]byte, error) { return nil, record.ErrMalformed })
	if err != nil {
		damaged.Damage = corrupt(fmt.Sprintf("message %d of destination %d", row.Seq, dest), err)
		return damaged
	}
	return store.Stored{Seq: store.Seq(row.Seq), Redelivery: row.Redelivery, Message: m}
}

// Expired implements store.Store.
func (r *reader) Expired(after *store.ExpiredRef, before int64, limit int,
) ([]store.ExpiredRef, error) {
	from := store.ExpiredRef{Expiration: math.MinInt64}
	if after != nil {
		from = store.ExpiredRef{Expiration: after.Expiration, Dest: min(after.Dest, math.MaxInt64),
			Seq: min(after.Seq, math.MaxInt64)}
	}
	return read(r, func(ctx context.Context, conn Conn, last int64) ([]store.ExpiredRef, error) {
		return conn.Expired(ctx, last, from, before, max(limit, 0))
	})
}

// JobTotals implements store.Store.
func (r *reader) JobTotals() (totals []store.JobTotal, err error) {
	all, err := r.entries(JobTotalEntry)
	for _, e := range all {
		t, err := record.DecodeJobTotal(e.Value)
		if err != nil {
			return nil, corrupt("a total of scheduled messages", err)
		}
		totals = append(totals, t)
	}
	slices.SortFunc(totals, func(a, b store.JobTotal) int {
		return a.Destination.Compare(b.Destination)
	})
	return totals, err
}

// Jobs implements store.Store.
func (r *reader) Jobs(q store.JobRequest) (page store.JobPage, err error) {
	rows, err := read(r, func(ctx context.Context, conn Conn, last int64) ([]JobRow, error) {
		if q.ID != 0 {
			return conn.Job(ctx, last, int64(q.ID))
		}
		size := cmp.Or(q.Bytes, math.MaxInt64)
		fit := size/(&store.Job{Message: &message.Message{}}).Bytes() + 1
		return conn.Jobs(ctx, last, JobQuery{Destination: hash(destinationName(q.Destination)),
			Due: q.From.Due, ID: bigint(q.From.ID), Count: min(cmp.Or(int64(q.Count), fit), fit) + 1,
			Until: q.Until, Bytes: size})
	})
	for _, row := range rows {
		if row.Record == nil {
			page.Next = store.JobKey{Due: row.Due, ID: store.JobID(row.ID)}
			break
		}
		if j, err := record.DecodeJob(store.JobID(row.ID), row.Record); err != nil {
			page.Damaged = append(page.Damaged, corrupt(fmt.Sprintf("scheduled message %d", row.ID), err))
		} else {
			page.Jobs = append(page.Jobs, j)
		}
	}
	return page, err
}
