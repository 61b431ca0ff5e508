package scheduler

import (
	"encoding/json"
	"slices"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// maxExports limits the reply destinations for which jobs are held back.
const maxExports = 8

// hold keeps the jobs that an export lists from firing until its reply destination is gone. A job
// that fired while it was being moved would be delivered by both brokers.
func (s *Scheduler) hold(r *request) error {
	s.exports = slices.DeleteFunc(s.exports, func(x *request) bool {
		return x.m.ReplyTo == r.m.ReplyTo || !s.host.Dests.Exists(x.m.ReplyTo)
	})
	switch {
	case !r.m.ReplyTo.IsTemp():
		return formatError("%s needs a temporary destination in JMSReplyTo", export)
	case len(s.exports) == maxExports:
		return message.Errorf(message.Limit, "%d drains are reading the scheduled messages: wait for"+
			" one to end", maxExports)
	}
	s.exports = append(s.exports, r)
	return nil
}

// isHeld reports whether an export or a hand-over holds back the jobs of a timetable.
func (s *Scheduler) isHeld(t *timetable) bool {
	if s.holdsForMove(t) {
		return true
	}
	to := t.to
	return !to.IsTemp() && slices.ContainsFunc(s.exports, func(r *request) bool {
		return r.may(to) && s.host.Dests.Exists(r.m.ReplyTo)
	})
}

// exportJob sends a job's message with the schedule that another scheduler needs to continue it.
func (s *Scheduler) exportJob(r *request, job *store.Job) {
	m := job.Message.Clone()
	x := network.ExportedJob{ID: JobID(job), Due: max(1, job.Due), Destination: m.Destination,
		ForSubscription: job.Subscription != 0, Persistent: m.Persistent, Expiration: m.Expiration}
	// The properties have been parsed when the job was stored, so they can be changed.
	_ = removeProperties(m, numberProperty)
	switch when, _ := parseSchedule(m); {
	case job.Kind == store.JobRedelivery:
		_ = removeProperties(m, scheduleProperties...)
	case when.cron != nil && job.Kind == store.JobSent:
		x.Due = 0
	default:
		_ = removeProperties(m, ingress.CronProperty)
		if when.repeat > 0 {
			_ = m.SetProperties(message.Property{Name: repeatProperty,
				Value: int32(when.repeat - job.Fired)})
		}
	}
	s.sendExported(r, m, x)
}

func (s *Scheduler) sendExported(r *request, m *message.Message, x network.ExportedJob) {
	text, _ := json.Marshal(x) // strings and numbers cannot fail
	m.Destination, m.Persistent, m.Expiration = r.m.ReplyTo, false, 0
	_ = m.SetProperties(message.Property{Name: jobIDProperty, Value: x.ID},
		message.Property{Name: network.ExportProperty, Value: string(text)})
	s.host.Ingress.SendInternal(m)
}

// endExport sends the reply that follows the last job.
func (s *Scheduler) endExport(r *request) {
	id := s.newMessageID()
	s.sendExported(r, &message.Message{ID: id, Producer: id.Producer, Body: message.PlainBody},
		network.ExportedJob{})
}
