package channels

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// This file keeps the queries of reach.go for as long as they are needed.
//
// A query for this broker's own messages ends when their queue has stayed empty. A relayed query,
// which this broker asks in order to answer a peer, ends as soon as any peer ends a query about the
// same queue. If another peer still needs the relayed query, the next sweep asks it again. Without
// that pause, the queries in a loop of links would keep each other alive.

const (
	// sweepPeriod is how often a broker with standing queries checks which of them it still needs.
	sweepPeriod = 10 * time.Second
	// maxStandingBytes limits the standing queries in each direction of a link, to some 500,000. A
	// further query is asked when others have ended.
	maxStandingBytes = 64 << 20
)

// standingQueries is the part of a Link that belongs to this file.
type standingQueries struct {
	asked map[reachQuery]*ownQuery
	// askedBytes and answeredBytes are the sizes of the standing queries of this broker and the peer.
	askedBytes, answeredBytes int
}

// ownQuery is a query that this broker has sent.
type ownQuery struct {
	reachQuery
	link      *Link
	bytes     int
	isReached bool
	isUsed    bool // its answer has been read since the last sweep
	// wasAwaited and isOverdue are the state of Link.AwaitsReach.
	wasAwaited, isOverdue bool
}

// peerQuery is a peer's query, with this broker's latest answer.
type peerQuery struct {
	reachAnswer
	link  *Link
	bytes int
}

// queueQueries are the standing queries about one queue, on all links.
type queueQueries struct {
	own     []*ownQuery
	ofPeers []*peerQuery
	// mustAskAgain means that a query which may still be needed has ended, or could not be sent.
	mustAskAgain bool
	// isPaused means that relayed queries have ended since the last sweep. None is sent before the
	// next, or queries and their ends would chase each other around loops, and multiply at each fork.
	isPaused bool
}

func (q reachQuery) isRelayed() bool { return q.Distance > 0 }

func (q reachQuery) encode() string {
	body, _ := json.Marshal(q) // It cannot fail for these types.
	return string(body)
}

func (d *Distances) queriesAbout(queue string) *queueQueries {
	all := d.queries[queue]
	if all == nil {
		all = &queueQueries{}
		d.queries[queue] = all
		d.sweepLater()
	}
	return all
}

// askReach returns the peer's answer so far. It sends the query if that is new and the link open.
func (l *Link) askReach(q reachQuery) bool {
	r := &l.reach
	if asked := r.asked[q]; asked != nil {
		asked.isUsed = true
		return asked.isReached
	}
	if l.Closed {
		return false
	}
	body := q.encode()
	if len(body) > maxReachBytes {
		return false
	}
	all := l.table.Distances.queriesAbout(q.Queue)
	if r.askedBytes+len(body) > maxStandingBytes || (all.isPaused && q.isRelayed()) {
		all.mustAskAgain = true
		return false
	}
	if r.asked == nil {
		r.asked = map[reachQuery]*ownQuery{}
	}
	asked := &ownQuery{reachQuery: q, link: l, bytes: len(body), isUsed: true}
	r.asked[q] = asked
	r.askedBytes += len(body)
	all.own = append(all.own, asked)
	l.Send(askReachCommand, body)
	return false
}

func (d *Distances) onReachQuery(l *Link, body string) (valid bool) {
	var q reachQuery
	if len(body) > maxReachBytes || json.Unmarshal([]byte(body), &q) != nil {
		return false
	}
	if q.MaxHops > maxReachHops || q.Distance < 0 || q.Distance > maxReachHops {
		return false
	}
	if l.reach.answeredBytes+len(body) > maxStandingBytes {
		return false
	}
	if q.Origin.Name != "" && l.Trusted && !q.IsUnproven {
		d.t.directory.NoteFormer(q.Origin.ID, q.Origin.Name)
	}
	asked := &peerQuery{Query: q, link: l, bytes: len(body)}
	l.reach.answeredBytes += len(body)
	all := d.queriesAbout(q.Queue)
	all.ofPeers = append(all.ofPeers, asked)
	d.answer(asked)
	return true
}

func (d *Distances) onReachAnswer(l *Link, body string) (valid bool) {
	var a reachAnswer
	if json.Unmarshal([]byte(body), &a) != nil {
		return false
	}
	asked := l.reach.asked[a.Query]
	if asked == nil || asked.isReached == a.IsReached {
		return true
	}
	asked.isReached = a.IsReached
	if asked.isRelayed() {
		d.answerAbout(asked.Queue)
	} else {
		d.Answered.Notify(asked.queue())
	}
	return true
}

func (d *Distances) onReachEnd(l *Link, body string) (valid bool) {
	var q reachQuery
	if json.Unmarshal([]byte(body), &q) != nil {
		return false
	}
	if all := d.queries[q.Queue]; all != nil {
		all.dropOfPeers(func(x *peerQuery) bool { return x.link == l && x.Query == q })
	}
	return true
}

// answerAbout answers the peers' queries about a queue again.
func (d *Distances) answerAbout(queue string) {
	for _, asked := range d.queries[queue].ofPeers {
		d.answer(asked)
	}
}

// dropQueriesOf forgets the queries that a peer has sent over a link that has closed. It also stops
// tracking this broker's queries there, whose answers stay with the link.
func (d *Distances) dropQueriesOf(l *Link) {
	if l.reach.answeredBytes == 0 && len(l.reach.asked) == 0 {
		return
	}
	for _, queue := range slices.Sorted(maps.Keys(d.queries)) {
		all := d.queries[queue]
		all.own = slices.DeleteFunc(all.own, func(x *ownQuery) bool { return x.link == l })
		all.dropOfPeers(func(x *peerQuery) bool { return x.link == l })
	}
}

// dropOfPeers forgets the peers' queries that hasEnded selects, and ends the relayed queries.
func (all *queueQueries) dropOfPeers(hasEnded func(*peerQuery) bool) {
	before := len(all.ofPeers)
	all.ofPeers = slices.DeleteFunc(all.ofPeers, func(x *peerQuery) bool {
		if !hasEnded(x) {
			return false
		}
		x.link.reach.answeredBytes -= x.bytes
		return true
	})
	if len(all.ofPeers) < before {
		all.isPaused = all.isPaused || slices.ContainsFunc(all.own, (*ownQuery).isRelayed)
		all.endOwn((*ownQuery).isRelayed)
		all.mustAskAgain = true
	}
}

// endOwn ends those of this broker's queries that ends selects.
func (all *queueQueries) endOwn(ends func(*ownQuery) bool) {
	all.own = slices.DeleteFunc(all.own, func(x *ownQuery) bool {
		if !ends(x) {
			return false
		}
		r := &x.link.reach
		delete(r.asked, x.reachQuery)
		r.askedBytes -= x.bytes
		if len(r.asked) == 0 {
			r.asked = nil // An empty map keeps its memory.
		}
		x.link.Send(endReachCommand, x.encode())
		return true
	})
}

func (d *Distances) sweepLater() {
	if !d.isSweepDue {
		d.isSweepDue = true
		d.t.rt.After(sweepPeriod, d.sweep)
	}
}

// sweep ends the queries that no message needs, and asks those again that have ended too early.
func (d *Distances) sweep() {
	d.isSweepDue = false
	for _, name := range slices.Sorted(maps.Keys(d.queries)) {
		all, queue := d.queries[name], message.Destination{Kind: message.Queue, Name: name}
		hasMessages := d.HasMessages(queue)
		all.isPaused = false
		all.endOwn(func(x *ownQuery) bool {
			isNeeded := x.isRelayed() || x.isUsed || hasMessages
			x.isUsed = false
			return !isNeeded
		})
		if all.mustAskAgain {
			all.mustAskAgain = false
			d.answerAbout(name)
			d.Answered.Notify(queue)
		}
		if len(all.own)+len(all.ofPeers) == 0 && !all.mustAskAgain {
			delete(d.queries, name)
		}
	}
	if len(d.queries) == 0 {
		d.queries = map[string]*queueQueries{} // An empty map keeps its memory.
		return
	}
	d.sweepLater()
}
