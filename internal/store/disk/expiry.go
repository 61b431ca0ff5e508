package disk

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
)

// Expired implements store.Store. It starts at the first expiration that the last scan found, to
// avoid the tombstones before it.
func (s *Store) Expired(after *store.ExpiredRef, before int64,
	limit int) ([]store.ExpiredRef, error) {
	if err := s.acquireDB(); err != nil {
		return nil, err
	}
	defer s.releaseDB()
	if limit <= 0 {
		return nil, nil
	}
	s.expiredMu.Lock()
	defer s.expiredMu.Unlock()
	if after != nil {
		from := append(keys.Expiry(nil, *after), 0)
		out, _, err := s.expired(from, before, limit)
		return out, err
	}
	s.mu.Lock()
	low := s.expLow
	s.putLow = maxTime
	s.mu.Unlock()
	if low >= before {
		return nil, nil
	}
	out, first, err := s.expired(keys.Expiry(nil, store.ExpiredRef{Expiration: low}), before, limit)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	s.expLow = min(first, s.putLow)
	s.mu.Unlock()
	return out, nil
}

// expired scans the expiry keys from the key from on. first is the earliest time that it saw, or
// before if it saw none.
func (s *Store) expired(from []byte, before int64, limit int) (out []store.ExpiredRef,
	first int64, err error) {
	first = before
	to := keys.Expiry(nil, store.ExpiredRef{Expiration: before})
	if bytes.Compare(from, to) >= 0 {
		return nil, first, nil
	}
	for {
		it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
		if err != nil {
			return nil, first, s.readError(err)
		}
		at := keys.ExpiryTime(from)
		for ok := it.First(); ok && len(out) < limit; ok = it.Next() {
			r, parsed := keys.ParseExpiry(it.Key())
			if !parsed {
				_ = it.Close()
				return nil, first, s.corruptKey(it.Key())
			}
			at, first = r.Expiration, min(first, r.Expiration)
			if s.hasDest(r) {
				out = append(out, r)
			}
		}
		err = it.Close()
		switch {
		case err == nil:
			return out, first, nil
		case !pebble.IsCorruptionError(err):
			return nil, first, s.readError(err)
		}
		first = min(first, at) // so that the next scan retries the damaged range
		if at, err = s.expirationAfterDamage(at, before); err != nil || at == before {
			return out, first, err
		}
		from = keys.Expiry(nil, store.ExpiredRef{Expiration: at})
	}
}

// expirationAfterDamage returns the first readable time after the damage at time at.
func (s *Store) expirationAfterDamage(at, before int64) (int64, error) {
	turn := func(t int64) uint64 { return uint64(t) ^ 1<<63 } // preserves the order
	to, err := firstReadable(turn(at), turn(before), func(t uint64) (bool, error) {
		it, err := s.db.NewIter(&pebble.IterOptions{
			LowerBound: keys.Expiry(nil, store.ExpiredRef{Expiration: int64(t ^ 1<<63)}),
			UpperBound: keys.Expiry(nil, store.ExpiredRef{Expiration: before})})
		if err != nil {
			return false, s.readError(err)
		}
		return s.readable(it)
	})
	return int64(to ^ 1<<63), err
}

// findExpirations fills in the expirations of a page's undecodable messages. It scans the expiry
// keys of all destinations, which is acceptable because damage is rare.
func (p *pager) findExpirations(page []store.Stored) error {
	p.s.mu.RLock()
	low := p.s.expLow
	p.s.mu.RUnlock()
	if p.old {
		low = minTime
	}
	return p.s.eachExpiration(p.snap, low, func(r store.ExpiredRef) {
		if r.Dest != p.r.Dest {
			return
		}
		i, found := slices.BinarySearchFunc(page, r.Seq, func(st store.Stored, seq store.Seq) int {
			return cmp.Compare(st.Seq, seq)
		})
		if found && page[i].Damage != nil {
			page[i].Expiration = r.Expiration
		}
	})
}

// maxOrphans bounds how many orphaned expiry keys one Apply has to delete.
const maxOrphans = 10_000

// hasDest reports whether the destination of an expiry key exists. If it was dropped, the key is
// queued for deletion by the next Apply.
func (s *Store) hasDest(r store.ExpiredRef) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dests[r.Dest] != nil {
		return true
	}
	if len(s.orphans) < maxOrphans {
		s.orphans[r] = true
	}
	return false
}

// deleteRangeExpirations removes the expiry keys of the messages in a.ranges. Expiry keys are
// ordered by time, so this scans the readable ones of all destinations, once for all ranges.
func (a *applier) deleteRangeExpirations() error {
	if len(a.ranges) == 0 {
		return nil
	}
	var gone []store.ExpiredRef
	a.eachPutExpiration(func(r store.ExpiredRef, at uint32) {
		if slices.ContainsFunc(a.ranges, func(c deletedRange) bool { return at < c.before && c.has(r) }) {
			gone = append(gone, r)
		}
	})
	joined := mergeRanges(a.ranges)
	err := a.s.eachExpiration(a.s.db, minTime, func(r store.ExpiredRef) {
		behind, _ := slices.BinarySearchFunc(joined, r, func(c deletedRange, r store.ExpiredRef) int {
			if c.dest < r.Dest || c.dest == r.Dest && c.from <= r.Seq {
				return -1
			}
			return 1
		})
		if behind > 0 && joined[behind-1].has(r) {
			gone = append(gone, r)
		}
	})
	if err != nil {
		return err
	}
	for _, r := range gone {
		a.key = keys.Expiry(a.key[:0], r)
		a.delete(a.key)
	}
	return nil
}

// mergeRanges returns the same ranges sorted, with overlapping ones joined.
func mergeRanges(ranges []deletedRange) (out []deletedRange) {
	ranges = slices.Clone(ranges)
	slices.SortFunc(ranges, func(a, b deletedRange) int {
		return cmp.Or(cmp.Compare(a.dest, b.dest), cmp.Compare(a.from, b.from))
	})
	for _, c := range ranges {
		if n := len(out) - 1; n >= 0 && out[n].dest == c.dest && c.from <= out[n].to {
			out[n].to = max(out[n].to, c.to)
			continue
		}
		out = append(out, c)
	}
	return out
}

// eachPutExpiration calls f with each expiry key that this Apply put, and its position in the
// pebble batch.
func (a *applier) eachPutExpiration(f func(r store.ExpiredRef, at uint32)) {
	r := a.b.Reader()
	for at := uint32(0); ; at++ {
		kind, key, _, ok, err := r.Next()
		if !ok || err != nil { // err is always nil: this goroutine built the batch
			return
		}
		if kind == pebble.InternalKeyKindSet && len(key) > 0 && key[0] == keys.KindExpiry {
			if e, parsed := keys.ParseExpiry(key); parsed {
				f(e, at)
			}
		}
	}
}

// eachExpiration calls f with the expiry keys of all destinations from time low on. It stops at
// damage, without an error.
func (s *Store) eachExpiration(from pebble.Reader, low int64, f func(store.ExpiredRef)) error {
	it, err := from.NewIter(&pebble.IterOptions{
		LowerBound: keys.Expiry(nil, store.ExpiredRef{Expiration: low}),
		UpperBound: []byte{keys.KindExpiry + 1}})
	if err != nil {
		return s.readError(err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		if r, parsed := keys.ParseExpiry(it.Key()); parsed {
			f(r)
		}
	}
	if err := it.Close(); err != nil && !pebble.IsCorruptionError(err) {
		return s.readError(err)
	}
	return nil
}

// sweepOrphans deletes the expiry keys of dropped destinations.
func (a *applier) sweepOrphans() {
	a.s.mu.RLock()
	for r := range a.s.orphans {
		a.sweptOrphans = append(a.sweptOrphans, r)
	}
	a.s.mu.RUnlock()
	for _, r := range a.sweptOrphans {
		a.key = keys.Expiry(a.key[:0], r)
		a.delete(a.key)
	}
}
