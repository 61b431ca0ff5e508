package admin

import (
	"time"

	"hopwire/internal/broker/queue"
)

// A move, a copy or a retry can run in steps that its caller requests one by one. The request with
// Begin counts the messages, and returns the first Position. Each further request handles the range
// of entries that its position names. It then reads on to plan the next range, and returns that
// position when its own changes are durable.
//
// A caller that gets no answer repeats the step. A move finds only the messages that have not been
// moved. A copy finds all of them again, and sets the redelivered flag of those that it may have
// copied before. The range is fixed before a step begins, so no repeat lies outside it.

// A step has the messages of stepTime at the request's rate, and at least one. It has at most
// maxStepMessages, and ends with the message that reaches maxStepBytes.
const (
	stepTime        = time.Second
	maxStepMessages = 1000
	maxStepBytes    = 16 << 20
)

// stepping is the state of a scan that has Begin or At.
type stepping struct {
	series *series // nil in any other scan
	// repeatsBelow is the sequence below which an earlier request may have handled the entries.
	repeatsBelow uint64
	handledBelow uint64

	next         Position
	nextBytes    int64
	nextMessages int64 // the planned ones that nobody holds
}

// beginStep prepares a scan that has Begin or At.
func (s *Scan) beginStep() {
	if s.Begin {
		s.next = s.a.firstPosition(s.d, s.Cutoff)
		s.next.isLimited = s.Limit > 0
	} else {
		s.next = s.At
		s.next.planned = 0
		s.view.EndAt(s.At.ends)
		s.view.Advance(s.At.from)
		s.handledBelow = s.At.from
		s.Limit = 0
		if s.At.isLimited {
			s.Limit = s.At.remaining
		}
	}
	s.series = s.a.joinSeries(s)
	s.repeatsBelow = s.series.reached
}

// isInStep reports whether the scan is to handle a selected entry. It plans the others.
func (s *Scan) isInStep(e *queue.Entry) bool {
	switch {
	case s.Begin:
		s.next.remaining++
		s.next.newestMs = max(s.next.newestMs, e.Message.BrokerInTime)
		if !s.isPlanFull() {
			s.plan(e)
		}
	case e.Message.BrokerInTime > s.At.newestMs:
		return false
	case e.Seq >= s.At.to:
		if !s.isPlanFull() {
			s.plan(e)
		}
		s.satisfied = s.isPlanFull()
		return false
	}
	return true
}

// plan adds an entry to the next step.
func (s *Scan) plan(e *queue.Entry) {
	if s.next.planned == 0 {
		s.next.from = e.Seq
	}
	s.next.to = e.Seq + 1
	s.next.planned++
	if stateOf(e) == Pending {
		s.nextMessages++
		s.nextBytes += e.Message.Size()
	}
}

func (s *Scan) isPlanFull() bool {
	most := int64(maxStepMessages)
	if s.Interval > 0 {
		most = max(1, int64(stepTime/s.Interval))
	}
	// A repeated move cannot tell how many messages it has moved before. It stays within a limit only
	// because the step has no more messages than the limit allows.
	if s.Begin && s.Limit > 0 {
		most = min(most, s.Limit)
	} else if s.At.isLimited {
		remaining, _ := s.account()
		most = min(most, remaining)
	}
	return s.nextMessages >= most || s.next.planned >= maxStepMessages || s.nextBytes >= maxStepBytes
}

// isPlanning reports whether the scan has handled its step, so that its rate no longer matters.
func (s *Scan) isPlanning() bool { return s.series != nil && s.out.handled() >= s.At.planned }

// passed records that the step has handled an entry.
func (s *Scan) passed(e *queue.Entry) {
	if s.failure == nil && !s.Begin {
		s.handledBelow = e.Seq + 1
		s.series.reached = max(s.series.reached, s.handledBelow)
	}
}

// mayRepeat reports whether an earlier request may have copied an entry.
func (s *Scan) mayRepeat(e *queue.Entry) bool { return s.Action == Copy && e.Seq < s.repeatsBelow }

// account returns how many messages remain after the step, and how many of its own it has not
// found.
func (s *Scan) account() (remaining, gone int64) {
	gone = max(0, s.At.planned-s.out.handled())
	if !s.At.isLimited {
		return max(0, s.At.remaining-s.out.handled()-gone), gone
	}
	// Later messages fill a limit up, unless an earlier request may have moved the missing ones.
	remaining = s.At.remaining - s.out.Done
	if !s.removes() || s.At.from >= s.repeatsBelow {
		return remaining, 0
	}
	gone = min(gone, remaining)
	return remaining - gone, gone
}

// endBegin completes the result of a request with Begin. If the action would do nothing, the result
// stays that of a dry run, which says why.
func (s *Scan) endBegin(err error) {
	s.removeNewTopics()
	if err != nil || s.out.Done == 0 {
		s.out.Done = 0
		s.series.forget()
		s.done(s.out, err)
		return
	}
	if s.next.isLimited {
		s.next.remaining = s.out.Done
	}
	s.out = Result{Total: s.out.Total, Examined: s.out.Examined, Remaining: s.next.remaining,
		Next: s.next}
	s.series.rest()
	s.a.journal.WhenDurable(func() { s.done(s.out, nil) })
}

// endStep completes the result of a step that has run to its end.
func (s *Scan) endStep() {
	s.next.remaining, s.out.Gone = s.account()
	isLast := s.next.planned == 0
	if isLast {
		s.out.Gone += s.next.remaining
	} else {
		s.out.Next = s.next
		s.out.Remaining = s.next.remaining
	}
	if isLast && s.wholeQueue && !s.d.Gone {
		s.out.Transacted += s.d.Queue.Withheld()
	}
	log := s.series.endStep(s.out, isLast, "")
	s.a.journal.WhenAllDurable(func() {
		log()
		s.done(s.out, nil)
	})
}

// breakStep ends a step early. The result has a position if all that the step has done is durable.
// Otherwise the caller must repeat the whole step.
func (s *Scan) breakStep(why string, err error) {
	rest := s.At
	rest.from = s.handledBelow
	rest.planned = max(0, rest.planned-s.out.handled())
	if rest.isLimited {
		rest.remaining -= s.out.Done
	} else {
		rest.remaining = max(0, rest.remaining-s.out.handled())
	}
	log := s.series.endStep(s.out, false, why)
	// A full disk may be what has stopped the step, so this does not wait for the held changes.
	s.a.journal.WhenDurable(func() {
		if !s.a.journal.Holding() && (rest.remaining > 0 || !rest.isLimited) {
			s.out.Next = rest
			s.out.Remaining = rest.remaining
		}
		log()
		s.done(s.out, err)
	})
}
