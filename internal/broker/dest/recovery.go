package dest

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/recovery"
	"hopwire/internal/domain/message"
)

// recoveryPercent is the share of a memory limit that topics may use for retroactive consumers.
// Nobody acknowledges those messages, so they must never block sends by themselves. Beyond that
// share, retained messages are paged out, and the messages of recovery policies are dropped.
const recoveryPercent = 50

// trimPeriod is the shortest time between two trims by age, as in ActiveMQ.
const trimPeriod = time.Second

// RecoveryBytes returns the memory of the messages that all topics keep for retroactive consumers.
func (r *Registry) RecoveryBytes() int64 { return r.recoveryBytes }

// RecoveryBytes returns the memory of the messages that the topic keeps for retroactive consumers.
func (d *Destination) RecoveryBytes() int64 {
	if d.recovery == nil {
		return 0
	}
	return d.recovery.Bytes()
}

// KeepsForRecovery reports whether the topic keeps a message for retroactive consumers, in memory
// or in the store.
func (d *Destination) KeepsForRecovery() bool {
	return d.RecoveryBytes() > 0 || d.Retained() != nil
}

// keepForRecovery applies the topic's subscriptionRecoveryPolicy and the message's retain flag. It
// returns the message to publish, which has no such flag.
func (d *Destination) keepForRecovery(m *message.Message) *message.Message {
	retain := recovery.Marked(m)
	if d.recovery == nil && !retain {
		return m
	}
	if d.recovery == nil {
		d.recovery = recovery.New(d.Policy.Recovery)
	}
	before := d.recovery.Bytes()
	if retain {
		plain, retained, err := recovery.Unmark(m)
		if err != nil {
			d.ReportDrops(message.NotEncodable, m.ID.String()+" is not retained: "+err.Error(), 1)
			return m
		}
		m = plain
		d.recovery.Retain(retained)
		d.retaining = retained != nil
		d.r.Events.RetainedChanged.Notify(Target{d, m})
	}
	d.recovery.Add(m, d.r.rt.Mono())
	d.chargeRecovery(before)
	d.limitRecovery()
	d.scheduleTrim()
	return m
}

// WithoutRetainFlag returns a message as durable subscriptions store it.
func WithoutRetainFlag(m *message.Message) *message.Message {
	if recovery.Marked(m) {
		if plain, _, err := recovery.Unmark(m); err == nil {
			return plain
		}
	}
	return m
}

// chargeRecovery updates the memory accounts after the recovery buffer has changed.
func (d *Destination) chargeRecovery(before int64) {
	if d.retaining && d.Retained() == nil {
		d.retaining = false
		d.r.Events.RetainedChanged.Notify(Target{Dest: d})
	}
	change := d.recovery.Bytes() - before
	d.Usage.Add(change)
	d.r.recoveryBytes += change
	if change < 0 {
		d.r.hooks.Flow.SpaceFreed()
	}
}

// limitRecovery enforces recoveryPercent: for the topic's limit on d, and for the broker's limit on
// the topics that keep most. Copies of other brokers' retained messages go first, because they can
// be fetched again.
func (d *Destination) limitRecovery() {
	r := d.r
	if limit := d.Usage.Limit() / 100 * recoveryPercent; limit > 0 && d.recovery.Bytes() > limit {
		r.hooks.Retainer.EvictCopy(d.Name)
		d.shedRecovery(d.recovery.Bytes() - limit)
	}
	limit := r.Memory.Limit() / 100 * recoveryPercent
	if limit == 0 {
		return
	}
	for hasCopies := true; hasCopies && r.recoveryBytes > limit; {
		hasCopies = r.hooks.Retainer.EvictOldestCopy()
	}
	if r.recoveryBytes <= limit {
		return
	}
	// Shed some more, so that the topics are not compared for every message.
	for goal := limit - limit/16; r.recoveryBytes > goal; {
		topics := slices.DeleteFunc(slices.Clone(r.order),
			func(t *Destination) bool { return t.RecoveryBytes() == 0 })
		slices.SortStableFunc(topics, func(a, b *Destination) int {
			return cmp.Compare(b.RecoveryBytes(), a.RecoveryBytes())
		})
		half := topics[0].RecoveryBytes() / 2
		for _, t := range topics {
			if t.RecoveryBytes() <= half || r.recoveryBytes <= goal {
				break
			}
			t.shedRecovery(min(r.recoveryBytes-goal, t.RecoveryBytes()-half))
		}
	}
}

func (d *Destination) shedRecovery(bytes int64) {
	if bytes <= 0 {
		return
	}
	before := d.recovery.Bytes()
	if m := d.Retained(); m != nil && !recovery.IsPagedOut(m) {
		if pagedOut := d.r.hooks.Retainer.PageOut(d.Name); pagedOut != nil {
			d.recovery.Retain(pagedOut)
			bytes -= m.Size()
		}
	}
	n := d.recovery.Shed(bytes)
	d.chargeRecovery(before)
	if n == 0 {
		return
	}
	d.ReportDrops(message.MemoryFull, "the oldest messages kept for retroactive consumers, which"+
		" may use only half of the memory limit; raise memoryLimit or memoryUsage, or keep fewer in"+
		" the subscriptionRecoveryPolicy", n)
}

// scheduleTrim sets a timer for when the oldest kept message becomes too old.
func (d *Destination) scheduleTrim() {
	rt := d.r.rt
	at, ok := d.recovery.Due()
	if !ok || d.trimming {
		return
	}
	d.trimming = true
	rt.After(max(trimPeriod, at-rt.Mono()), func() {
		d.trimming = false
		if !d.Gone && !rt.Stopping() {
			d.trimRecovery()
			d.scheduleTrim()
		}
	})
}

func (d *Destination) trimRecovery() {
	before := d.recovery.Bytes()
	d.recovery.Trim(d.r.rt.Mono())
	d.chargeRecovery(before)
}

// PrepareRecovery drops kept messages that are too old or have expired, and reports whether any
// remain.
func (d *Destination) PrepareRecovery() bool {
	if d.recovery == nil {
		return false
	}
	d.trimRecovery()
	before := d.recovery.Bytes()
	d.CountReason(message.Expired, d.recovery.Expire(d.r.rt.Wall()))
	d.chargeRecovery(before)
	return d.KeepsForRecovery()
}

// EachRecoverable calls f with the retained message and then, unless retainedOnly is set, with the
// other kept messages. PrepareRecovery must have returned true. The retained message may be paged
// out; see WhenPagedIn.
func (d *Destination) EachRecoverable(retainedOnly bool, f func(*message.Message)) {
	if m := d.recovery.Retained(); m != nil {
		f(m)
	}
	if retainedOnly {
		return
	}
	for m := range d.recovery.Kept() {
		f(m)
	}
}

// Recover adds kept messages to a durable subscription: the retained message of each topic unless
// skipRetained is set, and the others if the subscription has nothing pending from that topic and
// retainedOnly is not set.
func (s *Durable) Recover(retainedOnly, skipRetained bool) {
	r, hasPending := s.Dest.r, s.pendingTopics()
	for _, h := range s.bindings {
		topic := h.Topic
		if !topic.PrepareRecovery() {
			continue
		}
		retained := topic.recovery.Retained()
		topic.EachRecoverable(retainedOnly || hasPending(topic), func(m *message.Message) {
			if m == retained {
				if !skipRetained {
					s.Dest.FeedRetained(Target{topic, m})
				}
				return
			}
			if why := s.Refuses(m); why != "" {
				s.Dest.Reasons[why]++
				return
			}
			m, seq := r.resequence(m)
			s.added(s.Dest.Queue.AddAt(seq, m, r.rt.Mono()), nil, nil)
		})
	}
}

// pendingTopics returns a test for the topics of which the subscription has pending messages. If
// any are paged out, every topic passes.
func (s *Durable) pendingTopics() func(*Destination) bool {
	q := s.Dest.Queue
	if q.PagedOut() > 0 {
		return func(*Destination) bool { return true }
	}
	found := map[message.Destination]bool{}
	q.EachPending(func(e *queue.Entry) bool {
		found[e.Message.Destination] = true
		return true
	})
	return func(d *Destination) bool { return found[d.Name] }
}
