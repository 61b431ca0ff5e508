package ingress

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// This file applies the limits of single destinations (dest.Quota).
//
// Only messages in the destination count. A scheduled message therefore waits when it is due, and
// not when it is sent. A transaction's sends wait while the destination is full, but never for the
// transaction's own messages, so a transaction that is larger than the limit is taken whole. Dead
// letters do not pass flow control, and enter a full queue.

// fullDestination returns the destination whose quota stops the sends of a class to d, or nil. For
// a virtual destination that is one of its targets, other than except.
func (in *Ingress) fullDestination(d *dest.Destination, k class,
	except *dest.Destination) *dest.Destination {
	if !in.dests.HasQuotas() || k&stored == 0 || k&job != 0 {
		return nil
	}
	if !d.IsVirtual() {
		if d != except && d.FullQuota() != nil {
			return d
		}
		return nil
	}
	for _, target := range d.VirtualTargets() {
		to := in.dests.Find(target.To)
		if to == nil || to == except || to.FullQuota() == nil || !in.dests.StoresAt(to.Name) {
			continue
		}
		skipped := target.By != nil && target.By.DropOnResourceLimit && in.FailsIfNoSpace(to)
		if !skipped {
			return to
		}
	}
	return nil
}

// waitsAt returns the destination at which a send waits for space. For a composite that is the
// member which is furthest beyond its quota, so that sends to the other members alone go on.
func (in *Ingress) waitsAt(s *Send) *dest.Destination {
	at := s.Dest()
	if withIDs := in.idsAt(s); withIDs != nil { // only that member can be short of space for ids
		at = withIDs
	}
	if at.Name == s.Name || !in.dests.HasQuotas() {
		return at
	}
	fullest := 0.0
	for _, name := range s.Name.Split() {
		d := in.dests.Find(name)
		if d == nil {
			continue
		}
		if in.HasBlocked(d) && in.stateOf(d).blocked.predecessor(s) != nil {
			return d // it must not overtake that send
		}
		full := in.fullDestination(d, classOf(d, s), nil)
		if full == nil {
			continue
		}
		q := full.FullQuota()
		if share := float64(q.UsedBytes()) / float64(q.LimitBytes); share > fullest {
			fullest = share
			at = d
		}
	}
	return at
}

// passesQuota reports whether a peer's stored message enters d as far as d's quota is concerned.
//
// A quota may be full of messages that wait for the very peer, whose quota is full of messages for
// this broker. So that both go on, a forward waits only for the backlog that it would join.
func (in *Ingress) passesQuota(d *dest.Destination, s *Send) bool {
	m, q := s.Message, d.FullQuota()
	if q == nil {
		return true
	}
	if d.Queue != nil {
		isEmpty := d.SharesQuota() && d.StoredCount() == 0
		return (isEmpty && d.HasSubscribers()) || awaitsOnlyPeers(d, q) || in.passesBacklog(d, q, m) ||
			in.isExchange(d, q, s.Peer.ID)
	}
	var backlog int64
	for _, h := range d.Bindings {
		// A subscription that is being handed over does not count. Two handovers in opposite directions
		// would wait for each other.
		switch {
		case h.Sub.Bridge == nil:
			backlog += h.QuotaBytes()
		case in.peering.StoresFor(d, m, h.Sub.Metadata.Peer):
			// In a ring, all these may be full at once. Clients stop at the limit and forwards at twice
			// the limit, which leaves the forwards room to move.
			backlog += h.QuotaBytes() / 2
		}
	}
	if q.Shared() { // or each of its topics could take the whole limit
		return backlog == 0
	}
	return backlog < q.LimitBytes
}

// awaitsOnlyPeers reports whether a queue has a consumer, and all its messages are in flight to
// peers, or wait behind those. As for topics, forwards may then take it to twice its limit.
func awaitsOnlyPeers(d *dest.Destination, q *dest.Quota) bool {
	if len(d.Consumers) == 0 || (d.Queue.Pending() > 0 && !isPendingForBridges(d)) {
		return false
	}
	isForwarded := true
	d.Queue.EachHeld(func(e *queue.Entry) {
		_, byBridge := e.Owner.(dest.Bridge)
		isForwarded = isForwarded && byBridge
	})
	return isForwarded && hasRoomForForwards(d, q)
}

// isExchange reports whether a full queue accepts a peer's messages, because its own forwards wait
// for that peer. Each of the two brokers could otherwise wait for the other for good. Other senders
// stop at the limit, so the two queues cannot both reach twice the limit.
func (in *Ingress) isExchange(d *dest.Destination, q *dest.Quota, peer message.BrokerID) bool {
	return in.peering.AwaitsPeer(d, peer) && hasRoomForForwards(d, q)
}

// isPendingForBridges reports whether messages are in flight while a local consumer is idle,
// because a bridge owns the group of the oldest pending message.
func isPendingForBridges(d *dest.Destination) (isForBridge bool) {
	isIdleConsumer := func(c *queue.Cursor) bool { return !c.Network && c.IsIdle() }
	if d.Queue.Pending() == d.Queue.Len() || !slices.ContainsFunc(d.Queue.Cursors(), isIdleConsumer) {
		return false
	}
	d.Queue.EachPending(func(e *queue.Entry) bool {
		owner := d.Queue.GroupOwner(e.Message.GroupID)
		isForBridge = owner != nil && owner.Network
		return false
	})
	return isForBridge
}

// hasRoomForForwards reports whether a queue's quota is below twice its limit. The largest message
// in memory does not count: a queue accepts a message of any size while it is below its limit, and
// that message alone must not use up the room.
func hasRoomForForwards(d *dest.Destination, q *dest.Quota) bool {
	used := q.UsedBytes()
	if used/2 < q.LimitBytes {
		return true
	}
	var largest int64
	d.Queue.EachHeld(func(e *queue.Entry) { largest = max(largest, e.Message.Size()) })
	d.Queue.EachPending(func(e *queue.Entry) bool {
		largest = max(largest, e.Message.Size())
		return true
	})
	return (used-largest)/2 < q.LimitBytes
}

// passesBacklog reports whether an idle bridge would take a message, but none of those that fill
// the queue. Those may be stranded, or in flight to a peer full of messages for this broker.
// Such forwards pass one at a time, so that the backlog does not block the way for good.
func (in *Ingress) passesBacklog(d *dest.Destination, q *dest.Quota, m *message.Message) bool {
	if d.Queue.Len() == 0 {
		return false
	}
	now := in.rt.Mono()
	isWanted := slices.ContainsFunc(d.Queue.Cursors(), func(c *queue.Cursor) bool {
		b, isBridge := c.Sub.(dest.Bridge)
		return isBridge && c.IsIdle() &&
			b.Decide(d, m, m.RedeliveryCounter, now, now).Outcome == message.Deliver &&
			isHeldOnlyByOtherBridges(d, b)
	})
	return isWanted && hasRoomForForwards(d, q)
}

// isHeldOnlyByOtherBridges reports whether neither a client nor b holds a message of a queue.
func isHeldOnlyByOtherBridges(d *dest.Destination, b dest.Bridge) bool {
	only := true
	d.Queue.EachHeld(func(e *queue.Entry) {
		owner, isBridge := e.Owner.(dest.Bridge)
		only = only && isBridge && owner != b
	})
	return only
}
