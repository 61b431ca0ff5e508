package replicated

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/record"
	"hopwire/internal/store/replicated/member"
)

// Store is the store of a group's master. It is a store.Store and a store.Leased.
type Store struct {
	n       *node
	encoder record.BatchEncoder // only Apply uses it
	closing sync.Once
}

var errClosed = message.Errorf(message.Unavailable, "the replicated store is closed")

// Apply implements store.Store. It returns when a majority has synced the batches. After an error
// that wraps store.ErrLeaseLost, they may or may not exist on the next master.
func (s *Store) Apply(batches []*store.Batch) error {
	n := s.n
	n.writeMu.Lock()
	defer n.writeMu.Unlock()
	if n.written.Index == failed {
		return message.Errorf(message.Unavailable, "store %s: %w", n.opts.Disk.Dir, store.ErrLeaseLost)
	}
	var state member.State
	// The disk store checks the batches first. An invalid one, once committed, would stop every
	// member at every start.
	err := n.data.Load().ApplyAgreed(batches, func() (_ *store.Batch, err error) {
		if state, err = s.replicate(batches); err != nil {
			n.written.Index = failed
		}
		return state.Batch(n.written), err
	})
	switch {
	case err == nil:
		n.written = state
	case state.Group != nil: // committed, but not written
		n.written.Index = failed
	}
	if isFailedRead(err) { // the disk store keeps running, but the broker stops after a failed write
		n.fail(err)
	}
	return s.check(err)
}

// replicate waits until the batches are committed.
func (s *Store) replicate(batches []*store.Batch) (state member.State, err error) {
	payload, done := s.encoder.Encode(batches), make(chan struct{})
	if !s.n.loop.Do(func() {
		s.n.member.Propose(payload, func(committed member.State, failure error) {
			state, err = committed, failure
			close(done)
		})
	}) {
		return state, errClosed
	}
	<-done
	return state, err
}

// check makes the master give up if an error is damage, which the broker must not act on.
func (s *Store) check(err error) error {
	if message.KindOf(err) != message.Corrupt {
		return err
	}
	s.n.lease.Store(&member.Lease{})
	s.n.loop.Call(context.Background(), func() { s.n.member.Damage(err) })
	return message.Errorf(message.Unavailable, "%w: %s", store.ErrLeaseLost, err.Error())
}

// read returns the result of a read, unless it failed or damage finds any in it.
func read[T any](s *Store, result T, err error, damage func(T) error) (none T, _ error) {
	if err == nil && damage != nil {
		err = damage(result)
	}
	if err != nil {
		s.n.reads.noteError(err)
		return none, s.check(err)
	}
	return result, nil
}

// firstDamage returns the first error that damage finds in the elements of a list.
func firstDamage[T any](list []T, damage func(*T) error) error {
	for i := range list {
		// All members have the same dangling references, and the broker may delete them.
		if err := damage(&list[i]); err != nil && !errors.Is(err, store.ErrDangling) {
			return err
		}
	}
	return nil
}

// Headers implements store.Store.
func (s *Store) Headers() ([]store.Header, error) {
	headers, err := s.n.data.Load().Headers()
	return read(s, headers, err, nil)
}

// Meta implements store.Store.
func (s *Store) Meta(name string) ([]byte, error) {
	value, err := s.n.data.Load().Meta(name)
	return read(s, value, err, nil)
}

// EachRecord implements store.Store.
func (s *Store) EachRecord(f func(store.Record) error) error {
	var ofCaller error // says nothing about this member's disk
	err := s.n.data.Load().EachRecord(func(r store.Record) error {
		if r.Damage != nil {
			return r.Damage
		}
		ofCaller = f(r)
		return ofCaller
	})
	if ofCaller != nil {
		return ofCaller
	}
	_, err = read(s, struct{}{}, err, nil)
	return err
}

// Records implements store.Store.
func (s *Store) Records(keys []string) ([]store.Record, error) {
	s.n.reads.begin()
	records, err := s.n.data.Load().Records(keys)
	s.n.reads.end()
	return read(s, records, err, func(list []store.Record) error {
		return firstDamage(list, func(r *store.Record) error { return r.Damage })
	})
}

// Page implements store.Store.
func (s *Store) Page(r store.PageRequest) ([]store.Stored, error) {
	s.n.reads.begin()
	page, err := s.n.data.Load().Page(r)
	s.n.reads.end()
	return read(s, page, err, func(list []store.Stored) error {
		return firstDamage(list, func(st *store.Stored) error { return st.Damage })
	})
}

// Dedup implements store.Store.
func (s *Store) Dedup(dest store.DestID) (store.DedupState, error) {
	state, err := s.n.data.Load().Dedup(dest)
	return read(s, state, err, func(d store.DedupState) error {
		return cmp.Or(d.Damage,
			firstDamage(d.Producers, func(w *store.ProducerWindow) error { return w.Damage }))
	})
}

// Expired implements store.Store.
func (s *Store) Expired(after *store.ExpiredRef, before int64, limit int) ([]store.ExpiredRef,
	error) {
	refs, err := s.n.data.Load().Expired(after, before, limit)
	return read(s, refs, err, nil)
}

// JobTotals implements store.Store.
func (s *Store) JobTotals() ([]store.JobTotal, error) {
	totals, err := s.n.data.Load().JobTotals()
	return read(s, totals, err, nil)
}

// Jobs implements store.Store.
func (s *Store) Jobs(r store.JobRequest) (store.JobPage, error) {
	page, err := s.n.data.Load().Jobs(r)
	return read(s, page, err, func(p store.JobPage) error { return cmp.Or(p.Damaged...) })
}

// Snapshot implements store.Store.
func (s *Store) Snapshot() (store.Snapshot, error) { return contentOf(s.n.data.Load()) }

// content is a snapshot without the member's state, so that a backup fits any store.
type content struct{ store.Snapshot }

func contentOf(data *disk.Store) (store.Snapshot, error) {
	snapshot, err := data.Snapshot()
	if err != nil {
		return nil, err
	}
	return content{snapshot}, nil
}

// MetaNames implements store.Snapshot.
func (c content) MetaNames() ([]string, error) {
	names, err := c.Snapshot.MetaNames()
	return slices.DeleteFunc(names, member.IsStateMeta), err
}

// Space implements store.Store. The store is also full if no majority has room.
func (s *Store) Space() store.Space {
	space, status := s.n.Space(), s.Status()
	space.Full = space.Full || status.NoRoom
	space.Unavailable = status.Problem.Text
	return space
}

// Leased implements store.Leased.
func (s *Store) Leased(now time.Time) bool {
	until := s.n.lease.Load()
	return now.Sub(s.n.epoch) < until.Mono && now.UnixMilli() < until.Wall
}

// Status returns the master's view of the group. Any goroutine may call it.
func (s *Store) Status() *member.Status { return s.n.status.Load() }

// Change changes the members, and waits until that is committed. If ctx ends first, it may still
// be.
func (s *Store) Change(ctx context.Context, kind member.ChangeKind, address string) error {
	done := make(chan error, 1)
	if !s.n.loop.Post(func() { s.n.member.Change(kind, address, func(err error) { done <- err }) }) {
		return errClosed
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Prefer chooses the member to which Close hands over, as member.Member.Prefer does.
func (s *Store) Prefer(address, except string) (successor string, err error) {
	prefer := func() { successor, err = s.n.member.Prefer(address, except) }
	if !s.n.loop.Call(context.Background(), prefer) {
		return "", errClosed
	}
	return successor, err
}

// HandOver delivers the master's decision to give up its role. The broker should then stop cleanly
// and Close the store, which works until then.
func (s *Store) HandOver() <-chan member.HandOver { return s.n.handOver }

// Close implements store.Store. It hands the master's role to another member first.
func (s *Store) Close() (err error) {
	s.closing.Do(func() { err = s.n.close() })
	return err
}
