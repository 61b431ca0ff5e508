package disk

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/internal/store/record"
)

// A job has a record under its id and an empty key in its destination's time index. Each
// destination with jobs has a total, so that Open need not count them.

// jobTotal is the total of a destination as Apply keeps it.
type jobTotal struct {
	store.JobTotal
	name    keys.JobName
	changed bool // in jobWrites.changed
}

// jobWrites is the applier's state for jobs. An Apply that fails after changing it has stopped the
// store.
type jobWrites struct {
	totals  map[message.Destination]*jobTotal
	changed []*jobTotal // by the current Apply
}

// loadJobTotals is part of Open.
func (s *Store) loadJobTotals() error {
	totals, err := s.JobTotals()
	if message.KindOf(err) == message.Corrupt {
		return message.Errorf(message.Corrupt, "%w; the list of scheduled messages cannot be read: run"+
			" hopwire repair FILE to rebuild it", err)
	}
	s.apply.jobs.totals = map[message.Destination]*jobTotal{}
	for _, t := range totals {
		s.apply.jobs.totals[t.Destination] = &jobTotal{JobTotal: t, name: keys.JobNameOf(t.Destination)}
		s.compactor.live.Add(t.Bytes)
	}
	return err
}

// countJob updates the total of a job's destination, and returns that.
func (a *applier) countJob(j *store.Job, sign int64) *jobTotal {
	to := j.Message.Destination
	t := a.jobs.totals[to]
	if t == nil {
		t = &jobTotal{Destination: to, name: keys.JobNameOf(to)}
		a.jobs.totals[to] = t
	}
	if !t.changed {
		t.changed = true
		a.jobs.changed = append(a.jobs.changed, t)
	}
	t.Add(j, sign)
	a.s.compactor.live.Add(sign * j.Bytes())
	return t
}

func (a *applier) putJob(j *store.Job) {
	a.requireFormat(formatJobs)
	a.key = keys.JobTime(a.key[:0], a.countJob(j, 1).name, j.JobKey)
	a.set(a.key, nil)

	a.key = keys.Job(a.key[:0], j.ID)
	a.value, a.head = record.AppendJob(a.value[:0], a.head, j)
	a.s.splitter.add(keyPrefix{kind: keys.KindJob}, a.setWithBody(j.Message))
}

func (a *applier) deleteJob(j *store.Job) {
	a.key = keys.JobTime(a.key[:0], a.countJob(j, -1).name, j.JobKey)
	a.delete(a.key)
	a.key = keys.Job(a.key[:0], j.ID)
	a.delete(a.key)
	a.removed += j.Bytes()
}

// writeJobTotals writes the totals that the current Apply has changed.
func (a *applier) writeJobTotals() {
	for _, t := range a.jobs.changed {
		t.changed = false
		a.key = keys.JobTotal(a.key[:0], t.name)
		if t.Count <= 0 {
			a.delete(a.key)
			delete(a.jobs.totals, t.Destination)
			continue
		}
		a.value = record.AppendJobTotal(a.value[:0], &t.JobTotal)
		a.set(a.key, a.value)
	}
	a.jobs.changed = nil
}

// JobTotals implements store.Store.
func (s *Store) JobTotals() ([]store.JobTotal, error) {
	return whileOpen(s, func() ([]store.JobTotal, error) {
		return s.readJobTotals(s.db, s.currentFormat())
	})
}

func (s *Store) readJobTotals(from pebble.Reader, format int) (out []store.JobTotal, err error) {
	// A store without jobs must not fail here because of damage to the neighbouring keys.
	if format < formatJobs {
		return nil, nil
	}
	out, err = readKind(s, from, keys.KindJobTotal, func(_, value []byte) (store.JobTotal, error) {
		t, err := record.DecodeJobTotal(value)
		if err != nil {
			err = s.corrupt("a destination's scheduled messages", err)
		}
		return t, err
	})
	slices.SortFunc(out, func(a, b store.JobTotal) int { return a.Destination.Compare(b.Destination) })
	return out, err
}

// Jobs implements store.Store.
func (s *Store) Jobs(r store.JobRequest) (store.JobPage, error) {
	return fromSnapshot(s, func(snap *pebble.Snapshot) (store.JobPage, error) {
		return s.readJobPage(snap, r)
	})
}

func (s *Store) readJobPage(snap *pebble.Snapshot, r store.JobRequest) (page store.JobPage,
	err error) {
	if r.ID != 0 {
		_, err := s.readJob(snap, r.ID, &page)
		if errors.Is(err, pebble.ErrNotFound) {
			err = nil
		}
		return page, err
	}
	name := keys.JobNameOf(r.Destination)
	it, err := snap.NewIter(&pebble.IterOptions{LowerBound: keys.JobTime(nil, name, r.From),
		UpperBound: keys.PastJobTimes(name)})
	if err != nil {
		return page, s.readError(err)
	}
	err = s.readJobs(snap, it, &r, &page)
	if closeErr := it.Close(); err == nil && closeErr != nil {
		err = s.readError(closeErr)
	}
	return page, err
}

// readJobs fills a page with the jobs that an iterator over the time index finds.
func (s *Store) readJobs(snap *pebble.Snapshot, it *pebble.Iterator, r *store.JobRequest,
	page *store.JobPage) error {
	var bytes int64
	for ok := it.First(); ok; ok = it.Next() {
		k, parsed := keys.ParseJobTime(it.Key())
		if !parsed {
			return s.corruptKey(it.Key())
		}
		if r.Ends(len(page.Jobs)+len(page.Damaged), bytes, k) {
			page.Next = k
			break
		}
		size, err := s.readJob(snap, k.ID, page)
		if errors.Is(err, pebble.ErrNotFound) {
			page.Damaged = append(page.Damaged, s.corrupt(fmt.Sprintf("job %d", k.ID), err))
		} else if err != nil {
			return err
		}
		bytes += size
	}
	return nil
}

// readJob adds a job or its damage to a page. It returns pebble.ErrNotFound if there is no record.
func (s *Store) readJob(snap *pebble.Snapshot, id store.JobID,
	page *store.JobPage) (bytes int64, err error) {
	rec, done, err := snap.Get(keys.Job(nil, id))
	switch {
	case errors.Is(err, pebble.ErrNotFound):
		return 0, err
	case pebble.IsCorruptionError(err):
		page.Damaged = append(page.Damaged, s.readError(err))
		return 0, nil
	case err != nil:
		return 0, s.readError(err)
	}
	defer done.Close()
	j, damage := record.DecodeJob(id, rec)
	if damage != nil {
		page.Damaged = append(page.Damaged, s.corrupt(fmt.Sprintf("job %d", id), damage))
		return 0, nil
	}
	page.Jobs = append(page.Jobs, j)
	return j.Bytes(), nil
}

// JobTotals implements store.Store. A temp store is given no jobs.
func (p *TempStore) JobTotals() ([]store.JobTotal, error) {
	_, err := p.opened()
	return nil, err
}

// Jobs implements store.Store.
func (p *TempStore) Jobs(store.JobRequest) (store.JobPage, error) {
	_, err := p.opened()
	return store.JobPage{}, err
}
