package queue

import "time"

// minAbsence is the shortest time without a subscriber that counts. Shorter ones lie within one run
// of a client that opens a consumer for each message.
const minAbsence = 10 * time.Second

// Absences describes the times in which a queue has had no subscriber. They tell a periodic job
// from a consumer that has died. All times are monotonic.
type Absences struct {
	HadSubscriber bool
	Shrinks       bool          // the latest run found fewer messages than the one before
	Since         time.Duration // when the last subscriber left
	Stay          time.Duration // how long the queue had had subscribers by then

	arrived time.Duration    // when the first of those came
	lengths [2]time.Duration // the latest first
	ended   time.Duration    // the end of the latest
	found   int64            // the messages at that time
}

// Absences returns the queue's record.
func (q *Queue) Absences() Absences { return q.absences }

// Usual returns the time after which subscribers have come back twice in a row, or 0.
func (a Absences) Usual() time.Duration { return min(a.lengths[0], a.lengths[1]) }

func (a *Absences) begin(now time.Duration) {
	const longStay = 10 // times the absence
	if now-a.ended > longStay*a.lengths[0] {
		a.lengths = [2]time.Duration{} // those were outages of a consumer that normally stays
	}
	a.Since = now
	a.Stay = now - a.arrived
}

func (a *Absences) end(now time.Duration, messages int64) {
	if a.HadSubscriber && now-a.Since >= minAbsence {
		a.lengths = [2]time.Duration{now - a.Since, a.lengths[0]}
		a.ended = now
		a.Shrinks = messages < a.found
		a.found = messages
	}
	a.arrived = now
	a.HadSubscriber = true
}
