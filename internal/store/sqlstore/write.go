package sqlstore

import (
	"context"
	"errors"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// takeOver makes this broker the only one that can write. It must have the lease.
func (s *Store) takeOver(ctx context.Context, conn Conn) error {
	now, err := conn.TakeOver(ctx, s.lease.epoch)
	if err == nil && now.Epoch != s.lease.epoch {
		return errReplaced
	}
	s.state.counters = counters{now.Commits, now.LogBytes}
	return err
}

// Apply implements store.Store. It waits while the database is unavailable.
func (s *Store) Apply(batches []*store.Batch) error {
	s.applying.Lock()
	defer s.applying.Unlock()
	if s.ctx.Err() != nil {
		return context.Cause(s.ctx)
	}
	puts := slices.ContainsFunc(batches, (*store.Batch).Puts)
	if puts && s.full() {
		return errFull
	}
	if err := s.loadWindows(s.state.missingWindows(batches)); err != nil {
		return err
	}
	p := newPlan(&s.state)
	for _, b := range batches {
		if err := p.add(b); err != nil {
			return err
		}
	}
	t := p.transaction()
	t.MaySplit = true
	err := s.commit(t, puts)
	if errors.Is(err, ErrTooLarge) {
		err = s.writeInParts(t, puts)
		if err != nil && !errors.Is(err, errFull) {
			s.fail(err)
		}
	}
	if err != nil {
		return err
	}
	s.state.update(p)
	s.usedBytes.Store(s.state.bytes + s.state.logBytes)
	return nil
}

var errFull = message.Errorf(message.Limit, "store: the database has no space left: consume"+
	" messages, or give it more disk space")

// commit runs a transaction exactly once, and updates the counters. If it may be refused, it does
// not wait for disk space.
func (s *Store) commit(t *Transaction, mayRefuse bool) error {
	var after counters
	t.Epoch, t.Commits = s.lease.epoch, s.state.commits
	inDoubt := false // an attempt was sent and has failed, possibly after its commit
	err := s.writing.run(s.ctx, t.work, func(ctx context.Context, conn Conn) (err error) {
		for range 2 { // the second time finds out why it was fenced
			if inDoubt {
				if after, err = s.resolve(ctx, conn); err != nil || after.commits > s.state.commits {
					return err
				}
			}
			inDoubt = true
			after.commits = t.Commits + 1
			after.logBytes, err = conn.Write(ctx, t)
			if !errors.Is(err, ErrFenced) {
				break
			}
		}
		if errors.Is(err, ErrDiskFull) && mayRefuse {
			return errFull
		}
		if errors.Is(err, ErrTooLarge) { // its parts must not run if it has been committed after all
			if after, err = s.resolve(ctx, conn); err == nil && after.commits == s.state.commits {
				return ErrTooLarge
			}
		}
		return err
	})
	switch {
	case errors.Is(err, errFull):
		until := time.Now().Add(fullFor)
		s.fullUntil.Store(&until)
	case errors.Is(err, ErrTooLarge):
	case err != nil:
		s.fail(err)
	default:
		s.state.counters = after
		s.committed.Store(after.commits)
	}
	return err
}

// resolve returns the counters after an attempt with an unknown outcome.
//
// It writes the row instead of only reading it, for two reasons. It then waits until the attempt
// has ended. And an attempt may be visible although a synchronous replica does not have it yet,
// whereas a later commit waits for the replica to have both.
func (s *Store) resolve(ctx context.Context, conn Conn) (now counters, err error) {
	row, err := conn.Touch(ctx, s.lease.epoch)
	now = counters{row.Commits, row.LogBytes}
	switch {
	case err != nil:
		return now, err
	case now.commits < s.state.commits:
		return now, lostWritesError(s.state.commits - now.commits)
	case row.Epoch != s.lease.epoch:
		return now, errReplaced
	}
	return now, nil
}

// loadWindows reads producer windows into the state. One that cannot be decoded starts anew.
func (s *Store) loadWindows(keys []windowKey) error {
	if len(keys) == 0 {
		return nil
	}
	dests, hashes := make([]int64, len(keys)), make([][]byte, len(keys))
	for i, key := range keys {
		dests[i], hashes[i] = int64(key.dest), hash(producerName(key.producer))
	}
	var values [][]byte
	err := s.writing.run(s.ctx, time.Duration(len(keys))*timePerRow,
		func(ctx context.Context, conn Conn) (err error) {
			last := s.lastCommit()
			values, err = conn.Values(ctx, last, WindowEntry, dests, hashes)
			return s.explainStale(ctx, conn, last, err)
		})
	if _, lost := errors.AsType[lostWritesError](err); lost {
		s.fail(err)
	}
	if err != nil {
		return err
	}
	for i, value := range values {
		s.state.windows[keys[i]], _ = message.ParseSequenceWindow(value)
	}
	return nil
}
