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
// forwarding. It reads them page by page, and a page may need several queries.
type resolution struct {
	id         uint64                 // of the latest query; reclaim uses the same numbers
	after      message.EntryRef       // the end of the last page
	page       []network.InDoubtEntry // not yet answered; page[:asked] is being queried
	asked      int
	known      int // messages that the peer had
	total      int
	begun      bool // messages may still be in doubt if the link ends now
	generation int  // Outages.Generation when the pass began
}

func (a *resolution) begin(generation int) {
	if !a.begun {
		a.begun, a.generation = true, generation
	}
}

// finish is called after the last page, and reports whether the pass is complete. If another link
// has ended meanwhile, its messages may lie before that page, and the pass starts again.
func (a *resolution) finish(generation int) bool {
	if a.generation != generation {
		a.after, a.generation = message.EntryRef{}, generation
		return false
	}
	a.begun = false
	return true
}

func (a *resolution) nextID() uint64 {
	a.id++
	return a.id
}

// nextQuery asks about as much of the page as fits in one control command.
func (a *resolution) nextQuery(links []message.ConnectionID) network.Control {
	keys := make([]network.InDoubtKey, len(a.page))
	for i, d := range a.page {
		keys[i] = d.Key
	}
	a.asked = network.KeysThatFit(links, keys)
	return network.Control{Kind: network.Ask, ID: a.nextID(), Links: links, Keys: keys[:a.asked],
		Seen: true}
}

// awaits reports whether a command concerns the outstanding query, and not one that has been
// repeated.
func (a *resolution) awaits(t network.Control) bool { return a.asked > 0 && t.ID == a.id }

// takeAnswer takes the messages of the query off the page, divided by whether the peer has them.
// otherRun reports whether one that it does not have was sent to another of its runs than run.
func (a *resolution) takeAnswer(known []bool,
	run int64) (taken, free []message.EntryRef, otherRun bool) {
	for i, d := range a.page[:a.asked] {
		if known[i] {
			taken = append(taken, d.Ref)
		} else {
			free = append(free, d.Ref)
			otherRun = otherRun || d.Run != 0 && d.Run != run
		}
	}
	a.page, a.asked = a.page[a.asked:], 0
	a.known += len(taken)
	return taken, free, otherRun
}

// summary describes the outcome for the log.
func (a *resolution) summary(hopwire bool) Event {
	if !hopwire {
		return Event{Kind: InDoubtReleased, Count: a.total, Text: fmt.Sprintf("%d messages in doubt"+
			" were returned to their queues: the peer is not a Hopwire broker and cannot confirm"+
			" them", a.total)}
	}
	return Event{Kind: InDoubtResolved, Count: a.known, Text: fmt.Sprintf("asked the peer about %d"+
		" messages in doubt: it had %d, and %d were returned to their queues",
		a.total, a.known, a.total-a.known)}
}

// resolve queries the peer about the rest of the page, or else reads the next one.
func (s *Session) resolve() {
	a := &s.resolution
	if s.phase != Resolving {
		return
	}
	if len(a.page) > 0 {
		s.setDeadline(queryTimeout, noAnswer)
		s.sendText(a.nextQuery(s.group.connectionsAt(s.peer.ID)).Encode())
		return
	}
	a.begin(s.group.outages.Generation())
	s.setDeadline(queryTimeout, "this broker did not list its messages in doubt")
	s.group.local.InDoubt(s.peer.ID, a.after, network.MaxControlKeys, s.onPage)
}

const noAnswer = "the peer did not answer the query about messages in doubt"

// onPage takes a page of messages in doubt. If the peer is not (or no longer) a Hopwire broker it
// cannot be queried, and all messages return to their queues.
func (s *Session) onPage(page []network.InDoubtEntry) {
	switch a := &s.resolution; {
	case s.phase != Resolving:
	case len(page) == 0 && a.finish(s.group.outages.Generation()):
		s.group.outages.End(s.peer.ID)
		if a.total > 0 {
			s.emit(a.summary(s.hello.HopwireLevel > 0))
		}
		s.run()
	case len(page) == 0:
		s.resolve()
	case s.siblingIsQuerying():
		s.group.env.After(siblingRetry, s.resolve)
	default:
		a.after, a.total = page[len(page)-1].Ref, a.total+len(page)
		a.page = s.releaseUnreadable(page)
		if s.hello.HopwireLevel == 0 || len(a.page) == 0 {
			s.group.local.Resolve(s.peer.ID, network.RefsOf(a.page), network.Unconfirmed)
			a.page = nil
		}
		s.resolve()
	}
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

// onLater handles the peer's notice that it is alive, but cannot answer yet.
func (s *Session) onLater(t network.Control) {
	if s.phase == Resolving && s.resolution.awaits(t) {
		s.group.outages.Responded(s.peer.ID)
		s.setDeadline(queryTimeout, noAnswer)
	}
}

// onKnown handles the peer's answer to a query.
func (s *Session) onKnown(t network.Control) {
	if s.phase == Running && s.reclaim.awaits(t) {
		s.finishReclaim(t)
		return
	}
	a := &s.resolution
	if s.phase != Resolving || !a.awaits(t) {
		return
	}
	if len(t.Known) != a.asked {
		s.Fail(message.Protocol, "asked the peer about %d messages in doubt and got %d answers",
			a.asked, len(t.Known))
		return
	}
	s.group.outages.Responded(s.peer.ID)
	taken, free, otherRun := a.takeAnswer(t.Known, s.hello.HopwireRun)
	seen := t.Seen || otherRun || s.group.outages.Restarted(s)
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

func (r *reclaim) awaits(t network.Control) bool { return r.asked != nil && t.ID == r.id }

// choose selects the unconfirmed messages of queues without demand, and returns their keys. The
// newest come first, so that those which do not fit in the query are not overtaken.
func (r *reclaim) choose(unconfirmed map[int32]pending, table *demand.Table[*demandSub],
	self message.BrokerID) (keys []network.InDoubtKey) {
	*r = reclaim{}
	wanted := map[message.Destination]bool{}
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(unconfirmed))) {
		p := unconfirmed[id]
		q := p.destination()
		if q.Kind != message.Queue {
			continue
		}
		if _, looked := wanted[q]; !looked {
			wanted[q] = slices.ContainsFunc(table.All(), func(d *demandSub) bool {
				return d.State == demand.Active && policy.Matches(d.Dest, q)
			})
			if !wanted[q] {
				r.queues = append(r.queues, q)
			}
		}
		if !wanted[q] && len(keys) < network.MaxControlKeys {
			keys = append(keys, network.KeyAt(table.Peer, q, p.msg, self))
			r.asked = append(r.asked, id)
		}
	}
	n := network.KeysThatFit(nil, keys)
	r.asked = r.asked[:n]
	return keys[:n]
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

// startReclaim sends a query, unless one is outstanding or there is nothing to reclaim.
func (s *Session) startReclaim() {
	r := &s.reclaim
	if r.asked != nil {
		return
	}
	if keys := r.choose(s.pending, s.table, s.self.ID); keys != nil {
		r.id = s.resolution.nextID()
		s.sendText(network.Control{Kind: network.Ask, ID: r.id, Keys: keys}.Encode())
	}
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
