package policy

import (
	"time"

	"hopwire/internal/domain/message"
)

// Scheduler configures scheduled delivery (schedulerSupport).
type Scheduler struct {
	MaxRepeat  int            // maxSchedulerRepeatAllowed
	LimitBytes int64          // jobSchedulerUsage; 0 is no limit
	Zone       *time.Location // of cron entries; nil is UTC
	Redelivery *Redelivery    // redeliveryPlugin; nil without
	// IsImplicit means that the file has no schedulerSupport. The broker then schedules only the valid
	// requests of its own clients, and delivers all other messages at once, as ActiveMQ would.
	IsImplicit bool
	// IsLeaving is set by hopwire hand-over, and by no file. The jobs then wait to be moved.
	IsLeaving bool
}

// Redelivery is the redeliveryPlugin.
type Redelivery struct {
	Entries []*RedeliveryPolicy
	Default *RedeliveryPolicy // may be nil
	// DeadLetterIfExceeded is sendToDlqIfMaxRetriesExceeded, and DeadLetterIfNoPolicy is
	// fallbackToDeadLetter. Without them the message is discarded.
	DeadLetterIfExceeded, DeadLetterIfNoPolicy bool
}

// RedeliveryPolicy says how often and when a rejected message is delivered again.
type RedeliveryPolicy struct {
	Destination         message.Destination // a name, a pattern or a list of them
	MaximumRedeliveries int                 // -1 is no limit
	InitialDelay        time.Duration
	Delay               time.Duration
	MaximumDelay        time.Duration // of the exponential back-off; negative is no limit
	Exponential         bool
	Multiplier          float64
	Spread              float64 // collisionAvoidancePercent as a fraction; 0 without
}

// Find returns the policy for a destination, or nil. It chooses as Map.Find does.
func (r *Redelivery) Find(d message.Destination) *RedeliveryPolicy {
	best, bestKey := r.Default, message.Destination{}
	for _, e := range r.Entries {
		for _, key := range e.Destination.Split() {
			if Matches(key, d) && (bestKey.IsZero() || moreSpecific(key, bestKey)) {
				best, bestKey = e, key
			}
		}
	}
	return best
}
