package ingress

import (
	"slices"
	"time"

	"hopwire/internal/broker/audit"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// With roamingClients, the original of a repeat may be on another broker. Nothing tells a repeat
// from a new message, so each send with an id waits among its connection's resends
// (dedup_roaming.go) while the neighbours are asked. It is marked as redelivered if a neighbour
// that may have the id cannot be asked. If a neighbour has the id, a second question with the
// send's fingerprint finds out whether the send is a repeat.
//
// An original and its repeat can wait on two brokers at once. The broker with the lower id goes
// first: it delays its answer until its own send is stored. The other answers at once, and asks
// again for its own send. Only a higher broker waits for a lower one, so there is no circle.

const (
	// maxAnswerDelay limits the wait for this broker's own send. A send that is blocked or in an open
	// transaction may outlast it, and then both brokers mark their copies.
	maxAnswerDelay = time.Second
	answerPoll     = 5 * time.Millisecond
)

// question is the state of the question about a send's id.
type question struct {
	isOpen bool // the neighbours have yet to be asked, or to answer
	// isOutdated means that, since the question was sent, a broker that goes first has got the same
	// id, or a neighbour has returned.
	isOutdated bool
	isKnown    bool // a neighbour has the id, so the next question is about the fingerprint
	// hasOtherDelivery means that a neighbour has had a send from another delivery of the source.
	hasOtherDelivery bool
}

// asksAboutID reports whether a send's id may be on another broker. Those that this broker knows
// are asked about too, because they may leave the window while the send waits.
func (s *Send) asksAboutID() bool { return s.identity.isSet && !s.identity.at.IsTemp() }

func (s *Send) hasOpenQuestion() bool { return s.identity.isOpen }

// askAboutIDs asks about those of some waiting sends that have an open question, and then goes on
// with askAboutResends.
func (sd *Sender) askAboutIDs(batch []*Send) {
	in := sd.in
	batch = slices.DeleteFunc(batch, func(s *Send) bool { return !s.hasOpenQuestion() })
	questions := make([]network.IDQuestion, len(batch))
	for i, s := range batch {
		s.identity.isOutdated = false
		var f audit.Fingerprint
		if s.identity.isKnown {
			f = s.identity.fingerprint
		}
		questions[i] = s.questionAbout(s.identity.id, f)
	}
	var answers network.IDAnswers
	unanswered := 2
	settle := func() {
		if unanswered--; unanswered > 0 {
			return
		}
		for i, s := range batch {
			if s.wait != nil { // unless it has ended with its connection or its transaction
				in.settleID(s, answers, i)
			}
		}
		sd.askAboutResends()
	}
	in.askAboutSources(batch, settle)
	in.peering.AskAboutIDs(questions, func(a network.IDAnswers) {
		answers = a
		settle()
	})
}

func (s *Send) questionAbout(id audit.ID, f audit.Fingerprint) network.IDQuestion {
	return network.IDQuestion{SentTo: s.Name,
		Send: network.SendWithID(s.identity.at, id.High, id.Low, uint64(f))}
}

// askAboutSources is checkSource for the neighbours' entries, because a message is often
// redelivered to a consumer on another broker. A neighbour says whether it has had a send from
// another delivery of the source. askAboutSources may call done before it returns.
func (in *Ingress) askAboutSources(batch []*Send, done func()) {
	var derived []*Send
	var questions []network.IDQuestion
	for _, s := range batch {
		if s.identity.fingerprint.IsDerived() && !s.identity.isKnown {
			derived = append(derived, s)
			f := s.identity.fingerprint.OfSource()
			questions = append(questions, s.questionAbout(s.identity.source, f))
		}
	}
	if len(derived) == 0 {
		done()
		return
	}
	in.peering.AskAboutIDs(questions, func(answers network.IDAnswers) {
		for i, s := range derived {
			if s.wait != nil && (answers.StoredBy[i] != "" || answers.Unsure[i]) {
				s.markRedelivered()
				s.identity.hasOtherDelivery = answers.StoredBy[i] != ""
			}
		}
		done()
	})
}

// settleID applies answer number i to its send.
func (in *Ingress) settleID(s *Send, answers network.IDAnswers, i int) {
	x := &s.identity
	by := answers.StoredBy[i]
	switch {
	case by != "" && !x.isKnown:
		x.isKnown = true
		return // the question stays open
	case by != "" && s.awaitsAcks():
		x.isOpen = false
		s.setNote(repeats)
		return
	case by != "":
		in.endResendWait(s)
		s.dropRepeat("broker " + in.peers.Label(by) + " has had its id (duplicateWindow)")
		return
	case x.isOutdated:
		return
	case x.isKnown && x.fingerprint.IsDerived(): // as for audit.Ambiguous
		s.markRedelivered()
	case x.isKnown && !answers.Unsure[i]:
		s.setNote(reusesID)
	}
	x.isOpen = false
	window := in.idsAt(s).Policy.DuplicateWindow
	leftInWindow := answers.LastDepartureMs[i] > in.rt.Wall()-window.Milliseconds()
	if answers.Unsure[i] || leftInWindow {
		s.markRedelivered()
	}
}

// AskAgainAboutIDs is called when the copy of a neighbour's ids is dropped, because the neighbour
// is back. The sends that wait have not asked that neighbour, and would no longer find the copy.
func (in *Ingress) AskAgainAboutIDs() {
	for _, sends := range in.ids.pending {
		for _, s := range sends {
			if s.wait != nil && s.wait.resend && s.asksAboutID() {
				s.identity.isOpen = true
				s.identity.isOutdated = true
			}
		}
	}
}

func (s *Send) markRedelivered() {
	s.Message.RedeliveryCounter = max(s.Message.RedeliveryCounter, 1)
}

// HasIDs answers a neighbour's AskAboutIDs, once the ids that this broker has are durable. unsure
// means that it may yet store one of the others.
func (in *Ingress) HasIDs(asker message.BrokerID, sends []network.ClientSend,
	done func(has []bool, unsure bool)) {
	q := &idAnswer{in: in, asker: asker, sends: sends, done: done,
		deadline: in.rt.Mono() + maxAnswerDelay}
	q.try()
}

// idAnswer is an answer in preparation.
type idAnswer struct {
	in       *Ingress
	asker    message.BrokerID
	sends    []network.ClientSend
	done     func(has []bool, unsure bool)
	deadline time.Duration // monotonic
}

func (q *idAnswer) try() {
	in := q.in
	has := make([]bool, len(q.sends))
	var ahead []*Send
	for i, s := range q.sends {
		id, _ := askedID(s)
		if d := in.dests.Find(s.Destination); d != nil && d.Policy.DuplicateWindow > 0 {
			if !in.DedupLoaded(d) && in.Loading(d) && in.stateOf(d).load.failed {
				q.done(make([]bool, len(has)), true) // questions must not pile up behind a bad disk
				return
			}
			if !in.LoadDedup(d, q.try) {
				return
			}
			has[i] = in.hasID(d, id)
		}
		if !has[i] {
			ahead = append(ahead, q.sendsAhead(id)...)
		}
	}
	if len(ahead) > 0 && in.rt.Mono() < q.deadline {
		in.rt.After(answerPoll, q.try)
		return
	}
	for _, s := range ahead {
		s.markRedelivered()
	}
	unsure := len(ahead) > 0
	for i, s := range q.sends {
		has[i] = has[i] && in.isRepeatOfOurs(s)
	}
	switch {
	case !slices.Contains(has, true):
		q.done(has, unsure)
	case !in.rt.Persistent: // nothing is safe here, so the asker must keep its copy
		q.done(make([]bool, len(has)), true)
	default:
		in.journal.WhenAllDurable(func() { q.done(has, unsure) })
	}
}

func askedID(s network.ClientSend) (audit.ID, audit.Fingerprint) {
	high, low, fingerprint := s.ApplicationID()
	return audit.ID{High: high, Low: low}, audit.Fingerprint(fingerprint)
}

// isRepeatOfOurs answers a neighbour's question about an id that this broker has. A question
// without a fingerprint is only about the id. For a source, another delivery counts as a repeat.
func (in *Ingress) isRepeatOfOurs(s network.ClientSend) bool {
	id, f := askedID(s)
	if f == 0 {
		return true
	}
	d := in.dests.Find(s.Destination)
	if f.IsSource() {
		first, _ := in.knownIDs(d).FingerprintOf(id, in.windowStart(d))
		return first != f
	}
	m := in.matchID(d, id, f)
	if m.Verdict == audit.Repeat && f.IsDerived() {
		in.setFingerprint(d, m.Key, f)
	}
	return m.Verdict == audit.Repeat
}

// sendsAhead returns the pending sends with an id that go before the asker's. Any other will ask
// again.
func (q *idAnswer) sendsAhead(id audit.ID) (ahead []*Send) {
	for _, s := range q.in.ids.pending[id] {
		if s.wait != nil && s.wait.resend && q.asker < q.in.rt.ID {
			// Even if it has had its answer: it may wait behind a send that waits for the asker.
			s.identity.isOpen = true
			s.identity.isOutdated = true
		} else {
			ahead = append(ahead, s)
		}
	}
	return ahead
}
