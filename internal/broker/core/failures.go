package core

import (
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/failure"
	"hopwire/internal/domain/message"
)

// Fail counts a failure for the findings. Those that a clean stop causes are nobody's fault.
func (r *Runtime) Fail(f failure.Failure) {
	if !r.stopping {
		r.Failures.Add(r.Mono(), f)
	}
}

// failWith counts an event about a failure for which no client gets an error. A refusal or a
// disconnection is counted by its connection instead, whether it is logged or not.
func (r *Runtime) failWith(e *event.Event) {
	switch e.Kind {
	case event.MessageDropped, event.SubscriptionRemoved, event.PeerWarning:
	default:
		return
	}
	if e.Reason == "" || e.Reason == message.SelectorNoMatch { // its composite destination counts it
		return
	}
	f := failure.Failure{Reason: e.Reason, Dest: e.Dest, Text: e.Text}
	if e.Kind == event.MessageDropped && e.Reason.IsShortage() {
		f.Summary = "messages were dropped for lack of room"
	}
	if e.Reason == message.OfflineTimeout && e.Count > 0 {
		f.Source = e.Of
		f.IsLoss = true
	}
	if e.Reason == message.Poisoned {
		f.Successes = r.Counts.Dequeued
		f.Excuse = failure.Occasional
	}
	r.Fail(f)
}
