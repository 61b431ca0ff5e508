package ingress

import (
	"cmp"
	"maps"
	"slices"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// After a failover a client resends its unconfirmed messages with the same ids. The broker
// therefore stores each such producer's sequence window, in the write group of the message, even if
// the message itself is consumed before it is written. There is one record per producer and
// destination. It is deleted when the client closes the producer or the connection. Records of
// clients that vanish are bounded by MaxKeptProducers for ReturnTime, and for as long as the
// destination has messages. Afterwards the policy's maxProducersToAudit bounds them.

// MaxKeptProducers is the number of producers beyond which a destination always forgets those that
// are not connected. They take up to 60 MB.
const MaxKeptProducers = 1 << 15

// keptDepth is the maxQueueAuditDepth up to which that holds. Fewer producers are kept if their
// windows are larger.
const keptDepth = 10_000

// resenders has, for each producer that may resend, the destinations that audit it.
type resenders map[message.ConnectionID]map[message.ProducerID]map[*dest.Destination]struct{}

func (r resenders) add(p message.ProducerID, d *dest.Destination) {
	producers := r[p.Connection]
	if producers == nil {
		producers = map[message.ProducerID]map[*dest.Destination]struct{}{}
		r[p.Connection] = producers
	}
	if producers[p] == nil {
		producers[p] = map[*dest.Destination]struct{}{}
	}
	producers[p][d] = struct{}{}
}

func (r resenders) remove(p message.ProducerID, d *dest.Destination) {
	producers := r[p.Connection]
	delete(producers[p], d)
	if len(producers[p]) == 0 {
		delete(producers, p)
	}
	if len(producers) == 0 {
		delete(r, p.Connection)
	}
}

// checkClientDuplicate is checkDuplicate for a client's message.
func (in *Ingress) checkClientDuplicate(d *dest.Destination, s *Send) outcome {
	id := s.Message.ID
	if s.Name != d.Name {
		in.stateOf(d).composite = s.Name
	}
	seen, isNew := in.producersOf(d).Seen(id, s.mayBeResent())
	in.updateResenders(d, id.Producer, isNew)
	if !in.isClientDuplicate(d, s, seen) {
		s.noteUnknownHere()
		return proceed
	}
	s.CountDuplicate(d)
	in.deadLetterDuplicate(d, s.Message)
	s.ConfirmDuplicate()
	return finished
}

// isClientDuplicate decides, given whether the producer has used the message's id before. A resend
// after a failover is recognised even if the policy disables the audit.
func (in *Ingress) isClientDuplicate(d *dest.Destination, s *Send, seen bool) bool {
	reconnected := s.Conn != nil && s.Conn.Info.FailoverReconnect
	failedOver := s.resent || reconnected
	audited := d.Policy.EnableAudit && d.Name.IsQueue()
	if seen && (failedOver || audited) {
		return true
	}
	// The client may have sent the original to another broker, which has forwarded it.
	return failedOver && d.Dedup != nil && d.Dedup.Lookup(s.DedupKey()) != audit.Unknown
}

// isKnownDuplicate reports whether checkDuplicate will drop the send, which then needs no space.
func (in *Ingress) isKnownDuplicate(d *dest.Destination, s *Send) bool {
	switch {
	case s.tx != nil: // it is checked at the commit
		return false
	case s.Peer != nil:
		return s.IsPeerDuplicate(d)
	}
	if s.isDropped(s.match().Verdict) {
		return true
	}
	return in.isClientDuplicate(d, s, d.Producers != nil && d.Producers.Has(s.Message.ID))
}

// CountDuplicate counts and logs a duplicate. d may be nil.
func (s *Send) CountDuplicate(d *dest.Destination) { s.countDuplicate(d, "") }

// countDuplicate takes a detail for the trace.
func (s *Send) countDuplicate(d *dest.Destination, detail string) {
	rt := s.in.rt
	if rt.Trace.Follows(s.Message) {
		rt.Trace.FinishSend(s.Message, s.traced(trace.Duplicate, message.DuplicateMessage, detail))
	}
	rt.Counts.Duplicates++
	rt.Count(message.DuplicateMessage)
	if d != nil {
		d.Counts.Duplicates++
		d.CountDeparture(traffic.Exit{How: traffic.Duplicate}, 1)
		d.Reasons[message.DuplicateMessage]++
	}
	rt.Emit(event.Event{Kind: event.DuplicateDetected, Reason: message.DuplicateMessage,
		Dest: dest.First(s.Name), Text: s.Message.ID.String(), Count: 1})
}

// ConfirmDuplicate confirms a duplicate once the original is durable.
func (s *Send) ConfirmDuplicate() {
	s.in.journal.WhenDurableOf(s.storedAt(), func() { s.Answer(nil) })
}

// storedAt returns the destinations under which the store has the message or its
// duplicate-detection record.
func (s *Send) storedAt() (ids []store.DestID) {
	for _, name := range append(s.in.dests.Expand(s.Name), dest.First(s.Name), s.identity.at) {
		if d := s.in.dests.Find(name); d != nil {
			ids = append(ids, d.ID)
		}
	}
	return ids
}

// deadLetterDuplicate implements sendDuplicateFromStoreToDLQ. It does not apply to topics, where
// duplicates by different routes are normal.
func (in *Ingress) deadLetterDuplicate(d *dest.Destination, m *message.Message) {
	if !d.Policy.SendDuplicateFromStoreToDLQ || d.Queue == nil {
		return
	}
	m = m.Clone()
	m.BrokerInTime = in.rt.Wall()
	l := dest.DeadLetter{From: d, Message: m,
		Cause: "java.lang.Throwable: duplicate from store for " + d.Name.String()}
	if h := in.dests.DeadLetterHandler(l); h != nil {
		h.Take(l)
	}
}

func (in *Ingress) producersOf(d *dest.Destination) *audit.Producers {
	if d.Producers == nil {
		d.Producers = audit.NewProducers(d.Policy.MaxProducersToAudit, d.Policy.MaxQueueAuditDepth)
		d.Producers.Keeps = func(p message.ProducerID) bool { return in.keepsProducer(d, p) }
	}
	return d.Producers
}

// keepsProducer reports whether a producer that may resend stays beyond maxProducersToAudit.
func (in *Ingress) keepsProducer(d *dest.Destination, p message.ProducerID) bool {
	if sd := in.senders[in.conns.ByID(p.Connection)]; sd != nil && sd.producers[p] != nil {
		return true
	}
	if in.Loading(d) && d.Dedup == nil { // its client has had no time to reconnect
		return true
	}
	most := MaxKeptProducers * keptDepth / max(keptDepth, d.Producers.Depth())
	if d.Producers.ResenderCount() > most {
		return false
	}
	// A client that has not been seen in this run has lost its connection at the start, at the latest.
	lostAt := cmp.Or(in.vanished[p.Connection], in.rt.Started)
	mayReturn := in.rt.Mono()-lostAt < ReturnTime
	composite := in.stateOf(d).composite
	if mayReturn || in.hasQueued(d.Name) {
		return true
	}
	return !composite.IsZero() && in.hasQueued(composite)
}

// noteVanished records when the connection has broken, if a destination audits its producers.
func (sd *Sender) noteVanished() {
	if in := sd.in; sd.conn.Opened && in.resenders[sd.conn.ID] != nil {
		in.vanished[sd.conn.ID] = in.rt.Mono()
	}
}

func (in *Ingress) removeResender(p message.ProducerID, d *dest.Destination) {
	in.resenders.remove(p, d)
	if in.resenders[p.Connection] == nil {
		delete(in.vanished, p.Connection)
	}
}

// hasQueued reports whether a queue or durable subscription that gets the sends to name has any
// message.
func (in *Ingress) hasQueued(name message.Destination) bool {
	holds := func(d *dest.Destination) bool { return d.Queue.Len()+d.Queue.Withheld() > 0 }
	return slices.ContainsFunc(in.dests.Expand(name), func(to message.Destination) bool {
		switch d := in.dests.Find(to); {
		case d == nil:
			return false
		case d.Queue != nil:
			return holds(d)
		default:
			return slices.ContainsFunc(d.Bindings, func(b *dest.Binding) bool { return holds(b.Sub.Dest) })
		}
	})
}

// updateResenders follows a change of a destination's audit: isNew says that producer p has become
// a resender there, and the audit may have evicted others.
func (in *Ingress) updateResenders(d *dest.Destination, p message.ProducerID, isNew bool) {
	if isNew {
		in.resenders.add(p, d)
	}
	for _, evicted := range d.Producers.TakeEvicted() {
		in.removeResender(evicted.Producer, d)
		if evicted.Stored {
			in.journal.DropProducer(&d.State, evicted.Producer)
		}
	}
}

// mayBeResent reports whether the message may arrive again after a restart of the broker: its
// client uses failover and has not closed the producer.
func (s *Send) mayBeResent() bool {
	if s.internal || s.Peer != nil {
		return false
	}
	may := s.mayResend
	if s.Conn != nil {
		may = s.Conn.FailsOver() && !s.producer.closedByClient
	}
	return may && audit.Numbered(s.Message.ID)
}

// storeProducerSequence adds the message's id to its producer's stored window.
func (in *Ingress) storeProducerSequence(s *Send) {
	if d := s.FindDest(); d != nil && d.Producers != nil && !d.Name.IsTemp() && s.mayBeResent() {
		in.journal.PutProducerSequence(&d.State, &s.Message.ID)
	}
}

func (in *Ingress) forgetResenders(d *dest.Destination) {
	if d.Producers == nil {
		return
	}
	for p := range d.Producers.Resenders() {
		in.removeResender(p, d)
	}
}

// releaseProducer deletes the windows of a producer that will not resend.
func (in *Ingress) releaseProducer(p message.ProducerID) {
	byID := func(x, y *dest.Destination) int { return cmp.Compare(x.ID, y.ID) }
	for _, d := range slices.SortedFunc(maps.Keys(in.resenders[p.Connection][p]), byID) {
		in.removeResender(p, d)
		if d.Producers.Release(p) {
			in.journal.DropProducer(&d.State, p)
		}
	}
}

// releaseProducers releases the connection's producers that pass a test. That includes producers
// which were closed while an XA branch held their messages: the client resends those until it
// learns the branch's outcome.
func (sd *Sender) releaseProducers(closed func(message.ProducerID) bool) {
	if !sd.conn.Opened {
		return
	}
	all := sd.in.resenders[sd.conn.ID]
	for _, p := range slices.SortedFunc(maps.Keys(all), message.ProducerID.Compare) {
		if closed(p) {
			sd.in.releaseProducer(p)
		}
	}
}

// restoreProducer adds a stored window to the audit, or deletes it if it is damaged.
func (in *Ingress) restoreProducer(d *dest.Destination, p store.ProducerWindow) {
	if p.Damage == nil {
		in.updateResenders(d, p.Producer, in.producersOf(d).Restore(p.Producer, p.Window))
		return
	}
	if p.Producer != (message.ProducerID{}) {
		in.journal.DropProducer(&d.State, p.Producer)
	}
	d.ReportStoreProblem(message.Unreadable, 1,
		"the duplicate-detection record of a producer is lost: "+p.Damage.Error())
}
