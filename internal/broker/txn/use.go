package txn

import "time"

// Use is what one connection has of the limits of transactions.
type Use struct {
	Open     int // see MaxPerConnection
	Local    int // see Limits.Local
	Branches int // see MaxBranches
	// MostSends counts the sends of its largest open transaction, and Idle is the time since the last
	// of them. Both are 0 without maxUncommittedCount.
	MostSends int
	Idle      time.Duration
}

// Use returns the connection's present use.
func (s *Set) Use() Use {
	u := Use{Open: len(s.open), Local: s.local, Branches: len(s.branches)}
	if s.m.cfg.MaxUncommitted == 0 {
		return u
	}
	for _, tx := range s.open {
		if n := tx.uncommittedCount(); n > u.MostSends && !tx.committing {
			u.MostSends = n
			u.Idle = s.m.rt.Mono() - tx.lastSend
		}
	}
	return u
}

// MaxUncommitted returns maxUncommittedCount, or 0 for no limit.
func (m *Manager) MaxUncommitted() int { return m.cfg.MaxUncommitted }

// uncommittedCount returns the sends that count against maxUncommittedCount.
func (tx *Tx) uncommittedCount() int {
	return len(tx.sends) + len(tx.waiting) + int(tx.spill.len())
}
