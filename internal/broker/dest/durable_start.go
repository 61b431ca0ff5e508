package dest

import (
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// A peer's stored message can arrive long after it was published. A subscription that has begun
// meanwhile does not get it, just as on one broker, unless it continues or copies an earlier
// subscription. Any doubt is resolved by delivering.
//
// The message brings its age, which only monotonic clocks have measured, so a wrong wall clock does
// not make it older. The start of a subscription is in memory only: after a restart, no clock says
// reliably how long ago that was.

// instant is a time on both clocks. The zero value is an unknown time.
type instant struct {
	mono time.Duration
	wall int64
}

// Aged is an optional interface of the journal.Waiter of a topic message.
type Aged interface {
	// MessageAge returns how long ago at least the message was published on another broker, or 0.
	MessageAge() time.Duration
}

// age returns Aged.MessageAge for a deposit's message.
func (k *Deposit) age() time.Duration {
	if aged, ok := k.Waiter.(Aged); ok {
		return aged.MessageAge()
	}
	return 0
}

// publishedAt returns the latest time at which a deposit's message can have been published.
func (r *Registry) publishedAt(k Deposit) instant {
	age := k.age()
	if age <= 0 {
		return instant{}
	}
	mono := r.rt.Look() - age // Mono may be stale, which would make the message older
	if mono < r.rt.Started && !r.durables.restored {
		// This broker may have lost its subscriptions, or replace one that had them. Their clients have
		// subscribed again, and the peer has kept the message for them.
		return instant{}
	}
	// The monotonic clock stops while the machine is suspended, so a wall clock has to agree. Of this
	// broker's and the peer's, the one that makes the message younger counts.
	wall := max(r.rt.Wall(), k.Message.BrokerOutTime) - age.Milliseconds()
	return instant{mono: mono, wall: wall}
}

// IsOfEarlierRun reports whether a durable subscription's entry was stored before the broker
// started.
func (r *Registry) IsOfEarlierRun(e *queue.Entry) bool {
	return message.Position(e.Seq) <= r.durables.earlierRuns
}

// begin records the start of a new subscription, unless that asks for earlier messages.
func (s *Durable) begin(info *message.ConsumerInfo) {
	r := s.Dest.r
	retroactive := (info.Retroactive && !info.RetainedOnly) || s.Dest.Policy.AlwaysRetroactive
	if !retroactive && !s.Key.IsProxy() {
		s.began = instant{mono: r.rt.Mono(), wall: r.rt.Wall()}
	}
}

// Began returns when the subscription began, in ms since the epoch, if that was in this run.
func (s *Durable) Began() (wall int64, isKnown bool) { return s.began.wall, s.began != instant{} }

// beganAfter reports whether the subscription has certainly begun after a time.
func (s *Durable) beganAfter(t instant) bool {
	known := t != instant{} && s.began != instant{}
	return known && t.mono < s.began.mono && t.wall < s.began.wall
}

// TakeEarlierMessages makes the subscription accept a peer's messages even if they were published
// before the subscription began. Such messages get the redelivered flag. Call it when the backlog
// of a subscription on another broker is copied here: a delayed message may reach that broker
// after the copy has ended, and the subscriber would then miss the message.
func (s *Durable) TakeEarlierMessages() { s.takesEarlier = true }

// ForgetStart makes the subscription take messages of any age. It is for a subscription that
// continues an earlier one, perhaps on another broker.
func (s *Durable) ForgetStart() { s.began = instant{} }
