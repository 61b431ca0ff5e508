package ingress

import (
	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file decides whether there is space for a send. flow_blocked.go keeps the sends for which
// there is none.

// class groups the sends to a destination that need the same kind of space.
type class uint8

const (
	stored     class = 1  // goes to the store
	inMemoryTx class = 2  // stays in memory until its transaction commits
	spilledTx  class = 4  // is spilled to the store until its transaction commits
	job        class = 8  // goes to the store as a scheduled message; only together with stored
	identified class = 16 // adds an id to those of duplicateWindow
	classes          = 28
)

func classOf(d *dest.Destination, s *Send) class {
	k := class(0)
	if s.purpose == Later {
		k = stored | job
	} else if d.Stores(s.Message) {
		k = stored
	}
	switch {
	case s.tx == nil:
	case s.tx.Spills(s, d):
		k = k&^job | spilledTx
	default:
		k |= inMemoryTx
	}
	if s.addsID() {
		k |= identified
	}
	return k
}

// awaitSpace is the flow control step. It lets a send proceed, blocks it, or refuses it.
func (in *Ingress) awaitSpace(s *Send) outcome {
	if s.internal || s.purpose == Management || s.Message.Destination.IsAdvisory() ||
		network.IsLoan(s.Message) { // package sharing returns a loan for which it has no space
		return proceed
	}
	if s.identity.isSet && in.checkIDEarly(s) == finished {
		return finished
	}
	d := s.Dest()
	err := in.checkMessageSize(d, s)
	if err == nil && (d.IsVirtual() || d.Name != s.Name) {
		err = in.checkFanOutSize(s)
	}
	if err != nil {
		s.RefuseFor(d, message.StoreFull, err)
		return finished
	}
	if d.Name != s.Name {
		d = in.waitsAt(s)
	}
	if dlq := in.fullDeadLetterQueue(s); dlq != nil {
		d = dlq
	}
	k := classOf(d, s)
	if s.Peer != nil && in.copiesAwaitPeers(d) {
		in.block(&in.stateOf(d).blocked, s, k, message.AwaitingPeers)
		in.awaitStart()
		return waiting
	}
	at, reason := in.bottleneckOfSend(d, k)
	if at.Usage.Full() {
		in.Events.MemoryFull.Notify(MemoryFull{at, s.producer})
	}
	if k&spilledTx != 0 && !isOutsideTransactions(reason) {
		return in.awaitSpillSpace(d, s, k)
	}
	q := &in.stateOf(d).blocked
	if reason == "" { // the send must still not overtake its producer's sends, or those of its class
		if before := q.predecessor(s); before != nil {
			k = before.wait.class
		} else if q.count[k] == 0 {
			in.countIntake(d, s, k&^identified)
			return proceed
		}
		reason = q.reasons[k]
	}
	if in.isKnownDuplicate(d, s) {
		return proceed
	}
	isFirst := q.predecessor(s) == nil
	passes := isFirst && in.passesInTransit(d, s) && !q.isBehindItsPeer(s)
	if passes || in.isAwaited(d, s, isFirst) {
		return proceed
	}
	return in.blockOrRefuse(q, at, s, k, reason)
}

// blockOrRefuse handles a send that has no space. at is the destination that is full.
func (in *Ingress) blockOrRefuse(q *blockedSends, at *dest.Destination, s *Send, k class,
	reason message.Reason) outcome {
	in.Events.NoSpace.Notify(reason)
	d := q.dest
	memorySoon := reason == message.MemoryFull && (at.OwesRetained() || in.dests.Temp.WillFree(at))
	freedSoon := memorySoon || (reason == message.StoreFull && in.awaitsKept(at))
	switch {
	case s.Peer == nil && in.FailsIfNoSpace(at) && !freedSoon:
		s.RefuseFor(d, reason, noSpaceError(at, s, reason, "reached"))
		return finished
	case s.tx != nil && isOutsideTransactions(reason):
		if k&spilledTx != 0 {
			s.tx.BeginSpill() // as in awaitSpillSpace
		}
	case s.tx != nil && s.tx.HoldsMemory() && !s.tx.HasBlockedSends() && !s.tx.AwaitsMemory(s):
		return overdraw(s, reason)
	case in.returnsToPeer(d, s, reason):
		s.RefuseFor(d, reason, message.Errorf(message.Limit, "%s is full (%s), and too many sends are"+
			" already blocked by flow control", d.Name, reason))
		return finished
	}
	in.block(q, s, k, reason)
	hasLimit := d.SharesQuota() || d.FullQuota() != nil || in.cfg.StoreLimitBytes > 0
	if s.Peer != nil && (d.Queue == nil || hasLimit || d.IsOrdered()) {
		q.transit = append(q.transit, s)
	}
	return waiting
}

// isOutsideTransactions reports whether open transactions have none of the space that is short.
// They can wait for it, because nobody waits for them in turn.
func isOutsideTransactions(shortage message.Reason) bool {
	return shortage == message.DestinationFull || shortage == message.DuplicateIDsFull
}

// awaitSpillSpace is awaitSpace for a send that its transaction spills to the store.
func (in *Ingress) awaitSpillSpace(d *dest.Destination, s *Send, k class) outcome {
	if in.spillShortage(d) == "" && !s.tx.HasBlockedSends() {
		return overdraw(s, message.StoreFull)
	}
	s.tx.BeginSpill() // otherwise a smaller message could overtake this one
	in.block(&in.stateOf(d).blocked, s, k, message.MemoryFull)
	return waiting
}

func overdraw(s *Send, shortage message.Reason) outcome {
	if s.tx.Overdraw(s, shortage) {
		return proceed
	}
	return finished
}

// bottleneck returns the destination that has no space for the sends of a class, and the reason,
// which is "" if there is space. For a virtual destination that may be one of its targets.
func (in *Ingress) bottleneck(d *dest.Destination, k class) (*dest.Destination, message.Reason) {
	// These two come first, because they outlast the shortages that come and go with each write.
	if k&identified != 0 && in.idsFull(d) {
		return d, message.DuplicateIDsFull
	}
	k &^= identified
	if d.OwesRetained() && k&^stored == 0 { // a job or a transaction publishes only later
		return d, message.MemoryFull
	}
	if full := in.fullDestination(d, k, nil); full != nil {
		return full, message.DestinationFull
	}
	if !d.IsVirtual() || k&job != 0 {
		return d, in.shortage(d, k)
	}
	return in.virtualBottleneck(d, k, nil)
}

// bottleneckOfSend is bottleneck for a send that will wait. It begins the reads that it waits for.
func (in *Ingress) bottleneckOfSend(d *dest.Destination, k class,
) (*dest.Destination, message.Reason) {
	at, reason := in.bottleneck(d, k)
	if reason == message.MemoryFull && at.OwesRetained() {
		at.HurryRetained()
	}
	return at, reason
}

// virtualBottleneck is bottleneck for a virtual destination. It ignores the target except.
func (in *Ingress) virtualBottleneck(d *dest.Destination, k class,
	except *dest.Destination) (*dest.Destination, message.Reason) {
	if k&(inMemoryTx|spilledTx) != 0 { // these are charged to d until the commit
		if reason := in.shortage(d, k); reason != "" {
			return d, reason
		}
	}
	for _, target := range d.VirtualTargets() {
		to := in.dests.Find(target.To)
		switch {
		case to == nil:
			to = d // only the broker's limits apply
		case to.OwesRetained() && k&^stored == 0 && to != except:
			return to, message.MemoryFull
		case to.Queue == nil && to.Unsubscribed(),
			target.By != nil && target.By.DropOnResourceLimit && in.DropReason(to, k&stored != 0) != "":
			continue
		}
		if reason := in.shortage(to, k); reason != "" && to != except {
			return to, reason
		}
	}
	return d, ""
}

// shortage returns why one destination has no space for the sends of a class, or "".
func (in *Ingress) shortage(d *dest.Destination, k class) message.Reason {
	if k&spilledTx != 0 {
		return in.spillShortage(d)
	}
	if k&stored != 0 {
		if in.journal.Storage().Space().Unavailable != "" {
			return message.StoreUnavailable
		}
		if k&job != 0 && in.scheduler.Full() {
			return message.SchedulerFull
		}
		// As in ActiveMQ, storeUsage does not limit jobs.
		overLimit := k&job == 0 && in.OverStoreLimit(d)
		if overLimit || in.journal.DiskFullWith(0) || in.commits.CommitsQueued() {
			return message.StoreFull
		}
		// Durable messages can be evicted, so only those that wait for the disk need memory.
		if in.journal.Backlogged() {
			return message.MemoryFull
		}
	}
	if k&^job == stored|inMemoryTx {
		if limit := in.dests.Memory.Limit(); limit > 0 && in.flow.transactedBytes >= limit {
			return message.MemoryFull
		}
		return ""
	}
	// A stored message needs memory only at a topic, in the backlogs of slow subscribers.
	noBacklogs := d.Queue != nil || d.Usage.Used() == 0
	needsNoMemory := k&job != 0 || (k == stored && noBacklogs)
	if needsNoMemory || !d.MemoryFull() {
		return ""
	}
	// A queue with a waiting consumer may always have one page, so that full memory cannot starve it.
	if k&inMemoryTx == 0 && d.Queue != nil && d.Queue.HasReady() &&
		d.Queue.ResidentBytes() < queue.PageBytes {
		return ""
	}
	if temp := &in.dests.Temp; temp.Helps(d) && temp.Full() {
		return message.TempFull
	}
	return message.MemoryFull
}

// spillShortage is shortage for a spilled send. It waits for a slow disk but never for a full one,
// because its own transaction may be what fills the store.
func (in *Ingress) spillShortage(d *dest.Destination) message.Reason {
	if in.journal.Backlogged() && !in.StoreFull(d) {
		return message.MemoryFull
	}
	return ""
}

// MemoryShortage returns why a destination has no memory for another message, or "".
func (in *Ingress) MemoryShortage(d *dest.Destination) message.Reason { return in.shortage(d, 0) }

// HasSpace implements dest.FlowControl.
func (in *Ingress) HasSpace(q *dest.Destination, persistent bool) bool {
	if persistent {
		return in.shortage(q, stored) == ""
	}
	return in.shortage(q, 0) == ""
}

// StoreFull reports whether the disk is full or storeUsage is reached for a destination.
func (in *Ingress) StoreFull(d *dest.Destination) bool {
	return in.journal.DiskFullWith(0) || in.OverStoreLimit(d)
}

// awaitsKept reports whether a full store has space for a destination as soon as the consumed
// messages have given way. Those do not count towards storeUsage.
func (in *Ingress) awaitsKept(d *dest.Destination) bool {
	return in.dests.KeptGiveWay() && !in.OverStoreLimit(d)
}

// OverStoreLimit reports whether the store, with pending writes, has reached the destination's
// share of storeUsage (storeUsageHighWaterMark).
func (in *Ingress) OverStoreLimit(d *dest.Destination) bool {
	return in.OverStorePercent(d.Policy.Memory.StoreHighWaterPercent)
}

// OverStorePercent reports whether the store, with pending writes, has reached a part of
// storeUsage.
func (in *Ingress) OverStorePercent(percent int) bool {
	limit := in.cfg.StoreLimitBytes
	if limit <= 0 {
		return false
	}
	return float64(in.StoreUsedBytes()) >= float64(limit)/100*float64(percent)
}

// StoreUsedBytes returns what counts towards storeUsage.
func (in *Ingress) StoreUsedBytes() int64 {
	// Jobs have their own limit. If they counted here, they could keep each other from firing.
	exempt := in.journal.JobBytes() + in.dests.KeptBytes()
	return max(0, in.journal.Storage().Space().UsedBytes+in.journal.PendingBytes()-exempt)
}

// SetStoreLimit changes storeUsage.
func (in *Ingress) SetStoreLimit(bytes int64) { in.cfg.StoreLimitBytes = bytes }

// StoreLimitBytes returns storeUsage, or 0 for no limit.
func (in *Ingress) StoreLimitBytes() int64 { return in.cfg.StoreLimitBytes }

// DropReason implements dest.FlowControl. A shortage that ends by itself, such as a slow disk or
// memory that is being spilled, is no reason to skip the queue.
func (in *Ingress) DropReason(q *dest.Destination, stored bool) message.Reason {
	if !in.FailsIfNoSpace(q) {
		return ""
	}
	if stored {
		if in.StoreFull(q) && !in.awaitsKept(q) {
			return message.StoreFull
		}
		if q.FullQuota() != nil {
			return message.DestinationFull
		}
		return ""
	}
	reason := in.MemoryShortage(q)
	if reason == message.MemoryFull && in.dests.Temp.WillFree(q) {
		return ""
	}
	return reason
}

// IsInTheWay reports whether a queue has messages in a space that is full, and that does not become
// free by itself.
func (in *Ingress) IsInTheWay(q *dest.Destination) bool {
	if q.StoredCount() > 0 && (q.FullQuota() != nil || (in.StoreFull(q) && !in.awaitsKept(q))) {
		return true
	}
	return q.Queue.Len() > q.StoredCount() && in.MemoryShortage(q) != "" && !in.dests.Temp.WillFree(q)
}

// FailsIfNoSpace reports whether sendFailIfNoSpace applies to a destination.
func (in *Ingress) FailsIfNoSpace(d *dest.Destination) bool {
	if p := d.Policy.Memory.SendFailIfNoSpace; p != nil {
		return *p
	}
	return in.cfg.FailIfNoSpace
}

// noSpaceError has ActiveMQ's text. how is "reached" or "Wait Timeout".
func noSpaceError(d *dest.Destination, s *Send, reason message.Reason, how string) error {
	what := "Memory"
	switch reason {
	case message.StoreFull, message.StoreUnavailable:
		what = "Store"
	case message.DestinationFull:
		what = "Destination Store"
	case message.TempFull:
		what = "Temp Store"
	case message.SchedulerFull:
		what = "Job Scheduler Store"
	case message.DuplicateIDsFull:
		what = "Duplicate Id"
	}
	return message.Errorf(message.Limit, "Usage Manager %s Limit %s. Stopping producer (%s) to"+
		" prevent flooding %s. See http://activemq.apache.org/producer-flow-control.html for"+
		" more info", what, how, s.Message.Producer, d.Name)
}

// MaxBatchBytes limits the records of one send, or of commits that are written together, because a
// batch must fit into memory.
func (in *Ingress) MaxBatchBytes() int64 { return 1 << 30 >> in.rt.Shrink }

// checkFanOutSize refuses a message whose copies would not fit into an empty store. Its write would
// be retried forever, and all other sends would wait behind it.
func (in *Ingress) checkFanOutSize(s *Send) error {
	limit := in.MaxBatchBytes()
	if space := in.journal.Storage().Space(); space.FreeBytes >= 0 {
		usable := (space.FreeBytes + space.UsedBytes - space.ReserveBytes) / 2 // half is for the log
		limit = min(limit, max(usable, MaxTransactionBytes))
	}
	n := s.StoredCopies()
	if s.purpose == Later {
		n = max(n, s.deliveredCopies())
	}
	if n <= 1 || n*s.Message.Size() <= limit {
		return nil
	}
	err := message.Errorf(message.Limit, "the message goes to %d queues and needs %s, but the"+
		" store accepts %s in one write (%s): send smaller messages, or use a topic with durable"+
		" subscriptions, which stores each message once",
		n, plural.Bytes(n*s.Message.Size()), plural.Bytes(limit), message.StoreFull)
	return s.tooLarge(err)
}

// minMaxMessageBytes spares usual messages a look at the store's limit, which is never that low.
const minMaxMessageBytes = 64 << 10

// checkMessageSize returns an error for a message that the store could never write.
func (in *Ingress) checkMessageSize(d *dest.Destination, s *Send) error {
	size := s.Message.Size()
	if size <= minMaxMessageBytes {
		return nil
	}
	limit := in.journal.Storage().Space().MaxMessageBytes
	if limit == 0 || size <= limit || !s.stores(d) {
		return nil
	}
	return s.tooLarge(message.Errorf(message.Limit,
		"the message has %s, but the database accepts %s in"+
			" one transaction (%s): send smaller messages, or raise max_binlog_cache_size or"+
			" group_replication_transaction_size_limit and restart the broker",
		plural.Bytes(size), plural.Bytes(limit), message.StoreFull))
}

// tooLarge returns the error with which a send is refused for its size.
func (s *Send) tooLarge(err error) error {
	if s.Peer != nil && s.Peer.Hopwire { // on this class the peer skips the message and continues
		return &message.Throwable{Class: message.FrameTooBig.Class(), Message: err.Error(),
			Kind: message.Limit}
	}
	return err
}
