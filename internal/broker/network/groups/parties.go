package groups

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// This file keeps the censuses of a queue with owners among the brokers that have a part in the
// queue: a consumer, a message or a recent sender.
//
// A broker's first census goes to all brokers. It tells the asker who has a part, and tells the
// others that the asker has one. Later censuses are narrow: they cross only the links that have led
// to a broker with a part. If such a broker does not answer, or a link has changed anywhere, the
// next census goes to all brokers again.
//
// A census to all brokers waits for each link until package channels gives up. A broker behind a
// stalled link may be taking its first part too, and both brokers would take the same send grant.

// partTime is how long a broker still has a part in a queue after its last message.
const partTime = 30 * time.Second

// parties is the part of an order that knows which other brokers have a part in the queue.
type parties struct {
	// others has the brokers that have answered or asked since the last census of all brokers.
	others map[message.BrokerID]party
	// metAllAt is the start of the last census of all brokers. Unless it is later than meetAllFrom,
	// the next census must go to all brokers again.
	metAllAt, meetAllFrom orderTime
	partEndsAt            time.Duration // when this broker's own part in the queue may end; monotonic
	hasMissedParty        bool          // a broker with a part missed the last census limited to such
}

type party struct {
	hasPart bool
	since   orderTime
}

func (o *order) hasMetAll() bool { return o.metAllAt > max(o.meetAllFrom, o.t.relinkedAt) }

func (o *order) keepPart() { o.partEndsAt = o.t.Runtime.Mono() + partTime }

// introduce starts a census that tells all other brokers that this broker has a part in the queue,
// unless they know. It is called for a message that no sender waits for.
func (o *order) introduce(k key) {
	o.keepPart()
	if o.hasOwners && !o.hasMetAll() && len(o.running) == 0 && !o.isScheduled {
		o.want(k)
		o.schedule()
	}
}

// hearOfParty records that the asker of a census has a part in the queue.
func (o *order) hearOfParty(asker message.BrokerID) {
	now := o.t.clock.next()
	if len(o.others) >= maxVisits {
		clear(o.others)
		o.meetAllFrom = now
	}
	if !o.others[asker].hasPart && o.metAllAt != 0 { // earlier censuses have left the asker out
		o.voidBefore = now
	}
	o.others[asker] = party{hasPart: true, since: now}
}

// notePartiesOf records from a finished census which brokers have a part. It reports whether the
// census has missed such a broker.
func (o *order) notePartiesOf(c *census, a *answer) (hasMissed bool) {
	for _, r := range a.Reports {
		if o.others[r.Broker].since < c.askedAt {
			o.others[r.Broker] = party{hasPart: !r.HasNoPart, since: c.askedAt}
		}
	}
	if !c.question.IsNarrow {
		maps.DeleteFunc(o.others, func(_ message.BrokerID, p party) bool { return p.since < c.askedAt })
		o.metAllAt = max(o.metAllAt, c.askedAt)
		return false
	}
	for id, p := range o.others {
		if p.hasPart && !c.hasAnswered[id] {
			hasMissed = true
			// Ask all brokers next time, unless this is the first miss and the broker's first query arrived
			// during this census. The path to that broker is known now, so the next census will reach it.
			if p.since < c.askedAt || o.hasMissedParty {
				o.meetAllFrom = max(o.meetAllFrom, c.askedAt)
			}
		} else {
			c.hasAnswered[id] = true // it has answered, or had no part when it last did
		}
	}
	o.hasMissedParty = hasMissed
	return hasMissed
}

// givesUpPart reports whether censuses may leave this broker out from now on. If so, the broker
// forgets the state that only their queries would keep up to date. d may be nil.
func (t *Table) givesUpPart(d *dest.Destination) bool {
	if d == nil {
		return true
	}
	if len(d.Consumers) > 0 || d.Queue.Len() > 0 || d.Queue.Withheld() > 0 {
		return false
	}
	o := orderOf(d)
	if o == nil {
		return true
	}
	if t.Runtime.Mono() < o.partEndsAt || len(o.running) > 0 || o.isScheduled || o.holds(&o.whole) {
		return false
	}
	o.meetAllFrom = t.clock.next()
	o.voidBefore = o.meetAllFrom
	o.forgetGrants()
	return true
}

func pathKey(queue string, peer message.BrokerID) uint64 {
	return addToHash(addToHash(uint64(len(queue)), queue), string(peer))
}

// addPath records that a peer has a part in a queue, or leads to a broker that has.
func (t *Table) addPath(queue string, peer message.BrokerID) {
	if !t.Channels.Has(peer) {
		return
	}
	if len(t.paths) >= maxVisits { // an asker that then misses a broker asks all brokers again
		clear(t.paths)
	}
	t.paths[pathKey(queue, peer)] = t.Runtime.Mono()
}

// isOptional reports whether a census that is limited to the brokers with a part may skip n.
func (t *Table) isOptional(n *neighbour, v *visit) bool {
	_, isPath := t.paths[pathKey(v.queue, n.Peer)]
	if isPath {
		return false
	}
	d := t.Dests.Find(queueNamed(v.queue))
	return d == nil || !slices.ContainsFunc(d.Bridges, func(b dest.Bridge) bool {
		return b.Subscription().Peer == n.Peer
	})
}

// notePaths learns from a neighbour's answer whether the next census must go there.
func (t *Table) notePaths(queue string, from *neighbour, a *answer) {
	hasPart := false
	for _, r := range a.Reports {
		if !r.HasNoPart {
			hasPart = true
			t.addPath(queue, r.Broker)
		}
	}
	k := pathKey(queue, from.Peer)
	isComplete := len(a.Reports) > 0 && !a.IsIncomplete
	if hasPart {
		t.addPath(queue, from.Peer)
	} else if isComplete && t.Runtime.Mono()-t.paths[k] > relinkTime {
		// A recently confirmed path stays, because a message may have reached the peer after it answered.
		delete(t.paths, k)
	}
}

// noteRelink is called when a link has opened or closed anywhere, so that further brokers may be
// reachable. from is the neighbour that has said so, or nil. noteRelink passes the news on to the
// neighbours that have queried this broker.
func (t *Table) noteRelink(from *neighbour) {
	t.relinkedAt = t.clock.next()
	for _, n := range t.neighbours {
		if n.hasAsked && n != from {
			n.hasAsked = false
			t.send(n, command{IsRelinked: true})
		}
	}
}
