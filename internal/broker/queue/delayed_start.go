package queue

import (
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
)

// defaultStartDelay applies if only consumersBeforeDispatchStarts is set.
const defaultStartDelay = time.Second

// delayedStart postpones the first dispatch until enough consumers are attached or a time has
// passed (consumersBeforeDispatchStarts, timeBeforeDispatchStarts). It is reset when the last
// consumer leaves.
type delayedStart struct {
	consumers int
	time      time.Duration
	timing    bool // the first consumer has started the timer
	started   bool
	timer     loop.Timer
}

// countForStart starts dispatch, or the timer for it, after a consumer was attached.
func (q *Queue) countForStart() {
	s := &q.start
	if s.started || s.consumers <= 0 && s.time <= 0 {
		return
	}
	if len(q.cursors) >= s.consumers && s.consumers > 0 {
		q.startDispatch()
		return
	}
	if s.timing {
		return
	}
	s.timing = true
	wait := s.time
	if wait <= 0 {
		wait = defaultStartDelay
	}
	s.timer = q.env.After(wait, q.startDispatch)
}

// changeStart sets new conditions. A queue that dispatches goes on, and one that waits begins its
// wait anew.
func (q *Queue) changeStart(consumers int, wait time.Duration) {
	s := &q.start
	if s.consumers == consumers && s.time == wait {
		return
	}
	dispatches := s.gate().Outcome == message.Deliver
	loop.Stop(&s.timer)
	*s = delayedStart{consumers: consumers, time: wait}
	switch {
	case len(q.cursors) == 0:
	case dispatches || consumers <= 0 && wait <= 0:
		q.startDispatch()
	default:
		q.countForStart()
	}
}

func (q *Queue) startDispatch() {
	loop.Stop(&q.start.timer)
	q.start.started = true
	for _, s := range q.cursors {
		s.Ready()
	}
}

// resetStartIfIdle re-arms the delayed start after the last consumer has left.
func (q *Queue) resetStartIfIdle() {
	if len(q.cursors) > 0 {
		return
	}
	loop.Stop(&q.start.timer)
	q.start = delayedStart{consumers: q.start.consumers, time: q.start.time}
}

// gate refuses every subscription until dispatch has started.
func (s *delayedStart) gate() message.Decision {
	if s.started || s.consumers <= 0 && s.time <= 0 {
		return message.Decision{}
	}
	return message.RefusedUntilReady(message.NotStarted)
}
