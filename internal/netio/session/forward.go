package session

import (
	"sync/atomic"
	"time"

	"hopwire/internal/domain/message"
)

// All output of a link is sent in order, so a question or an advisory waits for the messages before
// it. A bridge therefore queues only as many messages as the link writes in about forwardTime, and
// the kernel holds about as many again. The rest of a backlog stays in its queue, and a large
// message is passed in as pieces.

const (
	// forwardTime is the longest time that writing the budget should take.
	forwardTime = 20 * time.Millisecond
	// firstForwardBudget applies until the link's speed is known.
	firstForwardBudget = 256 << 10
)

// pace adapts the budget for forwarded messages to the speed of a link. It measures only the time
// spent writing, so neither an idle link nor a busy loop looks like a slow link.
type pace struct {
	budget atomic.Int64 // from minBudget to MessageBudget
	full   atomic.Bool  // MayForward returned false, and the queue has not drained since

	// Owned by the writer:
	writing      int64      // the forwarded bytes of the write in progress, as the budget counts them
	began        time.Time  // of that write
	sample       paceSample // the writes since the budget was last reviewed
	kernelBudget int64      // the budget for which the kernel's limit was set; 0 at first
}

// paceSample describes some writes with forwarded messages.
type paceSample struct {
	bytes     int64 // as the budget counts them
	wireBytes int64 // after encoding and compression
	took      time.Duration
	wasFull   bool // the budget has held messages back
}

// Forward is Send for a message that a bridge takes from a backlog, or for a piece of a message.
// Such a command counts against MayForward instead of Room.
func (s *Session) Forward(c message.Command) {
	s.startPace()
	n, _ := cost(c)
	s.put(item{kind: commandItem, cmd: c, size: int32(itemBytes + n), class: forwards})
}

// ForwardBudget returns how many bytes of forwarded messages the link writes in about forwardTime.
func (s *Session) ForwardBudget() int { return int(s.startPace().budget.Load()) }

// startPace returns the session's pace, and creates it at the first call.
func (s *Session) startPace() *pace {
	p := s.pace.Load()
	if p == nil {
		p = s.newPace()
		s.pace.Store(p)
	}
	return p
}

func (s *Session) newPace() *pace {
	p := new(pace)
	budget := int64(firstForwardBudget)
	if s.shaper != nil {
		if rate := s.shaper.Traffic().BytesPerSecond; rate > 0 {
			budget = min(budget, rate/int64(time.Second/forwardTime))
		}
	}
	p.budget.Store(max(budget, minBudget))
	return p
}

// MayForward reports whether the link needs more forwarded messages to stay busy. Once it has
// returned false, it does so until half of the budget is free; then the OnRoom callbacks run.
func (s *Session) MayForward() bool {
	p := s.pace.Load()
	if p == nil || (!p.full.Load() && s.queuedBytes(forwards) < p.budget.Load()) {
		return true
	}
	s.publishBytes()
	p.full.Store(true)
	return s.forwardsDrained(p) // the writer may have drained the queue since the first check
}

// forwardsDrained is Session.drained for forwarded messages.
func (s *Session) forwardsDrained(p *pace) bool {
	if s.unsent[forwards].Load() >= p.budget.Load()/2 || !p.full.CompareAndSwap(true, false) {
		return false
	}
	s.cfg.Hub.loop.Post(s.notifyRoom)
	return true
}

// beginWrite is called before output with forwarded messages is written.
func (s *Session) beginWrite(forwardedBytes int64) {
	p := s.pace.Load()
	p.writing = forwardedBytes
	p.began = time.Now()
	if p.kernelBudget == 0 {
		// Without a limit, the kernel would take megabytes at once, and any link would look fast.
		p.kernelBudget = p.budget.Load()
		s.conn.LimitUnsent(int(p.kernelBudget / 4))
	}
}

// Wrote implements transport.WriteObserver. Forwarded messages count until they are written, so
// that a second large message is not queued while the first one is still crossing.
func (o output) Wrote(wireBytes int64) {
	s := o.s
	p := s.pace.Load()
	if p == nil || p.writing == 0 {
		return
	}
	p.sample.bytes += p.writing
	p.sample.wireBytes += wireBytes
	p.sample.took += time.Since(p.began)
	p.sample.wasFull = p.sample.wasFull || p.full.Load()
	s.reviewBudget(p)
	s.unsent[forwards].Add(-p.writing)
	p.writing = 0
	s.forwardsDrained(p)
}

// reviewBudget halves or doubles the budget, once enough has been written to judge it.
func (s *Session) reviewBudget(p *pace) {
	budget := p.budget.Load()
	if p.sample.bytes < 2*budget && p.sample.took < 2*forwardTime {
		return
	}
	budgets := float64(p.sample.bytes) / float64(budget)
	switch perBudget := time.Duration(float64(p.sample.took) / budgets); {
	case perBudget > forwardTime:
		budget = max(budget/2, minBudget)
	case perBudget < forwardTime/2 && p.sample.wasFull:
		// Quick writes alone prove nothing, because a slow link takes a trickle without waiting too.
		budget = min(budget*2, MessageBudget)
	}
	if budget != p.kernelBudget {
		p.budget.Store(budget)
		p.kernelBudget = budget
		s.conn.LimitUnsent(int(min(max(budget*p.sample.wireBytes/p.sample.bytes, minBudget), budget)))
	}
	p.sample = paceSample{}
}
