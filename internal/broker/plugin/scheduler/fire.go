package scheduler

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// A round reads a page of at most this size for each of up to roundPages destinations.
const (
	pageJobs   = 500
	pageBytes  = 1 << 20
	roundPages = 16
)

func (s *Scheduler) fireRound() {
	n := min(len(s.due), roundPages)
	now := s.due[:n]
	s.due = s.due[n:]
	for _, t := range now {
		from := t.next
		t.next = never
		s.step(store.JobRequest{Destination: t.to, From: from, Until: s.host.Wall(), Count: pageJobs,
			Bytes: pageBytes >> s.host.Shrink},
			func(page *store.JobPage) func() { return s.firePage(t, page) },
			func() {
				t.lower(from)
				s.sleep(t, retryRead)
			})
	}
	clear(now)
}

// firing owns the queue entries of fired jobs until they are durable.
type firing struct{}

// Committing implements dest.Transaction.
func (firing) Committing() bool { return true }

// firePage fires jobs until their destination lacks space. It returns the function that releases
// their messages.
func (s *Scheduler) firePage(t *timetable, page *store.JobPage) (durable func()) {
	staged, turn := s.host.Dests.Stage(firing{}), s.getsTurn(t)
	staged.OverLimit = turn
	var delayed message.Reason
	for i := range page.Jobs {
		job := &page.Jobs[i]
		if !turn {
			t.persistent = job.Message.Persistent
			delayed = s.obstacle(t, t.persistent)
		}
		if delayed != "" || s.host.Stopping() {
			t.lower(job.JobKey)
			break
		}
		s.fire(job, staged)
	}
	if page.Next.ID != 0 {
		t.lower(page.Next)
	}
	return func() {
		staged.Release()
		s.host.Dests.EvictForBlockedSends()
		// The grace for a temporary destination is not granted again for each page.
		if delayed != "" || t.delayed != message.TempUnseen || s.host.Dests.Exists(t.to) {
			s.setDelayed(t, delayed)
		}
		s.wait(t)
	}
}

// fire deletes or advances a job, and stages its message.
func (s *Scheduler) fire(job *store.Job, staged *dest.Staged) {
	h, now := s.host, s.host.Wall()
	h.Journal.DeleteJob(job)
	if h.Dests.CheckReachable(job.Message.Destination) != nil {
		s.end(job)
		s.reportDrop(job, message.NoConsumer, "its temporary destination no longer exists")
		return
	}
	var when schedule
	if job.Kind != store.JobRedelivery {
		when, _ = parseSchedule(job.Message) // Classify has checked it
	}
	next := *job
	next.Fired++
	switch {
	case when.cron != nil && job.Kind == store.JobSent:
		next.Due = when.cron.next(max(now, job.Due), s.cfg.Zone)
		s.put(&next)
		if when.repeat != 0 {
			s.startSeries(job, now+when.offset())
			return
		}
	case when.repeat == endless || job.Fired < when.repeat:
		next.Due = when.nextRepeat(job.Due, now)
		s.put(&next)
	default:
		s.end(job)
	}
	m := s.messageOf(job)
	if when.repeat != 0 || when.cron != nil { // otherwise all but the first would be duplicates
		m.ID = s.newMessageID()
	}
	switch {
	case job.Kind != store.JobRedelivery:
		h.Dests.Resolve(m, h.Journal.NextID(), staged.Put)
	case job.Subscription == 0: // virtual destinations have made their copies already
		staged.Put(dest.Target{Dest: h.Dests.Get(m.Destination), Message: m})
	default:
		if d := h.Dests.PostponedFor(job.Subscription, m); d == nil || !staged.PutFor(d, m) {
			s.reportDrop(job, message.Unsubscribed, "its durable subscription no longer exists")
		}
	}
}

// startSeries gives one time of a cron entry with repeats a job of its own, as ActiveMQ does. It
// cannot wait for space in the scheduler, because the earlier series would wait behind it.
func (s *Scheduler) startSeries(job *store.Job, due int64) {
	if s.Full() {
		s.reportDrop(job, message.SchedulerFull, "one time of its cron entry is skipped, because"+
			" jobSchedulerUsage is reached")
		return
	}
	m := job.Message.Clone()
	_ = removeProperties(m, numberProperty) // the series has an id of its own
	s.add(store.Job{Due: due, Kind: store.JobSeries, Message: m})
}

// messageOf returns the message that a job delivers now.
func (s *Scheduler) messageOf(job *store.Job) *message.Message {
	m, now := job.Message.Clone(), s.host.Wall()
	// Properties that cannot be parsed are discarded by SetProperties, and others can be written.
	_ = removeProperties(m, scheduleProperties...)
	_ = removeProperties(m, numberProperty)
	_ = m.SetProperties(message.Property{Name: jobIDProperty, Value: s.shownID(job)})
	clearTransaction(m)
	// As in ActiveMQ, the time to live starts with the delivery.
	if ttl := m.Expiration - m.Timestamp; m.Timestamp > 0 && m.Expiration > 0 && now > m.Timestamp {
		m.Timestamp = now
		if ttl > 0 && now+ttl > 0 {
			m.Expiration = now + ttl
		}
	}
	m.BrokerSequence, m.BrokerInTime = s.host.NextSequence(), now
	return m
}

func clearTransaction(m *message.Message) {
	extra := m.Extras()
	extra.OriginalTransaction = message.TransactionID{}
	m.SetExtra(extra)
}

func (s *Scheduler) reportDrop(job *store.Job, reason message.Reason, why string) {
	s.host.Dests.CountReason(job.Message.Destination, reason)
	s.host.Emit(event.Event{Kind: event.MessageDropped, Reason: reason, Count: 1,
		Dest: job.Message.Destination, Text: "scheduled message " + job.Message.ID.String() + ": " + why})
}
