package sqlstore

import (
	"encoding/binary"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// peerState has the numbers of the duplicate-detection records of one destination and peer.
type peerState struct {
	next uint64 // above all that were put
	low  uint64 // those below it were dropped, even if their row has others that were not
	// skipped are the numbers below next that may still be put. They are not stored.
	skipped []span
}

// peerBytes is the size of a stored peerState.
const peerBytes = 16

func (p *peerState) encode() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, p.next), p.low)
}

func parsePeer(value []byte) (peerState, error) {
	if len(value) != peerBytes {
		return peerState{}, record.ErrMalformed
	}
	return peerState{next: binary.BigEndian.Uint64(value),
		low: binary.BigEndian.Uint64(value[8:])}, nil
}

// use marks a number as put, and reports whether it was free.
func (p *peerState) use(n uint64) bool {
	if next := max(p.next, 1); n >= next {
		if n > next {
			p.skipped = append(p.skipped, span{next, n})
		}
		p.next = n + 1
		return true
	}
	i := slices.IndexFunc(p.skipped, func(s span) bool { return s.from <= n && n < s.to })
	if i < 0 || n < p.low {
		return false
	}
	rest := slices.DeleteFunc([]span{{p.skipped[i].from, n}, {n + 1, p.skipped[i].to}},
		func(s span) bool { return s.from == s.to })
	p.skipped = slices.Replace(p.skipped, i, i+1, rest...)
	return true
}

// peerPlan is the part of a plan for one destination and peer.
type peerPlan struct {
	peerState
	oldLow uint64
	puts   []store.DedupRecord
}

// dedupBytes is the size of a record in hopwire_dedup.
const dedupBytes = 8 + len(store.Key{})

// row returns the new row of hopwire_dedup. It has no records if none is needed.
func (p *peerPlan) row() (highest uint64, records []byte) {
	for _, r := range p.puts {
		if r.N >= p.low {
			highest = max(highest, r.N)
			records = append(binary.BigEndian.AppendUint64(records, r.N), r.Key[:]...)
		}
	}
	return highest, records
}

// peer returns the plan for an operation's peer. For a new peer it returns nil, unless create is
// set.
func (p *plan) peer(op *store.Op, create bool) *peerPlan {
	d := p.dest(op.Dest)
	if peer := d.peers[op.Peer]; peer != nil {
		return peer
	}
	var old peerState
	known := false
	if !d.dropped {
		old, known = p.state.peers[op.Dest][op.Peer]
	}
	if !known && !create {
		return nil
	}
	if d.peers == nil {
		d.peers = map[message.BrokerID]*peerPlan{}
	}
	old.skipped = slices.Clone(old.skipped)
	d.peers[op.Peer] = &peerPlan{peerState: old, oldLow: old.low}
	return d.peers[op.Peer]
}

func (p *plan) putDedup(op *store.Op) error {
	peer := p.peer(op, true)
	if !peer.use(op.Dedup.N) {
		return internal("duplicate-detection record %d of destination %d and peer %s was already"+
			" written or deleted", op.Dedup.N, op.Dest, op.Peer)
	}
	peer.puts = append(peer.puts, op.Dedup)
	return nil
}

func (p *plan) dropDedup(op *store.Op) {
	if peer := p.peer(op, false); peer != nil {
		peer.low = max(peer.low, min(op.Dedup.N, peer.next))
		peer.skipped = slices.DeleteFunc(peer.skipped, func(s span) bool { return s.to <= peer.low })
	}
}

// windowKey identifies the window of a producer in a destination.
type windowKey struct {
	dest     store.DestID
	producer message.ProducerID
}

// missingWindows returns the windows that the batches add to and that are not in memory.
func (st *state) missingWindows(batches []*store.Batch) (missing []windowKey) {
	seen := map[windowKey]bool{}
	for _, b := range batches {
		for i := range b.Ops {
			if op := &b.Ops[i]; op.Kind == store.PutProducerSeq {
				key := windowKey{op.Dest, op.ID.Producer}
				if _, known := st.windows[key]; !known && !seen[key] {
					seen[key], missing = true, append(missing, key)
				}
			}
		}
	}
	return missing
}

func (p *plan) changeWindow(op *store.Op) {
	d, producer := p.dest(op.Dest), op.ID.Producer
	if d.windows == nil {
		d.windows = map[message.ProducerID]*message.SequenceWindow{}
	}
	if op.Kind == store.DropProducerWindow {
		d.windows[producer] = nil
		return
	}
	w, changed := d.windows[producer]
	if !changed && !d.dropped {
		if old := p.state.windows[windowKey{op.Dest, producer}]; old != nil {
			w = old.Clone()
		}
	}
	d.windows[producer] = w.With(op.ID.Sequence, int(op.Count))
}
