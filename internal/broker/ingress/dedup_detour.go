package ingress

import (
	"cmp"
	"strconv"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// When a broken link of a mesh comes back, it delivers all the stored topic messages that a detour
// has brought meanwhile. So a topic with durable subscriptions keeps more records than recordLimit.
//
// Those records have one budget for the whole broker. A topic takes a block of it whenever a peer's
// records outgrow their limit. Once the budget is used up, each new block replaces the oldest one,
// of whichever topic. The broker therefore remembers the latest messages, and idle topics cost
// nothing.
//
// A message without a record may still be a duplicate, if it is older than a block that has been
// replaced. It may as well be a backlog that arrives for the first time, so it is never dropped. It
// gets the redelivered flag.

// MetaForgottenUntil names the metadata record of detours.forgottenUntil, as a decimal number.
const MetaForgottenUntil = "dedupForgottenUntil"

// blockRecords is the number of records in a block.
const blockRecords = 256

// detours is the state of the budget.
type detours struct {
	blocks []recordBlock // oldest first
	// forgottenUntil is the latest time of a block that has been replaced, or 0.
	forgottenUntil int64
}

// recordBlock lets a topic keep blockRecords more records of a peer.
type recordBlock struct {
	topic *dest.Destination
	peer  message.BrokerID
	// time is when the topic took the block, in ms since the epoch. The messages whose records go
	// with the block had arrived by then.
	time int64
}

// ReadForgottenUntil reads the record MetaForgottenUntil. It returns 0 if there is none.
func ReadForgottenUntil(st journal.MetaReader) (int64, error) {
	text, err := st.Meta(MetaForgottenUntil)
	if err != nil || text == nil {
		return 0, err
	}
	until, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil {
		return 0, message.Errorf(message.Corrupt, "the store's %s record has the invalid value %q",
			MetaForgottenUntil, text)
	}
	return until, nil
}

// keepForDetours takes blocks for the records that a peer's message has pushed beyond their limit.
// After a restart, those are all the records that the previous run had blocks for.
func (in *Ingress) keepForDetours(d *dest.Destination, s *Send) {
	peer, x := s.Peer.ID, &in.detours
	if len(d.Bindings) == 0 || (!in.rt.Persistent && !s.Message.Persistent) {
		return
	}
	surplus := d.Dedup.Surplus(peer, in.rt.Persistent)
	if surplus <= 0 {
		return
	}
	mayHaveDetour := in.peers.Count() >= 2 || in.peers.Counted() >= 2 ||
		len(s.Message.BrokerPath) >= 2 || d.Dedup.IsExtended(peer)
	if !mayHaveDetour {
		return
	}
	// The peer's clock may be ahead, and it is that clock which dates the message.
	now := max(in.rt.Wall(), s.Message.BrokerInTime)
	for ; surplus > 0; surplus -= blockRecords {
		d.Dedup.Extend(peer, blockRecords)
		x.blocks = append(x.blocks, recordBlock{d, peer, now})
	}
	for len(x.blocks)*blockRecords > cmp.Or(in.cfg.DetourRecords, maxDedupRecords) {
		in.forgetOldestBlock()
	}
}

func (in *Ingress) forgetOldestBlock() {
	x := &in.detours
	b := x.blocks[0]
	x.blocks[0] = recordBlock{}
	x.blocks = x.blocks[1:]
	if b.topic.Gone {
		return
	}
	if b.time > x.forgottenUntil {
		x.forgottenUntil = b.time
		if in.rt.Persistent {
			in.journal.PutMeta(MetaForgottenUntil, strconv.AppendInt(nil, b.time, 10))
		}
	}
	b.topic.Dedup.Extend(b.peer, -blockRecords)
	in.pruneRecords(b.topic, b.peer)
}

// checkForgotten sets the redelivered flag of a peer's topic message that has no record, if another
// peer may have brought the message so long ago that its record is gone.
func (in *Ingress) checkForgotten(topic *dest.Destination, s *Send) {
	m := s.Message
	if !m.Persistent || len(topic.Bindings) == 0 {
		return
	}
	until := in.detours.forgottenUntil
	if until != 0 && s.publishedBy() <= until && topic.Dedup.HasPrunedOthers(s.Peer.ID) {
		s.markRedelivered()
	}
	// Under a TTL, nothing else would tell the next broker the age of a message without a timestamp.
	mayGoOn := len(topic.PeerBindings) > 0 && !s.Peer.OneHop && s.Age == 0
	if mayGoOn && m.BrokerInTime > 0 && network.SentAt(m) == 0 {
		network.SetSentAt(m, m.BrokerInTime)
	}
}

// publishedBy returns when a peer's message was published at the latest, in ms since the epoch. It
// must be called before the message is stamped.
func (s *Send) publishedBy() int64 {
	m := s.Message
	by := s.in.rt.Wall() - int64(s.Age/time.Millisecond)
	if m.BrokerInTime > 0 {
		by = min(by, m.BrokerInTime)
	}
	// Unless the peer is the origin, the message may have waited on an earlier broker. Only then is
	// the producer's clock needed, which is the least reliable.
	if sent := network.SentAt(m); sent > 0 && len(m.BrokerPath) >= 2 {
		by = min(by, sent)
	}
	return by
}
