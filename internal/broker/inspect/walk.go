package inspect

import (
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/peering"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// walkSlice limits the work of Walk.Next. A destination, a topic's durable subscription and a
// message in flight over a bridge count one each.
const walkSlice = 1000

// Reading has the figures of a destination that are sampled for its history.
type Reading struct {
	ID   uint64 // rises in the order of a Walk
	Name message.Destination
	// Messages, InFlight and Oldest are those of a queue, or of a topic's durable subscriptions.
	Messages, InFlight int64
	// TopicBacklog counts the messages of a topic that wait for its subscribers. Unlike Messages, it
	// leaves out those of other topics in a subscription with a wildcard.
	TopicBacklog int64
	Oldest       time.Duration // may be a lower bound; see dest.Waiting
	Consumers    int           // including the subscriptions of bridges

	Enqueued, Dequeued, Forwarded int64 // since the start
}

// Walk reads all destinations in slices, between which the broker goes on working. It is used on
// the loop.
type Walk struct {
	in       *Inspector
	next     store.DestID
	backlogs *peering.BacklogCount
}

// Walk begins a walk that also counts the backlogs of some bridges.
func (in *Inspector) Walk(exits []peering.Exit) *Walk {
	return &Walk{in: in, backlogs: in.Peering.CountBacklogs(exits)}
}

// Next appends the readings of the next slice, and reports whether there is another. It leaves out
// the destinations that nobody has used since the start. One whose only consumer has come and gone
// has a reading of zeros.
func (w *Walk) Next(out []Reading) (_ []Reading, more bool) {
	work := 0
	for _, d := range w.in.Dests.From(w.next) {
		if work >= walkSlice {
			return out, true
		}
		w.next, work = d.ID+1, work+1+len(d.Bindings)
		r := Reading{Consumers: len(d.Consumers) + len(d.Bridges), Enqueued: d.Counts.Enqueued,
			Dequeued: d.Counts.Dequeued, Forwarded: d.Counts.Forwarded}
		if d.Queue != nil && d.Queue.Len() > 0 {
			r.addQueue(d)
			work += w.backlogs.Add(d)
		}
		for _, h := range d.Bindings {
			r.addQueue(h.Sub.Dest)
		}
		if r.Messages > 0 && d.Queue == nil {
			r.TopicBacklog = d.Waiting().Messages
		}
		if d.Durable == nil && (r != (Reading{}) || d.Uses() > 0) {
			r.ID, r.Name = uint64(d.ID), d.Name
			out = append(out, r)
		}
	}
	return out, false
}

func (r *Reading) addQueue(d *dest.Destination) {
	waiting := d.Waiting()
	r.Messages += waiting.Messages
	r.InFlight += int64(d.Queue.HeldCount())
	r.Oldest = max(r.Oldest, waiting.Oldest)
}

// End returns the broker's status without destinations and durable subscriptions, and the backlog
// of each bridge.
func (w *Walk) End() (Status, []peering.Backlog) {
	return w.in.brokerStatus(), w.backlogs.Result()
}
