package mem

import (
	"maps"
	"slices"

	"hopwire/internal/store"
)

// snapshot is a copy of a store that nothing is applied to.
type snapshot struct{ *Store }

// Snapshot implements store.Store. It copies the lists of messages, but not the messages.
func (s *Store) Snapshot() (store.Snapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkOpen(); err != nil {
		return nil, err
	}
	return snapshot{&Store{now: s.now.clone(), damage: maps.Clone(s.damage)}}, nil
}

// MetaNames implements store.Snapshot.
func (v snapshot) MetaNames() ([]string, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Sorted(maps.Keys(v.now.meta)), v.checkOpen()
}
