package session

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// initialWindow is the number of messages that a new subscription may have in flight. Each response
// adds one, up to the prefetch, so that a reconnected bridge does not flood its peer.
const initialWindow = 128

// initialWindow returns the least window: one for each of the subscription's turns.
func (d *demandSub) initialWindow() int {
	if d.severalQueues() { // a queue that is full on the peer would keep the window from growing
		return int(d.session.opts.PrefetchSize)
	}
	if d.weighted() {
		return initialWindow * (1 + d.described.Others)
	}
	return initialWindow
}

// severalQueues is network.Subscription.SeveralQueues.
func (d *demandSub) severalQueues() bool {
	return d.Dest.Kind == message.Queue && d.Dest.IsPattern() && d.session.hello.HopwireLevel > 0
}

// Deliver implements network.Sink. It sends the message at once.
func (d *demandSub) Deliver(x network.Delivery) (more bool) {
	s := d.session
	late := d.State.Closing() && x.Topic // topic backlog of a draining subscription
	wanted := d.State == demand.Active || late
	if s.phase != Running || !wanted {
		s.settle(d, x.Ref, network.Returned) // deferred, because the broker is still dispatching
		return false
	}
	m := s.outgoing(x)
	d.setTargets(m)
	if d.mayFilter() && !d.isSelected(m) {
		return d.holdBack(x.Ref, m)
	}
	if x.Publication != (network.Publication{}) {
		s.addPublication(m, x)
	}
	if m.Origin() != nil {
		s.addOrigin(m)
	}
	// Advisories are recognised by destination, because any client can set JMSType to "Advisory".
	advisory := m.Destination.IsAdvisory()
	ask := !advisory && d.needsResponse(m)
	m.ResponseRequired = ask
	id := s.assignID(m)
	hasRoom := d.transmit(m)
	if !ask {
		if !advisory { // advisories are not counted, in either direction
			s.counters.forwarded++
		}
		s.settle(d, x.Ref, network.Acked)
		return hasRoom
	}
	if len(s.pending) == 0 {
		s.lastResponse = s.group.env.Mono()
	}
	s.pending[id] = pending{sub: d, ref: x.Ref, msg: x.Message}
	d.inFlight++
	s.suspended.sent(m.Destination)
	s.congestion.onSent(m)
	return (d.inFlight < d.window || d.severalQueues()) && hasRoom
}

// needsResponse reports whether the peer must confirm a message. A non-persistent one needs that
// only until a response has shown that the peer accepts the login and the destination.
func (d *demandSub) needsResponse(m *message.Message) bool {
	s := d.session
	if m.Persistent || s.opts.AlwaysSyncSend || !s.loginConfirmed {
		return true
	}
	return !d.accepted && !d.Dest.IsPattern()
}

// addPublication adds a delivery's publication to the outgoing message, if the link carries one.
func (s *Session) addPublication(m *message.Message, x network.Delivery) {
	// Under a TTL, each broker passes a message to all its network durables anyway, as ActiveMQ does.
	if !s.table.Routed || s.hello.HopwireLevel == 0 {
		return
	}
	// A hub's set of brokers is long, and of no use to a peer that passes nothing on.
	if x.ToSpoke && s.durables.leadsNoFurther() {
		x.Publication.Known = ""
	}
	x.Publication.Send(m)
}

// maxOriginBytes is the longest string of OpenWire.
const maxOriginBytes = 1<<15 - 2

// addOrigin writes the origin of an outgoing dead letter into its cluster field. ActiveMQ would
// show that to its clients, so it gets none.
func (s *Session) addOrigin(m *message.Message) {
	extra := m.Extras()
	if s.hello.HopwireLevel > 0 && len(extra.Origin.Entry()) <= maxOriginBytes {
		extra.Cluster = extra.ClusterWithOrigin()
	}
	extra.Origin = nil
	m.SetExtra(extra)
}

// addMarks writes the marks of an outgoing message into its cluster field. ActiveMQ would show
// that field to its clients, so it gets no marks.
func (s *Session) addMarks(m *message.Message) {
	if s.hello.HopwireLevel > 0 {
		extra := m.Extras()
		extra.Cluster = m.Marks.AddTo(extra.Cluster)
		m.SetExtra(extra)
	}
	m.Marks = 0
}

// resumeAll resumes all subscriptions.
func (s *Session) resumeAll() {
	if s.phase != Running {
		return
	}
	for _, d := range slices.Clone(s.table.All()) {
		if d.State.Subscribed() {
			s.group.local.Ready(d.id)
		}
	}
}

// Closed implements network.Closer: the local broker has closed the subscription.
func (d *demandSub) Closed(reason string) {
	s := d.session
	if s.phase == Ended {
		return
	}
	s.closedLocally = d
	s.Fail(message.Unavailable, "this broker closed the network subscription to %v: %s", d.Dest,
		reason)
}

// outgoing returns the message as it is sent to the peer: with this broker added to its path, from
// the bridge's own producer, and outside any transaction.
func (s *Session) outgoing(x network.Delivery) *message.Message {
	m := x.Message.Clone()
	if p := &s.lastPath; p.out == nil || !slices.Equal(p.in, m.BrokerPath) {
		p.in = m.BrokerPath
		p.out = message.AppendPath(m.BrokerPath, s.self.ID)
	}
	m.BrokerPath = s.lastPath.out
	m.Producer = s.producer()
	if !x.Ref.Destination.IsZero() {
		m.Destination = x.Ref.Destination
	}
	m.SetOriginalTransaction(m.Transaction)
	m.Transaction = message.TransactionID{}
	m.RedeliveryCounter = x.Redelivery
	m.BrokerOutTime = s.group.env.Wall()
	if m.Extra != nil {
		s.filterFedQueues(m)
	}
	if m.Marks != 0 {
		s.addMarks(m)
	}
	s.opts.AdjustTimes(m, s.clock.aheadMs)
	if s.opts.UseCompression {
		s.group.compressor.Compress(m)
	}
	return m
}

// onResponse handles the peer's response to a forwarded message.
func (s *Session) onResponse(r *message.Response) {
	if s.denial.onResponse(s, r) {
		return
	}
	p, ok := s.pending[r.Correlation]
	if !ok {
		if !s.onRequestAnswered(r) {
			s.onUnexpectedResponse(r)
		}
		return
	}
	if r.Exception != nil && !isTakenBack(r.Exception) && s.reclaim.asksAbout(r.Correlation) {
		// A reclaim query covers this message, and its answer will return it. If a parallel link resent
		// the message before that, the query could find it blocked on the peer and discard it, and the
		// resend would never get a response.
		return
	}
	delete(s.pending, r.Correlation)
	s.counters.answered++
	s.lastAnswered = r.Correlation
	s.lastResponse = s.group.env.Mono()
	d := p.sub
	d.inFlight--
	if r.Exception != nil {
		s.onForwardRefused(p, r.Exception)
	} else {
		s.confirmLogin()
		d.accepted = true
		s.counters.forwarded++ // a refused message is counted when it is sent again
		s.settle(d, p.ref, network.Acked)
		s.congestion.onConfirmed(p)
		if d.window < int(s.opts.PrefetchSize) {
			d.window++
		}
		if dest := p.destination(); s.suspended.accepted(dest) {
			s.wakeAll(dest)
		}
	}
	if d.State.Closing() && d.inFlight == 0 {
		s.closeIfDrained(d)
	}
	if s.stopping && len(s.pending) == 0 {
		s.shutDown()
	}
}

func (p pending) destination() message.Destination {
	if p.ref.Destination.IsZero() {
		return p.msg.Destination
	}
	return p.ref.Destination
}

// onForwardRefused handles an exception in response to a forwarded message. The message returns to
// its queue and its destination is suspended. Only a reply to a temporary destination that no
// longer exists is dead-lettered.
func (s *Session) onForwardRefused(p pending, x *message.Throwable) {
	if isTakenBack(x) {
		s.reclaim.onReturned(p)
		return
	}
	dest := p.destination()
	if dest.IsTemp() && isMissingDestination(x) {
		s.settle(p.sub, p.ref, network.Poisoned)
		s.suspended.cancelProbe(dest)
		s.report(Event{Kind: ForwardPoisoned, Destination: dest, Text: x.Error(),
			Reason: message.NoConsumer})
		if s.opts.AdvisoryForFailedForward {
			s.group.local.Advise(network.Event{Peer: s.peer, CreatedByDuplex: s.accepted,
				RemoteIP: s.hello.Remote, Failed: p.msg, Cause: x.Error()})
		}
		return
	}
	if x.Class == message.DestinationRemoved.Class() {
		s.onQueueDeleted(p, x)
		return
	}
	reason := unsendableReason(x)
	if reason != "" && s.setAside(p, reason, x) {
		return
	}
	reason = cmp.Or(reason, reasonOf(x))
	s.settle(p.sub, p.ref, network.Returned)
	s.counters.Add(reason)
	wasProbe := s.suspended[dest] != nil && s.suspended[dest].probing
	isFirst := s.suspended.refuse(dest, reason, x.Error(), s.group.env.Mono())
	if isFirst {
		s.emit(Event{Kind: ForwardRefused, Destination: dest, Reason: reason, Text: x.Error()})
	}
	if (isFirst || wasProbe) && reason == message.RemoteDenied && dest.Kind == message.Queue {
		s.wakeAll(dest) // The message groups that went to the peer need other consumers.
	}
}

// reasonOf maps a peer's exception about a message to a reason code.
func reasonOf(x *message.Throwable) message.Reason {
	if strings.Contains(x.Class, "ResourceAllocation") {
		return message.RemoteWindowFull
	}
	return message.RemoteDenied
}

// isTakenBack reports whether an exception says that a query has made the peer discard a message.
// It comes before the query's answer, which may have to wait for the peer's disk.
func isTakenBack(x *message.Throwable) bool { return x.Class == message.TakenBack.Class() }

func isMissingDestination(x *message.Throwable) bool {
	return strings.Contains(x.Class, "InvalidDestination") ||
		strings.Contains(x.Class, "DestinationDoesNotExist") ||
		strings.Contains(x.Message, "deleted Destination")
}

// settle records how a delivery ended. The settlements of one loop iteration reach the local broker
// together.
func (s *Session) settle(d *demandSub, ref message.EntryRef, how network.Settlement) {
	d.settlements[how] = append(d.settlements[how], ref)
	if !d.dirty {
		d.dirty = true
		s.dirty = append(s.dirty, d)
	}
	if !s.flushing {
		s.flushing = true
		s.group.env.Soon(s.flush)
	}
}

// flush passes the settlements to the local broker, which then checks the gates again.
func (s *Session) flush() {
	s.flushing = false
	dirty := s.dirty
	s.dirty = nil
	for _, d := range dirty {
		ended := d.settlements // Settle may cause deliveries, and with them new settlements
		d.settlements = settlements{}
		d.dirty = false
		for how, refs := range ended {
			if len(refs) > 0 {
				s.group.local.Settle(d.id, refs, network.Settlement(how))
			}
			if d.settlements[how] == nil && d.inFlight > 0 { // reuse the slice
				d.settlements[how] = refs[:0]
			}
		}
	}
}

// abandon settles the unconfirmed messages when the link ends, and reports whether any are now in
// doubt.
func (s *Session) abandon() (inDoubt bool) {
	s.settlePending(func(p pending) network.Settlement {
		if s.hello.HopwireLevel > 0 && p.destination().IsQueue() {
			inDoubt = true
			return network.InDoubt
		}
		return network.Redelivered
	})
	return inDoubt
}

// settlePending settles all unconfirmed messages, in the order in which they were sent.
func (s *Session) settlePending(how func(pending) network.Settlement) {
	for _, id := range slices.Sorted(maps.Keys(s.pending)) {
		p := s.pending[id]
		p.sub.inFlight--
		s.settle(p.sub, p.ref, how(p))
	}
	clear(s.pending)
}

// wakeAll makes the local broker rescan the messages of a destination for this session.
func (s *Session) wakeAll(dest message.Destination) {
	for _, d := range s.table.All() {
		if d.State == demand.Active && policy.Matches(d.Dest, dest) {
			s.group.local.Wake(d.id)
		}
	}
}
