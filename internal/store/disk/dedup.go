package disk

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/keys"
	"hopwire/internal/store/record"
)

// Dedup implements store.Store. A peer whose records were all dropped is still found by its
// low-water mark.
func (s *Store) Dedup(id store.DestID) (store.DedupState, error) {
	return fromSnapshot(s, func(snap *pebble.Snapshot) (store.DedupState, error) {
		return s.readDedupState(snap, id)
	})
}

func (s *Store) readDedupState(snap *pebble.Snapshot, id store.DestID) (out store.DedupState,
	err error) {
	if err = noteDamage(&out, s.readPeers(snap, id, &out)); err != nil {
		return out, err
	}
	for i := range out.Peers {
		if err = noteDamage(&out, s.readDedup(snap, id, &out.Peers[i])); err != nil {
			return out, err
		}
	}
	slices.SortFunc(out.Peers, func(a, b store.PeerDedup) int { return cmp.Compare(a.Peer, b.Peer) })
	if err = noteDamage(&out, s.readWindows(snap, id, &out)); err != nil {
		return out, err
	}
	if out.Damage != nil {
		out.From = uint64(time.Now().UnixMicro()) // above any number that was ever used
	}
	return out, nil
}

// noteDamage records a corruption error in out, and returns any other error.
func noteDamage(out *store.DedupState, err error) error {
	if !pebble.IsCorruptionError(err) {
		return err
	}
	out.Damage = cmp.Or(out.Damage, err)
	return nil
}

// readPeers adds the peers that have dedup records or a low-water mark. Next is set to the mark.
func (s *Store) readPeers(snap *pebble.Snapshot, id store.DestID, out *store.DedupState) error {
	known := map[message.BrokerID]bool{}
	for _, kind := range []byte{keys.KindDedupLow, keys.KindDedup} {
		it, err := snap.NewIter(&pebble.IterOptions{LowerBound: keys.Dest(nil, kind, id),
			UpperBound: keys.Dest(nil, kind, id+1)})
		if err != nil {
			return s.readError(err)
		}
		report := func() (peer message.BrokerID, ok bool) {
			peer, ok = keys.PeerOf(it.Key())
			if ok && !known[peer] {
				known[peer] = true
				out.Peers = append(out.Peers, store.PeerDedup{Peer: peer})
			}
			return peer, ok
		}
		// Seek past the rest of each peer's records: there may be many, most of them dropped.
		ok := it.First()
		for ok {
			peer, parsed := report()
			if !parsed {
				err = s.corruptKey(it.Key())
				break
			}
			ok = it.SeekGE(keys.PastPeer(kind, id, peer))
		}
		if err == nil && it.Error() != nil {
			err = s.readError(it.Error())
		}
		if pebble.IsCorruptionError(err) { // find the peers after the damage from the end
			err = noteDamage(out, err)
			for ok := it.Last(); ok; {
				peer, parsed := report()
				ok = parsed && it.SeekLT(keys.Peer(nil, kind, id, peer))
			}
		}
		_ = it.Close() // its error is in err
		if err != nil {
			return err
		}
	}
	for i := range out.Peers {
		low, err := s.dedupLow(snap, id, out.Peers[i].Peer)
		if err := noteDamage(out, err); err != nil {
			return err
		}
		out.Peers[i].Next = low
	}
	return nil
}

// readDedup reads a peer's dedup records from its low-water mark on.
func (s *Store) readDedup(snap *pebble.Snapshot, id store.DestID, p *store.PeerDedup) error {
	it, err := snap.NewIter(dedupBounds(id, p.Peer, p.Next))
	if err != nil {
		return s.readError(err)
	}
	defer it.Close()
	// Growing a list of millions would need twice its memory. fromBothEnds meets any damage again.
	if it.Last() {
		if n := recordNumber(it.Key()) + 1 - p.Next; n <= maxPlausibleRecords {
			p.List = slices.Grow(p.List, int(n))
		}
	}
	damage, err := s.fromBothEnds(it, func(value []byte) error {
		r := store.DedupRecord{N: recordNumber(it.Key())}
		if copy(r.Key[:], value) != dedupValueSize || len(value) != dedupValueSize {
			return s.corrupt(fmt.Sprintf("duplicate-detection entry %d of destination %d and peer"+
				" %s", r.N, id, p.Peer), record.ErrMalformed)
		}
		p.List, p.Next = append(p.List, r), max(p.Next, r.N+1)
		return nil
	})
	if damage != nil {
		slices.SortFunc(p.List, func(a, b store.DedupRecord) int { return cmp.Compare(a.N, b.N) })
		p.List = slices.Compact(p.List)
		return damage
	}
	return err
}

// maxPlausibleRecords is above the records of any peer. Numbers that are further apart have a gap.
const maxPlausibleRecords = 1 << 26

// recordNumber returns the number in the key of a dedup record.
func recordNumber(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-8:]) }

// dedupValueSize is the size of a dedup record, which is the key of the message that arrived.
const dedupValueSize = len(store.Key{})

// dedupOf returns the state of a peer's dedup records, and reads it on first use.
func (a *applier) dedupOf(w *destWrite, peer message.BrokerID) (*peerDedup, error) {
	if p := w.d.peers[peer]; p != nil {
		return p, nil
	}
	low, err := a.s.dedupLow(a.s.db, w.id, peer)
	unreadable := pebble.IsCorruptionError(err)
	if err != nil && !unreadable {
		return nil, err
	}
	p := &peerDedup{low: low, next: low}
	it, err := a.s.db.NewIter(dedupBounds(w.id, peer, low))
	if err != nil {
		return nil, a.s.readError(err)
	}
	if it.Last() {
		p.next = recordNumber(it.Key()) + 1
	}
	err = it.Close()
	p.base = max(1, p.next)
	if p.unreadable = unreadable || pebble.IsCorruptionError(err); err != nil && !p.unreadable {
		return nil, a.s.readError(err)
	}
	if w.d.peers == nil {
		w.d.peers = map[message.BrokerID]*peerDedup{}
	}
	w.d.peers[peer] = p
	return p, nil
}

func (a *applier) putDedup(op *store.Op) error {
	w := a.writeFor(op.Dest)
	p, err := a.dedupOf(w, op.Peer)
	if err != nil {
		return err
	}
	if !p.take(op.Dedup.N) && !p.unreadable && !a.committed {
		return message.Errorf(message.Internal,
			"store: duplicate-detection record %d of destination %d and peer %s was already written or"+
				" deleted", op.Dedup.N, op.Dest, op.Peer)
	}
	if a.committed { // if this replica becomes master, skipped numbers are used, as after a reopen
		p.raise(p.next)
	}
	a.key = keys.Dedup(a.key[:0], op.Dest, op.Peer, op.Dedup.N)
	a.set(a.key, op.Dedup.Key[:])
	a.s.splitter.addRecord(series{op.Dest, op.Peer}, p)
	return nil
}

// take marks a record number as used, and reports whether it was still free.
func (p *peerDedup) take(n uint64) bool {
	if _, put := p.put[n]; put || n < p.base {
		return false
	}
	p.next = max(p.next, n+1)
	if n == p.base {
		p.raise(n + 1)
		return true
	}
	if p.put == nil {
		p.put = map[uint64]struct{}{}
	}
	p.put[n] = struct{}{}
	return true
}

// raise marks all numbers below n as used.
func (p *peerDedup) raise(n uint64) {
	if n > p.base+1 {
		maps.DeleteFunc(p.put, func(put uint64, _ struct{}) bool { return put < n })
	}
	for p.base = max(p.base, n); ; p.base++ {
		if _, put := p.put[p.base]; !put {
			return
		}
		delete(p.put, p.base)
	}
}

// raiseDedupLow raises a peer's low-water mark. The mark is written once, at the end of the Apply.
func (a *applier) raiseDedupLow(op *store.Op) error {
	w := a.writeFor(op.Dest)
	p, err := a.dedupOf(w, op.Peer)
	if err != nil {
		return err
	}
	low := op.Dedup.N
	if !p.unreadable {
		low = min(low, p.next)
	}
	if low <= p.low {
		return nil
	}
	p.low = low
	p.raise(low)
	if !slices.Contains(w.drops, op.Peer) {
		w.drops = append(w.drops, op.Peer)
	}
	return nil
}

func (a *applier) writeDedupLows(w *destWrite) {
	for _, peer := range w.drops {
		p := w.d.peers[peer]
		a.key = keys.Peer(a.key[:0], keys.KindDedupLow, w.id, peer)
		a.value = binary.AppendUvarint(a.value[:0], p.low)
		a.set(a.key, a.value)
		if p.low-p.deletedBelow >= minTombstoneRange {
			a.key = keys.Dedup(a.key[:0], w.id, peer, p.tombstoneStart())
			a.stop = keys.Dedup(a.stop[:0], w.id, peer, p.low)
			a.rangeDelete(a.key, a.stop)
			p.deletedBelow = p.low
		}
	}
}

// tombstoneStart returns the number at which the next range tombstone begins. Usually that is the
// end of the previous tombstone, because many overlapping tombstones slow down reads. But a long
// series has separate tables for its tombstones (table_split.go), and pebble compacts those tables
// only if they overlap. So one tombstone in every minLongSeries records covers all dropped records.
func (p *peerDedup) tombstoneStart() uint64 {
	if p.low/minLongSeries > p.deletedBelow/minLongSeries {
		return 0
	}
	return p.deletedBelow
}

// dedupBounds returns the bounds of a peer's dedup records from number low on.
func dedupBounds(id store.DestID, peer message.BrokerID, low uint64) *pebble.IterOptions {
	return &pebble.IterOptions{LowerBound: keys.Dedup(nil, id, peer, low),
		UpperBound: keys.PastPeer(keys.KindDedup, id, peer)}
}

// dedupLow returns the number below which a peer's dedup records are dropped.
func (s *Store) dedupLow(from pebble.Reader, id store.DestID, peer message.BrokerID) (uint64,
	error) {
	value, err := s.get(from, keys.Peer(nil, keys.KindDedupLow, id, peer))
	if err != nil || value == nil {
		return 0, err
	}
	low, err := record.DecodeUvarint(value)
	if err != nil {
		return 0, s.corrupt(fmt.Sprintf("the duplicate detection of destination %d and peer"+
			" %s", id, peer), err)
	}
	return low, nil
}

// peerDedup is the in-memory state of one peer's dedup records in a destination.
type peerDedup struct {
	low          uint64 // the records below it are dropped
	deletedBelow uint64 // the records below it are under a range tombstone
	next         uint64 // no record was put at or above it
	// A number below base or in put has been used and must not be put again. All numbers in put are
	// above base.
	base uint64
	put  map[uint64]struct{}
	// unreadable means that low and next are lost to damage. The broker has been notified, and its
	// numbers are accepted unchecked.
	unreadable bool
}
