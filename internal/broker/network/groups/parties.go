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
// others that the asker has. Later censuses are narrow: they cross only the links that have led to
// such a broker. If one of these brokers does not answer, or a link has changed anywhere, the next
// census goes to all brokers again.
//
// A census to all brokers waits for each link until package channels gives up. A broker behind a
// stalled link may be taking its first part too, and both brokers would take the same send grant.

// partTime is how long a broker still has a part in a queue after its last message.
const partTime = 30 * time.Second

// parties is the part of an order that knows which other brokers have a part in the queue.
type parties struct {
	// others has the brokers that have answered or asked since the last census of all brokers.
	others map[message.BrokerID]party
	// metAllAt is the start of the last census of all brokers. It counts if it is after meetAllFrom.
	metAllAt, meetAllFrom orderTime
	partEndsAt            time.Duration // monotonic; see partTime
	hasMissedParty        bool          // in the last narrow census
}

type party struct {
	hasPart bool
	since   orderTime
}

func (o *order) hasMetAll() bool { return o.metAllAt > max(o.meetAllFrom, o.t.relinkedAt) }

func (o *order) keepPart() { o.partEndsAt = o.t.Runtime.Mono() + partTime }

// introduce starts a census that tells the other brokers of this broker's part, if none has yet. It
// is called for a message that no sender waits for.
func (o *order) introduce(k key) {
	o.keepPart()
	if o.hasOwners && !o.hasMetAll() && len(o.running) == 0 && !o.isScheduled {
		o.want(k)
		o.schedule()
	}
}

// hearOfParty records that the asker of a question has a part in the queue.
func (o *order) hearOfParty(asker message.BrokerID) {
	now := o.t.clock.next()
	if len(o.others) >= maxVisits {
		clear(o.others)
		o.meetAllFrom = now
	}
	if !o.others[asker].hasPart && o.metAllAt != 0 { // narrow censuses have left it out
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
			// A broker that first asked during this census will be reached by the next narrow one.
			if p.since < c.askedAt || o.hasMissedParty {
				o.meetAllFrom = max(o.meetAllFrom, c.askedAt)
			}
		} else {
			c.hasAnswered[id] = true // its last answer still holds
		}
	}
	o.hasMissedParty = hasMissed
	return hasMissed
}

// givesUpPart reports whether censuses may leave this broker out from now on. If so, the broker
// forgets the state that only their questions would keep up to date. d may be nil.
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
	if len(t.paths) >= maxVisits { // the askers notice which brokers they miss
		clear(t.paths)
	}
	t.paths[pathKey(queue, peer)] = t.Runtime.Mono()
}

// isOptional reports whether a narrow census may leave a neighbour out.
func (t *Table) isOptional(n *neighbour, v *visit) bool {
	_, isPath := t.paths[pathKey(v.queue, n.Peer)]
	// A neighbour of an older release may have a part without saying so.
	if isPath || !n.knowsParts {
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
		// A newer path stays, because a message may have arrived there after the answer had left.
		delete(t.paths, k)
	}
}

// noteRelink is called when a link has opened or closed anywhere, so that further brokers may be
// reachable. from is the neighbour that has said so, or nil. The news goes to the neighbours that
// have asked this broker.
func (t *Table) noteRelink(from *neighbour) {
	t.relinkedAt = t.clock.next()
	for _, n := range t.neighbours {
		if n.hasAsked && n != from {
			n.hasAsked = false
			t.send(n, command{IsRelinked: true})
		}
	}
}
