package disk

import (
	"cmp"
	"math"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
)

// A table block with a wrong checksum fails every iterator that reaches it, but an iterator that
// starts after the block works. The error does not say where that is, so the reader probes at
// doubling distances and then bisects. A readable block between two damaged ones is found if it
// spans at least as many sequences as the first damaged one.

// skipDamage turns st into the unreadable range that starts at st.Seq, and restarts the message
// iterator after that range.
func (p *pager) skipDamage(st *store.Stored) error {
	st.Damage = p.s.readError(p.msgs.Error())
	_ = p.msgs.Close() // its error is in st.Damage
	p.msgs = nil
	to, err := firstReadable(uint64(st.Seq), uint64(p.r.To), func(at uint64) (bool, error) {
		it, err := p.iter(keys.KindMessage, store.Seq(at))
		if err != nil {
			return false, err
		}
		return p.s.readable(it)
	})
	if st.To = store.Seq(to); err == nil && st.To < p.r.To {
		p.msgs, err = p.iter(keys.KindMessage, st.To)
	}
	return err
}

// firstReadable returns the first readable position after the damage that starts at from, or to if
// there is none. can probes one position.
func firstReadable(from, to uint64, can func(at uint64) (bool, error)) (uint64, error) {
	bad, good := from, to
	for step := uint64(1); step < to-from; step *= 2 {
		ok, err := can(from + step)
		if err != nil {
			return 0, err
		}
		if ok {
			good = from + step
			break
		}
		bad = from + step
		if step > math.MaxUint64/2 {
			break
		}
	}
	for good-bad > 1 {
		mid := bad + (good-bad)/2
		switch ok, err := can(mid); {
		case err != nil:
			return 0, err
		case ok:
			good = mid
		default:
			bad = mid
		}
	}
	return good, nil
}

// readable reports whether the first record of an iterator can be read. It closes the iterator.
func (s *Store) readable(it *pebble.Iterator) (bool, error) {
	if it.First() {
		_, _ = it.ValueAndErr()
	}
	err := it.Close()
	switch {
	case pebble.IsCorruptionError(err):
		return false, nil
	case err != nil:
		return false, s.readError(err)
	}
	return true, nil
}

// fromBothEnds calls f with each value of an iterator, in order. If it meets damage, it continues
// backwards from the end to reach the values after the damage.
func (s *Store) fromBothEnds(it *pebble.Iterator, f func(value []byte) error) (damage, err error) {
	for _, back := range []bool{false, true} {
		first, next := it.First, it.Next
		if back {
			first, next = it.Last, it.Prev
		}
		var bad error
		for ok := first(); ok; ok = next() {
			var value []byte
			if value, bad = it.ValueAndErr(); bad != nil {
				break
			}
			if err := f(value); err != nil {
				return nil, err
			}
		}
		switch err := cmp.Or(it.Error(), bad); {
		case err == nil:
			return damage, nil
		case !pebble.IsCorruptionError(err):
			return nil, s.readError(err)
		case damage == nil:
			damage = s.readError(err)
		}
	}
	return damage, nil
}
