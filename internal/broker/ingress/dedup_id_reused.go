package ingress

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// This file handles a message whose producer has used its id for another message.

// waitsAsDeadLetter reports whether a send with a reused id waits until there is space for its dead
// letter, as sendReusedIdToDLQ="true" demands.
func (s *Send) waitsAsDeadLetter() bool {
	if !s.identity.isSet || s.note() != reusesID {
		return false
	}
	d := s.in.idsAt(s)
	return d != nil && d.Policy.ReusedIDs == policy.KeepAllReusedIDs
}

// fullDeadLetterQueue returns the queue for the dead letter of a send with a reused id, if that
// queue has reached its storeLimit. The send must wait there: its own destination never fills, so
// one producer with a constant id could otherwise fill the whole store.
func (in *Ingress) fullDeadLetterQueue(s *Send) *dest.Destination {
	if !s.waitsAsDeadLetter() {
		return nil
	}
	d := in.idsAt(s)
	dlq := in.dests.Find(d.Policy.DeadLetter.Target(d.Name, ""))
	if dlq != nil && dlq.FullQuota() != nil {
		return dlq
	}
	return nil
}

// firstReuses is how many messages of a reuseSeries are kept even in a dead letter queue that has
// no spare space. An operator then has examples to look at.
const firstReuses = 3

// reservedPercent is the part of a dead letter queue's own limit that is left to real dead letters.
const reservedPercent = 10

// reuseSeries counts the messages with a reused id that have arrived at one destination. It begins
// again after a whole duplicateWindow without any.
type reuseSeries struct {
	kept   int
	latest time.Duration // monotonic
}

// continueReuses returns the series to which a message belongs that arrives now.
func (in *Ingress) continueReuses(d *dest.Destination) *reuseSeries {
	series, now := &in.state.Get(d).reuses, in.rt.Mono()
	if now-series.latest > d.Policy.DuplicateWindow {
		series.kept = 0
	}
	series.latest = now
	return series
}

// mayRefuseReuse reports whether the sender of a message with a reused id would learn of an error.
func (s *Send) mayRefuseReuse() bool {
	return s.commitIDs != nil || s.tx != nil || (s.Conn != nil && !unconfirmed(s.header))
}

// checkReuseSpace returns an error for a send with a reused id whose dead letter would find no
// spare space. The send must not wait instead, because a producer with a constant id would never go
// on.
func (in *Ingress) checkReuseSpace(s *Send) error {
	d := in.idsAt(s)
	if d == nil || d.Policy.ReusedIDs == policy.KeepAllReusedIDs ||
		d.Policy.ReusedIDs == policy.DropReusedIDs {
		return nil
	}
	isAmongFirst := in.continueReuses(d).kept < firstReuses
	for _, member := range s.Name.Split() {
		from := in.dests.Find(member)
		letter := dest.DeadLetter{From: from, Message: s.Message}
		if from == nil || in.hasSpareSpace(letter, isAmongFirst) {
			return nil
		}
	}
	in.warnOfReuse(d, s.Origin, failure.Failure{Text: "message " + s.Message.ID.String() +
		" is refused, because the dead letter queue has no spare space"})
	return message.Errorf(message.IllegalState, "a different message has had the same %s within the"+
		" duplicateWindow of %s, and the dead letter queue has no spare space (%s): give each message"+
		" an id of its own", d.Policy.DuplicateIDProperty, d.Name, message.IDReused)
}

// CheckReuses returns the error with which a commit or a prepare must fail, because one of its
// sends has a reused id and its dead letter would find no spare space. Call ExemptRetries first.
func (in *Ingress) CheckReuses(sends []*Send) error {
	for _, s := range sends {
		if s.identity.isSet && s.note() == reusesID {
			if err := in.checkReuseSpace(s); err != nil {
				return err
			}
		}
	}
	return nil
}

// hasSpareSpace reports whether the dead letter of a reused id may be kept although its sender does
// not wait for space. One of the first messages of a series may take half of what is free, so it
// never fills a limit.
func (in *Ingress) hasSpareSpace(l dest.DeadLetter, isAmongFirst bool) bool {
	for _, name := range in.dests.Expand(l.From.Policy.DeadLetter.Target(l.From.Name, "")) {
		dlq := in.dests.Find(name)
		if dlq == nil || dlq.Queue == nil || !in.lacksSpareSpace(dlq, l.Message.Size()) {
			continue
		}
		if !isAmongFirst || !in.hasFree(dlq, 2*l.Message.Size()) {
			return false
		}
	}
	return true
}

// hasFree reports whether a queue can take more than a number of bytes within all of its limits.
func (in *Ingress) hasFree(dlq *dest.Destination, bytes int64) bool {
	if in.rt.Persistent {
		return in.freeStoreBytes(dlq) > bytes
	}
	temp := &in.dests.Temp
	if temp.Enabled() && temp.LimitBytes() > 0 && temp.Space().UsedBytes+bytes >= temp.LimitBytes() {
		return false
	}
	return !dlq.MemoryBeyond(-bytes)
}

// lacksSpareSpace reports whether a dead letter queue should not take a message with a reused id.
// Of a limit that it shares with other queues, it may hold as much as is still free, so that it
// never blocks their senders. It may fill its own limit except for reservedPercent.
func (in *Ingress) lacksSpareSpace(dlq *dest.Destination, bytes int64) bool {
	if in.rt.Persistent {
		takesReserve := func(q *dest.Quota) bool {
			used := q.UsedBytes()
			// In the first half, even a message that is large for this limit is kept.
			return !q.Shared() && used >= q.LimitBytes/2 &&
				used+bytes > q.LimitBytes-q.LimitBytes/100*reservedPercent
		}
		return dlq.StoredBytes() >= in.freeSharedBytes(dlq) ||
			slices.ContainsFunc(dlq.Quotas(), takesReserve)
	}
	// Without a store, the dead letters are in memory until they are spilled to the temp store.
	temp := &in.dests.Temp
	if temp.Enabled() && temp.LimitBytes() > 0 && 2*temp.Space().UsedBytes >= temp.LimitBytes() {
		return true
	}
	return dlq.MemoryBeyond(-dlq.Usage.Used())
}

// freeStoreBytes returns how much a queue may still store before it reaches one of its limits.
func (in *Ingress) freeStoreBytes(d *dest.Destination) int64 {
	free := in.freeSharedBytes(d)
	for _, q := range d.Quotas() {
		free = min(free, q.LimitBytes-q.UsedBytes())
	}
	return free
}

// freeSharedBytes is freeStoreBytes for the limits that the queue shares with other queues.
func (in *Ingress) freeSharedBytes(d *dest.Destination) int64 {
	free := int64(math.MaxInt64)
	space := in.journal.Storage().Space()
	if space.FreeBytes >= 0 {
		free = space.FreeBytes - space.ReserveBytes
	}
	if limit := in.cfg.StoreLimitBytes; limit > 0 {
		free = min(free, limit-space.UsedBytes-in.journal.PendingBytes())
	}
	for _, q := range d.Quotas() {
		if q.Shared() {
			free = min(free, q.LimitBytes-q.UsedBytes())
		}
	}
	return free
}

// deadLetterReused finishes a send with a reused id. key is the entry by which the repeats of this
// send are recognised.
func (in *Ingress) deadLetterReused(s *Send, key audit.ID) {
	d := in.idsAt(s)
	in.stamp(s)
	confirm := s.awaitWrite()
	l := dest.DeadLetter{Message: s.Message, Cause: "java.lang.Throwable: a different message has" +
		" had the same " + d.Policy.DuplicateIDProperty + " within the duplicateWindow"}
	keepsAll := d.Policy.ReusedIDs == policy.KeepAllReusedIDs
	result := " is dropped, because the deadLetterStrategy does not keep it"
	isKept := false
	series := in.continueReuses(d)
	for _, member := range s.Name.Split() { // a retry returns a dead letter to only one destination
		if member.IsTemp() && !in.dests.Exists(member) {
			continue
		}
		l.From = in.dests.Get(member)
		h := in.dests.DeadLetterHandler(l)
		// One member's dead letter must not use up the space for those of the later members. A send that
		// has passed checkReuseSpace is about to be confirmed, so it is kept even if the space has gone.
		mayDrop := !keepsAll && !isKept && !s.mayRefuseReuse()
		if h != nil && mayDrop && !in.hasSpareSpace(l, series.kept < firstReuses) {
			h = nil
			result = " is dropped, because the dead letter queue has no spare space"
		}
		if h != nil {
			h.Take(l)
			isKept = true
		} else {
			l.From.CountDeparture(traffic.DroppedFor(message.IDReused), 1)
		}
	}
	if isKept {
		result = " is a dead letter"
		series.kept++
		// The id only saves a second dead letter, so it must not delay the sends with new ids.
		if keepsAll || !in.idsFull(d) {
			in.addID(s, key)
		}
	} else if in.rt.Trace.Follows(s.Message) {
		in.rt.Trace.FinishSend(s.Message, s.traced(trace.Dropped, message.IDReused, ""))
	}
	in.warnOfReuse(d, s.Origin, failure.Failure{Text: "message " + s.Message.ID.String() + result})
	if s.accept != nil {
		s.accept()
	}
	// The original must be durable too, because the sender may have meant this send as its repeat.
	in.journal.WhenDurableWith(s.storedAt(), confirm)
}

// warnOfReuse counts and logs a failure with the reason IDReused.
func (in *Ingress) warnOfReuse(d *dest.Destination, sender Origin, f failure.Failure) {
	f.Reason = message.IDReused
	f.Dest = d.Name
	if sender.Conn != nil {
		sender.Conn.Fail(f)
	} else {
		in.rt.Fail(f)
	}
	d.CountReason(f.Reason, 1)
	in.rt.Emit(event.Event{Kind: event.SendWarning, Reason: f.Reason, Dest: d.Name, Count: 1,
		Text: cmp.Or(f.Summary, f.Reason.Words()) + ": " + f.Text})
}
