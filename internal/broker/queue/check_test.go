package queue

import (
	"testing"
	"time"

	"hopwire/internal/domain/message"
)

// limitedSub refuses every entry for a rate limit until limitEnd, and then answers with decision.
type limitedSub struct {
	testSub
	limitEnd time.Duration
	decision message.Decision
}

func (s *limitedSub) DecideEntry(_ *Entry, now time.Duration) message.Decision {
	if now < s.limitEnd {
		return message.RefusedUntil(message.RateLimit, s.limitEnd)
	}
	return s.decision
}

func TestCheckJudgesTheRefusalThatALaterRateLimitHides(t *testing.T) {
	silent := message.RefusedUntilConsumersChange(message.RemoteSilent)
	final := message.Refused(message.ReplayOff)
	for name, c := range map[string]struct {
		offered, hidden message.Decision
		isStuck         bool
	}{
		"the refusal has its trigger": {offered: silent, hidden: silent},
		"the refusal has no trigger":  {offered: final, hidden: silent, isStuck: true},
		"only the limit still holds":  {offered: silent, isStuck: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			s := &limitedSub{room: 1, decision: c.offered}
			w.q.Attach(s, Traits{})
			w.add(false)
			w.settle()

			s.limitEnd = w.Now + time.Second
			s.decision = c.hidden
			if err := w.q.Check(); (err != nil) != c.isStuck {
				t.Errorf("Check returned %v, want stuck to be %t", err, c.isStuck)
			}
		})
	}
}
