package scheduler

import (
	"math"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

const (
	// maxSleep bounds how late a job is after the wall clock has jumped forward.
	maxSleep = time.Minute
	// spacePoll is how often a destination without space is checked.
	spacePoll = 100 * time.Millisecond
	// TempGrace is how long due jobs wait for a temporary destination that does not exist. Its owner
	// may be reconnecting.
	TempGrace = 30 * time.Second
)

// never is the position after all jobs.
var never = store.JobKey{Due: math.MaxInt64}

// timetable decides when the jobs of one destination are read.
type timetable struct {
	to    message.Destination
	next  store.JobKey // no durable job is earlier, apart from those that are being read
	timer loop.Timer   // nil while it is in Scheduler.due or in a round

	isRestored bool // the destination had jobs when the broker started

	delayed    message.Reason // why the job at next was left when it was due, or ""
	persistent bool           // that job's message is
	since      time.Duration  // when the delay began; monotonic
	admitted   int64          // the count of the destination that lacked space, at the last check
	loggedAt   time.Duration  // when a delay was last logged; 0 is never
}

func (t *timetable) lower(k store.JobKey) bool {
	if k.Compare(t.next) >= 0 {
		return false
	}
	t.next = k
	return true
}

// expect records that a destination has a durable job at or after a position.
func (s *Scheduler) expect(to message.Destination, k store.JobKey) {
	t := s.timetables[to]
	switch {
	case t == nil:
		t = &timetable{to: to, next: k}
		s.timetables[to] = t
		s.wait(t)
	case t.lower(k) && t.timer != nil && t.delayed == "":
		t.timer.Stop()
		s.wait(t)
	}
}

// wait sets the timer of a timetable, or drops it if its destination has no more jobs.
func (s *Scheduler) wait(t *timetable) {
	list := s.host.Journal.JobsOf(t.to)
	if list == nil || t.next == never {
		delete(s.timetables, t.to)
		return
	}
	list.Due, list.Delayed = t.next.Due, t.delayed
	sleep := spacePoll
	if t.delayed == "" {
		left := min(max(0, t.next.Due-s.host.Wall()), maxSleep.Milliseconds())
		sleep = time.Duration(left) * time.Millisecond
	}
	s.sleep(t, sleep)
}

func (s *Scheduler) sleep(t *timetable, d time.Duration) {
	t.timer = s.host.After(d, func() {
		t.timer = nil
		switch {
		case s.host.Stopping():
		case t.next.Due > s.host.Wall():
			t.delayed = ""
			s.wait(t)
		case t.delayed != "" && s.host.Journal.JobsOf(t.to) != nil && !s.getsTurn(t) &&
			s.obstacle(t, t.persistent) != "":
			s.wait(t)
		default:
			s.due = append(s.due, t)
			s.nextRound()
		}
	})
}

// obstacle returns why a due job must wait, or "".
func (s *Scheduler) obstacle(t *timetable, persistent bool) message.Reason {
	h := s.host
	if s.isHeld(t) {
		return message.Draining
	}
	if h.Ingress.AwaitsPeers(t.to) || (t.isRestored && s.awaitsRemovals()) {
		return message.AwaitingPeers
	}
	if h.Dests.CheckReachable(t.to) != nil {
		if t.delayed == message.TempUnseen && h.Mono()-t.since >= TempGrace {
			return "" // firing drops it
		}
		return message.TempUnseen
	}
	at, reason := h.Ingress.Shortage(h.Dests.Get(t.to), persistent)
	// Jobs may be what fills the disk, and then only their delivery can free it.
	if reason == message.StoreFull && at.StoredCount() == 0 && at.Queue != nil &&
		!h.Ingress.OverStoreLimit(at) && !h.Journal.Holding() {
		return ""
	}
	return reason
}

// bottleneck returns the destination that decides about a timetable's space, or nil.
func (s *Scheduler) bottleneck(t *timetable) *dest.Destination {
	d := s.host.Dests.Find(t.to)
	if d == nil {
		return nil
	}
	return s.host.Ingress.Bottleneck(d, d.Stores(&message.Message{Persistent: t.persistent}))
}

// getsTurn reports whether delayed jobs fire although there is no space, because other messages
// have got in meanwhile. Blocked producers take free space at once, and would starve the jobs
// otherwise.
func (s *Scheduler) getsTurn(t *timetable) bool {
	lacksSpace := t.delayed != "" && t.delayed != message.TempUnseen &&
		t.delayed != message.AwaitingPeers
	if !lacksSpace || s.isHeld(t) {
		return false
	}
	at := s.bottleneck(t)
	return at != nil && at.Admitted() > t.admitted
}

// setDelayed records why the jobs of a timetable wait. It logs that at most once in maxSleep.
func (s *Scheduler) setDelayed(t *timetable, reason message.Reason) {
	now := s.host.Mono()
	if t.delayed != reason {
		t.delayed, t.since = reason, now
	}
	if reason == "" {
		return
	}
	if at := s.bottleneck(t); at != nil {
		t.admitted = at.Admitted()
	}
	// A wait for the disk's next sync is too short to be worth a line.
	if (t.loggedAt == 0 || now-t.loggedAt >= maxSleep) && !s.host.Journal.Backlogged() {
		t.loggedAt = max(1, now)
		s.host.Emit(event.Event{Kind: event.SendBlocked, Reason: reason, Dest: t.to,
			Text: "the scheduler, with messages that are due"})
	}
}
