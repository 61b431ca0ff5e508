package disk

import (
	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
)

// snapshot is a store.Snapshot. It reads only pebble's snapshot: the state in the Store's memory,
// such as the heads of destinations, moves on.
type snapshot struct {
	s      *Store
	snap   *pebble.Snapshot
	format int
}

// Snapshot implements store.Store. Closing the store closes its snapshots.
func (s *Store) Snapshot() (store.Snapshot, error) {
	if err := s.acquireDB(); err != nil {
		return nil, err
	}
	defer s.releaseDB()
	s.applyMu.Lock()
	defer s.applyMu.Unlock()
	if s.hasFailed() { // its last batch may be visible without being durable
		return nil, s.failure
	}
	v := &snapshot{s: s, snap: s.db.NewSnapshot(), format: s.format}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.snapshots[v] = true
	return v, nil
}

// closeSnapshots closes the snapshots that are still open, which pebble requires before it closes.
func (s *Store) closeSnapshots() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for v := range s.snapshots {
		v.snap.Close()
	}
	clear(s.snapshots)
}

// Close implements store.Snapshot.
func (v *snapshot) Close() error {
	v.s.mu.Lock()
	defer v.s.mu.Unlock()
	if !v.s.snapshots[v] {
		return nil
	}
	delete(v.s.snapshots, v)
	return v.snap.Close()
}

// readSnapshot calls read, unless the snapshot or its store is closed.
func readSnapshot[T any](v *snapshot, read func() (T, error)) (none T, err error) {
	if err := v.s.acquireDB(); err != nil {
		return none, err
	}
	defer v.s.releaseDB()
	v.s.mu.RLock()
	open := v.s.snapshots[v]
	v.s.mu.RUnlock()
	if !open {
		return none, message.Errorf(message.Unavailable, "store %s: the snapshot is closed",
			v.s.opts.Dir)
	}
	return read()
}

// Headers implements store.Snapshot.
func (v *snapshot) Headers() ([]store.Header, error) {
	return readSnapshot(v, func() ([]store.Header, error) { return v.s.readHeaders(v.snap) })
}

// MetaNames implements store.Snapshot.
func (v *snapshot) MetaNames() ([]string, error) {
	return readSnapshot(v, func() ([]string, error) {
		return readKind(v.s, v.snap, keys.KindMeta, func(key, _ []byte) (string, error) {
			return string(key[1:]), nil
		})
	})
}

// Meta implements store.Snapshot.
func (v *snapshot) Meta(name string) ([]byte, error) {
	return readSnapshot(v, func() ([]byte, error) { return v.s.get(v.snap, keys.Meta(name)) })
}

// EachRecord implements store.Snapshot.
func (v *snapshot) EachRecord(f func(store.Record) error) error {
	_, err := readSnapshot(v, func() (struct{}, error) {
		return struct{}{}, v.s.scanRecords(v.snap, v.format, f)
	})
	return err
}

// Page implements store.Snapshot.
func (v *snapshot) Page(r store.PageRequest) ([]store.Stored, error) {
	return readSnapshot(v, func() ([]store.Stored, error) {
		p := &pager{s: v.s, snap: v.snap, r: r, old: true}
		if exists, err := p.startAtHead(); err != nil || !exists || p.r.From >= p.r.To {
			return nil, err
		}
		return p.page(true)
	})
}

// Dedup implements store.Snapshot.
func (v *snapshot) Dedup(id store.DestID) (store.DedupState, error) {
	return readSnapshot(v, func() (store.DedupState, error) { return v.s.readDedupState(v.snap, id) })
}

// JobTotals implements store.Snapshot.
func (v *snapshot) JobTotals() ([]store.JobTotal, error) {
	return readSnapshot(v, func() ([]store.JobTotal, error) {
		return v.s.readJobTotals(v.snap, v.format)
	})
}

// Jobs implements store.Snapshot.
func (v *snapshot) Jobs(r store.JobRequest) (store.JobPage, error) {
	return readSnapshot(v, func() (store.JobPage, error) { return v.s.readJobPage(v.snap, r) })
}

// Snapshot implements store.Store. The content of a temp store is not meant to outlive it.
func (p *TempStore) Snapshot() (store.Snapshot, error) {
	return nil, message.Errorf(message.IllegalState, "a temp store has no snapshots")
}
