package ingress

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A failover client may repeat here what another broker has stored but not confirmed. The sends
// that follow a failover therefore wait while the neighbours are asked. A persistent message that
// one of them has stored is confirmed and dropped. Any other that may be a duplicate is marked as
// redelivered. A message id names its connection, so this needs no knowledge of who the client is.
//
// After a crash, the same sends are marked whatever the neighbours say (dedup_crash.go).
// dedup_replay.go has the proofs that a send repeats nothing.
//
// A message that is dropped leaves no record here. Its original may yet be forwarded to this
// broker, and must not be dropped in favour of the resend.

const (
	// resendTime is how long after a failover a client may still be repeating its sends.
	resendTime = 10 * time.Second
	// BurstTime is how long after the login no send is marked and confirmed. The resends have arrived
	// by then, and can be told from a new message that follows the confirmation.
	BurstTime = 250 * time.Millisecond
	// markTime is how long the messages of a producer that never waits are marked.
	markTime = time.Second
	// maxAskedSends keeps a question about long names within the size of a command.
	maxAskedSends = 100
)

// resends is the state of a connection whose client has failed over.
type resends struct {
	waiting []*Send // in arrival order; later sends wait too, so that none overtakes another
	asking  bool
	streams map[stream]*streamState
}

// stream is the messages of one producer to one destination, which a broker stores in order.
type stream struct {
	producer message.ProducerID
	to       message.Destination
}

type streamState struct {
	tx message.TransactionID // of the first send
	// isNew means that the messages that arrive from now on cannot have been sent to another broker.
	isNew bool
	// isSettled means that no broker has one of the messages, and so none has those behind it.
	isSettled bool
	// followsCrash means that this broker may have delivered the messages before it crashed.
	followsCrash bool
	// firstMarked is when the first message was marked; monotonic, 0 before.
	firstMarked time.Duration
	last        *Send // the latest send, until isNew is set
}

// endsBefore reports whether a message that arrives now is no longer among the resends. A client
// repeats its sends without waiting, and only one transaction of each producer.
func (st *streamState) endsBefore(m *message.Message, now time.Duration) bool {
	if !st.tx.IsZero() || !m.Transaction.IsZero() {
		return m.Transaction != st.tx
	}
	// While the neighbours answer, a question too many costs only a round trip.
	return st.firstMarked > 0 && (st.last.answered || now-st.firstMarked > markTime)
}

// checkResend is the step that makes a send wait if its client may have sent it to another broker,
// or if this broker cannot route it yet (flow_start.go).
func (in *Ingress) checkResend(s *Send) outcome {
	if s.producer == nil || s.Peer != nil {
		return proceed
	}
	sd := s.sender
	r := &sd.resends
	mayRepeat := s.Conn.Info.FailoverReconnect && (in.asksPeers() || s.mayFollowCrash()) &&
		sd.mayRepeat(s)
	s.identity.isOpen = in.rt.Roaming && s.asksAboutID()
	if !s.isHeld() && !mayRepeat && !s.hasOpenQuestion() && len(r.waiting) == 0 {
		return proceed
	}
	s.wait = &wait{resend: true, size: s.Message.Size(), since: in.rt.Mono()}
	r.waiting = append(r.waiting, s)
	in.flow.waitingBytes += s.wait.size
	s.beginWait()
	sd.UpdatePause()
	if !r.asking {
		r.asking = true
		in.resending = append(in.resending, sd)
		in.rt.Soon(sd.askAboutResends) // one question covers the sends that have arrived together
	}
	return waiting
}

func (in *Ingress) asksPeers() bool { return in.rt.Roaming || in.peers.AnyCounts() }

// mayRepeat reports whether a send that has just arrived may be a resend, and notes that in it.
func (sd *Sender) mayRepeat(s *Send) bool {
	m, r := s.Message, &sd.resends
	if sd.in.rt.Mono()-sd.conn.Since > resendTime {
		r.streams = nil
		return false
	}
	if !audit.Numbered(m.ID) || m.ID.Producer.Connection != sd.conn.ID || s.Name.IsAdvisory() {
		return false
	}
	if s.producer.followsReplay(m) {
		return false
	}
	key := stream{m.ID.Producer, s.Name}
	st := r.streams[key]
	if st == nil {
		if r.streams == nil {
			r.streams = map[stream]*streamState{}
		}
		st = &streamState{tx: m.Transaction, followsCrash: s.mayFollowCrash()}
		st.isNew = !st.followsCrash && !sd.in.peering.MayHaveSends(dest.First(s.Name))
		r.streams[key] = st
	}
	if st.isNew || st.endsBefore(m, sd.in.rt.Mono()) {
		st.isNew = true
		st.last = nil
		return false
	}
	st.last = s
	s.stream = st
	return true
}

// askAboutResends asks about the first waiting sends, or lets them go on if there is no need.
func (sd *Sender) askAboutResends() {
	in, r := sd.in, &sd.resends
	sd.resumeUnasked()
	if sd.holdForPeers() {
		return
	}
	if len(r.waiting) == 0 {
		r.asking = false
		lists.Remove(&in.resending, sd)
		sd.UpdatePause()
		return
	}
	batch := slices.Clone(r.waiting[:min(len(r.waiting), maxAskedSends)])
	if i := slices.IndexFunc(batch, (*Send).isHeld); i > 0 {
		batch = batch[:i]
	}
	if slices.ContainsFunc(batch, (*Send).hasOpenQuestion) {
		sd.askAboutIDs(batch)
		return
	}
	question := network.Resends{User: sd.conn.Principal.User, HaveIDs: true,
		Sends: make([]network.ClientSend, len(batch))}
	for i, s := range batch {
		question.HaveIDs = question.HaveIDs && s.asksAboutID() && s.Message.Persistent
		question.MayBeTakenLate = question.MayBeTakenLate || s.mayBeTakenLate()
		question.Sends[i] = network.ClientSend{Destination: dest.First(s.Name), ID: s.Message.ID}
	}
	asked := in.rt.Mono()
	answered := func(stored []bool, certain bool) {
		wasSlow := !certain && in.rt.Mono()-asked >= time.Second
		settle := func() { sd.settleResends(batch, stored, certain, wasSlow) }
		mayMark := !certain || slices.ContainsFunc(batch, (*Send).followsCrash)
		if left := sd.conn.Since + BurstTime - in.rt.Mono(); mayMark && left > 0 {
			in.rt.After(left, settle)
		} else {
			settle()
		}
	}
	if in.asksPeers() {
		in.peering.AskAboutSends(question, answered)
	} else {
		answered(make([]bool, len(batch)), true)
	}
}

func (s *Send) followsCrash() bool { return s.stream != nil && s.stream.followsCrash }

// resumeUnasked lets the first waiting sends go on, as far as they need no question.
func (sd *Sender) resumeUnasked() {
	in, r := sd.in, &sd.resends
	for len(r.waiting) > 0 && !r.waiting[0].mayBeRepeated() && !r.waiting[0].waitsForMore() {
		in.resumeResend(r.waiting[0])
	}
}

// settleResends applies the answers for a batch. wasSlow means that a neighbour has not answered in
// time. The other waiting sends are then marked too, or they would wait as long again.
func (sd *Sender) settleResends(batch []*Send, stored []bool, certain, wasSlow bool) {
	in, r := sd.in, &sd.resends
	for i, s := range batch {
		// It may have ended with its connection, or must ask about its id again.
		if len(r.waiting) > 0 && r.waiting[0] == s && !s.hasOpenQuestion() {
			in.settleResend(s, stored[i], certain)
		}
	}
	for wasSlow && len(r.waiting) > 0 && !r.waiting[0].waitsForMore() {
		in.settleResend(r.waiting[0], false, false)
	}
	sd.askAboutResends()
}

func (s *Send) mayBeRepeated() bool { return s.stream != nil && !s.stream.isSettled }

// waitsForMore reports whether a send waits for something else than the question about resends.
func (s *Send) waitsForMore() bool { return s.hasOpenQuestion() || s.isHeld() }

// settleResend applies the neighbours' answers to the first waiting send.
func (in *Ingress) settleResend(s *Send, stored, certain bool) {
	m := s.Message
	switch {
	case s.stream == nil:
	case stored && m.Persistent:
		in.endResendWait(s)
		s.CountDuplicate(s.FindDest())
		s.Answer(nil)
		if s.tx != nil {
			s.tx.SendDropped(s, nil)
		}
		return
	case stored || !certain || s.followsCrash():
		s.markRedelivered()
		s.stream.firstMarked = cmp.Or(s.stream.firstMarked, in.rt.Mono())
	case in.mayHaveTaken(s): // the next message may have gone to another broker
	default:
		s.stream.isSettled = true
		s.stream.isNew = true
	}
	in.resumeResend(s)
}

// mayHaveTaken reports whether this broker may have had a client's message before.
func (in *Ingress) mayHaveTaken(s *Send) bool {
	d := s.FindDest()
	return d != nil && (!in.DedupLoaded(d) || (d.Producers != nil && d.Producers.Has(s.Message.ID)))
}

func (in *Ingress) endResendWait(s *Send) {
	r := &s.sender.resends
	if r.waiting[0] == s {
		r.waiting = r.waiting[1:]
	} else {
		lists.Remove(&r.waiting, s)
	}
	in.flow.waitingBytes -= s.wait.size
	s.endWait()
}

func (in *Ingress) resumeResend(s *Send) {
	isDropped := s.hasExpiredForNobody()
	in.endResendWait(s)
	if isDropped {
		s.Dest().ReportDrop(message.Expired, s.Message)
		s.Answer(nil)
		if s.tx != nil {
			s.tx.SendDropped(s, nil)
		}
		return
	}
	s.step++
	in.retryStep(s)
}

// hasExpiredForNobody reports whether a message has expired while it waited for other brokers, and
// its topic has no subscriber for it. Without the wait, it would not have become a dead letter.
func (s *Send) hasExpiredForNobody() bool {
	rt, m := s.in.rt, s.Message
	if !m.Expired(rt.Wall()) || s.purpose != Now || s.accept != nil || s.Name.IsComposite() {
		return false
	}
	arrived := rt.Wall() - (rt.Mono() - s.wait.since).Milliseconds()
	return !m.Expired(arrived) && s.Dest().IsForNobody(m)
}

func (in *Ingress) dropResends(drops func(*Send) bool) {
	for _, sd := range in.resending {
		for _, s := range slices.Clone(sd.resends.waiting) {
			if s.wait != nil && drops(s) {
				in.endResendWait(s)
				s.Drop()
			}
		}
	}
}

// HasSends finds out which of a client's messages this broker has taken, and calls done when those
// are durable.
func (in *Ingress) HasSends(sends []network.ClientSend, done func(has []bool)) {
	has := make([]bool, len(sends))
	for i, s := range sends {
		d := in.dests.Find(s.Destination)
		if d == nil {
			continue
		}
		if !in.LoadDedup(d, func() { in.HasSends(sends, done) }) {
			return
		}
		has[i] = d.Producers != nil && d.Producers.Has(s.ID)
	}
	if !slices.Contains(has, true) {
		done(has)
		return
	}
	in.journal.WhenAllDurable(func() { done(has) })
}

// IsLoadingAny reports whether the records for any of some sends are being read without errors.
func (in *Ingress) IsLoadingAny(sends []network.ClientSend) bool {
	return slices.ContainsFunc(sends, func(s network.ClientSend) bool {
		d := in.dests.Find(s.Destination)
		return d != nil && in.Loading(d) && !in.stateOf(d).load.failed
	})
}
