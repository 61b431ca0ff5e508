package consumer

import (
	"slices"

	"hopwire/internal/broker/lists"
)

// The limit of a ReadBudget is memoryUsage / readDivisor, or unlimitedRead without a memoryUsage.
const (
	readDivisor   = 4
	unlimitedRead = 256 << 20
)

// ReadBudget limits the messages that are in memory for readers that do not consume:
// browsers of all protocols, and operators. It is apart from memoryUsage, so a reader that stalls
// holds up only other readers.
//
// The size of a message is known only after it has been read. So a reader may go on whenever the
// budget is not used up, and browsers read from the store one at a time. That exceeds the limit by
// one page at most.
type ReadBudget struct {
	m       *Manager
	used    int64
	reading bool // a browser is reading from the store
	waiting []*ReadWait
	woken   bool // a call of admit is due
}

// ReadWait is a reader that waits for its turn at a ReadBudget.
type ReadWait struct{ admitted func() }

// ReadBudget returns the broker's one budget.
func (m *Manager) ReadBudget() *ReadBudget { return &m.reads }

// Used returns the bytes that readers hold.
func (r *ReadBudget) Used() int64 { return r.used }

// Waiting returns the number of readers that wait for memory.
func (r *ReadBudget) Waiting() int {
	if !r.full() {
		return 0
	}
	return len(r.waiting)
}

func (r *ReadBudget) full() bool {
	if limit := r.m.dests.Memory.Limit(); limit > 0 {
		return r.used > limit/readDivisor
	}
	return r.used > unlimitedRead
}

func (r *ReadBudget) isFree() bool { return !r.reading && len(r.waiting) == 0 && !r.full() }

// Wait calls admitted in a later event, when the budget has room and the earlier readers have had
// their turn. admitted must call Add for what it takes.
func (r *ReadBudget) Wait(admitted func()) *ReadWait {
	w := &ReadWait{admitted}
	r.waiting = append(r.waiting, w)
	r.wake()
	return w
}

// Cancel ends a reader's wait, if it is still waiting.
func (r *ReadBudget) Cancel(w *ReadWait) { lists.Remove(&r.waiting, w) }

// Add charges bytes, or frees them if they are negative.
func (r *ReadBudget) Add(bytes int64) {
	r.used += bytes
	if bytes < 0 {
		r.wake()
	}
}

func (r *ReadBudget) setReading(on bool) {
	r.reading = on
	r.wake()
}

func (r *ReadBudget) wake() {
	if !r.woken && !r.reading && len(r.waiting) > 0 {
		r.woken = true
		r.m.rt.Soon(r.admit)
	}
}

// admit lets the first waiting reader go on. If the budget is used up, it first frees the messages
// read for browsers whose clients have no room now, because those clients may never ask again.
func (r *ReadBudget) admit() {
	r.woken = false
	if r.reading || len(r.waiting) == 0 {
		return
	}
	for i := 0; i < len(r.m.browsers) && r.full(); i++ {
		if b := r.m.browsers[i]; b.blocked {
			b.putBack()
		}
	}
	if r.full() {
		return
	}
	w := r.waiting[0]
	r.waiting = slices.Delete(r.waiting, 0, 1)
	w.admitted()
	r.wake()
}
