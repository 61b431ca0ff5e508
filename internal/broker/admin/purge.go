package admin

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

// Purged is the result of a purge.
type Purged struct {
	Dropped int64
	Held
	Scheduled int64 // they are not in the queue yet, and stay
	// BlockedSends is the number of sends that flow control had blocked. They may proceed now.
	BlockedSends int
}

// Purge deletes the messages that are pending in a queue when it starts. For a topic it deletes
// only the damaged messages of durable subscriptions. An error of kind Unavailable means that the
// broker is stopping; the result then has what was deleted so far.
func (a *Admin) Purge(name message.Destination, by string, done func(Purged, error)) {
	a.PurgeUpTo(name, dest.Cutoff{}, nil, by, done)
}

// PurgeUpTo is Purge for the messages that have arrived before a cutoff. permit may be nil.
func (a *Admin) PurgeUpTo(name message.Destination, cutoff dest.Cutoff, permit Permit, by string,
	done func(Purged, error)) {
	d, blocked := a.dests.Find(name), 0
	if name.IsTopic() && !a.rt.Stopping() {
		a.purgeTopic(name, d, by, done)
		return
	}
	if d != nil {
		blocked = a.ingress.BlockedCount(d)
	}
	request := Request{Action: Delete, Queue: name, Cutoff: cutoff, Permit: permit, By: by}
	a.Apply(request, func(r Result, err error) {
		done(Purged{Dropped: r.Done, Held: r.Held, BlockedSends: blocked,
			Scheduled: a.journal.JobCount(name)}, err)
	})
}

// purgeTopic accepts a nil topic.
func (a *Admin) purgeTopic(name message.Destination, topic *dest.Destination, by string,
	done func(Purged, error)) {
	var out Purged
	damaged := false
	if topic != nil {
		for _, h := range topic.Bindings {
			if d := h.Sub.Dest; d.Queue.Damage().Ranges > 0 {
				n := d.DeleteDamaged()
				d.CountReason(message.Purged, n)
				out.Dropped, damaged = out.Dropped+n, true
			}
		}
	}
	if !damaged {
		done(Purged{}, message.Errorf(message.IllegalState, "%s is a topic, which stores messages"+
			" only for its durable subscriptions; purge deletes only those that hopwire explain has"+
			" found damaged, and hopwire remove-durable deletes a subscription with its messages", name))
		return
	}
	a.logWhenDurable(event.Event{Reason: message.Purged, Dest: name, By: by, Count: out.Dropped,
		Text: Delete.summary(Result{Done: out.Dropped}, "")}, func() { done(out, nil) })
}
