package ingress

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// Two brokers can deadlock when each one's memory is full of topic messages for the other. A peer's
// topic message therefore does not wait for memory as such. It waits only while a subscriber that
// would get it is lagging, and each subscription may have one page regardless of the limit. None of
// those subscriptions leads back to that peer. In a ring all bridges may lag at once, so peers'
// messages may also exceed the limit that stops clients by one page.

// passesInTransit reports whether a peer's send proceeds although a topic's memory is full, or a
// quota (see passesQuota), or the store (see passesStoreUsage).
func (in *Ingress) passesInTransit(d *dest.Destination, s *Send) bool {
	if s.Peer == nil || d.Name != s.Name || s.purpose == Later {
		return false
	}
	if d.OwesRetained() { // the message waits for a read of the store, and not for memory
		return false
	}
	k := classOf(d, s)
	if d.Queue != nil {
		return k == stored && !d.IsVirtual() && in.isAtLimit(d) && in.canWrite() &&
			in.passesStoreUsage(d, s) && in.passesQuota(d, s)
	}
	if k&stored != 0 {
		if !in.canWrite() || !in.passesStoreUsage(d, s) {
			return false
		}
		if in.fullDestination(d, k, d) != nil || !in.passesQuota(d, s) {
			return false
		}
	}
	if d.IsVirtual() {
		if _, reason := in.virtualBottleneck(d, k, d); reason != "" {
			return false
		}
	}
	if clientsLag(d, k) {
		return false
	}
	return !d.MemoryBeyond(queue.PageBytes) || !in.bridgesLag(d, s.Message, k)
}

// canWrite reports whether the disk can take another message now, whatever the user's limits say.
func (in *Ingress) canWrite() bool {
	j := in.journal
	return j.Storage().Space().Unavailable == "" && !j.DiskFullWith(0) && !j.Backlogged() &&
		!in.commits.CommitsQueued()
}

// forwardsBeyondPercent is by how much of storeUsage peers' messages may exceed that limit. They
// may always exceed it by a page.
const forwardsBeyondPercent = 5

// passesStoreUsage reports whether a peer's stored message enters d as far as storeUsage is
// concerned.
//
// After an outage, two brokers may both have reached that limit with messages for each other. So
// that both go on, a destination with a subscriber accepts a forward that joins no backlog, and a
// queue exchanges messages as in isExchange. Such messages may stay, for example as dead letters,
// so they have a limit of their own.
func (in *Ingress) passesStoreUsage(d *dest.Destination, s *Send) bool {
	if !in.OverStoreLimit(d) {
		return true
	}
	limit := in.cfg.StoreLimitBytes / 100 * int64(d.Policy.Memory.StoreHighWaterPercent)
	if in.StoreUsedBytes()-limit >= max(limit/100*forwardsBeyondPercent, queue.PageBytes) {
		return false
	}
	if d.Queue != nil {
		return (d.StoredCount() == 0 && d.HasSubscribers()) || in.peering.AwaitsPeer(d, s.Peer.ID)
	}
	return len(d.Bindings) > 0 && !slices.ContainsFunc(d.Bindings, func(h *dest.Binding) bool {
		return h.Sub.Size() > 0 &&
			(h.Sub.Bridge == nil || in.peering.StoresFor(d, s.Message, h.Sub.Metadata.Peer))
	})
}

// isAwaited reports whether a peer's send enters a full queue, because the queue's consumers wait
// for an earlier message of a group. isFirst means that the send would overtake no other.
func (in *Ingress) isAwaited(d *dest.Destination, s *Send, isFirst bool) bool {
	if s.Peer == nil || d.Queue == nil || d.Name != s.Name || s.purpose != Now {
		return false
	}
	f := dest.BlockedForward{Message: s.Message, Peer: s.Peer.ID, IsFirst: isFirst}
	if d.IsOrdered() && d.Queue.HasReady() { // most blocked forwards just wait for busy consumers
		f.MaxExcess = in.maxExcess(d, s)
	}
	return d.AdmitsAwaited(f)
}

// maxExcess returns by how many bytes each peer's awaited messages may exceed a queue's limits.
func (in *Ingress) maxExcess(d *dest.Destination, s *Send) int64 {
	if s.stores(d) && !in.canWrite() { // limits can be exceeded, but the disk cannot
		return 0
	}
	if q := d.FullQuota(); q != nil {
		return min(q.LimitBytes, queue.PageBytes)
	}
	return queue.PageBytes
}

// clientsLag reports whether a local subscriber is behind. Stored messages of durable subscriptions
// do not count, because they can be evicted.
func clientsLag(d *dest.Destination, k class) bool {
	if slices.ContainsFunc(d.Consumers, func(c dest.Consumer) bool { return c.Backlog().Len() > 0 }) {
		return true
	}
	return k&stored == 0 && slices.ContainsFunc(d.Bindings, func(h *dest.Binding) bool {
		return h.Sub.Bridge == nil && h.Sub.HasPage()
	})
}

// bridgesLag reports whether a page or more waits for a bridge that the message would cross.
func (in *Ingress) bridgesLag(d *dest.Destination, m *message.Message, k class) bool {
	now := in.rt.Mono()
	lags := func(b dest.Bridge) bool {
		return b.Backlog().Bytes() >= queue.PageBytes &&
			b.Decide(d, m, m.RedeliveryCounter, now, now).Outcome == message.Deliver
	}
	if slices.ContainsFunc(d.Bridges, lags) {
		return true
	}
	return k&stored == 0 && slices.ContainsFunc(d.Bindings, func(h *dest.Binding) bool {
		return h.Sub.HasPage() && in.peering.StoresFor(d, m, h.Sub.Metadata.Peer)
	})
}

// isBehindItsPeer reports whether a queue has blocked an earlier send of a new send's peer. The new
// send must not pass that one, because both may belong to one message group.
func (q *blockedSends) isBehindItsPeer(s *Send) bool {
	return q.dest.Queue != nil && s.Peer != nil &&
		slices.ContainsFunc(q.transit, func(x *Send) bool { return q.has(x) && x.Peer.ID == s.Peer.ID })
}

// waitedOnlyForOrder reports whether a blocked send has space in its own class. It waits in the
// class of an earlier send of its producer.
func (in *Ingress) waitedOnlyForOrder(q *blockedSends, s *Send) bool {
	own := classOf(q.dest, s)
	if own == s.wait.class || in.copiesAwaitPeers(q.dest) {
		return false
	}
	_, reason := in.bottleneck(q.dest, own)
	return reason == ""
}

// unblockInTransit resumes the peers' sends for which passesInTransit is true, keeping each peer's
// order, and those for which isAwaited is true.
func (in *Ingress) unblockInTransit(q *blockedSends, budget *int) {
	hasLeft := func(s *Send) bool { return !q.has(s) }
	if d := q.dest; d.Queue != nil && !d.IsOrdered() && !in.isAtLimit(d) {
		// No send can pass. Forwards often wait for a slow disk, so do not look at each of them.
		if n := q.len(); n == 0 || len(q.transit) > 2*n+fewHoles {
			q.transit = slices.DeleteFunc(q.transit, hasLeft)
		}
		return
	}
	var stopped []message.BrokerID
	for _, s := range q.transit {
		if !q.has(s) || *budget == 0 {
			continue
		}
		isFirst := !slices.Contains(stopped, s.Peer.ID)
		passes := isFirst && (in.passesInTransit(q.dest, s) || in.waitedOnlyForOrder(q, s))
		switch {
		case passes || in.isAwaited(q.dest, s, isFirst):
			*budget--
			in.resume(q, s)
		case isFirst:
			stopped = append(stopped, s.Peer.ID)
		}
	}
	q.transit = slices.DeleteFunc(q.transit, hasLeft)
}

// isAtLimit reports whether a destination has reached a quota or storeUsage.
func (in *Ingress) isAtLimit(d *dest.Destination) bool {
	return d.FullQuota() != nil || in.OverStoreLimit(d)
}
