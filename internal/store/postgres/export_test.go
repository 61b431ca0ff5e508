package postgres

import "time"

// SetFull acts as if the database had just run out of space, or had some again.
func (s *Store) SetFull(full bool) {
	until := time.Now()
	if full {
		until = until.Add(time.Hour)
	}
	s.fullUntil.Store(&until)
}
