package ingress

import (
	"cmp"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
)

// This file handles a message whose producer has used its id for another message.

// fullDeadLetterQueue returns the queue for the dead letter of a send with a reused id, if that
// queue has reached its storeLimit. The send must wait there: its own destination never fills, so
// one producer with a constant id could otherwise fill the whole store.
func (in *Ingress) fullDeadLetterQueue(s *Send) *dest.Destination {
	if !s.identity.isSet || s.note() != reusesID || s.isDropped(audit.Reused) {
		return nil
	}
	d := in.idsAt(s)
	dlq := in.dests.Find(d.Policy.DeadLetter.Target(d.Name, ""))
	if dlq != nil && dlq.FullQuota() != nil {
		return dlq
	}
	return nil
}

// deadLetterReused finishes a send with a reused id. key is the entry by which the repeats of this
// send are recognised.
func (in *Ingress) deadLetterReused(s *Send, key audit.ID) {
	d := in.idsAt(s)
	in.stamp(s)
	confirm := s.awaitWrite()
	l := dest.DeadLetter{Message: s.Message, Cause: "java.lang.Throwable: a different message has" +
		" had the same " + d.Policy.DuplicateIDProperty + " within the duplicateWindow"}
	isKept := false
	for _, member := range s.Name.Split() { // a retry returns a dead letter to only one destination
		if member.IsTemp() && !in.dests.Exists(member) {
			continue
		}
		l.From = in.dests.Get(member)
		if h := in.dests.DeadLetterHandler(l); h != nil {
			h.Take(l)
			isKept = true
		} else {
			l.From.CountDeparture(traffic.DroppedFor(message.IDReused), 1)
		}
	}
	result := " is dropped, because the deadLetterStrategy does not keep it"
	if isKept {
		result = " is a dead letter"
		in.addID(s, key)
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
