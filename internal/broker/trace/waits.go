package trace

import (
	"cmp"
	"maps"
	"slices"

	"hopwire/internal/domain/message"
)

// Wait is a time in which the oldest message of a queue was seen to wait for one reason.
type Wait struct {
	Reason       message.Reason
	FromMs, ToMs int64 // since 1970
}

// Queue identifies a queue, or the queue of a durable subscription. One of its fields is set.
type Queue struct {
	Name         message.Destination
	Subscription Subscription
}

// Subscription identifies a durable subscription.
type Subscription struct{ ClientID, Name string }

// queueWaits has the latest Wait for each reason of a queue. Keeping them for the queue, and not
// for each message, lets a backlog of any size have them.
type queueWaits struct {
	list  []Wait
	round uint64 // in which the queue was last seen with messages
}

// NoteWait records why the oldest pending message of a queue waits now, and when that arrived. The
// reason is "" if it is about to be delivered.
func (r *Recorder) NoteWait(q Queue, reason message.Reason, arrivedMs int64) {
	if r.waits == nil {
		r.waits = map[Queue]*queueWaits{}
	}
	w := r.waits[q]
	if w == nil {
		w = &queueWaits{}
		r.waits[q] = w
	}
	w.round = r.round
	now := r.wall()
	i := slices.IndexFunc(w.list, func(x Wait) bool { return x.Reason == reason })
	switch {
	case reason == "":
	case i < 0:
		w.list = append(w.list, Wait{reason, now, now})
	case w.list[i].ToMs < arrivedMs: // no message from the earlier time is left
		w.list[i] = Wait{reason, now, now}
	default:
		w.list[i].ToMs = now
	}
}

// EndRound forgets the queues for which NoteWait has not been called since the last EndRound.
func (r *Recorder) EndRound() {
	maps.DeleteFunc(r.waits, func(_ Queue, w *queueWaits) bool { return w.round != r.round })
	r.round++
}

// WaitResolutionMs is the time between two looks at a queue. A shorter wait may have no reason.
const WaitResolutionMs = 100

// waitsOf returns the parts of a queue's waits that lie in a span, longest first.
func (r *Recorder) waitsOf(s *Span) (waits []Wait) {
	q := Queue{Subscription: s.Subscription}
	if s.Subscription == (Subscription{}) {
		q.Name = s.Dest
	}
	if q.Name.IsTopic() {
		// A topic has no queue, and a subscriber's backlog waits for nothing else.
		if s.TimeMs-s.StartMs >= WaitResolutionMs {
			waits = []Wait{{message.WindowFull, s.StartMs, s.TimeMs}}
		}
		return waits
	}
	if w := r.waits[q]; w != nil {
		for _, x := range w.list {
			if x.ToMs > s.StartMs {
				x.FromMs = max(x.FromMs, s.StartMs)
				waits = append(waits, x)
			}
		}
	}
	slices.SortStableFunc(waits, func(a, b Wait) int {
		return cmp.Compare(b.ToMs-b.FromMs, a.ToMs-a.FromMs)
	})
	return waits
}
