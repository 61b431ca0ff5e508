package session

import (
	"slices"
	"time"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// A Hopwire peer responds to a forwarded message only when it has space for it, which may be never.
// The session therefore reclaims such messages with the query that it uses for messages in doubt.
// The peer discards those that are still blocked there, and they become available to other
// consumers here. That happens when the peer's consumers have left, and when another consumer has
// room (congestion.go).

// reclaimWait is how long a closing subscription waits for responses before it queries the peer.
const reclaimWait = 5 * time.Second

// reclaim holds the outstanding queries about unconfirmed messages. A queue is in at most one.
type reclaim struct {
	session *Session
	queries []reclaimQuery
}

type reclaimQuery struct {
	id     uint64
	asked  []int32               // the command ids of the messages, in the order of the keys
	queues []message.Destination // paused meanwhile, so that no message overtakes those messages
}

// pauses reports whether a subscription to dest must wait for an answer.
func (r *reclaim) pauses(dest message.Destination) bool {
	for i := range r.queries {
		for _, queue := range r.queries[i].queues {
			if policy.Matches(dest, queue) {
				return true
			}
		}
	}
	return false
}

// asksAbout reports whether an outstanding query covers the message with a command id.
func (r *reclaim) asksAbout(id int32) bool {
	return slices.ContainsFunc(r.queries, func(q reclaimQuery) bool {
		return slices.Contains(q.asked, id)
	})
}

// indexOf returns the position of the query that a command answers, or -1.
func (r *reclaim) indexOf(answer network.Control) int {
	return slices.IndexFunc(r.queries, func(q reclaimQuery) bool { return q.id == answer.ID })
}

func (r *reclaim) awaits(answer network.Control) bool { return r.indexOf(answer) >= 0 }

// schedule queries the peer repeatedly, until the subscription has closed or is needed
// again.
func (r *reclaim) schedule(d *demandSub) {
	s := r.session
	d.drainTimer = s.group.env.After(reclaimWait, func() {
		d.drainTimer = nil
		if s.phase == Running && d.State.Closing() {
			r.schedule(d)
			r.start()
		}
	})
}

// start reclaims the unconfirmed messages of the queues that have no demand.
func (r *reclaim) start() {
	s := r.session
	isAbandoned := map[message.Destination]bool{}
	var ids []int32
	for id, p := range s.pending {
		queue := p.destination()
		if queue.Kind != message.Queue {
			continue
		}
		if _, looked := isAbandoned[queue]; !looked {
			isAbandoned[queue] = !r.pauses(queue) && !s.hasDemandFor(queue)
		}
		if isAbandoned[queue] {
			ids = append(ids, id)
		}
	}
	r.ask(ids)
}

func (s *Session) hasDemandFor(queue message.Destination) bool {
	return slices.ContainsFunc(s.table.All(), func(d *demandSub) bool {
		return d.State == demand.Active && policy.Matches(d.Dest, queue)
	})
}

// ask queries the peer about the unconfirmed messages with some command ids, if there are any. The
// newest come first, so that those which do not fit in the query are not overtaken.
func (r *reclaim) ask(ids []int32) {
	if len(ids) == 0 {
		return
	}
	s := r.session
	slices.Sort(ids)
	slices.Reverse(ids)
	q := reclaimQuery{id: s.resolution.nextID()}
	var keys []network.InDoubtKey
	for _, id := range ids[:min(len(ids), network.MaxControlKeys)] {
		p := s.pending[id]
		queue := p.destination()
		keys = append(keys, network.KeyAt(s.table.Peer, queue, p.msg, s.self.ID))
		if !slices.Contains(q.queues, queue) {
			q.queues = append(q.queues, queue)
		}
	}
	n := network.KeysThatFit(nil, keys)
	q.asked = ids[:n]
	r.queries = append(r.queries, q)
	// If the query passed a message, the peer would deny having it, and would then store it.
	s.sendInOrder(network.Control{Kind: network.Ask, ID: q.id, Keys: keys[:n]}.Encode(),
		message.Order{FollowsAll: true})
}

// onReturned handles a message that the peer has discarded for a query.
func (r *reclaim) onReturned(p pending) {
	s := r.session
	s.suspended.cancelProbe(p.destination())
	s.counters.Add(message.RemoteWindowFull)
	s.settle(p.sub, p.ref, network.Returned)
	s.congestion.onReclaimed(p)
}

// finish handles the peer's answer, which settles the messages that still have no response.
func (r *reclaim) finish(t network.Control) {
	s := r.session
	asked := r.queries[r.indexOf(t)].asked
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
		if t.Known[i] {
			s.suspended.cancelProbe(p.destination())
			s.counters.forwarded++
			s.settle(p.sub, p.ref, network.Acked)
			s.congestion.onConfirmed(p)
		} else {
			r.onReturned(p)
		}
		p.sub.inFlight--
		if p.sub.inFlight == 0 {
			ended = append(ended, p.sub)
		}
	}
	s.flush()
	r.queries = slices.DeleteFunc(r.queries, func(q reclaimQuery) bool { return q.id == t.ID })
	for _, d := range ended {
		s.closeIfDrained(d)
	}
	s.resumeAll()
	if s.stopping && len(s.pending) == 0 {
		s.shutDown()
	}
}
