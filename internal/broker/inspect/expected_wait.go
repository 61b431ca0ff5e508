package inspect

import (
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// This file decides how long messages may wait before that is a warning.

const (
	// restartTime is how long a queue's consumers may be away, as during a deployment.
	restartTime = 2 * time.Minute
	// longTransaction is the age from which a transaction that still sends is a warning.
	longTransaction = time.Minute
	// briefBacklog is the time within which a shrinking backlog needs no further consumers.
	briefBacklog = 5 * time.Minute
)

// oldestAge returns how long a queue's oldest message has waited, as far as memory tells.
func (j *judge) oldestAge(d *dest.Destination) time.Duration {
	arrived, _ := d.Queue.OldestArrival()
	return j.now - arrived
}

// expectsConsumer reports whether a queue without a subscriber will probably have one in time.
func (j *judge) expectsConsumer(d *dest.Destination) bool {
	a := d.Queue.Absences()
	age := j.oldestAge(d)
	if !a.HadSubscriber {
		// After a restart or a failover, the consumers of stored messages have yet to reconnect.
		wereStored := d.Queue.Len() > d.Counts.Enqueued
		return wereStored && j.now-j.Runtime.Started < restartTime
	}
	allowed := max(restartTime, 2*a.Usual())
	// An older backlog is no fault while a service restarts, or a job catches up with it.
	mayRestart := a.Usual() == 0 && a.Stay >= maxWait
	return age < allowed || (j.now-a.Since < allowed && (mayRestart || a.Shrinks))
}

// isWithinPolicy reports whether a queue has a backlogWarningAge that no message has reached.
func (j *judge) isWithinPolicy(d *dest.Destination) bool {
	limit := d.Policy.BacklogWarningAge
	return limit > 0 && hasMessages(d) && j.oldestAge(d) < limit
}

// heldTooLong finds messages that a consumer holds for longer than it should.
func (j *judge) heldTooLong(d *dest.Destination) verdict {
	v := j.stalledConsumer(d)
	if v.severity == Fine {
		v = j.passedOver(d)
	}
	if j.isWithinPolicy(d) {
		v.severity = min(v.severity, Notice)
	}
	return v
}

// passedOver finds a message that a working consumer never acknowledges.
func (j *judge) passedOver(d *dest.Destination) verdict {
	if d.Queue == nil || d.Queue.HeldCount() == 0 {
		return verdict{}
	}
	e := d.Queue.OldestInMemory()
	if e == nil || !e.Held() || j.now-e.Arrived < restartTime {
		return verdict{}
	}
	c, ok := e.Owner.(*consumer.Consumer)
	if !ok {
		return verdict{}
	}
	count := c.PassedOver(d)
	if count == 0 {
		return verdict{}
	}
	return verdict{severity: Warning, reason: message.InFlight, count: count, by: c,
		describe: func(x *explainer, v verdict) *ExplainRow {
			x.explainEntry(e)
			row := x.largestRow("")
			row.Count = v.count
			return row
		}}
}

// waitsTooLong applies a queue's backlogWarningAge to the verdict on its pending messages.
func (j *judge) waitsTooLong(d *dest.Destination) verdict {
	v := j.stuckPending(d)
	limit := d.Policy.BacklogWarningAge
	if limit == 0 || !hasMessages(d) {
		return v
	}
	d.ReadOldest() // for the next query, if only the store has that message
	if j.isWithinPolicy(d) {
		switch {
		case j.fillsStore(d):
		case v.reason == message.NoConsumer, v.reason == message.ConsumersTooSlow:
			return verdict{}
		default:
			v.severity = min(v.severity, Notice)
		}
		return v
	}
	if v.severity == Fine {
		v = verdict{reason: message.ConsumersTooSlow, count: d.Queue.Len(),
			describe: (*explainer).describeWhole}
		if len(d.Queue.Cursors()) == 0 {
			v.reason = j.reasonWithoutSubscriber(d)
		}
	}
	v.severity = Warning
	v.note = "the oldest has waited for " + Roughly(j.oldestAge(d)) + ", and backlogWarningAge is " +
		Roughly(limit)
	return v
}

// openTransaction finds sends whose transaction rests, or only grows.
func (j *judge) openTransaction(d *dest.Destination) verdict {
	if len(j.uncommitted) == 0 || d.Durable != nil {
		return verdict{}
	}
	for _, u := range j.uncommitted[d.Name] {
		isOverdue := u.Idle >= maxWait || u.Age >= longTransaction
		if limit := d.Policy.BacklogWarningAge; limit > 0 {
			isOverdue = u.Age >= limit
		}
		if isOverdue {
			return verdict{severity: Warning, reason: message.Uncommitted, count: u.Count,
				describe: func(x *explainer, _ verdict) *ExplainRow { return x.addUncommitted(u) }}
		}
	}
	return verdict{}
}
