package groups

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A queue may be full of messages that wait for an earlier one on another broker. Only that message
// lets the consumer make room, so it must enter in spite of the limit.

// excess is the part of an order that counts the forwards which have entered a full queue.
type excess struct {
	admitted map[orderTime]admission // forwards let into the full queue, until they leave it
	bytesOf  map[message.BrokerID]int64
	// entering is the last forward that Admits has let in. It may still be dropped as a duplicate.
	entering admission
	// fullUntil says until when this broker reports that forwards wait for space; monotonic.
	fullUntil time.Duration
	// isSpaceShort means that the last census has found the queue full on some broker.
	isSpaceShort bool
}

// admission is a forward that was let into a full queue.
type admission struct {
	time  orderTime
	peer  message.BrokerID
	bytes int64
}

// Admits implements dest.MessageGroups.
func (t *Table) Admits(d *dest.Destination, f dest.BlockedForward) bool {
	o := t.orderFor(d, f.Message)
	if o == nil {
		return false
	}
	if f.MaxExcess > 0 && o.awaitsForward(f) {
		o.entering = admission{time: f.Message.Arrival, peer: f.Peer, bytes: f.Message.Size()}
		return true
	}
	o.fullUntil = t.Runtime.Mono() + relinkTime
	return false
}

// awaitsForward reports whether a forward may end the wait of a subscriber.
func (o *order) awaitsForward(f dest.BlockedForward) bool {
	m := f.Message
	if m.Arrival < network.MinOrderTime { // it has no order time, so no census has reported it
		return false
	}
	hasAllowance := f.IsFirst && o.bytesOf[f.Peer] < f.MaxExcess
	if hasAllowance && o.hasForwardedLater(m) { // a consumer on another broker waits for m
		return true
	}
	for _, c := range o.dest.Queue.Cursors() {
		p, isWaiting := c.AwaitsEarlier()
		if !isWaiting {
			continue
		}
		// The awaited message may be any of the peer's next forwards. Each peer may exceed the limit,
		// because the subscriber may need their messages in turn.
		if hasAllowance {
			return true
		}
		// Once the peer has used up MaxExcess, a message enters only if a census has reported it as a
		// broker's oldest, and if it is earlier than the message at which the subscriber waits.
		if m.Arrival < p.OrderTime && o.keyOf(m) == p.Group && o.isSighted(p.Group, m.Arrival) {
			return true
		}
	}
	return false
}

// hasForwardedLater reports whether a bridge has taken a later message of the same group.
func (o *order) hasForwardedLater(m *message.Message) bool {
	for band := range o.dest.Queue.Bands() {
		p := queue.Place{Group: o.keyOf(m), OrderTime: m.Arrival, Seq: message.BandStart(band)}
		for range after(o.forwards, p) {
			return true
		}
	}
	return false
}

// relaysEarlierFrom returns a broker whose earlier message must pass through this broker while
// space is short, or "". Otherwise later messages could fill the bridge's window, and leave no room
// for the earlier message.
func (o *order) relaysEarlierFrom(g *group, p queue.Place) message.BrokerID {
	if !o.isSpaceShort {
		return ""
	}
	for i := range g.sightings {
		if s := &g.sightings[i]; s.Via == o.self() && !s.IsPaused && s.oldest(p.Band()) < p.OrderTime {
			return s.Broker
		}
	}
	return ""
}

// isSighted reports whether the last census has named a message as a broker's oldest of a group.
func (o *order) isSighted(k key, oldest orderTime) bool {
	g := o.groups[k]
	return g != nil && slices.ContainsFunc(g.sightings, func(s sighting) bool {
		return slices.Contains(s.Oldest, oldest)
	})
}

// countExcess adds a new entry to the bytes by which its peer exceeds the queue's limit, if Admits
// has let the entry in.
func (o *order) countExcess(p queue.Place) {
	x := o.entering
	if x.time != p.OrderTime {
		return
	}
	if o.admitted == nil {
		o.admitted = map[orderTime]admission{}
		o.bytesOf = map[message.BrokerID]int64{}
	}
	o.uncountExcess(p)
	o.entering = admission{}
	o.admitted[x.time] = x
	o.bytesOf[x.peer] += x.bytes
}

// uncountExcess subtracts an entry that leaves the queue from its peer's bytes above the limit.
func (o *order) uncountExcess(p queue.Place) {
	if x, isAdmitted := o.admitted[p.OrderTime]; isAdmitted {
		delete(o.admitted, p.OrderTime)
		o.bytesOf[x.peer] -= x.bytes
	}
}
