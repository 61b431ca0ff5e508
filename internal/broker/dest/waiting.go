package dest

import (
	"time"

	"hopwire/internal/store"
)

// Waiting describes the messages that a destination keeps for its consumers.
type Waiting struct {
	// Messages are those of a queue or a durable subscription, pending or in flight. A topic's message
	// counts once for each subscriber that has it in its backlog.
	Messages int64
	Oldest   time.Duration // the age of the oldest; 0 if there is none
	// OldestAtLeast says that the store may have an older message; see ReadOldest.
	OldestAtLeast bool
}

// Waiting reads nothing from the store. For a topic it takes a step for each subscriber.
func (d *Destination) Waiting() (w Waiting) {
	if d.Queue != nil {
		w.add(d, d.Queue.Len())
		return w
	}
	for _, h := range d.Bindings {
		w.add(h.Sub.Dest, h.messages())
	}
	for _, c := range d.Consumers {
		w.addBacklog(d, c.Backlog())
	}
	for _, b := range d.Bridges {
		w.addBacklog(d, b.Backlog())
	}
	return w
}

// add counts n of the messages of a queue or a durable subscription.
func (w *Waiting) add(d *Destination, n int64) {
	if n == 0 {
		return
	}
	rt := d.r.rt
	arrived, exact := d.Queue.OldestArrival()
	if !exact && d.Admitted() < d.Queue.Len() { // some are from before the start
		arrived = min(arrived, rt.Started)
	}
	w.Messages += n
	w.Oldest = max(w.Oldest, rt.Mono()-arrived)
	w.OldestAtLeast = w.OldestAtLeast || !exact
}

// addBacklog counts the backlog of a non-durable subscriber. That of a wildcard has no count for
// each topic, so all of it goes to the topic of its first message.
func (w *Waiting) addBacklog(topic *Destination, b *Backlog) {
	if first, ok := b.First(); ok && first.Dest == topic {
		w.Messages += int64(b.Len())
		w.Oldest = max(w.Oldest, topic.r.rt.Mono()-topic.r.ArrivalTime(first.Message))
	} else {
		w.Messages += b.SpilledOf(topic.Name)
	}
}

// messages returns how many of the subscription's messages are from the topic. That is an estimate
// for a subscription of several topics.
func (h *Binding) messages() int64 {
	d := h.Sub.Dest
	n := d.Queue.Len()
	switch {
	case n == 0 || len(h.Sub.bindings) == 1:
		return n
	case d.StoredCount() > 0:
		return h.log.Part(n)
	}
	// Non-persistent messages have no log, and count like the backlog of a non-durable subscriber.
	if e := d.Queue.OldestInMemory(); e != nil && e.Message.Destination == h.Topic.Name {
		return n
	}
	return 0
}

// ReadOldest makes a later Waiting exact, by reading the first stored message of each queue that
// has it only in the store. The broker reads one such message at a time.
func (d *Destination) ReadOldest() {
	for _, h := range d.Bindings {
		h.Sub.Dest.ReadOldest()
	}
	if d.Queue == nil || d.Queue.PagedOut() == 0 || d.awaitsDate {
		return
	}
	if _, exact := d.Queue.OldestArrival(); exact {
		return
	}
	d.awaitsDate = true
	d.r.undated.Push(d)
	if d.r.undated.Len() == 1 {
		d.r.dateNext()
	}
}

// dateNext reads the oldest message of the first destination in Registry.undated, which stays there
// during the read.
func (r *Registry) dateNext() {
	for r.undated.Len() > 0 {
		d := *r.undated.At(0)
		first, found := d.Queue.DateFirstPagedOut()
		if found == nil || d.Gone {
			r.undated.Pop().awaitsDate = false
			continue
		}
		request := store.PageRequest{Dest: d.ID, From: store.Seq(first.From), To: store.Seq(first.To),
			Count: 1}
		r.journal.ReadPage(request, func(page []store.Stored, err error) {
			// Damage is reported when the queue loads the message.
			if err == nil && len(page) > 0 && page[0].Message != nil {
				found(uint64(page[0].Seq), r.ArrivalTime(page[0].Message))
			}
			r.undated.Pop().awaitsDate = false
			r.dateNext()
		})
		return
	}
}
