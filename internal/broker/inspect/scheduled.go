package inspect

import (
	"slices"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/domain/message"
)

// withJobs adds a destination's scheduled messages to its status.
func (in *Inspector) withJobs(s DestinationStatus) DestinationStatus {
	s.Scheduled = in.Journal.JobCount(s.Name)
	return s
}

// appendJobDelay appends the reason why a destination's scheduled messages are overdue, if any.
func (in *Inspector) appendJobDelay(waits []message.Reason,
	name message.Destination) []message.Reason {
	l := in.Journal.JobsOf(name)
	if l == nil || l.Delayed == "" || slices.Contains(waits, l.Delayed) {
		return waits
	}
	return append(waits, l.Delayed)
}

// appendOnlyScheduled appends the destinations that have scheduled messages but do not exist.
func (in *Inspector) appendOnlyScheduled(all []DestinationStatus) []DestinationStatus {
	for _, name := range in.Journal.JobDestinations() {
		if !in.Dests.Exists(name) && len(in.Ingress.WaitingReplies(name)) == 0 {
			all = append(all, in.withJobs(DestinationStatus{Name: name,
				Waits: in.appendJobDelay(nil, name)}))
		}
	}
	return all
}

// explainJobs adds a destination's scheduled messages to an explanation. They are not searched for
// a single message, because the store has no index by message id.
func (in *Inspector) explainJobs(out *Explanation, id *message.MessageID,
	fix func(message.Reason) string) {
	l := in.Journal.JobsOf(out.Status.Name)
	if l == nil {
		return
	}
	if id != nil {
		if !out.Found && out.Remark == "" {
			out.Remark = "the message may be among the " + plural.Of(l.Count, "scheduled message") +
				" of this destination, which are not searched"
		}
		return
	}
	out.Rows = append(out.Rows, in.jobRow(out.Status.Name, fix))
}

// jobRow returns the row of a destination that has scheduled messages.
func (in *Inspector) jobRow(name message.Destination, fix func(message.Reason) string) ExplainRow {
	l := in.Journal.JobsOf(name)
	row := ExplainRow{Reason: message.Scheduled, Who: "the scheduler", Count: l.Count}
	switch left := time.Duration(l.Due-in.Runtime.Wall()) * time.Millisecond; {
	case l.Delayed == message.SchedulerOff:
		row.Reason = l.Delayed
	case l.Delayed != "":
		row.Reason, row.Who = l.Delayed, "scheduled messages"
		row.Remark = "the first is overdue by " + (-left).Round(time.Second).String()
	case left >= time.Second:
		row.Remark = "the next is due in " + left.Round(time.Second).String()
	}
	row.Remedy = fix(row.Reason)
	return row
}
