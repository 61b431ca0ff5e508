package retained

import (
	"slices"

	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A tombstone is needed while a peer may hold an older version: because the peer has been away, or
// because its link cannot carry the tombstone. Each broker keeps tombstones for its own peers,
// which covers the whole network. The limits below apply only to tombstones that no peer needs.
// Within the limits, those tombstones serve a broker that joins with an old store.
const (
	tombstoneLife = peers.RetentionDays * 24 * 3600 * 1000 // ms
	maxTombstones = 250_000
)

// tombstoneSweep decides which tombstones one sweep drops.
type tombstoneSweep struct {
	t      *Table
	excess int
	// allInStep means that each peer that may return has compared its entries with this broker's.
	allInStep bool
	// sharedUpTo is the number of the last entry that a peer which has not compared its entries may
	// know. Later tombstones may be dropped at maxTombstones, so a lost peer costs bounded memory.
	sharedUpTo uint64
}

func (t *Table) newTombstoneSweep() *tombstoneSweep {
	s := &tombstoneSweep{t: t, excess: -maxTombstones, allInStep: true}
	for _, e := range t.order {
		if e.isTombstone() && t.has(e) {
			s.excess++
		}
	}
	inStep := map[message.BrokerID]bool{}
	for _, l := range t.links {
		if l.quiet && len(l.scans) == 0 && len(l.changes) == 0 {
			l.inStep = true
		}
		l.quiet = true
		inStep[l.Peer] = inStep[l.Peer] || l.inStep
	}
	leftAt := map[message.BrokerID]uint64{}
	for _, p := range t.Peers.Peers(network.PeerLinked, network.PeerAway, network.PeerRetired) {
		// A peer that is retired only because of a long absence may still bring an older version back.
		mayReturn := p.State != network.PeerRetired || p.Cause == network.LongAway
		if peer := p.ID; mayReturn && !inStep[peer] {
			leftAt[peer] = max(t.leftAt[peer], t.restoredUpTo)
			s.allInStep = false
			s.sharedUpTo = max(s.sharedUpTo, leftAt[peer])
		}
	}
	t.leftAt = leftAt
	return s
}

func (s *tombstoneSweep) drops(e *entry) bool {
	rt := s.t.Runtime
	onItsWay := rt.Mono()-e.since < sweepPeriod && len(s.t.links) > 0
	if e.outdatedElsewhere || onItsWay {
		return false
	}
	old := e.wall < rt.Wall()-tombstoneLife && s.allInStep
	surplus := s.excess > 0 && e.number > s.sharedUpTo
	if old || surplus {
		s.excess--
	}
	return old || surplus
}

// noteReplaced checks whether source, the peer that sent an entry's previous version, can be sent
// the new version.
func (t *Table) noteReplaced(e *entry, source message.BrokerID) {
	if e.outdatedElsewhere || message.Visited(e.path, source) {
		return
	}
	// A peer without a link announces its version again when it returns.
	if t.Channels.Has(source) {
		t.noteOutdated(e, source)
	}
}

// noteOutdated records that a linked peer keeps an older version, if no link can carry the new one.
func (t *Table) noteOutdated(e *entry, peer message.BrokerID) {
	told := slices.ContainsFunc(t.links, func(l *link) bool {
		if l.Peer != peer {
			return false
		}
		_, crosses := l.carries(e)
		return crosses
	})
	e.outdatedElsewhere = e.outdatedElsewhere || !told
}
