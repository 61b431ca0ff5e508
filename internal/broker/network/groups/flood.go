package groups

import (
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// This file carries a census to all brokers that share its queue, and their reports back.
//
// A broker passes a query on to the neighbours that nobody has asked yet, and answers when they
// have answered. A full mesh thus needs one round trip. Its other neighbours get a marker, as in
// the snapshots of Chandy and Lamport: from its first query or marker on, a broker also reports the
// messages that it has forwarded. So a message that moves during a census is in the sender's report
// or the receiver's. markers.go decides when a marker is sent.

const (
	// signPeriod is how often a broker sends an asker a keep-alive while it works on the census.
	signPeriod = 500 * time.Millisecond
	// maxVisits limits the censuses that are open for one queue, and the queues that have any.
	maxVisits = 100_000
)

// flood is the part of a Table that relays censuses, whichever broker has begun them.
type flood struct {
	neighbours []*neighbour
	byLink     map[*channels.Link]*neighbour
	visits     map[string][]*visit // by queue
	// ended and endedBefore have the IDs of recently answered censuses. At each rotation, ended
	// replaces endedBefore.
	ended, endedBefore map[uint64]bool
	rotatedAt          time.Duration
	// paths says, by pathKey, when a peer was last known to have a part in a queue, or to lead to a
	// broker that has.
	paths      map[uint64]time.Duration
	relinkedAt orderTime // when a link last opened or closed anywhere in the network

	begun     uint64                  // the number of censuses that this broker has begun
	owed      map[string][]owedMarker // the markers that have not been sent yet, by queue
	owedTimer loop.Timer
}

// visit is one broker's state for a census, from the first query or marker until it answers.
type visit struct {
	id    uint64
	queue string
	timer loop.Timer

	question *question // nil until the query arrives; a marker may come first
	awaited  map[*neighbour]*channels.Wait
	answer   answer
	done     func(*answer)

	departed     map[key]sighting
	hadLeftovers bool
	refused      []key // the send grants that this broker has refused the asker
}

func newFlood() flood {
	return flood{byLink: map[*channels.Link]*neighbour{}, visits: map[string][]*visit{},
		ended: map[uint64]bool{}, paths: map[uint64]time.Duration{},
		owed: map[string][]owedMarker{}}
}

func (t *Table) giveUp(n *neighbour) {
	n.isOverdue = true
	for len(n.awaitedBy) > 0 {
		t.collect(n.awaitedBy[0], n, &answer{IsIncomplete: true})
	}
}

// visit returns the state of a census, or nil if this broker has answered it.
func (t *Table) visit(id uint64, name string) *visit {
	open := t.visits[name]
	if i := slices.IndexFunc(open, func(v *visit) bool { return v.id == id }); i >= 0 {
		return open[i]
	}
	if t.ended[id] || t.endedBefore[id] || max(len(open), len(t.visits)) >= maxVisits {
		return nil
	}
	return t.newVisit(id, name)
}

func (t *Table) newVisit(id uint64, name string) *visit {
	v := &visit{id: id, queue: name}
	v.timer = t.Runtime.After(channels.MaxWait, func() { t.forget(v) })
	t.visits[name] = append(t.visits[name], v)
	return v
}

func (t *Table) forget(v *visit) {
	open := t.visits[v.queue]
	lists.Remove(&open, v)
	t.visits[v.queue] = open
	if len(open) == 0 {
		delete(t.visits, v.queue)
	}
}

// beginFlood asks the other brokers. The answer includes this broker's own report.
func (t *Table) beginFlood(name string, q *question, done func(*answer)) {
	q.Asker = t.Runtime.ID
	q.Asked = []message.BrokerID{t.Runtime.ID}
	t.begun++
	q.Number = t.begun
	q.Oldest = t.begun
	for _, v := range t.visits[name] {
		if v.question != nil && v.question.Asker == q.Asker {
			q.Oldest = min(q.Oldest, v.question.Number)
		}
	}
	v := t.newVisit(max(1, t.Runtime.Rand()), name)
	v.begin(q, done)
	t.passOn(v, nil)
}

func (v *visit) begin(q *question, done func(*answer)) {
	loop.Stop(&v.timer)
	v.question = q
	v.done = done
	v.awaited = map[*neighbour]*channels.Wait{}
}

func (t *Table) onQuestion(from *neighbour, x *command) (valid bool) {
	q := x.Question
	if max(len(q.Groups), len(q.Held), len(q.Opens), len(q.Sends), len(q.Claims)-1) > maxAsked {
		return false
	}
	if x.HasSameAsked {
		q.Asked = from.askedIn
	}
	from.askedIn = q.Asked
	reply := func(a *answer) { t.send(from, command{ID: x.ID, Answer: a, answeredQueue: x.Queue}) }
	var v *visit
	if from.shares(x.Queue) && q.Asker != t.Runtime.ID {
		v = t.visit(x.ID, x.Queue)
	}
	if v == nil || v.question != nil { // no report is due, or it goes to another neighbour
		reply(&answer{})
		return true
	}
	v.begin(q, reply)
	// Only a trusted peer may announce a stop, which holds groups up even after it has left.
	if !from.Trusted {
		q.Kept = nil
	}
	if q.Kept != nil {
		t.hearOfStop(x.Queue, q)
	}
	if !q.IsSparing || !from.isOneHop() { // else this broker's other links do not concern the asker
		from.hasAsked = true
	}
	t.addPath(x.Queue, from.Peer)
	t.addPath(x.Queue, q.Asker)
	if d := t.Dests.Find(queueNamed(x.Queue)); d != nil {
		// Without owners, a queue that has forwarded no message of a group has nothing to report.
		if orderOf(d) != nil || (d.LeasesGroups() && (d.Queue.Len() > 0 || q.IsOneGroup || q.IsSparing)) {
			o := t.open(d)
			if q.IsSparing && q.Asker == from.Peer && len(q.Selectors) > 0 {
				o.exits[from.Peer] = true // it has consumers, even if no route leads to them
			}
			o.hear(q)
			v.refused = o.hearSends(q)
		}
	}
	if from.AfterDemand == nil {
		t.passOn(v, from)
	} else { // the query must not overtake the advisories of the asker's consumers
		from.AfterDemand(q.Asker, func() { t.passOn(v, from) })
	}
	return true
}

func (t *Table) passOn(v *visit, from *neighbour) {
	next := *v.question
	next.Asked = slices.Clone(next.Asked)
	d := t.Dests.Find(queueNamed(v.queue))
	o := t.find(v.queue)
	next.AsksAll = next.AsksAll || o == nil || !o.knowsItsPeers()
	isHub := len(t.neighbours) > t.Channels.HubLinks()
	var marked []*neighbour
	for _, n := range t.neighbours {
		isAsked := slices.Contains(v.question.Asked, n.Peer)
		switch {
		case n == from, n.Peer == next.Asker, n.isOverdue, !n.shares(v.queue):
		case next.IsSparing && !isAsked && t.spares(n, from, v):
		case !next.AsksAll && !o.exits[n.Peer] && !o.entrances[n.Peer]:
		case isHub && next.Kept == nil && t.isSpared(n, d, v.queue):
			// The announcement of a stop goes to every spoke, because each may get a consumer during the
			// wait.
		case next.IsNarrow && !isAsked && t.isOptional(n, v):
		case isAsked, t.hasBetterLink(n, v.queue):
			marked = append(marked, n)
		default:
			t.await(n, v)
			if !t.Advisories.IsSpoke(n.Peer) { // no other broker could ask a spoke anyway
				next.Asked = append(next.Asked, n.Peer)
			}
			t.Advisories.WhenAdvertised(n.Peer, func() { t.sendQuestion(n, v, next) })
		}
	}
	t.oweMarkers(v, marked)
	if len(v.awaited) == 0 {
		t.finish(v)
		return
	}
	if from != nil {
		t.sendSigns(v, from)
	}
}

// sendQuestion sends a query to a neighbour. It omits the list of asked brokers if that list is the
// same as last time, because in a large mesh the list would be most of each query.
func (t *Table) sendQuestion(n *neighbour, v *visit, q question) {
	x := command{ID: v.id, Queue: v.queue, Question: &q}
	x.HasSameAsked = slices.Equal(q.Asked, n.askedOut)
	n.askedOut = q.Asked
	if x.HasSameAsked {
		q.Asked = nil
	}
	t.send(n, x)
}

func (t *Table) await(n *neighbour, v *visit) {
	n.wasAsked = true
	n.awaitedBy = append(n.awaitedBy, v)
	v.awaited[n] = n.Await("the order of message groups", func() { t.giveUp(n) }).WithDetour()
}

// sendSigns sends the asker an empty command every signPeriod, until the visit ends.
func (t *Table) sendSigns(v *visit, asker *neighbour) {
	v.timer = t.Runtime.After(signPeriod, func() {
		t.send(asker, command{})
		t.sendSigns(v, asker)
	})
}

// hasBetterLink reports whether n's peer gets this broker's advisories only over another link. The
// query must then take that link, so that it arrives after the advisories.
func (t *Table) hasBetterLink(n *neighbour, name string) bool {
	return !n.Receives && slices.ContainsFunc(t.neighbours, func(x *neighbour) bool {
		return x.Peer == n.Peer && x.Receives && !x.isOverdue && x.shares(name)
	})
}

// isSpared reports whether a hub may leave the spoke n out of a census. d is the queue, or nil.
func (t *Table) isSpared(n *neighbour, d *dest.Destination, name string) bool {
	if d == nil || d.LeasesGroups() || !t.Advisories.IsSpoke(n.Peer) {
		return t.Advisories.SpokeLacks(n.Peer, name)
	}
	o := orderOf(d) // without owners, a spoke matters only if the queue has had a route to it
	return o == nil || !o.exits[n.Peer]
}

func (t *Table) collect(v *visit, from *neighbour, a *answer) {
	v.awaited[from].Stop()
	delete(v.awaited, from)
	lists.Remove(&from.awaitedBy, v)
	v.answer.Reports = append(v.answer.Reports, a.Reports...)
	v.answer.IsIncomplete = v.answer.IsIncomplete || a.IsIncomplete
	t.notePaths(v.queue, from, a)
	if len(v.awaited) == 0 {
		t.finish(v)
	}
}

func (t *Table) finish(v *visit) {
	loop.Stop(&v.timer)
	t.forget(v)
	if now := t.Runtime.Mono(); now-t.rotatedAt > channels.MaxSilence {
		t.endedBefore = t.ended
		t.ended = map[uint64]bool{}
		t.rotatedAt = now
	}
	t.ended[v.id] = true
	own := report{Broker: t.Runtime.ID}
	d := t.Dests.Find(queueNamed(v.queue))
	if d != nil {
		if o := orderOf(d); o != nil {
			own = o.report(v)
		}
		own.HasConsumers = len(d.Consumers) > 0
		own.HasOwners = v.question.IsSparing && d.LeasesGroups()
	}
	own.HasNoPart = len(own.Sightings) == 0 && t.givesUpPart(d)
	own.Refused = v.refused
	v.answer.Reports = append(v.answer.Reports, own)
	v.done(&v.answer)
}

// recordDeparture adds a forward that the peer has confirmed to the reports of the open censuses.
func (t *Table) recordDeparture(o *order, e *queue.Entry, p queue.Place) {
	carrier := carrierOf(e)
	for _, v := range t.visits[o.dest.Name.Name] {
		if v.question != nil && carrier != nil && carrier.Peer == v.question.Asker {
			continue // the asker has the message now, and makes its own report last
		}
		v.hadLeftovers = v.hadLeftovers || p.OrderTime < o.changedAt
		if v.question != nil {
			if _, isAsked := slices.BinarySearch(v.question.Groups, p.Group); !isAsked {
				continue
			}
		}
		if v.departed == nil {
			v.departed = map[key]sighting{}
		}
		s := v.departed[p.Group]
		s.add(p)
		s.Next = o.nextOf(p.Group, e)
		v.departed[p.Group] = s
	}
}
