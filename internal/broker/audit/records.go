package audit

import (
	"cmp"

	"hopwire/internal/domain/message"
)

// State is the state of a dedup record.
type State uint8

// The states, from weakest to strongest.
const (
	Unknown State = iota
	Pending       // accepted, but its batch is not committed yet
	Durable
)

// Records is the table of dedup records of one destination. Each record has the key of a forwarded
// message and belongs to the peer that sent it. Only the latest records of each peer are kept.
type Records struct {
	known     map[message.DedupKey]*record // newest record, by key without its tail
	peers     map[message.BrokerID]*peerRecords
	first     uint64       // first number for a peer without stored records
	last      *peerRecords // cache of the last lookup
	free      []*record    // pruned records, for reuse
	forwarded bool         // see AssumeForwarded
}

type record struct {
	of        *series
	n         uint64
	state     State
	forwarded bool    // the message was, or may have been, passed to a bridge
	void      bool    // it was revoked
	tail      uint32  // last bytes of the key from WithPath or WithHops
	hops      int32   // topics: the lowest hop count, if the message arrived again
	admitted  int64   // topics: the broker sequence at its latest admission
	older     *record // next record of the message: another path, or a revocation
}

// peerRecords lists the records of one peer. Stored and memory-only records are numbered
// separately. A stored number is never reused, even after all records were pruned.
type peerRecords struct {
	peer           message.BrokerID
	stored, memory series
	limit          int // applies to each series
	extension      int // is added to limit
}

// series lists record keys by number. keys[start] has the number first.
type series struct {
	keys  []message.DedupKey
	start int
	first uint64
	next  uint64
}

// NewRecords returns an empty table.
func NewRecords() *Records {
	return &Records{
		known: map[message.DedupKey]*record{},
		peers: map[message.BrokerID]*peerRecords{},
		first: 1,
	}
}

// StartAt sets the first number of every peer's stored records. It is used when the existing
// records cannot all be read, so that new ones do not overwrite them.
func (r *Records) StartAt(n uint64) { r.first = n }

// of returns the records of a peer, creating the list if necessary.
func (r *Records) of(peer message.BrokerID) *peerRecords {
	if r.last != nil && r.last.peer == peer {
		return r.last
	}
	l := r.peers[peer]
	if l == nil {
		l = &peerRecords{peer: peer, stored: series{first: r.first, next: r.first}, limit: 1}
		r.peers[peer] = l
	}
	r.last = l
	return l
}

// RaiseLimit makes the table keep at least limit stored records of the peer, and as many
// memory-only ones.
func (r *Records) RaiseLimit(peer message.BrokerID, limit int) {
	l := r.of(peer)
	l.limit = max(l.limit, limit)
}

// Extend changes by how many records the peer's series may exceed their limit.
func (r *Records) Extend(peer message.BrokerID, by int) { r.of(peer).extension += by }

// IsExtended reports whether the peer's series may exceed their limit.
func (r *Records) IsExtended(peer message.BrokerID) bool { return r.of(peer).extension > 0 }

// Surplus returns by how many records the peer's stored series, or its memory-only series, exceeds
// the extended limit. The result is negative if there is room.
func (r *Records) Surplus(peer message.BrokerID, ofStored bool) int {
	l := r.of(peer)
	s := &l.memory
	if ofStored {
		s = &l.stored
	}
	return len(s.keys) - s.start - l.limit - l.extension
}

// HasPrunedOthers reports whether records of any other peer have been pruned. For stored records,
// their numbers show that after a restart too.
func (r *Records) HasPrunedOthers(peer message.BrokerID) bool {
	for id, l := range r.peers {
		if id != peer && (l.stored.first > 1 || l.memory.first > 0) {
			return true
		}
	}
	return false
}

// Restore adds a record from the store. Calls must be in ascending order of n.
func (r *Records) Restore(peer message.BrokerID, n uint64, key message.DedupKey) {
	r.skipGap(r.of(peer), n)
	l := &r.of(peer).stored
	if len(l.keys) == l.start {
		l.first, l.next = n, n
	}
	for l.next < n {
		l.keys = append(l.keys, message.DedupKey{})
		l.next++
	}
	r.add(l, key, Durable)
}

// Continue makes the peer's next stored record get a number of at least next.
func (r *Records) Continue(peer message.BrokerID, next uint64) {
	r.skipGap(r.of(peer), next)
	l := &r.of(peer).stored
	if len(l.keys) == l.start {
		l.first, l.next = max(l.first, next), max(l.next, next)
	}
	for l.next < next {
		l.keys = append(l.keys, message.DedupKey{})
		l.next++
	}
}

// maxNumberGap is how many consecutive numbers may be missing from a series.
const maxNumberGap = 1 << 16

// skipGap restarts the stored series at n if n is far above its end, which happens after StartAt.
// The earlier records become memory-only, and the next pruning deletes them from the store.
func (r *Records) skipGap(l *peerRecords, n uint64) {
	s := &l.stored
	if len(s.keys) == s.start || n < s.next || n-s.next < maxNumberGap {
		return
	}
	for _, key := range s.keys[s.start:] {
		if e := r.known[bare(key)].with(key); e != nil && e.of == s {
			state, forwarded := e.state, e.forwarded
			r.remove(key, e)
			r.add(&l.memory, key, state)
			r.known[bare(key)].forwarded = forwarded
		}
	}
	*s = series{first: n, next: n}
}

func (r *Records) add(l *series, key message.DedupKey, s State) (n uint64) {
	n = l.next
	l.next++
	l.keys = append(l.keys, key)
	var e *record
	if end := len(r.free) - 1; end >= 0 {
		e, r.free = r.free[end], r.free[:end]
	} else {
		e = new(record)
	}
	*e = record{of: l, n: n, state: s, forwarded: r.forwarded, tail: tail(key),
		older: r.known[bare(key)]}
	r.known[bare(key)] = e
	if o := e.older.with(WithPath(key, revoked)); o != nil && o.of == l {
		o.void = true
	}
	for kept := 1; e.older != nil; kept, e = kept+1, e.older {
		if kept == maxPathsPerKey {
			e.older = nil
			break
		}
	}
	return n
}

// remove unlinks a record from the chain of its key.
func (r *Records) remove(key message.DedupKey, e *record) {
	switch x := r.known[bare(key)]; {
	case x != e:
		for x.older != e {
			x = x.older
		}
		x.older = e.older
	case e.older != nil:
		r.known[bare(key)] = e.older
	default:
		delete(r.known, bare(key))
	}
	r.free = append(r.free, e)
}

// Lookup returns the state of the newest record of a key, from any peer and by any path.
func (r *Records) Lookup(key message.DedupKey) State {
	if e := r.known[bare(key)]; e != nil {
		return e.state
	}
	return Unknown
}

// AddPending records an arrival that is about to be stored, and returns the record's number in the
// store. Call it only if Covers returned Unknown.
func (r *Records) AddPending(peer message.BrokerID, key message.DedupKey) (n uint64) {
	return r.add(&r.of(peer).stored, key, Pending)
}

// Remember records an arrival in memory only. It counts as Durable at once.
func (r *Records) Remember(peer message.BrokerID, key message.DedupKey) {
	r.add(&r.of(peer).memory, key, Durable)
}

// SetAdmitted records the broker sequence at which a topic message was admitted.
func (r *Records) SetAdmitted(key message.DedupKey, sequence int64) {
	if e := r.known[bare(key)]; e != nil {
		e.admitted = sequence
	}
}

// Admitted returns the sequence last given to SetAdmitted, or 0.
func (r *Records) Admitted(key message.DedupKey) int64 {
	if e := r.known[bare(key)]; e != nil {
		return e.admitted
	}
	return 0
}

// ArrivedAgain records that a topic message with a WithHops key has arrived again after the given
// hops. It returns the hop count of the first arrival, and the lowest hop count before this one
// since the broker started. Both are 0 for an unknown key.
func (r *Records) ArrivedAgain(key message.DedupKey, hops int) (first, fewest int) {
	e := r.known[bare(key)]
	if e == nil {
		return 0, 0
	}
	first = 1 + int(byte(e.tail^tail(key)))
	fewest = cmp.Or(int(e.hops), first)
	e.hops = int32(min(fewest, hops))
	return first, fewest
}

// Confirm marks the oldest pending record of a key as durable.
func (r *Records) Confirm(key message.DedupKey) {
	var e *record
	for x := r.known[bare(key)]; x != nil; x = x.older {
		if x.tail == tail(key) && x.state == Pending {
			e = x
		}
	}
	if e != nil {
		e.state = Durable
	}
}

// Prune drops the peer's records beyond its limit, and returns the number below which they can be
// deleted from the store. ok is false if there is nothing to delete. Records are dropped in
// batches, so that one range deletion covers many.
func (r *Records) Prune(peer message.BrokerID) (below uint64, ok bool) {
	l := r.of(peer)
	if over, at := l.memory.over(l.limit + l.extension); over {
		r.prune(&l.memory, at)
	}
	if over, at := l.stored.over(l.limit + l.extension); over {
		return r.prune(&l.stored, at)
	}
	return 0, false
}

// over reports whether the series exceeds limit by enough to prune, and returns the first number to
// keep.
func (l *series) over(limit int) (bool, uint64) {
	n := len(l.keys) - l.start
	return n >= limit+limit/4+64, l.first + uint64(max(0, n-limit))
}

func (r *Records) prune(l *series, below uint64) (uint64, bool) {
	dropped := false
	for l.start < len(l.keys) && l.first < below {
		key := l.keys[l.start]
		e := r.known[bare(key)]
		for e != nil && (e.of != l || e.n != l.first) {
			e = e.older
		}
		if e != nil {
			if e.state != Durable {
				break // its batch is still being written
			}
			r.remove(key, e)
		}
		l.start++
		l.first++
		dropped = true
	}
	if l.start > len(l.keys)/2 {
		n := copy(l.keys, l.keys[l.start:])
		l.keys, l.start = l.keys[:n], 0
	}
	return l.first, dropped
}

// HasPeer reports whether the table has records of a peer.
func (r *Records) HasPeer(peer message.BrokerID) bool {
	l := r.peers[peer]
	return l != nil && len(l.stored.keys)-l.stored.start+len(l.memory.keys)-l.memory.start > 0
}

// Len returns the number of messages in the table. Multipath duplicates count once.
func (r *Records) Len() int { return len(r.known) }
