// Package audit recognises messages that were here before: receipts of what peers forwarded, kept
// durably, and the running numbers of local producers, kept durably of those that would send again.
package audit

import (
	"cmp"

	"hopwire/internal/message"
)

// State is what a receipt table knows of an arrival.
type State uint8

// The states of an arrival.
const (
	Unknown State = iota
	Claimed       // taken; its batch is not durable yet
	Durable
)

// Receipts are the arrivals of one destination: each key with the peer that brought it. Only the
// last of each peer are kept.
type Receipts struct {
	known map[message.ReceiptKey]*receipt // by bare key: the last that came
	peers map[message.BrokerID]*log
	first uint64     // of a peer that the store knew nothing of
	last  *log       // that was asked for
	free  []*receipt // pruned, to be used again
	left  bool       // is what a new receipt says
}

type receipt struct {
	of    *series
	n     uint64
	state State
	left  bool     // our copy was handed to a bridge, or may have been
	void  bool     // it was revoked
	tail  uint32   // of its key, as Over or After made it
	hops  int32    // the fewest by which a topic's message came, if it came again
	let   int64    // the broker sequence with which it was let in last; of topics
	older *receipt // of the same bare key: of another fork, or revoked
}

// log is one peer's receipts. What the store keeps and what is only in memory have numbers of their
// own: a number that was in the store is never given again, also when nothing is left there.
type log struct {
	peer           message.BrokerID
	stored, memory series
	limit          int // of each
}

// series is receipts in the order of their numbers: keys[start:], the first being number first.
type series struct {
	keys  []message.ReceiptKey
	start int
	first uint64
	next  uint64
}

// NewReceipts makes an empty table.
func NewReceipts() *Receipts {
	return &Receipts{
		known: map[message.ReceiptKey]*receipt{},
		peers: map[message.BrokerID]*log{},
		first: 1,
	}
}

// From has the receipts of all peers in the store begin with a number: it cannot be read what there
// was. What can be read is remembered.
func (r *Receipts) From(n uint64) { r.first = n }

// of gives the receipts of a peer; one that the store knew nothing of begins with number 1,
// or with From.
func (r *Receipts) of(peer message.BrokerID) *log {
	if r.last != nil && r.last.peer == peer {
		return r.last
	}
	l := r.peers[peer]
	if l == nil {
		l = &log{peer: peer, stored: series{first: r.first, next: r.first}, limit: 1}
		r.peers[peer] = l
	}
	r.last = l
	return l
}

// Raise lets at least limit receipts of the peer be kept from here on, and as many again that are
// in memory only.
func (r *Receipts) Raise(peer message.BrokerID, limit int) {
	l := r.of(peer)
	l.limit = max(l.limit, limit)
}

// Restore adds a receipt of the store, in ascending order of n.
func (r *Receipts) Restore(peer message.BrokerID, n uint64, key message.ReceiptKey) {
	r.leap(r.of(peer), n)
	l := &r.of(peer).stored
	if len(l.keys) == l.start {
		l.first, l.next = n, n
	}
	for l.next < n {
		l.keys = append(l.keys, message.ReceiptKey{})
		l.next++
	}
	r.add(l, key, Durable)
}

// Continue says that the peer's next receipt in the store gets at least this number.
func (r *Receipts) Continue(peer message.BrokerID, next uint64) {
	r.leap(r.of(peer), next)
	l := &r.of(peer).stored
	if len(l.keys) == l.start {
		l.first, l.next = max(l.first, next), max(l.next, next)
	}
	for l.next < next {
		l.keys = append(l.keys, message.ReceiptKey{})
		l.next++
	}
}

// mostHole is how many numbers in a row may be missing among the receipts of a peer.
const mostHole = 1 << 16

// leap goes on with a number that is far from the last one, since it could not be read once what
// there was: what is before it is remembered, and goes from the store when that is next pruned.
func (r *Receipts) leap(l *log, n uint64) {
	s := &l.stored
	if len(s.keys) == s.start || n < s.next || n-s.next < mostHole {
		return
	}
	for _, key := range s.keys[s.start:] {
		if e := r.known[bare(key)].with(key); e != nil && e.of == s {
			state, left := e.state, e.left
			r.remove(key, e)
			r.add(&l.memory, key, state)
			r.known[bare(key)].left = left
		}
	}
	*s = series{first: n, next: n}
}

func (r *Receipts) add(l *series, key message.ReceiptKey, s State) (n uint64) {
	n = l.next
	l.next++
	l.keys = append(l.keys, key)
	var e *receipt
	if end := len(r.free) - 1; end >= 0 {
		e, r.free = r.free[end], r.free[:end]
	} else {
		e = new(receipt)
	}
	*e = receipt{of: l, n: n, state: s, left: r.left, tail: tail(key), older: r.known[bare(key)]}
	r.known[bare(key)] = e
	if o := e.older.with(Over(key, revoked)); o != nil && o.of == l {
		o.void = true
	}
	for kept := 1; e.older != nil; kept, e = kept+1, e.older {
		if kept == mostForks {
			e.older = nil
			break
		}
	}
	return n
}

// remove takes a receipt from among those of its key.
func (r *Receipts) remove(key message.ReceiptKey, e *receipt) {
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

// Look tells what is known of a key, whichever peer brought it by whichever way.
func (r *Receipts) Look(key message.ReceiptKey) State {
	if e := r.known[bare(key)]; e != nil {
		return e.state
	}
	return Unknown
}

// Claim records an arrival that nothing Covers, for the store, and gives its number there.
func (r *Receipts) Claim(peer message.BrokerID, key message.ReceiptKey) (n uint64) {
	return r.add(&r.of(peer).stored, key, Claimed)
}

// Remember records an arrival that is kept in memory only: it is as durable as it will be.
func (r *Receipts) Remember(peer message.BrokerID, key message.ReceiptKey) {
	r.add(&r.of(peer).memory, key, Durable)
}

// LetIn says with which broker sequence an arrival was let in, now or again.
func (r *Receipts) LetIn(key message.ReceiptKey, sequence int64) {
	if e := r.known[bare(key)]; e != nil {
		e.let = sequence
	}
}

// LastIn gives the broker sequence that LetIn said last, 0 for none.
func (r *Receipts) LastIn(key message.ReceiptKey) int64 {
	if e := r.known[bare(key)]; e != nil {
		return e.let
	}
	return 0
}

// Came notes that a topic's message, which was recorded After some hops, has come again. It gives
// those, and the fewest by which it has come before, since the start; 0 when it is not known.
func (r *Receipts) Came(key message.ReceiptKey, hops int) (first, fewest int) {
	e := r.known[bare(key)]
	if e == nil {
		return 0, 0
	}
	first = 1 + int(byte(e.tail^tail(key)))
	fewest = cmp.Or(int(e.hops), first)
	e.hops = int32(min(fewest, hops))
	return first, fewest
}

// Confirm says that the claim of a key is durable: the first, if there are several.
func (r *Receipts) Confirm(key message.ReceiptKey) {
	var e *receipt
	for x := r.known[bare(key)]; x != nil; x = x.older {
		if x.tail == tail(key) && x.state == Claimed {
			e = x
		}
	}
	if e != nil {
		e.state = Durable
	}
}

// Prune drops what is beyond the peer's limit and gives the number below which its receipts may
// be deleted from the store; ok is false when there is nothing to delete. It drops in runs, so that
// one deletion serves many.
func (r *Receipts) Prune(peer message.BrokerID) (below uint64, ok bool) {
	l := r.of(peer)
	if over, at := l.memory.over(l.limit); over {
		r.prune(&l.memory, at)
	}
	if over, at := l.stored.over(l.limit); over {
		return r.prune(&l.stored, at)
	}
	return 0, false
}

// over reports whether there are enough beyond limit, and the number of the first to keep.
func (l *series) over(limit int) (bool, uint64) {
	n := len(l.keys) - l.start
	return n >= limit+limit/4+64, l.first + uint64(max(0, n-limit))
}

func (r *Receipts) prune(l *series, below uint64) (uint64, bool) {
	dropped := false
	for l.start < len(l.keys) && l.first < below {
		key := l.keys[l.start]
		e := r.known[bare(key)]
		for e != nil && (e.of != l || e.n != l.first) {
			e = e.older
		}
		if e != nil {
			if e.state != Durable {
				break // its batch is on the way: not yet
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

// Of reports whether there are receipts of a peer.
func (r *Receipts) Of(peer message.BrokerID) bool {
	l := r.peers[peer]
	return l != nil && len(l.stored.keys)-l.stored.start+len(l.memory.keys)-l.memory.start > 0
}

// Len is the number of keys in the table; the forks of a message count once.
func (r *Receipts) Len() int { return len(r.known) }
