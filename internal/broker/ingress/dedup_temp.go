package ingress

import (
	"time"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A temporary queue can end while a peer has not received the confirmation of a reply. The peer
// asks about that reply over its next link, and would send it again to a requester that has failed
// over. This file keeps the records of such replies until the peer can no longer be in doubt.
//
// A reply that was still in the queue is forgotten, so that the peer's copy can replace it.

// endedPeriod is the time after which a link that is still open has carried a confirmation. It is
// twice the default inactivity timeout.
const endedPeriod = time.Minute

// endedTemps has, for each peer, the replies that have left temporary queues which have ended.
type endedTemps map[message.BrokerID]*endedReplies

type endedReplies struct {
	newer, older audit.Arrivals
	wasLinked    bool // at the last check
}

func (e endedTemps) has(peer message.BrokerID, k network.InDoubtKey) bool {
	r := e[peer]
	return r != nil && (r.newer.Has(k.Key) || r.older.Has(k.Key))
}

// keepRepliesOf is called when a destination has been removed.
func (in *Ingress) keepRepliesOf(d *dest.Destination) {
	if d.Name.Kind != message.TempQueue || d.Dedup == nil || d.Queue.PagedOut() > 0 {
		return
	}
	discarded := audit.Arrivals{}
	discard := func(e *queue.Entry) {
		discarded.Add(message.NewDedupKey(e.Message, d.Name, e.Message.BrokerPath, in.rt.ID))
	}
	d.Queue.EachHeld(discard)
	d.Queue.EachPending(func(e *queue.Entry) bool {
		discard(e)
		return true
	})
	for peer, key := range d.Dedup.Remembered() {
		// ActiveMQ, which the table of peers does not count, never asks.
		if discarded.Has(key) || !in.peers.Counts(peer) {
			continue
		}
		if len(in.endedTemps) == 0 {
			in.rt.After(endedPeriod, in.forgetConfirmedReplies)
		}
		if in.endedTemps[peer] == nil {
			in.endedTemps[peer] = &endedReplies{newer: audit.Arrivals{}}
		}
		in.endedTemps[peer].newer.Add(key)
	}
}

// forgetConfirmedReplies drops the older records of each peer that was linked at two checks in a
// row. Such a peer has either received the confirmations, or has asked about the replies.
func (in *Ingress) forgetConfirmedReplies() {
	for peer, r := range in.endedTemps {
		isLinked := in.peers.State(peer) == network.PeerLinked
		if isLinked && r.wasLinked {
			r.older = r.newer
			r.newer = audit.Arrivals{}
		}
		r.wasLinked = isLinked
		if len(r.newer)+len(r.older) == 0 || !in.peers.Counts(peer) {
			delete(in.endedTemps, peer)
		}
	}
	if len(in.endedTemps) > 0 {
		in.rt.After(endedPeriod, in.forgetConfirmedReplies)
	}
}
