package consumer

import (
	"math"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/broker/usage"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// pendingLimit bounds a consumer's backlog (pendingMessageLimitStrategy, messageEvictionStrategy).
// Bridges have no limit, because a publisher cannot know which consumers are behind a bridge.
type pendingLimit struct {
	max      int // -1 for no limit
	eviction policy.Eviction
	values   dest.LastValues
	soonest  int64 // no waiting message expires earlier; ms since the epoch
	arrivals int   // messages added since the last search for expired messages
}

// The backlog is searched for expired messages only when 1/expirySearchDivisor of it is new,
// because a search examines every item.
const expirySearchDivisor = 16

func (c *Consumer) setPendingLimit(p *policy.Entry) {
	l := &c.limit
	*l = pendingLimit{max: -1, eviction: p.Eviction, soonest: math.MaxInt64}
	if c.conn.IsBridge || c.info.SubscriptionName != "" || c.info.Browser ||
		p.PendingLimit.Kind == policy.PendingUnlimited {
		return
	}
	// With prefetch 0, a limit that is a multiple of the prefetch would discard every message.
	if c.topicPrefetch > 0 || p.PendingLimit.Kind == policy.PendingConstant {
		l.max = p.PendingLimit.Max(c.topicPrefetch)
	}
	if own := int(c.info.MaximumPendingMessageLimit); own > 0 && (l.max < 0 || own < l.max) {
		l.max = own
	}
}

// HasPendingLimit reports whether the consumer's backlog is bounded by discarding messages.
func (c *Consumer) HasPendingLimit() bool { return c.limit.max >= 0 }

func (c *Consumer) addToBacklog(it dest.BacklogItem) {
	l := &c.limit
	if it.Dest == nil || l.max < 0 {
		c.backlog.Push(it)
		return
	}
	limit := l.max + c.unusedPrefetch(it.Dest)
	if limit == 0 {
		c.discard(it)
		return
	}
	c.backlog.Push(it)
	l.arrivals++
	if t := it.Message.Expiration; t > 0 {
		l.soonest = min(l.soonest, t)
	}
	if c.backlog.ReadyMessages() > min(limit, max(1, l.eviction.ExpiredHighWater)) {
		c.removeExpired()
	}
	for c.backlog.ReadyMessages() > limit {
		for _, it := range c.backlog.Evict(&l.eviction, &l.values) {
			if it.Message.Expired(c.m.rt.Wall()) {
				c.expire(it)
			} else {
				c.discard(it)
			}
		}
	}
}

// unusedPrefetch returns the free prefetch of a connection with conn.Remote.Paced. That many
// messages of the backlog are exempt from the pending limit, until half of the memory is used.
func (c *Consumer) unusedPrefetch(topic *dest.Destination) int {
	halfUsed := func(u *usage.Usage) bool { return u.Limit() > 0 && u.Used() >= u.Limit()/2 }
	if !c.conn.Remote.Paced || halfUsed(topic.Usage) || halfUsed(c.m.dests.Memory) {
		return 0
	}
	return max(0, c.topicPrefetch-c.topicInFlight)
}

func (c *Consumer) removeExpired() {
	l, now := &c.limit, c.m.rt.Wall()
	if now < l.soonest || l.arrivals < c.backlog.Len()/expirySearchDivisor {
		return
	}
	l.soonest, l.arrivals = math.MaxInt64, 0
	for _, it := range c.backlog.RemoveIf(func(it *dest.BacklogItem) bool {
		if it.Dest == nil || it.Message.Expiration == 0 {
			return false
		}
		if it.Message.Expired(now) {
			return true
		}
		l.soonest = min(l.soonest, it.Message.Expiration)
		return false
	}) {
		c.expire(it)
	}
}

// expire handles a message that had expired when the pending limit was enforced. As in ActiveMQ,
// its advisory reports it as expired, not as discarded.
func (c *Consumer) expire(it dest.BacklogItem) {
	dests := c.m.dests
	dests.ExpireItem(it, dest.ExpiredCause(it.Message))
	dests.Events.Expired.Notify(dest.Target{Dest: it.Dest, Message: it.Message})
}

// discard drops a message over the pending limit. As in ActiveMQ, limit 0 makes no dead letters.
func (c *Consumer) discard(it dest.BacklogItem) {
	m, d := c.m, it.Dest
	if t := m.rt.Trace; t.Follows(it.Message) {
		t.Finish(it.Message, trace.Step{Kind: trace.Dropped, Dest: d.Name, Party: c.Label(),
			Reason: message.PendingLimit})
	}
	d.CountReason(message.PendingLimit, 1)
	d.CountDeparture(traffic.DroppedFor(message.PendingLimit), 1)
	m.rt.Emit(event.Event{Kind: event.MessageDropped, Reason: message.PendingLimit, Dest: d.Name,
		Of: string(c.conn.ID), Count: 1,
		Text: c.Label() + " is slow and has exceeded its pending message limit"})
	if d.Gone || c.limit.max == 0 {
		return
	}
	d.CountDequeued(1)
	c.notifyDiscarded(it)
	l := dest.DeadLetter{From: d, Message: it.Message, Cause: c.discardCause(), Discarded: true}
	if h := m.dests.DeadLetterHandler(l); h != nil {
		defer m.journal.End(m.journal.Begin())
		h.Take(l)
	}
}

func (c *Consumer) notifyDiscarded(it dest.BacklogItem) {
	c.discarded++
	if it.Dest != nil {
		c.m.Events.Discarded.Notify(
			Discarded{dest.Target{Dest: it.Dest, Message: it.Message}, c, c.discarded})
	}
}

func (c *Consumer) discardCause() string {
	return "java.lang.Throwable: TopicSubDiscard. ID:" + c.info.ID.String()
}
