package ingress

import (
	"iter"
	"slices"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// Programs for Artemis use one id for a whole transaction, on every message or on only one. Two
// rules make both ways work, beside batches that overlap and have an id on each message:
//
//   - The sends of one transaction do not repeat each other.
//   - A transaction that has sends with and without an id gets one more id, which covers all its
//     sends. The sends without an id are dropped if that id is known.

// TransactionIDs is the state of duplicateWindow in one transaction. Its zero value is empty.
type TransactionIDs struct {
	owners map[audit.ID]idOwner
	absent summary // of the sends that have been dropped or spilled
	whole  idRef   // the id of the whole transaction, if the commit must remember one

	isAsking, hasAsked bool // the neighbours, about the whole transaction
	isKnownElsewhere   bool // their answer
	hasWarned          bool
}

// idOwner says who was first to commit an id that a transaction uses.
type idOwner uint8

const (
	undecided idOwner = iota
	thisTransaction
	anotherSender
)

func (t *TransactionIDs) setOwner(id audit.ID, owner idOwner) {
	if t.owners == nil {
		t.owners = map[audit.ID]idOwner{}
	}
	t.owners[id] = owner
}

// shares reports, at the commit, whether an earlier send of the transaction has brought a send's
// id. It notes who has the id. t is nil outside a transaction.
func (t *TransactionIDs) shares(s *Send, verdict audit.Verdict) bool {
	if t == nil {
		return false
	}
	id := s.identity.id
	if owner := t.owners[id]; owner != undecided {
		return owner == thisTransaction
	}
	// A restart in the middle of a large commit forgets the owners. The note in the message remains.
	shares := s.note() == sharesID
	if shares || verdict == audit.New || verdict == audit.Ambiguous {
		t.setOwner(id, thisTransaction)
	} else {
		t.setOwner(id, anotherSender)
	}
	return shares
}

// Add is called when a send becomes part of the transaction.
func (t *TransactionIDs) Add(s *Send, isSpilled bool) {
	if s.identity.isSet {
		if _, found := t.owners[s.identity.id]; found && s.note() == noNote {
			s.setNote(sharesID)
		}
		t.setOwner(s.identity.id, undecided)
	}
	if isSpilled && s.in.HasWindows() {
		t.absent.add(s)
	}
}

// Dropped is called for a send that has been dropped before the commit.
func (t *TransactionIDs) Dropped(s *Send) {
	if s.identity.isSet {
		t.absent.add(s)
	}
}

// summary describes some sends of a transaction. It does not depend on their order.
type summary struct {
	withID, withoutID int
	hasNewID          bool
	checksum          uint64
	lowest            idRef               // of the ids
	sentTo            message.Destination // the Name of the send with the lowest id
}

func (x *summary) add(s *Send) {
	if !s.identity.isSet {
		x.withoutID++
		to := audit.NewID(s.Name, nil)
		x.checksum += to.Derive(headerChecksum(s.Message), s.in.bodyChecksum(s.Message)).High
		x.hasNewID = x.hasNewID || s.note() == exempt
		return
	}
	id := s.identity.id
	if x.withID == 0 || id.High < x.lowest.key.High {
		x.lowest = idRef{s.identity.at, id}
		x.sentTo = s.Name
	}
	x.withID++
	x.hasNewID = x.hasNewID || !s.hasKnownID()
	x.checksum += id.High
	if f := s.identity.fingerprint; !f.IsDerived() { // the id of a derived message covers its body
		x.checksum += uint64(f)
	}
}

func (x *summary) wholeID() idRef {
	return idRef{x.lowest.at, x.lowest.key.Derive(uint64(x.withoutID), x.checksum)}
}

// summarize describes the whole transaction, given the sends that are in memory. isMixed is false,
// and the summary incomplete, unless there are sends with an id and sends without one.
func (t *TransactionIDs) summarize(sends []*Send) (x summary, isMixed bool) {
	x = t.absent
	hasID := func(s *Send) bool { return s.identity.isSet }
	lacksID := func(s *Send) bool { return !s.identity.isSet }
	if x.withID == 0 && !slices.ContainsFunc(sends, hasID) {
		return x, false
	}
	if x.withoutID == 0 && !slices.ContainsFunc(sends, lacksID) {
		return x, false
	}
	for _, s := range sends {
		x.add(s)
	}
	return x, true
}

// ExemptRetries exempts each send whose known id is also in a message that its transaction
// acknowledges. The consumer has copied the id without the delivery id. The send cannot be a
// repeat, because a message is acknowledged only once.
func (in *Ingress) ExemptRetries(sends []*Send, acked iter.Seq[dest.Ref]) {
	var consumed map[string]bool
	for _, s := range sends {
		if s.identity.fingerprint.IsDerived() || !s.hasKnownID() {
			continue
		}
		if consumed == nil {
			consumed = in.consumedIDs(acked)
		}
		_, p := in.windowOf(s.Name)
		if p == nil {
			continue
		}
		mayBeRepeat, found := consumed[string(applicationID(s.Message, p.DuplicateIDProperty))]
		if !found {
			continue
		}
		in.setPending(s, false)
		s.identity.isSet = false
		s.setNote(exempt)
		if mayBeRepeat {
			s.markRedelivered()
		}
	}
}

// consumedIDs returns the ids for ExemptRetries. The value says whether the consumed message may
// itself be a producer's repeat.
func (in *Ingress) consumedIDs(acked iter.Seq[dest.Ref]) map[string]bool {
	ids := map[string]bool{}
	for x := range acked {
		m := x.Entry.Message
		mayBeRepeat := in.isUnchecked(m, x.Dest.Source(m))
		// A consumer's transaction may have put the message into an error queue without a window. A
		// message that was sent outside a transaction is the producer's, and is checked now.
		if mayBeRepeat && m.Extras().OriginalTransaction.IsZero() {
			continue
		}
		for _, property := range in.ids.properties {
			ids[string(applicationID(m, property))] = mayBeRepeat
		}
	}
	return ids
}

// AskAboutTransaction reports whether a commit or a prepare must wait while the neighbours are
// asked about the whole transaction. If so, resume is called when they have answered.
func (in *Ingress) AskAboutTransaction(t *TransactionIDs, sends []*Send, resume func()) bool {
	if !in.rt.Roaming || t.hasAsked {
		return t.isAsking
	}
	t.hasAsked = true
	x, isMixed := t.summarize(sends)
	if !isMixed || x.hasNewID || x.lowest.at.IsTemp() {
		return false
	}
	t.isAsking = true
	whole := x.wholeID()
	ask := network.IDQuestion{SentTo: x.sentTo,
		Send: network.SendWithID(whole.at, whole.key.High, whole.key.Low, 0)}
	in.peering.AskAboutIDs([]network.IDQuestion{ask}, func(answers network.IDAnswers) {
		t.isAsking = false
		t.isKnownElsewhere = answers.StoredBy[0] != ""
		resume()
	})
	return true
}

// CheckTransaction decides about the sends without an id, just before a commit or a prepare. If
// the whole transaction is a repeat, the caller must drop all its sends, and wait until the
// destinations in original are durable.
func (in *Ingress) CheckTransaction(t *TransactionIDs, sends []*Send,
	hasAcks bool) (original []store.DestID, isRepeat bool) {
	x, isMixed := t.summarize(sends)
	if !isMixed {
		return nil, false
	}
	t.whole = x.wholeID()
	d := in.dests.Find(t.whole.at)
	if x.hasNewID || d == nil {
		return nil, false
	}
	// A transaction that acknowledges a message has not been committed before.
	if !hasAcks && (t.isKnownElsewhere || in.hasID(d, t.whole.key)) {
		for _, s := range sends {
			s.countDuplicate(s.FindDest(), "its whole transaction has arrived before (duplicateWindow)")
		}
		*t = TransactionIDs{}
		return []store.DestID{d.ID}, true
	}
	if t.hasWarned || d.Policy.ReusedIDs == policy.DropReusedIDs {
		return nil, false
	}
	t.hasWarned = true
	var sender Origin
	for _, s := range sends {
		sender = s.Origin
		if !s.identity.isSet && !hasAcks {
			s.markRedelivered()
		}
	}
	in.warnOfReuse(d, sender, failure.Failure{
		Summary: "a different transaction has used only known ids",
		Text:    "the broker delivers its " + plural.Of(x.withoutID, "message") + " without an id",
		Fix:     "make that client give each message of a transaction an id of its own"})
	return nil, false
}

// RememberTransaction adds the id of the whole transaction to the write group of its commit, if
// CheckTransaction has found that it needs one.
func (in *Ingress) RememberTransaction(t *TransactionIDs) {
	whole := t.whole
	if whole.at.IsZero() {
		return
	}
	t.whole = idRef{}
	if d := in.dests.Find(whole.at); d != nil && in.DedupLoaded(d) && !in.hasID(d, whole.key) {
		in.rememberID(d, whole.key, 0, in.idTime())
		in.storeID(d, whole.key)
	}
}
