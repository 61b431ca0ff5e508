package session

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// resolution is the state of querying the peer about messages in doubt, which precedes all
// forwarding.
type resolution struct {
	id         uint64
	after      message.EntryRef
	page       []network.InDoubtEntry // not yet answered; page[:asked] is being queried
	asked      int
	known      int
	total      int
	begun      bool
	generation int // Outages.Generation when the pass began
}

func (a *resolution) open() int { return len(a.page) }

// unfinished reports whether messages may still be in doubt if the link ends now.
func (a *resolution) unfinished() bool { return a.begun }

// resolve reads the next page of messages in doubt and queries the peer. If the peer is not (or no
// longer) a Hopwire broker it cannot be queried, and all messages return to their queues.
func (s *Session) resolve() {
	a := &s.resolution
	if !a.begun {
		a.begun, a.generation = true, s.group.outages.Generation()
	}
	s.setDeadline(queryTimeout, "this broker did not list its messages in doubt")
	const limit = network.MaxControlKeys
	s.group.local.InDoubt(s.peer.ID, a.after, limit, func(page []network.InDoubtEntry) {
		if s.phase != Resolving {
			return
		}
		if len(page) == 0 {
			s.resolved()
			return
		}
		if s.siblingIsQuerying() {
			s.after(siblingRetry, func() {
				if s.phase == Resolving {
					s.resolve()
				}
			})
			return
		}
		a.after = page[len(page)-1].Ref
		a.total += len(page)
		a.page = s.releaseUnreadable(page)
		if s.hello.HopwireLevel == 0 || len(a.page) == 0 {
			s.group.local.Resolve(s.peer.ID, network.RefsOf(a.page), network.Unconfirmed)
			a.page = nil
			s.resolve()
			return
		}
		s.query()
	})
}

// SeveralRuns replaces a peer's run id when more than one run of the peer may hold unsettled
// messages.
const SeveralRuns = -1

// soleRun returns the peer's run id, or SeveralRuns while another run may hold unsettled messages.
func (s *Session) soleRun() int64 {
	otherRun := func(x *Session) bool { return x.hello.HopwireRun != s.hello.HopwireRun }
	if s.group.outages.Restarted(s) || s.group.FindTo(s.peer.ID, otherRun) != nil {
		return SeveralRuns
	}
	return s.hello.HopwireRun
}

// siblingRetry is how often a session checks whether another session's query has been answered.
const siblingRetry = 100 * time.Millisecond

// siblingIsQuerying reports whether another session is querying the same peer. A second query about
// the same messages could arrive after their resend, and the peer would then discard the resent
// messages as abandoned.
func (s *Session) siblingIsQuerying() bool {
	return slices.ContainsFunc(s.group.byPeer[s.peer.ID], func(x *Session) bool {
		return x != s && x.phase == Resolving && x.resolution.asked > 0
	})
}

func (s *Session) resolved() {
	a := &s.resolution
	if a.generation != s.group.outages.Generation() {
		// Another link ended meanwhile, and its messages may lie before the page that was read last.
		a.after, a.generation = message.EntryRef{}, s.group.outages.Generation()
		s.resolve()
		return
	}
	a.begun = false
	s.group.outages.End(s.peer.ID)
	if a.total > 0 {
		e := Event{Kind: InDoubtResolved, Count: a.known, Text: fmt.Sprintf("asked the peer about %d"+
			" messages in doubt: it had %d, and %d were returned to their queues",
			a.total, a.known, a.total-a.known)}
		if s.hello.HopwireLevel == 0 {
			e = Event{Kind: InDoubtReleased, Count: a.total, Text: fmt.Sprintf("%d messages in doubt"+
				" were returned to their queues: the peer is not a Hopwire broker and cannot confirm"+
				" them", a.total)}
		}
		s.report(e)
	}
	s.run()
}

// query asks the peer about as much of the page as fits in one control command.
func (s *Session) query() {
	a := &s.resolution
	keys := make([]network.InDoubtKey, len(a.page))
	for i, d := range a.page {
		keys[i] = d.Key
	}
	links := s.group.connectionsAt(s.peer.ID)
	a.asked = network.KeysThatFit(links, keys)
	a.id++
	s.setDeadline(queryTimeout, "the peer did not answer the query about messages in doubt")
	s.sendControl(network.Control{Kind: network.Ask, ID: a.id, Links: links, Keys: keys[:a.asked],
		Seen: true})
}

func (s *Session) sendControl(t network.Control) {
	s.send(&message.ControlCommand{Command: t.Encode()})
}

// onControl handles the text of a ControlCommand.
func (s *Session) onControl(text string) {
	if s.hello.HopwireLevel == 0 || !network.IsControl(text) {
		s.ignore(message.NotTarget)
		return
	}
	if s.onSurvey(text) || s.onLevel3(text) || s.clock.onControl(s, text) {
		return
	}
	t, err := network.ParseControl(text)
	if err != nil {
		s.Fail(message.Protocol, "%w", err)
		return
	}
	switch t.Kind {
	case network.Ask:
		s.onQuery(t)
	case network.Known:
		s.confirmLogin()
		s.onKnown(t)
	case network.Later:
		s.confirmLogin()
		s.onLater(t)
	}
}

// onQuery answers which of the peer's messages in doubt are stored here. Until the local broker
// knows, it sends network.Later at intervals.
func (s *Session) onQuery(t network.Control) {
	replied, answered := false, func() {}
	s.group.local.Known(s.asker(), t.Links, t.Keys, func(known []bool, seen bool) {
		replied = true
		answered()
		if s.phase != Ended {
			s.sendControl(network.Control{Kind: network.Known, ID: t.ID, Known: known, Seen: seen && t.Seen})
		}
	})
	if !replied && t.Seen {
		answered = network.RepeatLater(s.after, func() bool {
			if s.phase != Ended {
				s.sendControl(network.Control{Kind: network.Later, ID: t.ID})
			}
			return s.phase != Ended
		})
	}
}

// asker describes the peer as the sender of a query over this link.
func (s *Session) asker() network.Asker {
	return network.Asker{Peer: s.peer.ID, User: s.hello.As.User, Ours: !s.accepted}
}

func (s *Session) after(d time.Duration, f func()) { s.group.env.After(d, f) }

// onLater extends the timeouts for a peer that is alive but cannot answer yet.
func (s *Session) onLater(t network.Control) {
	a := &s.resolution
	if s.phase == Resolving && t.ID == a.id && a.asked > 0 {
		s.group.outages.Responded(s.peer.ID)
		s.setDeadline(queryTimeout, "the peer did not answer the query about messages in doubt")
	}
}

// onKnown handles the peer's answer to a query.
func (s *Session) onKnown(t network.Control) {
	if s.phase == Running && s.reclaim.asked != nil && t.ID == s.reclaim.id {
		s.finishReclaim(t)
		return
	}
	a := &s.resolution
	if s.phase != Resolving || t.ID != a.id || a.asked == 0 {
		return // a late answer to a query that has been repeated
	}
	if len(t.Known) != a.asked {
		s.Fail(message.Protocol, "asked the peer about %d messages in doubt and got %d answers",
			a.asked, len(t.Known))
		return
	}
	s.group.outages.Responded(s.peer.ID)
	var taken, free []message.EntryRef
	seen := t.Seen || s.group.outages.Restarted(s)
	for i, d := range a.page[:a.asked] {
		if t.Known[i] {
			taken = append(taken, d.Ref)
		} else {
			free = append(free, d.Ref)
			seen = seen || d.Run != 0 && d.Run != s.hello.HopwireRun
		}
	}
	a.page, a.asked = a.page[a.asked:], 0
	a.known += len(taken)
	if len(taken) > 0 {
		s.counters.forwarded += int64(len(taken))
		s.group.local.Resolve(s.peer.ID, taken, network.WasTaken)
	}
	if len(free) > 0 {
		how := network.WasNotTaken
		if seen {
			how = network.MaybeSeen
		}
		s.group.local.Resolve(s.peer.ID, free, how)
	}
	if len(a.page) > 0 {
		s.query()
		return
	}
	s.resolve()
}

// A Hopwire peer responds to a forwarded message only when it has space for it, which may be never
// once its consumers have left. The session therefore reclaims such messages with the query that it
// uses for messages in doubt. The peer discards those that are still blocked there, and they become
// available to other consumers here.

// reclaimWait is how long a closing subscription waits for responses before it queries the peer.
const reclaimWait = 5 * time.Second

// reclaim is the outstanding query about unconfirmed messages.
type reclaim struct {
	id uint64
	// their command ids, in the order of the keys; nil if there is no query
	asked  []int32
	queues []message.Destination // paused meanwhile, so that no message overtakes them
}

// pauses reports whether a subscription to dest must wait for the answer.
func (r *reclaim) pauses(dest message.Destination) bool {
	return r.asked != nil &&
		slices.ContainsFunc(r.queues, func(q message.Destination) bool { return policy.Matches(dest, q) })
}

// scheduleReclaim queries the peer repeatedly, until the subscription has closed or is needed
// again.
func (s *Session) scheduleReclaim(d *demandSub) {
	d.drainTimer = s.group.env.After(reclaimWait, func() {
		d.drainTimer = nil
		if s.phase == Running && d.State.Closing() {
			s.scheduleReclaim(d)
			s.startReclaim()
		}
	})
}

// startReclaim queries the peer about unconfirmed messages of queues that have no more demand on
// this link. The newest come first, so that those which do not fit in the query are not overtaken.
func (s *Session) startReclaim() {
	if s.reclaim.asked != nil {
		return
	}
	var r reclaim
	var keys []network.InDoubtKey
	wanted := map[message.Destination]bool{}
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(s.pending))) {
		p := s.pending[id]
		q := p.destination()
		if q.Kind != message.Queue {
			continue
		}
		if _, looked := wanted[q]; !looked {
			if wanted[q] = s.hasDemandFor(q); !wanted[q] {
				r.queues = append(r.queues, q)
			}
		}
		if !wanted[q] && len(keys) < network.MaxControlKeys {
			keys = append(keys, network.KeyAt(s.peer.ID, q, p.msg, s.self.ID))
			r.asked = append(r.asked, id)
		}
	}
	if keys == nil {
		return
	}
	n := network.KeysThatFit(nil, keys)
	s.resolution.id++
	r.id, r.asked = s.resolution.id, r.asked[:n]
	s.reclaim = r
	s.sendControl(network.Control{Kind: network.Ask, ID: r.id, Keys: keys[:n]})
}

// hasDemandFor reports whether an active subscription takes messages from a queue.
func (s *Session) hasDemandFor(q message.Destination) bool {
	return slices.ContainsFunc(s.table.All(), func(d *demandSub) bool {
		return d.State == demand.Active && policy.Matches(d.Dest, q)
	})
}

// finishReclaim handles the peer's answer, which settles the messages that still have no response.
func (s *Session) finishReclaim(t network.Control) {
	asked := s.reclaim.asked
	if len(t.Known) != len(asked) {
		s.Fail(message.Protocol, "asked the peer about %d forwarded messages and got %d answers",
			len(asked), len(t.Known))
		return
	}
	var ended []*demandSub
	for i, id := range slices.Backward(asked) {
		p, open := s.pending[id]
		if !open {
			continue
		}
		delete(s.pending, id)
		s.suspended.cancelProbe(p.destination())
		if t.Known[i] {
			s.counters.forwarded++
			s.settle(p.sub, p.ref, network.Acked)
		} else {
			s.counters.Add(message.RemoteWindowFull)
			s.settle(p.sub, p.ref, network.Returned)
		}
		if p.sub.inFlight--; p.sub.inFlight == 0 {
			ended = append(ended, p.sub)
		}
	}
	s.flush()
	s.reclaim = reclaim{}
	for _, d := range ended {
		s.closeIfDrained(d)
	}
	s.resumeAll()
	if s.stopping && len(s.pending) == 0 {
		s.shutDown()
	}
}
