package queue

import (
	"container/heap"
	"time"

	"hopwire/internal/base/loop"
)

// timedRetry schedules a refused entry to be offered again. There is at most one for each cursor
// and location.
type timedRetry struct {
	at       time.Duration
	cursor   *Cursor
	location location
	index    int // in the heap
}

type retryHeap []*timedRetry

func (h retryHeap) Len() int { return len(h) }
func (h retryHeap) Less(i, j int) bool {
	if h[i].at != h[j].at {
		return h[i].at < h[j].at
	}
	return h[i].location.before(h[j].location)
}
func (h retryHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}
func (h *retryHeap) Push(x any) {
	t := x.(*timedRetry)
	t.index = len(*h)
	*h = append(*h, t)
}
func (h *retryHeap) Pop() any {
	old := *h
	t := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	return t
}

// retryAt schedules a retry, replacing any earlier one for the same cursor and location.
func (q *Queue) retryAt(at time.Duration, c *Cursor, p location) {
	if t := c.timedRetries[p]; t != nil {
		t.at = at
		heap.Fix(&q.timedRetries, t.index)
	} else {
		t := &timedRetry{at: at, cursor: c, location: p}
		heap.Push(&q.timedRetries, t)
		if c.timedRetries == nil {
			c.timedRetries = map[location]*timedRetry{}
		}
		c.timedRetries[p] = t
	}
	q.armTimer()
}

// maxDueRetries limits the timed retries that one dispatch handles. The timer then fires again for
// the rest.
const maxDueRetries = 1000

// collectDueRetries moves the retries that are due to the retry lists of their cursors.
func (q *Queue) collectDueRetries(now time.Duration) {
	for n := 0; n < maxDueRetries && len(q.timedRetries) > 0 && q.timedRetries[0].at <= now; n++ {
		t := heap.Pop(&q.timedRetries).(*timedRetry)
		delete(t.cursor.timedRetries, t.location)
		t.cursor.addRetry(t.location)
	}
	q.armTimer()
}

// cancelEntryRetries drops the timed retries of an entry that is no longer pending.
func (q *Queue) cancelEntryRetries(p location) {
	for _, c := range q.cursors {
		if t := c.timedRetries[p]; t != nil {
			heap.Remove(&q.timedRetries, t.index)
			delete(c.timedRetries, p)
		}
	}
}

func (q *Queue) cancelCursorRetries(c *Cursor) {
	if len(c.timedRetries) == 0 {
		return
	}
	kept := q.timedRetries[:0]
	for _, t := range q.timedRetries {
		if t.cursor != c {
			t.index = len(kept)
			kept = append(kept, t)
		}
	}
	clear(q.timedRetries[len(kept):])
	q.timedRetries, c.timedRetries = kept, nil
	heap.Init(&q.timedRetries)
	q.armTimer()
}

// armTimer keeps a single timer set for the earliest retry.
func (q *Queue) armTimer() {
	if q.timer != nil && len(q.timedRetries) > 0 && q.timerAt <= q.timedRetries[0].at {
		return
	}
	loop.Stop(&q.timer)
	if len(q.timedRetries) == 0 {
		return
	}
	q.timerAt = q.timedRetries[0].at
	q.timer = q.env.After(max(0, q.timerAt-q.env.Mono()), func() {
		q.timer = nil
		q.wake()
	})
}
