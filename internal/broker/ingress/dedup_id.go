package ingress

import (
	"fmt"
	"strings"
	"time"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// With duplicateWindow, a client may repeat a send under a new message id. The broker recognises it
// by an id that the application has put into a property, and by its body. A different body with a
// known id becomes a dead letter. dedup_id_delivery.go handles the ids that consumers have copied,
// and dedup_id_transaction.go the ids that stand for a whole transaction.
//
// Only a client's send is checked and remembered. Forwards, moves, retries and jobs keep the
// property, so each of them would be taken for a repeat of itself.
//
// The id is in the write group of its message. The sender is confirmed, and a consumer gets the
// message, only when that is durable. Otherwise a crash could leave a message consumed and its id
// unknown. A transaction's ids are added, and checked again, at its commit.

// identity is what a send has to do with duplicateWindow.
type identity struct {
	// at is the destination whose window applies, or zero. For a composite it is the first member
	// that has a window.
	at          message.Destination
	id          audit.ID
	fingerprint audit.Fingerprint
	isSet       bool     // the message has an id
	copied      audit.ID // for a derived message, the id that a producer's message would have
	source      audit.ID // for a derived message, the entry of the message that was received
	question
}

// idNote is what the broker has found out about a send's id. It stays true however long the send
// waits. It is kept in the message's BrokerInTime until the message is stamped, because an XA
// branch or a large transaction reads its messages back from the store. So the values must not
// change.
type idNote int64

const (
	noNote   idNote = 0
	exempt   idNote = -1 // the client sends the message again on purpose
	sharesID idNote = -2 // an earlier send of its transaction has the same id
	reusesID idNote = -3 // the id has arrived before, with another body
	repeats  idNote = -4 // the same message has arrived before
)

func (s *Send) note() idNote     { return idNote(min(0, s.Message.BrokerInTime)) }
func (s *Send) setNote(n idNote) { s.Message.BrokerInTime = int64(n) }

// identifyNew is identify for a send that has just arrived.
func (in *Ingress) identifyNew(s *Send) {
	if !in.HasWindows() {
		return
	}
	s.setNote(noNote)
	if strings.HasPrefix(s.Conn.ClientID, network.ExportPrefix) {
		s.setNote(exempt)
	}
	in.identify(s)
}

// identify sets the identity of a client's send.
func (in *Ingress) identify(s *Send) {
	if !in.HasWindows() || s.purpose == Management || s.Name.IsAdvisory() {
		return
	}
	at, p := in.windowOf(s.Name)
	if p == nil {
		return
	}
	m, x := s.Message, &s.identity
	x.at = at
	text := applicationID(m, p.DuplicateIDProperty)
	if len(text) == 0 {
		return
	}
	// A client that sends a dead letter back deletes its own copy, which may be the only one.
	if _, isDeadLetter := m.Property(message.DeadLetterCause); isDeadLetter || s.note() == exempt {
		s.setNote(exempt)
		return
	}
	x.isSet = true
	x.id = audit.NewID(s.Name, text)
	body := in.bodyChecksum(m)
	if from, isDerived := deliveryOf(m, text); isDerived && !p.ChecksCopiedIDs {
		x.copied = x.id
		x.source = x.id.Derive(from.source, 0)
		x.id = x.id.Derive(from.source, body+headerChecksum(m))
		x.fingerprint = audit.DerivedFingerprint(from.number)
		// A consumer that passes on the whole body is not splitting it. It repeats such a send after a
		// rollback, for which a JMS client redelivers the message itself, with the same delivery id.
		if uint32(body) == from.body {
			x.fingerprint = x.fingerprint.Repeatable()
		}
		return
	}
	if s.purpose == Later { // a retry with a delay is no repeat of an original without a delay
		body++
	}
	x.fingerprint = audit.BodyFingerprint(body)
}

// windowOf returns the destination whose duplicateWindow applies to the sends to a name, and its
// policy. That is nil if there is none.
func (in *Ingress) windowOf(name message.Destination) (message.Destination, *policy.Entry) {
	members := []message.Destination{name}
	if name.IsComposite() {
		members = name.Split()
	}
	for _, member := range members {
		var p *policy.Entry
		if d := in.dests.Find(member); d != nil {
			p = d.Policy
		} else if !member.IsTemp() {
			p = in.dests.Policies().Find(member)
		}
		if p != nil && p.DuplicateWindow > 0 {
			return member, p
		}
	}
	return message.Destination{}, nil
}

// applicationID returns a message's id as text, so that it is the same in all protocols. It is
// empty if the message has none.
func applicationID(m *message.Message, property string) []byte {
	if property == "JMSCorrelationID" {
		return []byte(m.CorrelationID)
	}
	if text := m.ShortString(property); text != nil {
		return text
	}
	switch value, _ := m.Property(property); value := value.(type) {
	case nil:
		return nil
	case []byte:
		return value
	default:
		return fmt.Append(nil, value)
	}
}

// idsAt returns the destination that has the ids for a send, or nil if no window applies.
func (in *Ingress) idsAt(s *Send) *dest.Destination {
	switch at := s.identity.at; {
	case at.IsZero():
		return nil
	case at.IsTemp(): // it may have gone during a transaction
		return in.dests.Find(at)
	default:
		return in.dests.Get(at)
	}
}

// match compares a send with the earlier messages of its destination.
func (s *Send) match() audit.Match {
	x := &s.identity
	m := audit.Match{Verdict: audit.New, Key: x.id}
	if !x.isSet {
		return m
	}
	f := x.fingerprint
	if s.note() == sharesID && f.IsDerived() {
		f = f.AsPart()
	}
	if d := s.in.dests.Find(x.at); d != nil {
		m = s.in.matchID(d, x.id, f)
	}
	// A neighbour has the id, or the id has left the window while the send waited.
	if s.note() == repeats {
		m.Verdict = audit.Repeat
	} else if s.note() == reusesID && m.Verdict == audit.New {
		m.Verdict = audit.Reused
	}
	return m
}

// hasKnownID reports whether a send's id would keep it out of its destination.
func (s *Send) hasKnownID() bool {
	verdict := s.match().Verdict
	return verdict == audit.Repeat || verdict == audit.Reused
}

// addsID reports whether a send may need space in the table of ids.
func (s *Send) addsID() bool {
	if s.note() == reusesID {
		return s.waitsAsDeadLetter()
	}
	return s.identity.isSet && s.note() != repeats
}

// isDropped reports whether a verdict discards a send without a dead letter.
func (s *Send) isDropped(verdict audit.Verdict) bool {
	if verdict == audit.Reused {
		d := s.in.idsAt(s)
		return d == nil || d.Policy.ReusedIDs == policy.DropReusedIDs
	}
	return verdict == audit.Repeat
}

// awaitsAcks reports whether only the commit can decide about a send's id; see ExemptRetries.
func (s *Send) awaitsAcks() bool {
	return s.tx != nil && !s.identity.fingerprint.IsDerived() && s.tx.MayAcknowledge(s)
}

// checkIDEarly looks at a send's id before flow control, because the id might leave the window
// while the send waits. A transaction's repeat is dropped at once, so that it needs no space.
func (in *Ingress) checkIDEarly(s *Send) outcome {
	switch m := s.match(); {
	case s.tx != nil && s.isDropped(m.Verdict) && !s.awaitsAcks():
		in.dropMatch(s, m)
		return finished
	case m.Verdict == audit.Repeat:
		s.setNote(repeats)
	case m.Verdict == audit.Reused:
		s.setNote(reusesID)
		if s.tx != nil || !s.mayRefuseReuse() { // a transaction is checked at its commit
			break
		}
		if err := in.checkReuseSpace(s); err != nil {
			s.refuse(message.IDReused, message.WithReason(message.IDReused, err))
			return finished
		}
	}
	return proceed
}

// checkID finishes a send whose id has arrived before, and remembers any other id.
func (in *Ingress) checkID(s *Send) outcome {
	m := s.match()
	if s.commitIDs.shares(s, m.Verdict) {
		if m.Verdict != audit.Repeat {
			in.checkSource(s)
			in.addID(s, m.Key)
		}
		return proceed
	}
	switch {
	case s.isDropped(m.Verdict):
		in.dropMatch(s, m)
		return finished
	case m.Verdict == audit.Reused:
		in.deadLetterReused(s, m.Key)
		return finished
	case m.Verdict == audit.Ambiguous, s.mayPrecedeUpgrade():
		s.markRedelivered()
	}
	in.checkSource(s)
	in.addID(s, m.Key)
	return proceed
}

// checkSource sets the redelivered flag of a derived message if another delivery of its source has
// already led to a send to the same destination. The message may be a new part, but it may also be
// a repeat that differs only in a timestamp.
func (in *Ingress) checkSource(s *Send) {
	x := &s.identity
	d := in.idsAt(s)
	if !x.fingerprint.IsDerived() || d == nil || d.Policy.DuplicateWindow <= 0 {
		return
	}
	first, found := in.knownIDs(d).FingerprintOf(x.source, in.windowStart(d))
	if f := x.fingerprint.OfSource(); !found {
		// A neighbour of 0.8.0 reports the other delivery only once, so this broker remembers it.
		if x.hasOtherDelivery {
			f = f.OfOtherDelivery()
		}
		in.rememberID(d, x.source, f, in.idTime())
		in.storeNewestID(s, d, x.source, f)
	} else if first != f {
		s.markRedelivered()
	}
}

// mayPrecedeUpgrade reports whether a derived message may repeat a send that 0.6.0 has taken. That
// release stored only the copied id, so the message may also be a retry or another part.
func (s *Send) mayPrecedeUpgrade() bool {
	if !s.identity.fingerprint.IsDerived() {
		return false
	}
	d := s.in.idsAt(s)
	if d == nil {
		return false
	}
	f, found := s.in.knownIDs(d).FingerprintOf(s.identity.copied, s.in.windowStart(d))
	return found && f == 0
}

// addID adds the entry of a new message to its destination's ids, and to the open write group.
func (in *Ingress) addID(s *Send, key audit.ID) {
	d := in.idsAt(s)
	if d == nil || d.Policy.DuplicateWindow <= 0 { // a reload may have ended the window
		return
	}
	f := s.identity.fingerprint
	in.rememberID(d, key, f, in.idTime())
	if f.IsDerived() {
		s.noteDerived(key)
	} else {
		for _, other := range in.ids.pending[key] {
			other.Message = other.Message.Clone() // the store may be writing it, for an XA prepare
			other.setNote(reusesID)
			if other.identity.fingerprint == f {
				other.setNote(repeats)
			}
		}
	}
	if f.IsDerived() && s.Conn != nil && !s.Conn.FailsOver() {
		f = f.Repeatable() // a restart breaks the connection; see expectRepeats
	}
	isStored := in.storeNewestID(s, d, key, f)
	if isStored && s.header.ResponseRequired && !s.answered { // a transaction's send is answered
		in.journal.WhenDurable(s.awaitWrite())
	}
}

// storeNewestID adds the entry that a send has just made to the open write group, if the send's
// message is stored too. It reports whether it has done so.
func (in *Ingress) storeNewestID(s *Send, d *dest.Destination, key audit.ID,
	f audit.Fingerprint) bool {
	// The id of a message that a crash loses must be lost too, or its repeat would be dropped.
	outlastsCrash := s.Message.Persistent || s.purpose == Later
	if !outlastsCrash || !in.storesIDs(d) {
		in.idTable(d).MarkUnstored()
		return false
	}
	in.storeID(d, key)
	in.storeID(d, key.WithFingerprint(f))
	return true
}

// dropMatch drops a send that matches an earlier message.
func (in *Ingress) dropMatch(s *Send, m audit.Match) {
	if m.AtMs == 0 {
		s.dropRepeat("its id arrived while it waited (duplicateWindow)")
		return
	}
	if f := s.identity.fingerprint; f.IsDerived() {
		in.setFingerprint(in.idsAt(s), m.Key, f)
		s.noteDerived(m.Key)
	}
	ago := time.Duration(in.idTime()-m.AtMs) * time.Millisecond
	s.dropRepeat("its id arrived " + ago.String() + " ago (duplicateWindow)")
}

// dropRepeat counts a repeat. It, or its transaction, is confirmed once the original is durable.
func (s *Send) dropRepeat(why string) {
	s.countDuplicate(s.in.dests.Find(s.identity.at), why)
	if s.tx != nil {
		s.setNote(repeats)
		s.Answer(nil)
		s.tx.SendDropped(s, s.storedAt())
		return
	}
	if s.answered { // at its commit
		return
	}
	s.in.journal.WhenDurableOf(s.storedAt(), func() {
		// MQTT's session must know the packet, whose PUBREL follows. If it stored that before the
		// original, it would confirm the packet after a crash that has lost the message.
		if s.accept != nil && !s.Conn.Closed {
			s.accept()
		}
		s.Answer(nil)
	})
}

// setPending notes that a send begins or ends a wait, or its time in an open transaction's memory.
func (in *Ingress) setPending(s *Send, isPending bool) {
	if !s.identity.isSet {
		return
	}
	sends := in.ids.pending[s.identity.id]
	if isPending {
		sends = append(sends, s)
	} else {
		lists.Remove(&sends, s)
	}
	if len(sends) == 0 {
		delete(in.ids.pending, s.identity.id)
	} else {
		in.ids.pending[s.identity.id] = sends
	}
}

// awaitsIDs returns the destination whose ids must be read before a send goes on, or nil. Every
// send waits while the destination's records are being loaded or searched, even a send without an
// id. Otherwise it could overtake an earlier send.
func (in *Ingress) awaitsIDs(s *Send) *dest.Destination {
	d := in.idsAt(s)
	if d == nil || (in.DedupLoaded(d) && !in.stateOf(d).load.searching) {
		return nil
	}
	return d
}
