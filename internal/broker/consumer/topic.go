package consumer

import (
	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/selector"
)

// Backlog implements dest.Subscriber.
func (c *Consumer) Backlog() *dest.Backlog { return &c.backlog }

// Publish implements dest.Consumer.
func (c *Consumer) Publish(topic *dest.Destination, m *message.Message) bool {
	if c.durable != nil {
		return false
	}
	switch topic.RepeatFor(c, m) {
	case dest.SkippedRepeat:
		return false
	case dest.FlaggedRepeat:
		m = dest.Flagged(m)
	case dest.NoRepeat:
	}
	if topic.Withholds(m, c.conn.ClientID) {
		topic.Reasons[message.NotTarget]++
		return false
	}
	return c.offer(dest.BacklogItem{Dest: topic, Name: topic.Name, Message: m})
}

// TopicSelector implements dest.Consumer.
func (c *Consumer) TopicSelector() (s *selector.Selector, durable bool) {
	return c.selector, c.durable != nil
}

// PublishAdvisory offers a message of an advisory topic.
func (c *Consumer) PublishAdvisory(topic message.Destination, m *message.Message) {
	c.offer(dest.BacklogItem{Name: topic, Message: m})
}

func (c *Consumer) offer(it dest.BacklogItem) bool {
	if v := c.Decide(it.Message, it.Message.RedeliveryCounter); v.Outcome != message.Deliver {
		if it.Dest != nil {
			it.Dest.Reasons[v.Reason]++
			it.Dest.TraceRefusal(c, v.Reason, it.Message)
		}
		return false
	}
	waiting := c.backlog.Len()
	if waiting == 0 && c.hasTopicCapacity() {
		c.slow.active = false
		c.deliverItem(it)
		return true
	}
	if prefetch := c.Prefetch(); waiting > prefetch && prefetch > 1 && it.Dest != nil {
		c.markSlow(it.Dest)
	}
	c.addToBacklog(it)
	if c.backlog.AdvisoryBytes() > dest.MaxAdvisoryBacklogBytes {
		c.shedAdvisories()
	}
	return true
}

// Missed implements dest.Consumer.
func (c *Consumer) Missed(id message.MessageID, sequence int64) bool {
	return c.durable == nil && c.startSequence >= sequence &&
		(c.recovered == nil || !c.recovered.Has(id))
}

// recover gives a retroactive consumer the messages that a topic has kept.
func (c *Consumer) recover(topic *dest.Destination) {
	retroactive := c.info.Retroactive || topic.Policy.AlwaysRetroactive
	if c.durable != nil || !retroactive || !topic.PrepareRecovery() {
		return
	}
	if c.recovered == nil {
		c.recovered = audit.NewProducers(topic.Policy.MaxProducersToAudit, topic.Policy.MaxAuditDepth)
	}
	topic.EachRecoverable(topic.RetainedOnlyFor(c.info), func(m *message.Message) {
		c.recovered.Seen(m.ID, false)
		c.publishKept(dest.Target{Dest: topic, Message: m})
	})
}

func (c *Consumer) hasTopicCapacity() bool {
	if c.topicPrefetch == 0 {
		return c.window.Capacity() > 0 && c.socketHasRoom()
	}
	return (c.topicInFlight+c.window.Exempt() < c.topicPrefetch || c.tempWatch) && c.socketHasRoom()
}

// TopicInFlight returns the number of unacknowledged messages that count for a topic. The consumer
// has one count for all its topics, and reports it only for its first topic.
func (c *Consumer) TopicInFlight(topic *dest.Destination) int {
	if c.durable != nil || c.topics[0] != topic {
		return 0
	}
	return c.topicInFlight + c.topicDelivered + c.window.Exempt()
}

func (c *Consumer) deliverItem(it dest.BacklogItem) {
	if it.Dest != nil {
		c.dispatched++
		it.Dest.CountDispatched()
	}
	if c.mixed {
		c.window.AddExempt(nil, it.Message, it.Name, c.conn.NextDelivery())
	} else {
		if c.topicInFlight++; c.topicInFlight == 1 {
			c.slow.lastAck = c.m.rt.Tick
		}
		if c.topicInFlight+c.topicDelivered == 1 {
			c.finished.Resume(c.m.rt.Mono())
		}
		if c.topicPrefetch == 0 {
			c.window.CancelPull()
		}
	}
	c.deliver(it.Name, it.Message, it.Message.RedeliveryCounter, false)
	c.notifyDispatched(it.Dest, it.Message)
}

func (c *Consumer) drainBacklog() {
	if c.credit != nil {
		c.deliverReleased()
	}
	for c.backlog.Ready() > 0 && c.hasTopicCapacity() {
		if it := c.backlog.Pop(); !it.Message.Expired(c.m.rt.Wall()) {
			c.deliverItem(it)
		} else {
			c.m.dests.ExpireItem(it, c.discardCause())
			c.notifyDiscarded(it)
		}
	}
	c.answerTempWatch()
	if c.pagedOut != nil {
		c.pageInRetained()
	}
}

func (c *Consumer) backlogLoaded() {
	c.drainBacklog()
	if p := c.pull; p != nil && p.awaitsRead {
		p.awaitsRead = false
		p.answerEmpty()
	}
}

// shedAdvisories handles a backlog with too many advisories. A client loses the older half. A
// bridge would then miss remote consumers, so it is disconnected instead and starts afresh.
func (c *Consumer) shedAdvisories() {
	rt := c.m.rt
	if c.conn.IsBridge {
		c.backlog.Clear()
		rt.Soon(func() {
			c.conn.Close("too many advisories are waiting because the bridge does not acknowledge" +
				" them; it may reconnect")
		})
		return
	}
	bytes := c.backlog.AdvisoryBytes()
	n := int64(len(c.backlog.RemoveIf(func(it *dest.BacklogItem) bool {
		if it.Dest != nil || bytes <= dest.MaxAdvisoryBacklogBytes/2 {
			return false
		}
		bytes -= it.Message.Size()
		return true
	})))
	rt.Counts.Reasons[message.WindowFull] += n
	rt.Emit(event.Event{Kind: event.MessageDropped, Reason: message.WindowFull, Count: n,
		Dest: c.info.Destination, Text: "advisories that " + c.Label() + " does not acknowledge"})
}

// ackTopic executes an acknowledgement of topic messages, which are only counted.
func (c *Consumer) ackTopic(a *message.MessageAck) {
	n := c.countTopicAck(a)
	if n == 0 {
		c.drainBacklog()
		return
	}
	c.finished.Add(c.m.rt.Mono(), n)
	if d := c.m.dests.Find(a.Destination); d != nil {
		d.CountDequeued(n)
		switch a.Type {
		case message.PoisonAck: // dropPoisoned counts these below
		case message.ExpiredAck:
			d.Counts.Expired += n
			c.m.rt.Counts.Expired += n
			d.CountDeparture(traffic.Exit{How: traffic.Expired}, n)
		default:
			d.CountDeparture(traffic.Exit{How: traffic.Consumed}, n)
		}
	}
	if a.Type == message.PoisonAck {
		c.dropPoisoned(a.Destination, a, n)
	}
	c.drainBacklog()
	c.m.dests.SpaceFreed()
}

// countTopicAck frees the capacity that an acknowledgement stands for, and returns how many
// messages it consumes.
func (c *Consumer) countTopicAck(a *message.MessageAck) int64 {
	if a.Type == message.RedeliveredAck {
		return 0
	}
	unacked := c.topicInFlight + c.topicDelivered
	n := min(max(int(a.Count), 1), unacked)
	if a.Type == message.DeliveredAck {
		n = min(n, c.topicInFlight)
		c.topicDelivered += n
		c.topicInFlight -= n
		return 0
	}
	delivered := min(n, c.topicDelivered) // their DeliveredAck has already freed their capacity
	c.topicDelivered -= delivered
	c.topicInFlight -= n - delivered
	c.acked += int64(n)
	return int64(n)
}

// isTempWatch reports whether this is the consumer through which an ActiveMQ client learns which
// temporary destinations exist. The client refuses to send to one that it does not know, so its
// list must be complete before the application can send. This consumer therefore has no prefetch
// limit, and is answered after the advisories of the existing destinations.
func (c *Consumer) isTempWatch() bool {
	return c.info.ID.Session == conn.DefaultSession && !c.conn.IsBridge && c.info.PrefetchSize > 0 &&
		c.info.Destination == message.Destination{Kind: message.Topic,
			Name: network.TempQueueAdvisory + "," + network.TempTopicAdvisory}
}

func (c *Consumer) answerTempWatch() {
	if c.unanswered && c.backlog.Len() == 0 {
		c.unanswered = false
		c.conn.Answer(c.info, nil)
	}
}
