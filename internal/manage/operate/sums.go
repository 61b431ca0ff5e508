package operate

import (
	"slices"

	"hopwire/internal/manage"
)

// This file adds up what several brokers report.

// Add adds the state of the same destination on another broker. The policy stays that of d.
func (d *Destination) Add(x *Destination) {
	if d.May == nil || (x.May != nil && x.May.count() > d.May.count()) {
		d.May = x.May // each broker refuses what it does not allow
	}
	d.Size += x.Size
	d.InFlight += x.InFlight
	d.Consumers += x.Consumers
	d.Networks += x.Networks
	d.Producers += x.Producers
	d.Parked += x.Parked
	d.Scheduled += x.Scheduled
	d.Paused = d.Paused && x.Paused
	d.Enqueued += x.Enqueued
	d.Dequeued += x.Dequeued
	d.Forwarded += x.Forwarded
	d.Received += x.Received
	d.Duplicates += x.Duplicates
	d.addCauses(&x.Destination)

	d.Dispatched += x.Dispatched
	d.Expired += x.Expired
	d.EnqueuedBytes += x.EnqueuedBytes
	d.MemoryBytes += x.MemoryBytes
	d.MemoryLimitBytes += x.MemoryLimitBytes
	d.Durables += x.Durables
	d.Backlog += x.Backlog
	d.OldestMs = max(d.OldestMs, x.OldestMs)
	d.OldestAtLeast = d.OldestAtLeast || x.OldestAtLeast
	d.StoredBytes += x.StoredBytes
	d.InPerSecond += x.InPerSecond
	d.OutPerSecond += x.OutPerSecond
	d.Subscriptions += x.Subscriptions
	d.Unacknowledged += x.Unacknowledged
	d.Resident += x.Resident
	d.MessageBytes.add(x.MessageBytes)
	d.EnqueueMs.add(x.EnqueueMs)
	d.BlockedSends += x.BlockedSends
	d.BlockedMs += x.BlockedMs
	d.Kept = sumOfKept(d.Kept, x.Kept)
	d.GetsDeadLetters = d.GetsDeadLetters || x.GetsDeadLetters
}

func (d *Destination) addCauses(x *manage.Destination) {
	for _, r := range x.Reasons {
		i := slices.IndexFunc(d.Reasons,
			func(own manage.ReasonCount) bool { return own.Reason == r.Reason })
		if i < 0 {
			d.Reasons = append(d.Reasons, r)
		} else {
			d.Reasons[i].Count += r.Count
		}
	}
	for _, reason := range x.Waits {
		if !slices.Contains(d.Waits, reason) {
			d.Waits = append(d.Waits, reason)
		}
	}
	if d.Attention == "" || severityRank(x.Attention) > severityRank(d.Attention) {
		d.Attention = x.Attention
	}
}

func (s *Summary) add(x Summary) {
	switch {
	case x.Count == 0:
	case s.Count == 0:
		*s = x
	default:
		*s = Summary{Count: s.Count + x.Count, Sum: s.Sum + x.Sum, Min: min(s.Min, x.Min),
			Max: max(s.Max, x.Max)}
	}
}

// Add adds the result of the same request on another broker.
func (a *Applied) Add(x *Applied) {
	a.Total += x.Total
	a.Examined += x.Examined
	a.Done += x.Done
	a.InFlight += x.InFlight
	a.Transacted += x.Transacted
	a.InDoubt += x.InDoubt
	a.NotRetried += x.NotRetried
	a.Rejected += x.Rejected
	a.Unreadable += x.Unreadable
	a.Remaining += x.Remaining
	a.Gone += x.Gone
	a.Repeated += x.Repeated
}

func (u *Uses) count() (n int) {
	for _, may := range [...]bool{u.Read, u.Send, u.Manage} {
		if may {
			n++
		}
	}
	return n
}
