package ingress

import (
	"bytes"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/trace"
	"hopwire/internal/domain/message"
)

// A scheduled message passes all steps of a send, so that its sender's permissions are checked and
// a resend is recognised. The last step stores it as a job instead of delivering it.

// Scheduler is implemented by package scheduler.
type Scheduler interface {
	// Classify says what a message asks of the scheduler. An error means that it asks for something
	// impossible. fromClient is false for a message of a peer or of the broker itself.
	Classify(m *message.Message, fromClient bool) (Purpose, error)
	// Remove deletes a job for an operator. done gets its destination, or the zero value if there is
	// no such job.
	Remove(jobID string, done func(from message.Destination, err error))
	// RemoveAll deletes, for an operator, the jobs that are due in a range of ms since 1970.
	RemoveAll(fromMs, toMs int64, done func(removed int64, err error))
	// IsImplicit returns policy.Scheduler.IsImplicit.
	IsImplicit() bool
	// Full reports whether jobSchedulerUsage is reached.
	Full() bool
	// LimitBytes returns jobSchedulerUsage, or 0 for no limit.
	LimitBytes() int64
	// Schedule stores a message of purpose Later in the open write group. It returns when that is
	// first due, in ms since 1970.
	Schedule(m *message.Message) (due int64)
	// Manage executes a message of purpose Management with the permissions of its sender. It calls
	// done when the effect is durable.
	Manage(m *message.Message, from Origin, done func(error))
}

// Purpose says what becomes of a message.
type Purpose uint8

// The purposes.
const (
	Now        Purpose = iota // it goes to its destination
	Later                     // it becomes a job
	Management                // it is a request to the scheduler
)

// The properties that make a message a scheduled one.
const (
	DelayProperty  = "AMQ_SCHEDULED_DELAY"
	PeriodProperty = "AMQ_SCHEDULED_PERIOD"
	CronProperty   = "AMQ_SCHEDULED_CRON"
)

// RepeatProperty is how often a scheduled message is repeated. Alone, it schedules nothing.
const RepeatProperty = "AMQ_SCHEDULED_REPEAT"

// Scheduler returns the scheduler, or nil with schedulerSupport="false".
func (in *Ingress) Scheduler() Scheduler { return in.scheduler }

// SetScheduler switches scheduled delivery on.
func (in *Ingress) SetScheduler(s Scheduler) { in.scheduler = s }

// classify sets the purpose of a send. Only a client's message is refused for impossible values. A
// peer has confirmed its message already, so that is delivered at once, with a warning. So is a
// client's if the file has no schedulerSupport, because ActiveMQ accepts any values then.
func (in *Ingress) classify(s *Send) (err error) {
	if in.scheduler == nil {
		return nil
	}
	s.purpose, err = in.scheduler.Classify(s.Message, s.Peer == nil && !s.internal)
	if s.Peer != nil || (err != nil && in.scheduler.IsImplicit()) {
		return nil
	}
	return err
}

// deliverToScheduler is the last step of a send whose purpose is not Now.
func (in *Ingress) deliverToScheduler(s *Send) {
	s.unsafe++
	safe := func(err error) {
		s.unsafe--
		if err != nil && s.Peer == nil {
			s.Answer(err)
		}
		s.ConfirmWhenSafe()
	}
	if s.purpose == Management {
		in.scheduler.Manage(s.Message, s.Origin, safe)
		return
	}
	in.schedule(s)
	in.journal.WhenDurable(func() { safe(nil) })
}

func (in *Ingress) schedule(s *Send) {
	if in.rt.Trace.Follows(s.Message) {
		in.rt.Trace.FinishSend(s.Message, trace.Step{Kind: trace.Scheduled, Dest: s.Name})
	}
	due := in.scheduler.Schedule(s.Message)
	in.checkDue(s, due)
	if in.rt.Persistent {
		in.storeProducerSequence(s)
	}
}

// stores reports whether the message goes to the store if it is sent to d. A job always does.
func (s *Send) stores(d *dest.Destination) bool { return s.purpose == Later || d.Stores(s.Message) }

// storesRecord reports whether a peer's message needs a stored duplicate-detection record at d.
func (s *Send) storesRecord(d *dest.Destination) bool {
	return d.Stores(s.Message) ||
		s.purpose == Later && s.Message.Persistent && s.in.rt.Persistent && !d.Name.IsTemp()
}

// Shortage returns why d has no space for a message that the broker itself sends to it, or "". at
// is the destination that lacks the space: d or, if that is virtual, one of its targets.
func (in *Ingress) Shortage(d *dest.Destination,
	persistent bool) (at *dest.Destination, reason message.Reason) {
	k := class(0)
	if d.Stores(&message.Message{Persistent: persistent}) {
		k = stored
	}
	return in.bottleneckOfSend(d, k)
}

// warnIfScheduled counts a message that asks for scheduled delivery and does not get it, and logs
// the first one of each destination. A broker without schedulerSupport="true" leaves peers'
// messages to the broker that took them from their producer.
func (in *Ingress) warnIfScheduled(d *dest.Destination, s *Send) {
	if s.internal || !HasSchedule(s.Message) {
		return
	}
	if s.Peer != nil && (in.scheduler == nil || in.scheduler.IsImplicit()) {
		return
	}
	d.CountReason(message.NotScheduled, 1)
	why := `the broker has schedulerSupport="false"`
	if in.scheduler != nil {
		why = "a peer has forwarded it with a scheduledJobId, as a scheduler has already had it"
		if _, err := in.scheduler.Classify(s.Message, s.Peer == nil); err != nil {
			why = err.Error()
		}
	}
	f := failure.Failure{Reason: message.NotScheduled, Dest: d.Name, Text: why}
	if s.Conn != nil {
		s.Conn.Fail(f)
	} else {
		in.rt.Fail(f)
	}
	if d.Reasons[message.NotScheduled] > 1 {
		return
	}
	in.rt.Emit(event.Event{Kind: event.SendWarning, Reason: message.NotScheduled, Dest: d.Name,
		Count: 1, Text: s.Message.ID.String() + " is delivered at once, not as scheduled: " + why})
}

// HasSchedule reports whether a message has a delay, a period or a cron entry. It searches the raw
// bytes first, so that most messages' properties are never decoded.
func HasSchedule(m *message.Message) bool {
	if len(m.Properties) == 0 || !bytes.Contains(m.Properties, []byte("AMQ_SCHEDULED_")) {
		return false
	}
	for _, name := range [...]string{DelayProperty, PeriodProperty, CronProperty} {
		if value, _ := m.Property(name); value != nil {
			return true
		}
	}
	return false
}

// CheckSend returns the error with which a user's send to a destination would be refused for its
// name or for lack of permissions.
func (in *Ingress) CheckSend(to message.Destination, by *access.Permissions) error {
	if err := in.checkSendable(to); err != nil {
		return err
	}
	return by.CheckSend(to)
}
