package ingress

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
)

// A request from a peer may arrive before the advisory of its temporary ReplyTo destination, if the
// two take different connections. Instead of being refused, the reply then waits for the advisory
// and, for a topic, also for that of the subscriber. So does the reply to a request that was stored
// before a restart, while the links come up.

const (
	// ReplyTimeout is how long after the request its reply may wait, unless a link is slow.
	ReplyTimeout = 3 * time.Second
	// linkCheckTime is how long after the request the links of its peer are checked.
	linkCheckTime = 2 * time.Second
	// MaxExpected is how many expected destinations are remembered.
	MaxExpected = 10_000
)

type replies struct {
	expected map[message.Destination]time.Duration // the deadline; monotonic
	order    []expectation                         // oldest first; includes obsolete ones
	waiting  map[message.Destination][]*Send       // in arrival order
	// missed has the destinations that replies have waited for in vain. Each further request of a
	// requester that is gone would otherwise hold its responder up again.
	missed map[message.Destination]bool
	// delayed has the destinations whose advisory may still be crossing a slow link.
	delayed map[message.Destination]bool
	// hadPeers means that an earlier run has exchanged messages with another broker.
	hadPeers bool
	// unknownPeer has brought the latest request whose ReplyTo is unknown here, at unknownAt.
	unknownPeer message.BrokerID
	unknownAt   time.Duration
}

type expectation struct {
	to       message.Destination
	deadline time.Duration
}

func newReplies(hadPeers bool) replies {
	return replies{hadPeers: hadPeers, expected: map[message.Destination]time.Duration{},
		waiting: map[message.Destination][]*Send{}, missed: map[message.Destination]bool{},
		delayed: map[message.Destination]bool{}}
}

func (r *replies) obsolete(e expectation, now time.Duration) bool {
	return r.expected[e.to] != e.deadline || e.deadline <= now
}

// expectReply records the ReplyTo of a peer's message if it is an unknown temporary destination.
func (in *Ingress) expectReply(to message.Destination, path []message.BrokerID) {
	r := &in.replies
	if !to.IsTemp() || in.conns.ByID(to.TempOwner()) != nil {
		return
	}
	if in.cfg.CreateTemps && len(path) > 0 {
		in.peering.NoteRequest(to, path[len(path)-1])
	}
	d := in.dests.Find(to)
	if d == nil && len(path) > 0 {
		r.unknownPeer = path[len(path)-1]
		r.unknownAt = in.rt.Mono()
	}
	if r.expected[to] != 0 || r.missed[to] || (d != nil && !d.Temp.AwaitsSubscriber) {
		return
	}
	now := in.rt.Mono()
	for len(r.order) > 0 && (len(r.expected) >= MaxExpected || r.obsolete(r.order[0], now)) {
		if e := r.order[0]; r.expected[e.to] == e.deadline {
			delete(r.expected, e.to)
		}
		r.order = r.order[1:]
	}
	if len(r.order) >= 2*MaxExpected {
		r.order = slices.DeleteFunc(r.order, func(e expectation) bool { return r.obsolete(e, now) })
	}
	e := expectation{to, now + ReplyTimeout}
	r.expected[to] = e.deadline
	r.order = append(r.order, e)
	in.rt.After(linkCheckTime, func() {
		if r.expected[to] == e.deadline && len(path) > 0 && len(r.delayed) < MaxExpected {
			in.awaitAdvisories(to, path[len(path)-1])
		}
	})
}

// LastUnknownRequester returns the peer that has brought the latest request whose temporary ReplyTo
// destination was unknown here, and when. The time is 0 if there has been no such request.
func (in *Ingress) LastUnknownRequester() (peer message.BrokerID, at time.Duration) {
	return in.replies.unknownPeer, in.replies.unknownAt
}

// awaitAdvisories expects a destination beyond its deadline, for as long as its advisory may be
// behind a large message on another link to the request's peer.
func (in *Ingress) awaitAdvisories(to message.Destination, peer message.BrokerID) {
	r := &in.replies
	r.delayed[to] = true
	in.peering.AfterAdvisories(peer, func() {
		in.rt.Soon(func() { // A new subscriber of a topic reports TempReady in an event of its own.
			delete(r.delayed, to)
			// A reply's timer may have fired meanwhile, and has then done nothing.
			left := in.expectedFor(to)
			for _, s := range r.waiting[to] {
				s.wait.timer.Stop()
				s.wait.timer = in.rt.After(left, func() { in.timeOutReplies(to) })
			}
		})
	})
}

// expectedFor returns how much longer a temporary destination is expected. After the first
// seconds of a run, it is 0 if no bridge is connected that could advertise it.
func (in *Ingress) expectedFor(to message.Destination) time.Duration {
	if left := in.rt.Started + ReplyTimeout - in.rt.Mono(); left > 0 && in.mayBeOnPeer(to) {
		return left
	}
	left := in.replies.expected[to] - in.rt.Mono()
	if left <= 0 && in.replies.delayed[to] {
		left = ReplyTimeout // Any positive time will do, because awaitAdvisories ends the wait.
	}
	if left <= 0 || !slices.ContainsFunc(in.peers.Links(),
		func(l peers.Link) bool { return l.Temps }) {
		return 0
	}
	return left
}

// mayBeOnPeer reports whether a peer of an earlier run may have a temporary destination that is
// unknown here. With allowTempAutoCreationOnSend, a reply need not wait for it.
func (in *Ingress) mayBeOnPeer(to message.Destination) bool {
	return to.IsTemp() && !to.IsComposite() && in.replies.hadPeers && !in.cfg.CreateTemps &&
		in.conns.ByID(to.TempOwner()) == nil && !in.dests.Exists(to)
}

// awaitTemp makes a client's reply wait if its destination is expected, and reports whether it did.
func (in *Ingress) awaitTemp(s *Send) bool {
	to, r := s.Message.Destination, &in.replies
	left := in.expectedFor(to)
	if s.Peer != nil || s.Conn == nil || left == 0 {
		return false
	}
	s.wait = &wait{size: s.Message.Size(), since: in.rt.Mono()}
	s.wait.timer = in.rt.After(left, func() { in.timeOutReplies(to) })
	if len(r.waiting[to]) == 0 {
		in.rt.Emit(event.Event{Kind: event.SendBlocked, Reason: message.TempUnseen, Dest: to,
			Text: s.Message.ID.String() + " waits for a peer to advertise the temporary destination"})
	}
	r.waiting[to] = append(r.waiting[to], s)
	in.flow.waitingBytes += s.wait.size
	s.beginWait()
	s.sender.UpdatePause()
	return true
}

func (in *Ingress) removeReply(s *Send) {
	to, waiting := s.Message.Destination, in.replies.waiting
	list := waiting[to]
	if list[0] == s {
		list = list[1:]
	} else {
		lists.Remove(&list, s)
	}
	if len(list) == 0 {
		delete(waiting, to)
	} else {
		waiting[to] = list
	}
	in.flow.waitingBytes -= s.wait.size
	s.endWait()
}

// TempReady implements dest.FlowControl.
func (in *Ingress) TempReady(to message.Destination) {
	if d := in.dests.Find(to); d != nil {
		d.Temp.AwaitsSubscriber = false
	}
	r := &in.replies
	delete(r.expected, to)
	delete(r.missed, to)
	delete(r.delayed, to)
	for len(r.waiting[to]) > 0 {
		s := r.waiting[to][0]
		in.removeReply(s)
		in.retryStep(s)
	}
}

func (in *Ingress) timeOutReplies(to message.Destination) {
	r := &in.replies
	if r.delayed[to] {
		return
	}
	if len(r.missed) == MaxExpected {
		clear(r.missed)
	}
	r.missed[to] = true
	in.GiveUpReplies(to)
}

// GiveUpReplies stops expecting a temporary destination and refuses the replies that wait for it.
// Replies to a topic that exists without a subscriber proceed.
func (in *Ingress) GiveUpReplies(to message.Destination) {
	if in.dests.Exists(to) {
		in.TempReady(to)
		return
	}
	r := &in.replies
	delete(r.expected, to)
	delete(r.delayed, to)
	for len(r.waiting[to]) > 0 {
		s := r.waiting[to][0]
		in.removeReply(s)
		in.rt.Report(event.Event{Kind: event.SendRefused, Reason: message.TempUnseen, Dest: to, Count: 1,
			Text: s.Message.ID.String() + ": no peer advertised the temporary destination"})
		s.Refuse(in.dests.CheckReachable(to))
	}
}

func (in *Ingress) dropReplies(drops func(*Send) bool) {
	var own []*Send
	for _, to := range in.AwaitedTemps() {
		for _, s := range in.replies.waiting[to] {
			if drops(s) {
				own = append(own, s)
			}
		}
	}
	for _, s := range own {
		in.removeReply(s)
		s.Drop()
	}
}

// AwaitedTemps returns the temporary destinations that replies wait for, sorted by name.
func (in *Ingress) AwaitedTemps() []message.Destination {
	return slices.SortedFunc(maps.Keys(in.replies.waiting), message.Destination.Compare)
}

// WaitingReplies lists the replies that wait for a temporary destination, one per element.
func (in *Ingress) WaitingReplies(to message.Destination) (list []Waiting) {
	for _, s := range in.replies.waiting[to] {
		list = append(list, waitingOf(ForTemp, message.TempUnseen, 1, s))
	}
	return list
}

// createTemps implements allowTempAutoCreationOnSend. A destination that it creates belongs to the
// sender until the connection in its name claims it. An expected one is not created, unless a
// static bridge forwards it.
func (in *Ingress) createTemps(c *conn.Conn, to message.Destination) {
	if !in.cfg.CreateTemps || c.Closed || dest.CheckName(to) != nil {
		return
	}
	for _, name := range to.Split() {
		if name.IsTemp() && !in.dests.Exists(name) &&
			(in.expectedFor(name) == 0 || in.peering.ForwardsStatically(name)) &&
			c.Permissions.Check(access.Send, name) == nil &&
			c.Permissions.Check(access.Create, name) == nil {
			in.dests.CreateTempForSend(c, name)
		}
	}
}

// createRelayTemp is createTemps for a reply that arrives over one of this broker's bridges and
// leaves over a static one.
func (in *Ingress) createRelayTemp(s *Send) {
	to := s.Name
	if in.cfg.CreateTemps && to.IsTemp() && !to.IsComposite() && dest.CheckName(to) == nil &&
		in.peering.ForwardsStatically(to) && s.permissions().Check(access.Create, to) == nil {
		in.peering.RemoteTemp(to, *s.Peer).Temp.CreatedBySend = true
	}
}
