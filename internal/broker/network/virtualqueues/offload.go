package virtualqueues

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// A copy collects the messages of a stopped service on the publisher's broker, from where they can
// reach the service on any broker. But a queue that everybody has forgotten must not stop a broker
// that never had it. So when a send finds no space, each copy without a consumer that takes up this
// space is offloaded: a bridge forwards its backlog toward a home, like any other queue message.
//
// A copy between the two brokers keeps the messages until it is offloaded in turn. A home keeps
// them for good.

// offloadPeriod is the least time between two reviews of the copies.
const offloadPeriod = time.Second

// offload is a copy that is being forwarded to a home.
type offload struct {
	queue *dest.Destination
	link  *channels.Link
	// goal is the queue's Counts.Forwarded at which the backlog from the beginning has left. forwarded
	// is that count at the last review.
	goal, forwarded int64
}

// onNoSpace is called for each send that flow control blocks or refuses.
func (t *homes) onNoSpace(message.Reason) {
	if len(t.queues) == 0 {
		return
	}
	t.hasLackedSpace = true
	if !t.isReviewing {
		t.isReviewing = true
		t.rt.Soon(t.reviewOffloads)
	}
}

// reviewOffloads repeats itself for as long as sends lack space or a copy is being offloaded.
func (t *homes) reviewOffloads() {
	if t.rt.Stopping() {
		return
	}
	t.offloads = slices.DeleteFunc(t.offloads, t.endIfDone)
	lacksSpace := t.hasLackedSpace || t.ingress.AnyBlocked()
	t.hasLackedSpace = false
	if lacksSpace {
		t.beginOffloads()
	}
	t.isReviewing = lacksSpace || len(t.offloads) > 0
	if t.isReviewing {
		t.rt.After(offloadPeriod, t.reviewOffloads)
	}
}

func (t *homes) beginOffloads() {
	for _, name := range slices.Sorted(maps.Keys(t.queues)) {
		d := t.dests.Find(queueNamed(name))
		if d == nil || !d.IsSharedCopy || d.HasConsumersAnywhere() || !t.ingress.IsInTheWay(d) {
			continue
		}
		if slices.ContainsFunc(t.offloads, func(o *offload) bool { return o.queue == d }) {
			continue
		}
		if l := t.linkToHome(d.Name); l != nil {
			t.offloads = append(t.offloads, &offload{queue: d, link: l,
				goal: d.Counts.Forwarded + d.Queue.Len(), forwarded: d.Counts.Forwarded})
			l.Offload(d.Name, true)
		}
	}
}

// endIfDone ends an offload that is no longer needed or possible, and reports whether it did.
func (t *homes) endIfDone(o *offload) bool {
	d := o.queue
	// The bridge may refuse some of the backlog for good, for example because of a TTL.
	isFinished := d.Counts.Forwarded >= o.goal || d.Counts.Forwarded == o.forwarded
	o.forwarded = d.Counts.Forwarded
	switch {
	case o.link.Closed:
		return true
	case d.Gone, !d.IsSharedCopy, d.HasConsumersAnywhere(), isFinished && !t.ingress.IsInTheWay(d):
		o.link.Offload(d.Name, false)
		return true
	}
	return false
}

// linkToHome returns a link to a home of a queue, or else one that leads toward a home, or nil.
func (t *homes) linkToHome(queue message.Destination) *channels.Link {
	var direct, indirect []*channels.Link
	for _, h := range t.queues[queue.Name].Homes {
		if !h.Deleted && !t.channels.Directory().IsRetired(h.Broker) {
			direct = append(direct, t.channels.To(h.Broker)...)
			indirect = append(indirect, t.channels.To(h.Via)...)
		}
	}
	for _, l := range slices.Concat(direct, indirect) {
		if l.Forwards && carriesWhole(l, queue) && l.Permissions.Has(access.Read, queue) {
			return l
		}
	}
	return nil
}
