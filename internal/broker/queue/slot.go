package queue

import (
	"slices"
	"sort"
	"time"

	"hopwire/internal/loop"
	"hopwire/internal/message"
)

// Subscriber is a subscription as a queue sees it.
type Subscriber interface {
	// Gate is asked before copies are looked at: a refusal keeps the whole subscription away until
	// its wake (WakeEvent: the subscriber calls Slot.Ready).
	Gate(now time.Duration) message.Verdict
	// Verdict decides for one copy; it is pure.
	Verdict(c *Copy, now time.Duration) message.Verdict
	// Take delivers the copy, which is out from now on. It reports whether there is room for more.
	Take(c *Copy) bool
}

// Traits are the fixed properties of a slot.
type Traits struct {
	Priority  int  // higher first
	Network   bool // counts for no local consumer; takes persistent copies when they are durable
	Ahead     bool // a network subscription that takes copies before they are durable
	Mark      bool // may only take stored copies below a mark (Slot.Mark)
	Exclusive Exclusive
	// Route is the same for the network subscriptions of one bridge; "" is one of its own.
	Route message.ConnectionID
}

// Slot is one subscription's place in one queue.
type Slot struct {
	Traits
	Sub   Subscriber
	queue *Queue
	// Ungrouped says that its own verdicts decide which message groups it gets: it owns none.
	Ungrouped bool

	turn   uint64 // among slots of one priority the lowest turn is served first
	weight int    // copies that it gets in one turn; 0 is 1
	got    int    // of them, in this turn
	ready  bool   // in queue.ready
	wave   bool   // it is a member of the wave that is under way
	block  message.Verdict
	gate   loop.Timer

	groups  int    // message groups that it has
	route   *route // of a network subscription
	claimed int64  // bytes of its claims there

	pos       [laneCount]uint64 // see position, looked and lookFrom
	consumers [laneCount]uint64 // lowest key refused until the consumers change; none = noKey
	again     []place           // to look at again, ascending
	times     map[place]*timed  // to look at again at a time; all are in queue.times
	reader    reader
}

// place is a position in a lane.
type place struct {
	lane int8
	key  uint64
}

const noKey = ^uint64(0)

func (p place) before(q place) bool {
	if p.lane != q.lane {
		return p.lane < q.lane
	}
	return p.key < q.key
}

// Ready tells the queue that the subscription may have room or an open gate again.
func (s *Slot) Ready() {
	if s.queue == nil || s.ready {
		return
	}
	s.block = message.Verdict{}
	if s.gate != nil {
		s.gate.Stop()
		s.gate = nil
	}
	s.queue.insertReady(s)
	s.queue.wake()
}

// Weigh sets how many copies in a row the subscription gets when it is its turn.
func (s *Slot) Weigh(copies int) { s.weight = copies }

// Rescan makes the subscription look at every pending copy again: its rules changed.
func (s *Slot) Rescan() {
	if s.queue == nil {
		return
	}
	s.queue.forgetTimes(s)
	for l := range s.pos {
		s.lookFrom(int8(l), 0)
	}
	s.again = s.again[:0]
	s.consumers = [laneCount]uint64{noKey, noKey}
	if s.Network && s.Exclusive.On { // its rules also decide which messages the others may take
		s.queue.consumersChanged(s)
	}
	s.Ready()
	s.queue.wake()
}

// lookAgain puts a place on the slot's list of places to look at again, in order.
func (s *Slot) lookAgain(p place) {
	i := len(s.again)
	for i > 0 && p.before(s.again[i-1]) {
		i--
	}
	if i > 0 && s.again[i-1] == p {
		return
	}
	s.again = append(s.again, place{})
	copy(s.again[i+1:], s.again[i:])
	s.again[i] = p
}

// lookAgainAt is lookAgain for those of many copies of the main lane, in their order, that the slot
// has looked beyond.
func (s *Slot) lookAgainAt(copies []*Copy) {
	if len(copies) == 0 {
		return
	}
	first := place{main, copies[0].key}
	i := sort.Search(len(s.again), func(i int) bool { return !s.again[i].before(first) })
	later := slices.Clone(s.again[i:])
	s.again = s.again[:i]
	for _, c := range copies {
		if c.key >= s.position(main) {
			break
		}
		p := place{main, c.key}
		for len(later) > 0 && !p.before(later[0]) {
			s.again, later = append(s.again, later[0]), later[1:]
		}
		s.lookAgain(p) // at the end
	}
	s.again = append(s.again, later...)
}

// hasAgain reports whether a place is on the slot's list.
func (s *Slot) hasAgain(p place) bool {
	i := sort.Search(len(s.again), func(i int) bool { return !s.again[i].before(p) })
	return i < len(s.again) && s.again[i] == p
}
