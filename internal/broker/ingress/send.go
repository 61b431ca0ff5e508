package ingress

import (
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/trace"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// Send is one message on its way into the broker, until its sender has been answered.
type Send struct {
	Origin
	Message *message.Message
	// Name is the destination as sent, before composites and virtual destinations are resolved.
	Name message.Destination
	// Age is how long ago at least a peer's stored topic message was published, or 0.
	Age time.Duration

	in       *Ingress
	sender   *Sender // nil if Conn is nil
	producer *Producer
	header   message.Header
	done     func(error) // answers one of this broker's bridges
	accept   func() bool // see message.ConditionalSend
	internal bool
	purpose  Purpose

	step     int
	wait     *wait // non-nil while the send waits in a step
	unsafe   int   // stored copies that are neither durable nor consumed
	answered bool
	waited   time.Duration // in all steps so far

	key           message.DedupKey // of a peer's message
	pathHash      uint32           // of a peer's message to a queue
	recordPending bool             // its duplicate-detection record is not durable yet

	stream   *streamState // set if its client may have sent it to another broker
	identity identity
	recall   Recall

	transacted
}

// outcome is the result of a step.
type outcome uint8

const (
	proceed  outcome = iota
	waiting          // the send continues later
	finished         // the send is refused or complete
)

type step func(*Ingress, *Send) outcome

// The steps of a send, and those of a send in a transaction before the commit. They are set in init
// because the steps refer to them.
var directSteps, transactedSteps []step

func init() {
	admission := []step{(*Ingress).checkName, (*Ingress).authorize, (*Ingress).checkResend,
		(*Ingress).loadDedup, (*Ingress).awaitSpace}
	directSteps = append(slices.Clip(admission),
		(*Ingress).checkDuplicate, (*Ingress).stamp, (*Ingress).deliver)
	transactedSteps = append(slices.Clip(admission), (*Ingress).joinTransaction)
}

func (in *Ingress) newSend(m *message.Message) *Send {
	s := in.spare
	in.spare = nil
	if s == nil {
		s = new(Send)
	}
	s.in = in
	s.Message = m
	s.Name = m.Destination
	return s
}

// deliveredAtOnce reports, after run, whether the send has reached its last step and is answered.
// Nothing refers to it then.
func (s *Send) deliveredAtOnce() bool { return s.answered && s.step == len(directSteps)-1 }

// start runs a new send outside a transaction, and keeps its memory for reuse if it can.
func (in *Ingress) start(s *Send) {
	in.run(s)
	if s.deliveredAtOnce() {
		*s = Send{}
		in.spare = s
	}
}

// run executes the send's steps from the current one.
func (in *Ingress) run(s *Send) {
	defer in.journal.End(in.journal.Begin())
	steps := directSteps
	if s.tx != nil {
		steps = transactedSteps
	}
	for s.step < len(steps) && steps[s.step](in, s) == proceed {
		s.step++
	}
}

// checkName refuses invalid names and temporary destinations that do not exist. A reply waits if a
// peer is expected to advertise its destination.
func (in *Ingress) checkName(s *Send) outcome {
	to := s.Message.Destination
	if d := in.dests.Find(to); d != nil {
		if d.Temp.AwaitsSubscriber && in.awaitTemp(s) {
			return waiting
		}
		return proceed
	}
	if s.Conn != nil {
		in.createTemps(s.Conn, to)
	} else if s.Peer != nil {
		in.createRelayTemp(s)
	}
	if err := in.checkSendable(to); err != nil {
		if in.awaitTemp(s) {
			return waiting
		}
		in.rt.Count(message.NoConsumer)
		s.Refuse(err)
		return finished
	}
	return proceed
}

func (in *Ingress) checkSendable(to message.Destination) error {
	if err := dest.CheckName(to); err != nil {
		return err
	}
	for _, member := range to.Split() {
		if member.IsAdvisory() != to.IsAdvisory() {
			return message.Errorf(message.InvalidDestination,
				"%.80s mixes advisory topics with other destinations", to.Name)
		}
		if err := in.dests.CheckReachable(member); err != nil {
			return err
		}
	}
	return nil
}

func (in *Ingress) authorize(s *Send) outcome {
	if !in.access.Enabled() || s.Authorize() {
		return proceed
	}
	return finished
}

// Authorize refuses the send unless its user has the permission, and reports whether the user has.
func (s *Send) Authorize() bool {
	err := s.permissions().CheckSend(s.Message.Destination)
	if err != nil {
		s.Refuse(err)
	}
	return err == nil
}

func (s *Send) permissions() *access.Permissions { return s.in.PermissionsOf(s.Origin) }

// PermissionsOf returns the permissions of a sender, or nil if it may do everything.
func (in *Ingress) PermissionsOf(from Origin) *access.Permissions {
	switch {
	case from.Conn != nil:
		return from.Conn.Permissions
	case from.Peer != nil:
		return in.BridgePermissions(from.Peer.As, from.Peer.ID)
	}
	return nil
}

// checkDuplicate finishes a send whose message has arrived before, and records any other.
func (in *Ingress) checkDuplicate(s *Send) outcome {
	if s.internal || s.Message.Destination.IsAdvisory() {
		return proceed
	}
	d := in.dests.Find(s.Name)
	if d == nil {
		// Do not recreate a temporary destination that was removed during a transaction.
		if in.dests.CheckReachable(dest.First(s.Name)) != nil {
			return proceed
		}
		d = s.Dest()
	}
	if s.Peer != nil {
		return in.checkPeerDuplicate(d, s)
	}
	if result := in.checkClientDuplicate(d, s); result != proceed || !s.identity.isSet {
		return result
	}
	return in.checkID(s)
}

func (in *Ingress) stamp(s *Send) outcome {
	in.Stamp(s.Message, s.Peer != nil)
	if s.Peer == nil {
		// A client may send a message that it has received. Only a will is backdated.
		if s.producer != nil || s.Message.Arrival > 0 {
			s.Message.Arrival = 0
		}
	}
	return proceed
}

// highestPriority is that of JMS.
const highestPriority = 9

// Stamp sets the fields that every broker sets on arrival, and clears those that belong to one hop.
func (in *Ingress) Stamp(m *message.Message, fromPeer bool) {
	m.BrokerSequence = in.rt.NextSequence()
	if now := in.rt.Wall(); !fromPeer || !hasTimeOfFailure(m) || m.BrokerInTime > now {
		m.BrokerInTime = now
	}
	m.Header = message.Header{}
	m.Priority = min(m.Priority, highestPriority)
	m.Transaction = message.TransactionID{}
	if network.StoredTargets(m) != nil { // only this broker may store targets with a message
		network.SetTargets(m, nil)
	} else if network.HasPublication(m) {
		network.SetTargets(m, network.Targets(m)) // which leaves the publication out
	}
	if fromPeer {
		in.expectReply(m.ReplyTo, m.BrokerPath)
	}
}

// hasTimeOfFailure reports whether a peer's message is a dead letter whose BrokerInTime says when
// it has failed. Operators select by that time, so it must not start again on each broker.
func hasTimeOfFailure(m *message.Message) bool {
	o := m.Origin()
	return o != nil && !o.Moved && m.Destination.IsQueue() && m.BrokerInTime > 0
}

// deliver puts a copy of the message into each of its destinations.
func (in *Ingress) deliver(s *Send) outcome {
	if to := s.Name; s.Peer != nil && to.IsAdvisory() && !to.IsComposite() && !to.IsPattern() &&
		!network.IsBridgeAdvisory(to) {
		in.peering.PublishAdvisory(s.Message)
		s.ConfirmWhenSafe()
		return finished
	}
	recordsBefore := in.journal.RecordChanges()
	if s.accept != nil && !s.accept() {
		in.journal.WhenAllDurable(s.awaitWrite()) // the first copy may not be durable yet
		return finished
	}
	if s.purpose != Now {
		in.deliverToScheduler(s)
		return finished
	}
	in.expectResends(s)
	putsBefore := in.journal.Puts()
	first := true
	mayBeFannedOut := s.mayBeFannedOut()
	var firstCopies []store.DestID // where a peer has brought the message
	in.dests.Resolve(s.Message, in.journal.NextID(), func(t dest.Target) {
		if mayBeFannedOut && s.isSecondCopy(t) {
			s.CountDuplicate(t.Dest)
			t.Dest.PutSecondCopy(t.Message, s)
			firstCopies = append(firstCopies, t.Dest.ID)
			return
		}
		if first {
			in.warnIfScheduled(t.Dest, s)
		}
		t.Dest.Put(t.Message, s)
		if t.Dest.IsOrdered() && s.Peer == nil && s.header.ResponseRequired {
			t.Announce(s.awaitWrite)
		}
		first = false
	})
	if in.journal.Puts() > putsBefore {
		in.storeProducerSequence(s)
		in.scheduleWrite(s)
	}
	if in.journal.RecordChanges() > recordsBefore {
		if s.Message.Persistent {
			in.journal.WhenDurable(s.awaitWrite())
			return finished
		}
		in.journal.AllowLinger()
	}
	if len(firstCopies) > 0 {
		in.journal.WhenDurableOf(firstCopies, s.awaitWrite())
	}
	s.ConfirmWhenSafe()
	return finished
}

// scheduleWrite decides whether the write of a send's message may wait for a later sync.
func (in *Ingress) scheduleWrite(s *Send) {
	// A peer is confirmed only after one more sync, of its duplicate-detection record. With a prefetch
	// of 1, it would send nothing meanwhile.
	isInLockstep := s.Peer != nil && s.Peer.Prefetch == 1
	expectsAcks := !isInLockstep && in.journal.LingerForConsumers(s.Message.Size())
	switch p := s.Peer; {
	case p != nil && p.Hopwire && p.Prefetch > 1 && s.Name.IsQueue():
		// The peer keeps the message on its disk until the confirmation, and sends more meanwhile.
		in.journal.LingerForPeer(p.ID, s.Name)
	case s.producer != nil && s.producer.Info.WindowSize == 0 && !s.header.ResponseRequired:
		in.journal.AllowLinger()
	case !expectsAcks:
		in.journal.Hurry()
	}
}

// awaitWrite holds back the confirmation until the returned function is called.
func (s *Send) awaitWrite() func() {
	s.unsafe++
	return func() {
		s.unsafe--
		s.ConfirmWhenSafe()
	}
}

// Dest returns the destination at which the send is blocked and its duplicate-detection record is
// kept, and creates it if necessary. For a composite that is the first member.
func (s *Send) Dest() *dest.Destination {
	if d := s.in.dests.Find(s.Name); d != nil {
		return d
	}
	return s.in.dests.Get(dest.First(s.Name))
}

// FindDest is like Dest, but returns nil if the destination does not exist.
func (s *Send) FindDest() *dest.Destination { return s.in.dests.Find(dest.First(s.Name)) }

// ResponseRequired reports whether the sender waits for a response.
func (s *Send) ResponseRequired() bool { return s.header.ResponseRequired }

// Await implements journal.Waiter. A peer's topic message goes to no client before it is durable.
// After a crash it could arrive again by any route, and nothing could mark it as redelivered. The
// same holds for a message with an application's id, which its sender would repeat, and while the
// store could not yet show a crash (dedup_crash.go).
func (s *Send) Await(e *queue.Entry) {
	s.unsafe++
	e.Arrival = s
	e.DeliverWhenDurable = (s.Peer != nil && s.Name.IsTopic()) || s.identity.isSet ||
		s.in.crashes.record == recordPending
	e.MayGoUnwritten = s.identity.isSet
}

// IsForwardTo implements dest.Forward.
func (s *Send) IsForwardTo(name message.Destination) bool { return s.Peer != nil && s.Name == name }

// Waited returns how long at least the send has waited on this broker, for example for space or for
// a read of the store. It leaves a margin for a stale reading of the clock, and for drift.
func (s *Send) Waited() time.Duration {
	const margin = 250 * time.Millisecond
	return max(0, s.waited-s.waited/1000-margin)
}

// MessageAge implements dest.Aged.
func (s *Send) MessageAge() time.Duration { return s.Age }

// Safe implements journal.Waiter.
func (s *Send) Safe(e *queue.Entry) {
	e.Arrival = nil
	s.unsafe--
	s.ConfirmWhenSafe()
}

// ConfirmWhenSafe confirms the send now if nothing of it waits for the store. Otherwise the last
// write to finish confirms it.
func (s *Send) ConfirmWhenSafe() {
	if s.unsafe == 0 && !s.recordPending {
		s.Answer(nil)
	}
}

// Answer gives the sender its confirmation or error. Only the first call has an effect.
func (s *Send) Answer(err error) {
	if s.answered {
		return
	}
	s.answered = true
	if err == nil && s.Peer != nil {
		s.countReceived()
	}
	if s.done != nil {
		s.done(err)
	}
	c := s.Conn
	if c != nil && err != nil {
		c.CountRefusal(s.Name, err)
	}
	if c == nil || c.Closed {
		return
	}
	switch {
	case err != nil:
		c.SendError(&s.header, err)
	case s.header.ResponseRequired:
		c.Out.Respond(s.header.CommandID)
	}
	// An asynchronous send occupies the producer's window even if it is refused.
	if p := s.producer; !s.header.ResponseRequired && p != nil && p.Info.WindowSize > 0 {
		c.Out.Send(&message.ProducerAck{Producer: p.Info.ID, Size: int32(s.Message.Size())})
	}
}

func (s *Send) countReceived() {
	if s.Name.IsAdvisory() {
		return
	}
	s.in.rt.Counts.Received++
	if d := s.FindDest(); d != nil {
		d.Counts.Received++
	}
	if s.sender != nil {
		s.sender.received++
	}
}

// Refuse finishes the send with an error.
func (s *Send) Refuse(err error) {
	var reason message.Reason
	if message.KindOf(err) == message.Denied {
		reason = message.AccessDenied
	}
	s.refuse(reason, err)
}

func (s *Send) refuse(reason message.Reason, err error) {
	if t := s.in.rt.Trace; t.Follows(s.Message) {
		t.FinishSend(s.Message, s.traced(trace.Refused, reason, err.Error()))
	}
	s.step = len(directSteps)
	s.Answer(err)
	if s.tx != nil {
		s.tx.SendRefused(s, err)
	}
}

// RefuseFor is Refuse for a limit. It also counts the reason, at d unless that is nil, and logs it.
func (s *Send) RefuseFor(d *dest.Destination, reason message.Reason, err error) {
	rt := s.in.rt
	if d == nil {
		rt.Count(reason)
	} else {
		d.CountReason(reason, 1)
	}
	rt.Emit(event.Event{Kind: event.SendRefused, Reason: reason, Dest: dest.First(s.Name), Count: 1,
		Text: s.senderLabel() + ": message " + s.Message.ID.String() + ": " + err.Error()})
	s.refuse(reason, message.WithReason(reason, err))
}

// Abandon makes sure that the sender is never answered.
func (s *Send) Abandon() { s.answered = true }

// Drop abandons a send whose connection is gone, and reports the message as dropped.
func (s *Send) Drop() {
	s.Abandon()
	if d := s.FindDest(); d != nil {
		d.ReportDrop(message.ConnectionGone, s.Message)
	} else {
		s.in.rt.Report(event.Event{Kind: event.MessageDropped, Reason: message.ConnectionGone,
			Dest: s.Message.Destination, Text: s.Message.ID.String(), Count: 1})
	}
	if s.tx != nil {
		s.tx.SendLost(s)
	}
}

func (s *Send) senderLabel() string {
	switch {
	case s.Peer != nil:
		return "bridge of " + s.in.peers.Label(s.Peer.ID)
	case s.sender != nil:
		return s.sender.label()
	}
	return "this broker"
}

// traced returns a step of a message that is being traced.
func (s *Send) traced(kind trace.Kind, reason message.Reason, detail string) trace.Step {
	party := s.senderLabel()
	if s.Peer != nil {
		party = "broker " + s.Peer.Name
	}
	return trace.Step{Kind: kind, Dest: s.Name, Party: party, Reason: reason, Detail: detail}
}
