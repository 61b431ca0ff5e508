package load

import (
	"slices"
	"sync"
)

// lane counts the messages in flight between the producers and consumers of one destination.
type lane struct {
	o Options

	mu      sync.Mutex
	changed sync.Cond
	sent    int   // including reserved sends; sent - min(got) ≤ o.InFlight, if set
	got     []int // by each consumer of a topic, or by all of a queue together
	closed  bool
}

func newLane(o Options) *lane {
	l := &lane{o: o, got: make([]int, 1)}
	if o.topic() {
		l.got = make([]int, o.Consumers)
	}
	l.changed.L = &l.mu
	return l
}

// take returns how many of n messages may be sent now, and counts them as sent.
func (l *lane) take(n int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.o.InFlight > 0 {
		n = min(n, l.o.InFlight-l.inFlight())
	}
	l.sent += n
	if l.o.Behind {
		l.changed.Broadcast()
	}
	return n
}

func (l *lane) inFlight() int { return l.sent - slices.Min(l.got) }

func (l *lane) received(consumer, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.got[consumer%len(l.got)] += n
	l.changed.Broadcast()
}

func (l *lane) deliveries() (all int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range l.got {
		all += n
	}
	return all
}

// close wakes all waiters.
func (l *lane) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.changed.Broadcast()
}

func (l *lane) awaitRoom()       { l.await(func() bool { return l.inFlight() < l.o.InFlight }) }
func (l *lane) awaitEmpty()      { l.await(func() bool { return l.inFlight() <= 0 }) }
func (l *lane) awaitSends()      { l.await(func() bool { return l.inFlight() > 0 }) }
func (l *lane) awaitCount(n int) { l.await(func() bool { return slices.Min(l.got) >= n }) }

func (l *lane) await(done func() bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for !done() && !l.closed {
		l.changed.Wait()
	}
}
