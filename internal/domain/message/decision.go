package message

import "time"

// Outcome is the result of a dispatch decision.
type Outcome uint8

// The outcomes.
const (
	Deliver Outcome = iota
	Refuse          // Wake says when to retry
	Discard         // topics only: dropped for this subscription, and counted
)

// Wake is the retry trigger of a refusal.
type Wake uint8

// The retry triggers.
const (
	WakeNever     Wake = iota // only if the entry is requeued or the subscription or policy changes
	WakeConsumers             // when the consumers of this destination change
	WakeAt                    // at Decision.At
	WakeEvent                 // gates only: the subscription signals when it is ready
	WakeAnswer                // when other brokers have answered about its message group; see Deferred
	WakeEarlier               // when an earlier message has left; see Deferred
)

// Decision says whether one subscription takes one queue entry now. The zero value delivers.
type Decision struct {
	Outcome Outcome
	Wake    Wake
	Reason  Reason
	At      time.Duration // retry time, on the loop's monotonic clock
}

// Refused returns a refusal with WakeNever.
func Refused(r Reason) Decision { return Decision{Outcome: Refuse, Reason: r} }

// RefusedUntil returns a refusal that is retried at a time of the monotonic clock.
func RefusedUntil(r Reason, at time.Duration) Decision {
	return Decision{Outcome: Refuse, Wake: WakeAt, Reason: r, At: at}
}

// RefusedUntilConsumersChange returns a refusal that is retried when a queue's consumers change.
func RefusedUntilConsumersChange(r Reason) Decision {
	return Decision{Outcome: Refuse, Wake: WakeConsumers, Reason: r}
}

// RefusedUntilReady returns the refusal of a gate whose subscription signals when it is ready.
func RefusedUntilReady(r Reason) Decision {
	return Decision{Outcome: Refuse, Wake: WakeEvent, Reason: r}
}

// Deferred returns a refusal with WakeAnswer or WakeEarlier, after which the subscription takes no
// later message first.
func Deferred(until Wake) Decision {
	return Decision{Outcome: Refuse, Wake: until, Reason: GroupElsewhere}
}

// EntryRef identifies a queue entry within a broker. Sequences are never reused, even after a
// restart, unless the queue was removed before the restart and then created again.
type EntryRef struct {
	Destination Destination
	Seq         uint64
}
