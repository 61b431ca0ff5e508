package dest

import (
	"fmt"
	"strconv"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/trace"
	"hopwire/internal/domain/message"
)

// DeadLetterHandler returns the first handler that wants a dead letter, or nil.
func (r *Registry) DeadLetterHandler(l DeadLetter) DeadLetterHandler {
	for _, h := range r.deadLetters {
		if h.Wants(l) {
			return h
		}
	}
	return nil
}

// DeadLetter passes a message of d to a dead letter handler, or reports it as dropped. It does not
// remove the message's entry.
func (d *Destination) DeadLetter(l DeadLetter) {
	l.From = d
	switch h := d.r.DeadLetterHandler(l); {
	case h != nil:
		h.Take(l)
	case l.Expired:
		d.ReportDrop(message.Expired, l.Message)
	default:
		d.ReportDrop(message.Poisoned, l.Message)
	}
}

// Poison dead-letters and removes an entry that a peer cannot take.
func (d *Destination) Poison(e *queue.Entry, cause string) {
	d.deadLetterEntry(e, DeadLetter{Cause: cause})
}

// Reject is Poison for an entry that a client's consumer has given up on. Only such a message may
// succeed if it is delivered again.
func (d *Destination) Reject(e *queue.Entry, cause string) {
	defer d.r.journal.End(d.r.journal.Begin())
	postponed := d.r.durables.postponed
	d.DeadLetter(DeadLetter{Message: e.Message, Cause: cause, Rejected: true,
		Redelivery: e.Redelivery})
	// Another broker's copy must not bring it back, but the redeliveryPlugin may.
	if d.r.durables.postponed == postponed {
		d.noteAcknowledged(e)
	}
	d.RemoveEntry(e)
}

// deadLetterEntry removes an entry and stores its dead letter in one write group.
func (d *Destination) deadLetterEntry(e *queue.Entry, l DeadLetter) {
	defer d.r.journal.End(d.r.journal.Begin())
	l.Message = e.Message
	d.DeadLetter(l)
	d.RemoveEntry(e)
}

// Expire dead-letters and removes an expired entry. A spare copy is only removed, and so is a
// copy for a peer on which no subscriber selects it.
func (d *Destination) Expire(e *queue.Entry) {
	defer d.r.journal.End(d.r.journal.Begin())
	if d.Durable != nil && d.Durable.expiresAsSpare(e) {
		d.CountReason(message.DuplicateMessage, 1)
		d.RemoveEntry(e)
		return
	}
	if d.Durable != nil && d.Durable.isUnselected(e.Message, e.Message.BrokerInTime) {
		d.Trace(trace.Dropped, message.SelectorNoMatch, e.Message)
		d.CountReason(message.SelectorNoMatch, 1)
		d.RemoveEntry(e)
		return
	}
	e.NoteExpiry()
	d.countExpired(e.Message)
	d.deadLetterEntry(e, DeadLetter{Cause: ExpiredCause(e.Message), Expired: true})
}

// ExpireOnArrival dead-letters a message that has expired before it is enqueued, and reports
// whether it did.
func (d *Destination) ExpireOnArrival(m *message.Message, w journal.Waiter) bool {
	if m.Expiration == 0 || !m.Expired(d.r.rt.Wall()) {
		return false
	}
	if d.wantsOnlySpares(m) {
		d.CountReason(message.DuplicateMessage, 1)
		return true
	}
	if d.isOnlyForMoving(m) { // the successor will decide, as for the messages that came in time
		return false
	}
	d.countExpired(m)
	// A bridge forwards a topic's messages whatever the non-durable subscribers select. One broker
	// would make no dead letter of a message that none of them wants. If one further on does, the
	// message is dropped as if it had expired in the bridge's backlog.
	if d.r.rt.Roaming && len(m.BrokerPath) > 0 && d.isOnlyForBridges(m) {
		d.ReportDrop(message.Expired, m)
		return true
	}
	cause := ExpiredCause(m)
	if now := d.r.rt.Wall(); SuggestsClockSkew(m, now) {
		cause = fmt.Sprintf("%s; sent at %d by the producer's clock, arrived at %d by the broker's"+
			" clock", cause, m.Timestamp, now)
	}
	d.DeadLetter(DeadLetter{Message: m, Cause: cause, Expired: true, Waiter: w})
	return true
}

// minSkewMs is the apparent age at which an expired arrival suggests that a clock is wrong.
const minSkewMs = 5000

// SuggestsClockSkew reports whether an arriving message is expired and so old that its sender's
// clock is probably behind.
func SuggestsClockSkew(m *message.Message, now int64) bool {
	return m.Expired(now) && m.Timestamp > 0 && now-m.Timestamp >= minSkewMs
}

func (d *Destination) countExpired(m *message.Message) {
	d.Trace(trace.Expired, "", m)
	d.Counts.Expired++
	if d.Durable != nil { // as in ActiveMQ, a topic counts the message once for each subscription
		if topic := d.r.Find(m.Destination); topic != nil {
			topic.Counts.Expired++
		}
	}
	d.r.rt.Counts.Expired++
	d.r.Events.Expired.Notify(Target{d, m})
}

// ExpiredCause returns ActiveMQ's dlqDeliveryFailureCause for an expired message.
func ExpiredCause(m *message.Message) string {
	return "java.lang.Throwable: Message Expired. Expiration:" + strconv.FormatInt(m.Expiration, 10)
}

// DropIfExpired counts and logs an expired backlog item as dropped. It returns whether the item had
// expired.
func (r *Registry) DropIfExpired(it BacklogItem) bool {
	if !it.Message.Expired(r.rt.Wall()) {
		return false
	}
	r.rt.Counts.Expired++
	if it.Dest != nil {
		it.Dest.Counts.Expired++
		it.Dest.ReportDrop(message.Expired, it.Message)
	}
	return true
}

// ExpireItem dead-letters a topic message that has expired in a client's backlog. The message
// becomes one dead letter even if it waited for several consumers, within the topic's audit depth.
func (r *Registry) ExpireItem(it BacklogItem, cause string) {
	d := it.Dest
	l := DeadLetter{From: d, Message: it.Message, Cause: cause, Expired: true}
	var h DeadLetterHandler
	if d != nil && !d.Gone {
		h = r.DeadLetterHandler(l)
	}
	if h == nil {
		r.DropIfExpired(it)
		return
	}
	r.rt.Counts.Expired++
	d.Counts.Expired++
	if d.deadLetter == nil {
		d.deadLetter = audit.NewProducers(d.Policy.MaxProducersToAudit, d.Policy.MaxAuditDepth)
	}
	if seen, _ := d.deadLetter.Seen(it.Message.ID, false); !seen {
		// The caller may be a commit, which must not have to wait for space because of this write.
		r.journal.Separately(func() { h.Take(l) })
	}
}
